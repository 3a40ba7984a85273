import { once } from 'node:events';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import type { LogsEvent } from '../../../src/generated/covey/v1/LogsEvent.ts';
import type { LogsRequest__Output } from '../../../src/generated/covey/v1/LogsRequest.ts';
import { cliPath } from '../../support/built-package.ts';
import { certificates, covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const event = (service: string, line: string, overrides: LogsEvent = {}): LogsEvent => ({
  service,
  container: `shop-${service}-1`,
  stream: 'STDOUT',
  time: '2026-03-01T10:00:00.123456789Z',
  line: Buffer.from(line),
  ...overrides,
});
const events = [
  event('db', '  ready'),
  event('worker', '\u001b[31moh\u001b[0m', { stream: 'STDERR' }),
  event('db', 'long ', { partial: true }),
  event('db', 'line'),
  event('db', 'cut', { partial: true }),
  event('worker', 'between'),
  event('db', 'off'),
];

/** Starts a peer that streams these events and records its requests. */
async function startLogsPeer(replies = events) {
  const requests: LogsRequest__Output[] = [];
  const served = await startFakePeer({
    Apps: async () => ({ apps: [{ name: 'shop', services: ['db', 'web', 'worker'] }] }),
    async *Logs(request) {
      requests.push(request);
      yield* replies;
    },
  });
  return { requests, peer: peerArgs(served) };
}

test('prints each line unchanged to standard output, prefixed with its service', async () => {
  const { peer, requests } = await startLogsPeer();
  const { stdout, stderr, exitCode } = await covey(['logs', 'shop', ...peer]);
  expect({ stderr, exitCode }).toEqual({ stderr: '', exitCode: 0 });
  expect(stdout.split('\n')).toEqual([
    'db |   ready',
    'worker | \u001b[31moh\u001b[0m',
    'db     | long line',
    'db     | cut',
    'worker | between',
    'db     | off',
  ]);
  const { _tail, ...request } = requests[0] ?? { _tail: undefined };
  expect(request).toEqual({
    app: 'shop',
    service: '',
    container: '',
    since: '',
    follow: false,
    node: '',
  });
});

test('sends all options, and prints timestamps with -t', async () => {
  const { peer, requests } = await startLogsPeer([event('web', 'one')]);
  const options = ['web', '--container', 'x', '--node', 'node2', '--tail', '0', '--since', '2h', '-f', '-t'];
  const { stdout } = await covey(['logs', 'shop', ...options, ...peer]);
  expect(stdout).toBe('web | 2026-03-01T10:00:00.123456789Z one');
  expect(requests).toMatchObject([
    { service: 'web', container: 'x', tail: 0, since: '2h', follow: true, node: 'node2' },
  ]);
});

test('passes bytes through unchanged if the output is not a terminal', async () => {
  const { peer } = await startLogsPeer([event('web', '', { line: Buffer.from([0xff, 0x00, 0x41]) })]);
  const { stdout } = await execa(process.execPath, [cliPath, 'logs', 'shop', ...peer], {
    env: { PATH: '/usr/bin:/bin', COVEY_TLS_DIR: certificates.dir('alice') },
    encoding: 'buffer',
    stdin: 'ignore',
    timeout: 20_000,
  });
  expect(Buffer.from(stdout)).toEqual(Buffer.from([...Buffer.from('web | '), 0xff, 0x00, 0x41]));
});

test('colours the services and removes control sequences on a terminal', async () => {
  const { peer } = await startLogsPeer();
  const command = [process.execPath, cliPath, 'logs', 'shop', ...peer].join(' ');
  const onTerminal = (env: Record<string, string>) =>
    execa('script', ['-qec', command, '/dev/null'], {
      env: { PATH: '/usr/bin:/bin', COVEY_TLS_DIR: certificates.dir('alice'), TERM: 'xterm', ...env },
      extendEnv: false,
      input: '',
      timeout: 20_000,
    });
  const { stdout } = await onTerminal({});
  expect(stdout).toContain('\u001b[33mworker |\u001b[39m oh\r\n');
  expect((await onTerminal({ NO_COLOR: '1' })).stdout).not.toContain('\u001b');
});

test('Ctrl-C stops --follow without an error, and cancels the call on the peer', async () => {
  const cancelled = Promise.withResolvers<void>();
  const served = await startFakePeer({
    async *Logs(_, { signal }) {
      yield event('web', 'one');
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      cancelled.resolve();
    },
  });
  const following = covey(['logs', 'shop', '--follow', ...peerArgs(served)]);
  await once(following.stdout, 'data');
  following.kill('SIGINT');
  expect(await following).toMatchObject({ exitCode: 130, stdout: 'web | one', stderr: '' });
  await cancelled.promise;
});

test('rejects a --tail value that is not a number', async () => {
  const { exitCode, stderr } = await covey(['logs', 'shop', '--tail', 'all']);
  expect({ exitCode, stderr }).toMatchObject({
    exitCode: 64,
    stderr: expect.stringContaining("argument 'all' is invalid. Expected a number of lines."),
  });
});

test('saved logs name their release, in text and in JSON', async () => {
  const part = { release: 'r2', commit: '8d41b07ff', failed: true, node: 'n1', savedAt: 1_000 };
  const requests: object[] = [];
  const served = await startFakePeer({
    async *PreviousLogs(request) {
      requests.push(request);
      yield* [{ warning: 'n2 is down.' }, { part }, { line: event('web', 'crash') }];
    },
  });
  const [text, json] = await Promise.all([
    covey(['logs', 'shop', '--failed', ...peerArgs(served)]),
    covey(['logs', 'shop', '--previous', '--failed', '--json', ...peerArgs(served)]),
  ]);
  expect(text.stdout.split('\n')).toEqual([
    '==> release r2 (failed), commit 8d41b07, on n1 until 1970-01-01T00:00:01Z <==',
    'web | crash',
  ]);
  expect(text.stderr).toBe('covey: n2 is down.');
  expect(JSON.parse(json.stdout)).toMatchObject({ ...part, service: 'web', line: 'crash' });
  expect(requests).toMatchObject([{ outcome: 'FAILED' }, { outcome: 'FAILED' }]);
});

test('selects one or several services by position', async () => {
  const { peer, requests } = await startLogsPeer();
  await covey(['logs', 'shop', 'db', ...peer]);
  const several = await covey(['logs', 'shop', 'web', 'worker', ...peer]);
  expect(requests.map(({ service }) => service)).toEqual(['db', '']);
  expect(several.stdout.split('\n').map((line) => line.split(' ')[0])).toEqual(['worker', 'worker']);
  expect((await covey(['logs', 'shop', 'web', 'bd', ...peer])).stderr).toContain('shop has no service bd');
});
