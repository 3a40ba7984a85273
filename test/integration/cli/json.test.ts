import { writeFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { cliPage } from '../../../docs/generate/cli-page.ts';
import { commandNames } from '../../../src/cli/verbs.ts';
import { programCommit } from '../../../src/lib/commit.ts';
import { version } from '../../../src/lib/version.ts';
import { at, certificates, covey, messages, start, useCertificates } from './runs.ts';
import { asking, done, expectErrorAsJson } from './verbs.ts';

useCertificates();
const page = await cliPage();

/** Those that ask nobody, or each peer, and are tried below; `push` has a test of its own. */
const others = ['push', 'health', 'check', 'ca', 'cluster', 'login', 'logout', 'completion', 'ui', 'version'];

test('each verb is tried', () => {
  expect([...Object.keys(asking), ...others].sort()).toEqual(commandNames.toSorted());
});

/** Each line as the JSON that it has to be. */
const lines = (text: string): unknown[] => text.split('\n').map((line) => JSON.parse(line));

/** The page says of a document that is no message of the API which keys it has. */
function expectDescribed(verb: string, document: unknown): void {
  expect(page).toContain(`- \`${verb}\`: \`{${Object.keys(document as object).join(', ')}}\``);
}

describe.each(Object.entries(asking))('%s --json', (verb, { args, answers, last }) => {
  test('ends with the result', async () => {
    const served = await start(answers);
    const { stdout, stderr, exitCode } = await covey([verb, ...args, '--json', ...at(served)]);
    expect({ stderr, exitCode }).toEqual({ stderr: '', exitCode: 0 });
    expect(lines(stdout).at(-1)).toMatchObject(last);
    expect(lines(stdout)).toHaveLength(last === done ? messages.length : 1);
    if (['drain', 'drill', 'maintenance'].includes(verb)) expectDescribed(verb, lines(stdout)[0]);
  });
});

/**
 * One of each kind: a question, a stream, an operation, and one of several calls. Test/full has the
 * others.
 */
test.each(['status', 'watch', 'deploy', 'drain'])('%s --json tells an error as JSON', expectErrorAsJson);

test('health has every peer in one document, and one that does not answer is an error', async () => {
  const [one, away] = [await start({}), await start({})];
  await away.stop(0);
  const { stdout, stderr, exitCode } = await covey(['health', '--json', ...at(away), ...at(one)]);
  expect(lines(stdout)).toEqual([
    {
      peers: [
        { peer: `127.0.0.1:${away.port}`, status: 'no answer' },
        { peer: `127.0.0.1:${one.port}`, status: 'SERVING' },
      ],
    },
  ]);
  expectDescribed('health', lines(stdout)[0]);
  expect(exitCode).toBe(69);
  expect(lines(stderr)).toMatchObject([{ error: { code: 'unavailable' } }]);
});

test('ca tells the files that it wrote, and what is in its way', async () => {
  const dir = certificates.dir('json');
  const init = ['ca', 'init', '--dir', dir, '--json'];
  const made = await covey(init);
  expect(lines(made.stdout)).toEqual([{ cert: `${dir}/ca.pem`, key: `${dir}/ca.key` }]);
  expectDescribed('ca', lines(made.stdout)[0]);
  const issued = await covey(['ca', 'issue', 'node9', '--dir', dir, '--out', `${dir}/n9`, '--json']);
  expect(lines(issued.stdout)).toEqual([{ cert: `${dir}/n9/node.pem`, key: `${dir}/n9/node.key` }]);
  const like = `${dir}/node1.env`;
  await writeFile(like, 'ADDRESS=10.0.0.1\n');
  const bundle = ['ca', 'bundle', 'node9', '--address', '10.0.0.9', '--like', like, '--dir', dir];
  const bundled = await covey([...bundle, '--out', `${dir}/node9.join`, '--json']);
  expect(lines(bundled.stdout)).toEqual([{ bundle: `${dir}/node9.join` }]);
  expect(page).toContain('`ca bundle`: `{bundle}`');
  const again = await covey(init);
  expect(again).toMatchObject({ exitCode: 73, stdout: '' });
  expect(lines(again.stderr)).toEqual([
    { error: { code: 'conflict', message: expect.any(String), hint: expect.stringContaining('--force') } },
  ]);
});

test('ca root asks a peer', async () => {
  const root = {
    certificate: 'PEM\n',
    fingerprint: 'AA:BB',
    node: 'node1',
    since: '2026-03-01T10:00:00.000Z',
  };
  const served = await start({ RootCertificate: async () => root });
  const { stdout, exitCode } = await covey(['ca', 'root', '--json', ...at(served)]);
  expect([lines(stdout), exitCode]).toEqual([[root], 0]);
  expect(await covey(['ca', 'root', ...at(served)])).toMatchObject({ stdout: 'PEM', exitCode: 0 });
  const refused = await covey(['ca', 'root', ...at(await start({}))]);
  expect(refused).toMatchObject({ stdout: '', exitCode: 72 });
});

test('ui tells its address while it serves it', async () => {
  const running = covey(['ui', '--url', '--json', ...at(await start({}))]);
  const first = await running[Symbol.asyncIterator]().next();
  expect(JSON.parse(String(first.value))).toEqual({ url: expect.stringMatching(/^http:\/\/127/) });
  expectDescribed('ui', JSON.parse(String(first.value)));
  running.kill('SIGINT');
  expect((await running).exitCode).toBe(0);
});

test('check tells as JSON why it could not, and keeps its exit status', async () => {
  const { stderr, exitCode } = await covey(['check', '/nowhere', '--json']);
  expect(exitCode).toBe(2);
  expect(lines(stderr)).toMatchObject([{ error: { code: 'not-found' } }]);
});

test('completion and version are documents too', async () => {
  const { stdout } = await covey(['completion', 'bash', '--json']);
  expect(lines(stdout)).toEqual([{ shell: 'bash', script: expect.stringContaining('complete -F') }]);
  expectDescribed('completion', lines(stdout)[0]);
  const commit = programCommit();
  const nodes = [{ name: 'node1', version: '1.2.3', commit: '0123abcd' }];
  const served = await start({ Nodes: async () => ({ nodes }) });
  const asked = await covey(['version', '--json', ...at(served)]);
  expect(lines(asked.stdout)).toEqual([{ version, commit, nodes }]);
  expectDescribed('version', lines(asked.stdout)[0]);
  const alone = await covey(['version', '--json', '--tls-dir', '/nowhere']);
  expect(lines(alone.stdout)).toEqual([
    { version, commit, nodes: [], problem: expect.stringContaining('is missing') },
  ]);
});

test.each([
  [[], 'No command was specified.'],
  [['move', 'shop'], "required option '--to <node>' not specified"],
  [['nope'], "unknown command 'nope'"],
])('%j is told as JSON to be wrong', async (args, message) => {
  const { stdout, stderr, exitCode } = await covey([...args, '--json']);
  expect({ stdout, exitCode }).toEqual({ stdout: '', exitCode: 64 });
  const error = { code: 'usage', message: expect.stringContaining(message), hint: expect.any(String) };
  expect(lines(stderr)).toEqual([{ error }]);
});
