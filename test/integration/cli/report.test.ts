import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Metadata, status } from '@grpc/grpc-js';
import { execa } from 'execa';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { singleLine, withOutput } from '../../../src/lib/output-block.ts';
import { version } from '../../../src/lib/version.ts';
import type { RpcHandlers } from '../../../src/rpc/handler.ts';
import { fromServiceError } from '../../../src/rpc/status.ts';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-report-'));
});
afterEach(() => rm(directory, { recursive: true }));

/** Every planted value contains `MARK`, which occurs nowhere else. */
const MARK = 'zq';
const PLANTED = [
  'zq',
  'zq-first line\nzq-second line',
  JSON.stringify('zq"quoted"\\zq'),
  'https://anna:zqpass@git.example.com/shop?token=zq',
  'https://hooks.example.com/services/T0/zqzq',
  'mysql -uroot -pzq',
  'RESTIC_PASSWORD=zq',
].join(' ');
const failure = withOutput(`Cannot watch the records in Consul: ${PLANTED}`, PLANTED);

function peerLog(): string[] {
  const lines: string[] = [];
  const logger = createLogger(
    { level: 'info', name: 'node1' },
    { write: (line) => lines.push(line.trimEnd()) },
  );
  const err = Object.assign(new Error(failure), { stdout: [...Buffer.from(PLANTED)], code: PLANTED });
  err.stack = `Error: ${failure}\n    at deploy (file:///app/dist/peer.js:12:3)`;
  logger.error({ app: 'shop', elapsedMs: 7, err, hint: PLANTED, reason: PLANTED }, failure);
  logger.info({ argv: [PLANTED], url: PLANTED, set: { [MARK]: 1 }, app: [PLANTED], [MARK]: 1 }, PLANTED);
  return [...lines, `${lines[0]?.slice(0, -20)}`, ...failure.split('\n'), `{"host":"${MARK}"}`];
}

const finding = { node: 'node1', check: 'git', state: 'error', found: singleLine(failure), hint: PLANTED };
const problem = {
  reason: 'site-failing',
  app: 'shop',
  subject: 'shop.example.com',
  message: failure,
  fix: PLANTED,
};
const handlers: Partial<RpcHandlers['Cluster']> = {
  Nodes: async () => ({ nodes: [{ name: 'node1', version: '1.2.3' }, { name: 'node2' }] }),
  Status: async () => ({
    nodes: [
      {
        name: 'node1',
        containers: [{ app: 'shop', complaint: PLANTED }],
        quarantines: [{ app: 'shop', error: PLANTED }],
        volumes: [{ volume: 'shop_data', replicationError: failure }],
        lacking: [{ app: 'shop', error: failure }],
        findings: [finding, { ...finding, reason: 'update-failed', subject: `shop:${MARK}@sha256:00` }],
      },
    ],
    problems: [failure],
    details: [problem],
    times: [{ text: failure, problem }],
    risks: [{ app: 'shop', reason: PLANTED }],
    proofs: [{ app: 'shop', error: failure, found: PLANTED }],
    owners: { shop: MARK },
  }),
  History: async () => ({
    operations: [
      { app: 'shop', operation: 'deploy', errorCode: 'failed', errorMessage: failure, by: MARK },
      { app: 'shop', operation: 'run', output: PLANTED },
    ],
  }),
  Doctor: async ({ node }) => ({
    findings:
      node === 'node1'
        ? [finding, { node, check: 'docker', state: 'ok', found: 'Docker 28.1.1, API 1.49' }]
        : [{ node, check: 'peer', state: 'error', found: 'The peer is unreachable: connect ECONNREFUSED' }],
  }),
  PeerLog: async ({ node }) => {
    if (node === 'node1') return { lines: peerLog() };
    throw new CoveyError('unavailable', failure, { hint: PLANTED });
  },
};

const extract = async (archive: string, name = '') =>
  (await execa('tar', ['-xzOf', archive, '--wildcards', `*/${name || '*'}`])).stdout;

