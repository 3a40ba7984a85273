import { execa } from 'execa';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import type { RollbackRequest__Output as RollbackRequest } from '../../../src/generated/covey/v1/RollbackRequest.ts';
import type { RpcHandlers } from '../../../src/rpc/handler.ts';
import type { TlsMaterial } from '../../../src/rpc/tls.ts';
import { cliPath } from '../../support/built-package.ts';
import { createCertificates, createCleanup, startServer } from '../peer/support.ts';

// Every test starts processes, which is slow on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

let node1: TlsMaterial;
let certificates: Awaited<ReturnType<typeof createCertificates>>;
beforeAll(async () => {
  certificates = await createCertificates();
  node1 = await certificates.of('node1');
  await certificates.of('alice', 'operator');
});
afterAll(() => certificates.remove());
const cleanup = createCleanup();
afterEach(() => cleanup.run());

/** Starts a fake peer, and returns the CLI arguments that connect to it. */
async function startPeer(Cluster: Partial<RpcHandlers['Cluster']>): Promise<string[]> {
  const served = await startServer(node1, { Cluster });
  cleanup.add(() => served.stop(0));
  return ['--peer', `127.0.0.1:${served.port}`];
}
const execaOptions = (overrides: object) => ({
  env: { PATH: '/usr/bin:/bin', COVEY_TLS_DIR: certificates.dir('alice') },
  extendEnv: false,
  reject: false as const,
  timeout: 20_000,
  ...overrides,
});
const covey = (...args: string[]) =>
  execa(process.execPath, [cliPath, ...args], execaOptions({ stdin: 'ignore' }));

const defaults = {
  app: 'shop',
  to: '',
  codeOnly: false,
  dataOnly: false,
  wait: false,
  planOnly: false,
  from: '',
  requestId: '',
  discardWrites: false,
  convertDatabases: false,
  open: [],
};

async function startRollbackPeer() {
  const requests: RollbackRequest[] = [];
  const peer = await startPeer({
    async *Rollback(request) {
      requests.push(request);
      yield {
        plan: {
          app: 'shop',
          operation: 'rollback',
          warningDetails: [{ message: 'db goes back' }],
          target: 'first',
          from: 'second',
        },
      };
      if (!request.planOnly) yield { outcome: { app: 'shop', generation: 7 } };
    },
  });
  return { peer, requests };
}

test('rollback sends all options', async () => {
  const { peer, requests } = await startRollbackPeer();
  const done = await covey(
    'rollback',
    'shop',
    '--to',
    'fi',
    '--code-only',
    '--wait',
    '--yes',
    '--request-id',
    'r1',
    ...peer,
  );
  expect(done).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('shop: done') });
  await covey('rollback', 'shop', '--data-only', '--plan', ...peer);
  expect(requests).toEqual([
    {
      ...defaults,
      to: 'fi',
      codeOnly: true,
      wait: true,
      requestId: 'r1',
      discardWrites: true,
      convertDatabases: true,
    },
    { ...defaults, dataOnly: true, planOnly: true },
  ]);
  expect(await covey('rollback', 'shop', '--data-only', '--code-only', '--yes', ...peer)).toMatchObject({
    exitCode: 65,
    stderr: expect.stringContaining('`--code-only` and `--data-only` cannot be used together.'),
  });
});

test('rollback prints the plan, asks for confirmation, and then requests exactly that plan', async () => {
  const { peer, requests } = await startRollbackPeer();
  expect(await covey('rollback', 'shop', ...peer)).toMatchObject({
    exitCode: 65,
    stderr: expect.stringMatching(/Cannot ask for confirmation/),
  });
  const command = [process.execPath, cliPath, 'rollback', 'shop', ...peer].join(' ');
  const onTerminal = (input: string) =>
    execa('script', ['-qec', command, '/dev/null'], execaOptions({ input }));
  const { stdout } = await onTerminal('n\n');
  expect(stdout).toContain('warning: db goes back');
  expect(stdout).toContain('Roll back the app? [y/N]');
  expect(requests.splice(0)).toEqual([{ ...defaults, planOnly: true }]);
  await onTerminal('y\n');
  expect(requests).toEqual([
    { ...defaults, planOnly: true },
    { ...defaults, to: 'first', from: 'second' },
  ]);
});

test('releases prints a table or JSON, and exits with 1 if the master is unreachable', async () => {
  const release = { deployId: 'first', commit: '0123456789abcdef', master: 'node1', hasImages: true };
  let problem = '';
  const peer = await startPeer({ Releases: async () => ({ releases: [release], problem }) });
  const reachable = await covey('app', 'releases', 'shop', ...peer);
  expect(reachable).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(/first .*0123456789 .*live$/),
  });
  problem = 'node1: away';
  const unreachable = await covey('app', 'releases', 'shop', '--json', ...peer);
  expect(unreachable.exitCode).toBe(1);
  expect(JSON.parse(unreachable.stdout)).toMatchObject({ releases: [release], problem });
});
