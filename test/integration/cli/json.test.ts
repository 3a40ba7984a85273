import { writeFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { cliPage } from '../../../docs/generate/cli-page.ts';
import { commandPath, loadProgram } from '../../../src/cli/program.ts';
import { programCommit } from '../../../src/lib/commit.ts';
import { version } from '../../../src/lib/version.ts';
import { commandCases, deployOutcome, expectErrorAsJson } from './command-cases.ts';
import { certificates, covey, deployProgress, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();
const page = await cliPage();

/**
 * Commands that call no peer, or every peer, and are tested below or in their own test files.
 */
const testedSeparately = [
  'port-forward',
  'app push',
  'app set',
  'app export',
  'up',
  'app import',
  'debug health',
  'check',
  'catalog',
  'cluster ca',
  'cluster',
  'login',
  'logout',
  'completion',
  'ui',
  'version',
  'complete',
  'help',
  'volume ignore',
  'snapshot remove',
  'backup restore',
  'node add',
  'debug report',
];

test('every command has a JSON test', async () => {
  const tested = [
    ...Object.entries(commandCases).map(([name, { args }]) => [name, ...args].join(' ')),
    ...testedSeparately,
  ];
  // The subcommands of the other nouns print their replies in one way, so one case covers a noun.
  const nouns = ['app', 'volume', 'snapshot', 'backup', 'node', 'debug'];
  const paths = (await loadProgram()).commands
    .flatMap((command) => (nouns.includes(command.name()) ? command.commands : [command]))
    .map(commandPath);
  const untested = paths.filter((path) => !tested.some((line) => `${line} `.startsWith(`${path} `)));
  expect(untested).toEqual([]);
});

/** Parses each line as JSON. */
const lines = (text: string): unknown[] => text.split('\n').map((line) => JSON.parse(line));

/** Asserts that the CLI reference lists the keys of a JSON document that is not an API message. */
function expectDescribed(command: string, document: unknown): void {
  expect(page).toContain(`- \`${command}\`: \`{${Object.keys(document as object).join(', ')}}\``);
}

describe.each(Object.entries(commandCases))('%s --json', (command, { args, handlers, lastLine }) => {
  test('prints the result as its last line', async () => {
    const served = await startFakePeer(handlers);
    const { stdout, stderr, exitCode } = await covey([
      ...command.split(' '),
      ...args,
      '--json',
      ...peerArgs(served),
    ]);
    expect({ stderr, exitCode }).toEqual({ stderr: '', exitCode: 0 });
    expect(lines(stdout).at(-1)).toMatchObject(lastLine);
    expect(lines(stdout)).toHaveLength(lastLine === deployOutcome ? deployProgress.length : 1);
    if (['node drain', 'debug drill', 'app maintenance'].includes(command))
      expectDescribed(command, lines(stdout)[0]);
  });
});

test.each(Object.keys(commandCases))('%s --json prints an error as JSON', expectErrorAsJson);

test('health --json prints all peers in one document, and fails if one is unreachable', async () => {
  const [one, stopped] = [await startFakePeer({}), await startFakePeer({})];
  await stopped.stop(0);
  const { stdout, stderr, exitCode } = await covey([
    'debug',
    'health',
    '--json',
    ...peerArgs(stopped),
    ...peerArgs(one),
  ]);
  expect(lines(stdout)).toEqual([
    {
      peers: [
        { peer: `127.0.0.1:${stopped.port}`, status: 'no answer' },
        { peer: `127.0.0.1:${one.port}`, status: 'SERVING' },
      ],
    },
  ]);
  expectDescribed('debug health', lines(stdout)[0]);
  expect(exitCode).toBe(69);
  expect(lines(stderr)).toMatchObject([{ error: { code: 'unavailable' } }]);
});

test('ca --json prints the files that it wrote, or a conflict error', async () => {
  const dir = certificates.dir('json');
  const init = ['cluster', 'ca', 'init', '--dir', dir, '--json'];
  const created = await covey(init);
  expect(lines(created.stdout)).toEqual([{ cert: `${dir}/ca.pem`, key: `${dir}/ca.key` }]);
  expectDescribed('cluster ca', lines(created.stdout)[0]);
  const issued = await covey([
    'cluster',
    'ca',
    'issue',
    'node9',
    '--dir',
    dir,
    '--out',
    `${dir}/n9`,
    '--json',
  ]);
  expect(lines(issued.stdout)).toEqual([{ cert: `${dir}/n9/node.pem`, key: `${dir}/n9/node.key` }]);
  const like = `${dir}/node1.env`;
  await writeFile(like, 'ADDRESS=10.0.0.1\n');
  const bundle = ['cluster', 'ca', 'bundle', 'node9', '--address', '10.0.0.9', '--like', like, '--dir', dir];
  const bundled = await covey([...bundle, '--out', `${dir}/node9.join`, '--json']);
  expect(lines(bundled.stdout)).toEqual([{ bundle: `${dir}/node9.join` }]);
  expect(page).toContain('`cluster ca bundle`: `{bundle}`');
  const again = await covey(init);
  expect(again).toMatchObject({ exitCode: 73, stdout: '' });
  expect(lines(again.stderr)).toEqual([
    { error: { code: 'conflict', message: expect.any(String), hint: expect.stringContaining('--force') } },
  ]);
});

test('ca root prints the root certificate from a peer', async () => {
  const root = {
    certificate: 'PEM\n',
    fingerprint: 'AA:BB',
    node: 'node1',
    since: '2026-03-01T10:00:00.000Z',
  };
  const served = await startFakePeer({ RootCertificate: async () => root });
  const { stdout, exitCode } = await covey(['cluster', 'ca', 'root', '--json', ...peerArgs(served)]);
  expect([lines(stdout), exitCode]).toEqual([[root], 0]);
  expect(await covey(['cluster', 'ca', 'root', ...peerArgs(served)])).toMatchObject({
    stdout: 'PEM',
    exitCode: 0,
  });
  const refused = await covey(['cluster', 'ca', 'root', ...peerArgs(await startFakePeer({}))]);
  expect(refused).toMatchObject({ stdout: '', exitCode: 72 });
});

test('ui --json prints its URL while it is running', async () => {
  const running = covey(['ui', '--url', '--json', ...peerArgs(await startFakePeer({}))]);
  const first = await running[Symbol.asyncIterator]().next();
  expect(JSON.parse(String(first.value))).toEqual({ url: expect.stringMatching(/^http:\/\/127/) });
  expectDescribed('ui', JSON.parse(String(first.value)));
  running.kill('SIGINT');
  expect((await running).exitCode).toBe(0);
});

test('check --json prints why the check could not run, and still exits with 2', async () => {
  const { stderr, exitCode } = await covey(['check', '/nowhere', '--json']);
  expect(exitCode).toBe(2);
  expect(lines(stderr)).toMatchObject([{ error: { code: 'not-found' } }]);
});

test('completion --json and version --json print JSON documents', async () => {
  const { stdout } = await covey(['completion', 'bash', '--json']);
  expect(lines(stdout)).toEqual([{ shell: 'bash', script: expect.stringContaining('complete -F') }]);
  expectDescribed('completion', lines(stdout)[0]);
  const commit = programCommit();
  const nodes = [{ name: 'node1', version: '1.2.3', commit: '0123abcd' }];
  const served = await startFakePeer({ Nodes: async () => ({ nodes }) });
  const withCluster = await covey(['version', '--json', ...peerArgs(served)]);
  expect(lines(withCluster.stdout)).toEqual([{ version, commit, nodes }]);
  expectDescribed('version', lines(withCluster.stdout)[0]);
  const withoutCluster = await covey(['version', '--json', '--tls-dir', '/nowhere']);
  expect(lines(withoutCluster.stdout)).toEqual([
    { version, commit, nodes: [], problem: expect.stringContaining('is missing') },
  ]);
});

test.each([
  [[], 'No command was specified.'],
  [['move', 'shop'], "required option '--to <node>' not specified"],
  [['nope'], "unknown command 'nope'"],
])('%j --json prints the usage error as JSON', async (args, message) => {
  const { stdout, stderr, exitCode } = await covey([...args, '--json']);
  expect({ stdout, exitCode }).toEqual({ stdout: '', exitCode: 64 });
  const error = { code: 'usage', message: expect.stringContaining(message), hint: expect.any(String) };
  expect(lines(stderr)).toEqual([{ error }]);
});
