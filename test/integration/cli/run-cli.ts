import type { Readable } from 'node:stream';
import { execa } from 'execa';
import { afterAll, afterEach, beforeAll, vi } from 'vitest';
import type { Progress } from '../../../src/generated/covey/v1/Progress.ts';
import { shellQuote } from '../../../src/lib/shell-quote.ts';
import type { RpcHandlers } from '../../../src/rpc/handler.ts';
import type { RpcServer } from '../../../src/rpc/server.ts';
import type { TlsMaterial } from '../../../src/rpc/tls.ts';
import { cliPath } from '../../support/built-package.ts';
import { createCertificates, createCleanup, startServer } from '../peer/support.ts';

export let certificates: Awaited<ReturnType<typeof createCertificates>>;
let node1: TlsMaterial;
const cleanup = createCleanup();

export async function startFakePeer(Cluster: Partial<RpcHandlers['Cluster']>): Promise<RpcServer> {
  const served = await startServer(node1, { Cluster });
  cleanup.add(() => served.stop(0));
  return served;
}

/** The addresses that `peerArgs` has returned. */
const fakePeerAddresses = new Set<string>();

/**
 * Runs the CLI as alice, without inheriting any variable from the test's environment. The result of
 * `peerArgs` becomes `COVEY_PEERS`, because the flag would put a random port into each suggested command.
 */
export function covey(args: string[], env: Record<string, string> = {}, cwd = process.cwd()) {
  const at = args.findIndex((arg) => fakePeerAddresses.has(arg));
  const isOnlyPeer = at !== -1 && args.filter((arg) => arg === '--peer').length === 1;
  const peers = isOnlyPeer && { COVEY_PEERS: args[at] };
  return execa(process.execPath, [cliPath, ...(isOnlyPeer ? args.toSpliced(at - 1, 2) : args)], {
    env: { PATH: '/usr/bin:/bin', COVEY_TLS_DIR: certificates.dir('alice'), ...env, ...peers },
    extendEnv: false,
    reject: false,
    stdin: 'ignore',
    cwd,
    timeout: 20_000,
  });
}

/** Runs the CLI on a terminal, whose `stdout` also has the errors and the prompts. */
export function coveyOnTerminal(
  args: string[],
  { input = '', cwd = process.cwd() }: { input?: string | Readable; cwd?: string } = {},
) {
  const command = [process.execPath, cliPath, ...args].map(shellQuote).join(' ');
  return execa('script', ['-qec', command, '/dev/null'], {
    env: { PATH: '/usr/bin:/bin', COVEY_TLS_DIR: certificates.dir('alice'), TERM: 'dumb' },
    extendEnv: false,
    reject: false,
    timeout: 20_000,
    input,
    cwd,
  });
}

export function peerArgs({ port }: RpcServer): string[] {
  fakePeerAddresses.add(`127.0.0.1:${port}`);
  return ['--peer', `127.0.0.1:${port}`];
}

export const shopRepoAndBranch = ['https://git.example.com/shop', 'master'];

export const plan = {
  app: 'shop_master.ddb14',
  operation: 'deploy',
  steps: [
    { id: 'build@node1', node: 'node1', title: 'build', afterCommit: false },
    { id: 'commit', node: 'node1', title: 'write the record', afterCommit: true },
  ],
};

export const deployProgress: Progress[] = [
  { plan },
  {
    step: {
      id: 'build@node1',
      node: 'node1',
      title: 'build',
      state: 'RUNNING',
      percent: 40,
      detail: '\u001b[1mStep\u001b[0m 1',
    },
  },
  { step: { id: 'build@node1', node: 'node1', title: 'build', state: 'DONE', percent: -1 } },
  {
    warning: 'shop.example.com was routed to node2',
    warningDetail: { message: 'shop.example.com was routed to node2' },
  },
  { outcome: { app: plan.app, deployId: 'id-1', generation: 42, silentNodes: ['node3'] } },
];

/** Creates certificates for a test file, and stops the peers that each test has started. */
export function useCertificates(): void {
  // Every test starts processes, which is slow on a busy machine.
  vi.setConfig({ testTimeout: 60_000 });
  beforeAll(async () => {
    certificates = await createCertificates();
    node1 = await certificates.of('node1');
    await certificates.of('alice', 'operator');
  });
  afterAll(() => certificates.remove());
  afterEach(() => cleanup.run());
}