test('writes a private archive without planted values, and lists the parts of an unreachable node', async () => {
  const peer = peerArgs(await startFakePeer(handlers));
  const { stdout, stderr, exitCode } = await covey(['debug', 'report', '--json', ...peer], {}, directory);
  expect({ stderr, exitCode }).toEqual({ stderr: '', exitCode: 1 });
  const { archive, files, missing } = JSON.parse(stdout);
  expect(archive).toBe(join(directory, ...(await readdir(directory))));
  expect((await stat(archive)).mode & 0o777).toBe(0o600);
  expect(files).toEqual([
    'report.json',
    'nodes.json',
    'status.json',
    'doctor.json',
    'history.json',
    'logs/node1.jsonl',
  ]);
  const parts = [
    { part: 'doctor', node: 'node2', code: 'unavailable' },
    { part: 'log', node: 'node2', code: 'unavailable' },
  ];
  expect(missing).toMatchObject(parts);

  const read = async (name: string) => JSON.parse(await extract(archive, name));
  const message = 'Cannot watch the records in Consul: …';
  expect(await extract(archive)).not.toContain(MARK);
  expect(await read('report.json')).toMatchObject({ cli: { version }, missing: parts });
  expect((await read('nodes.json')).nodes[0]).toMatchObject({ name: 'node1', version: '1.2.3' });
  expect((await read('status.json')).details).toMatchObject([{ ...problem, message, fix: '…' }]);
  expect((await read('doctor.json')).findings).toMatchObject([
    { found: message },
    { found: 'Docker 28.1.1, API 1.49' },
  ]);
  expect((await read('history.json')).operations[0]).toMatchObject({
    errorCode: 'failed',
    errorMessage: message,
  });
  const [logged = ''] = (await extract(archive, 'logs/node1.jsonl')).split('\n');
  expect(JSON.parse(logged)).toMatchObject({
    app: 'shop',
    elapsedMs: 7,
    msg: message,
    stack: ['peer.js:12:3'],
  });
});

test('exits with 0 and describes the contents if nothing is missing', async () => {
  const served = await startFakePeer({ ...handlers, Nodes: async () => ({ nodes: [{ name: 'node1' }] }) });
  const { stdout, exitCode } = await covey(['debug', 'report', ...peerArgs(served)], {}, directory);
  expect(exitCode).toBe(0);
  expect(stdout).toMatch(/^Wrote .*\.tar\.gz:\n {2}report.json\n.*names of nodes, apps.*Review it/s);
  expect(stdout).not.toContain('Missing');
});

test('reports the log as missing if an older peer lacks the call', async () => {
  const details = 'The server does not implement the method /covey.v1.Peer/PeerLog';
  const unimplemented = Object.assign(new Error(details), {
    code: status.UNIMPLEMENTED,
    details,
    metadata: new Metadata(),
  });
  const served = await startFakePeer({
    ...handlers,
    Nodes: async () => ({ nodes: [{ name: 'node1', version: '0.4.0' }] }),
    PeerLog: () => Promise.reject(fromServiceError(unimplemented, 'node1')),
  });
  const { stdout } = await covey(['debug', 'report', '--json', ...peerArgs(served)], {}, directory);
  expect(JSON.parse(await extract(JSON.parse(stdout).archive, 'report.json')).missing).toEqual([
    {
      part: 'log',
      node: 'node1',
      code: 'failed',
      message: 'The call to node1 failed: The server does not implement the method …',
      hint: 'Run `covey version` to check whether the peer runs another version of covey.',
    },
  ]);
});

test('writes an archive with the reason if no peer responds', async () => {
  const stopped = await startFakePeer({});
  await stopped.stop(0);
  const { stdout, exitCode } = await covey(['debug', 'report', ...peerArgs(stopped)], {}, directory);
  expect(exitCode).toBe(1);
  expect(stdout).toMatch(/report.json\nMissing:\n {2}cluster: Cannot connect to/);
  expect(JSON.parse(await extract(join(directory, ...(await readdir(directory))))).missing).toMatchObject([
    {
      part: 'cluster',
      code: 'unavailable',
      message: expect.stringMatching(/^Cannot connect to .*ECONNREFUSED/),
    },
  ]);
});
