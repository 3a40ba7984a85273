import { chmod, mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach } from 'vitest';
import { createRepositoryTarStream } from '../../../../src/docker/archive.ts';
import { listArchivedReleases } from '../../../../src/docker/release-cleanup.ts';
import { openFences } from '../../../../src/engine/guards/fences.ts';
import { createStepTurns } from '../../../../src/engine/guards/turns.ts';
import { remotePerformer } from '../../../../src/engine/operations/remote-steps.ts';
import type { Action, Step } from '../../../../src/engine/plan.ts';
import { createGit } from '../../../../src/git/git.ts';
import { runStepHandler, undoStepHandler } from '../../../../src/handlers/operations/run-step.ts';
import { startReleaseTransfers } from '../../../../src/handlers/releases/release-transfers.ts';
import { type ReleaseDeps, releaseHandler } from '../../../../src/handlers/releases/send-release.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { faultsIn } from '../../../../src/lib/faults.ts';
import { listReleaseDirs } from '../../../../src/lib/release-dirs.ts';
import { createPeerChannels } from '../../../../src/rpc/channels.ts';
import type { RpcHandlers } from '../../../../src/rpc/handler.ts';
import { createPeerClients } from '../../../../src/rpc/peer-client.ts';
import type { TlsMaterial } from '../../../../src/rpc/tls.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';
import { createCertificates, createCleanup, logger, startServer } from '../../peer/support.ts';

export const APP = 'foo_master.12345';
export const RELEASE_NAME = `${APP}-0b9f`;
export const git = createGit({ allowFile: true });

let certificates: Awaited<ReturnType<typeof createCertificates>>;
let sourceTls: TlsMaterial;
export let taker: TlsMaterial;
let coordinator: TlsMaterial;
export let operator: TlsMaterial;

export const cleanup = createCleanup();

export let tempDir: string;
export let commit: string;
/** The deploy roots of the source node ("giver") and the target node ("taker"). */
export let given: string;
export let taken: string;

export const gitInWorkTree = async (...args: string[]) => {
  const identity = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
  return (await runCommand('git', [...identity, ...args], { cwd: join(tempDir, 'work') })).stdout.trim();
};

export const fetchStep = (overrides: Partial<Extract<Action, { kind: 'fetch' }>> = {}): Step => ({
  id: 'fetch@taker',
  node: 'taker',
  title: 'fetch',
  afterCommit: false,
  action: {
    kind: 'fetch',
    folder: join(taken, RELEASE_NAME),
    project: 'foo12345',
    repo: 'https://git.invalid/foo',
    branch: 'master',
    commit,
    from: 'giver',
    ...overrides,
  },
});

/**
 * Starts the source and target peers over TLS, and a coordinator that runs steps on the target. In
 * the result, `take` runs a fetch step.
 * @param grpcHandler if set, the source serves releases only through this gRPC handler, as a node
 * without certificates does
 */
export async function startReleaseCluster(
  sourceOverrides: Partial<ReleaseDeps> = {},
  grpcHandler?: RpcHandlers['Peer']['Release'],
) {
  const releaseDeps: ReleaseDeps = {
    deployments: (app) => listReleaseDirs(given, app),
    putAway: (app) => listArchivedReleases(given, app),
    pack: createRepositoryTarStream,
    ...sourceOverrides,
  };
  const address = async (node: string) => (node === 'nobody' ? undefined : '127.0.0.1');
  const targetChannels = createPeerChannels({ tls: taker });
  cleanup.add(() => targetChannels.close());
  const transferDeps = { releases: releaseDeps, channels: targetChannels, address, logger };
  const { protocols } = startReleaseTransfers({ ...transferDeps, port: 0, tls: sourceTls });
  const sourceServer = await startServer(
    sourceTls,
    { Peer: { Release: grpcHandler ?? releaseHandler(releaseDeps) } },
    grpcHandler ? {} : { protocols },
  );
  cleanup.add(() => sourceServer.stop(0));
  const actions = actionsWith({
    git,
    deployRoot: taken,
    copyReleaseFromNode: startReleaseTransfers({
      ...transferDeps,
      port: sourceServer.port,
      tls: grpcHandler ? undefined : taker,
    }).take,
  } as unknown as StepFakes);
  const fences = await openFences(join(tempDir, 'state'));
  const steps = {
    actions,
    fences,
    faults: faultsIn(join(tempDir, 'state')),
    turns: createStepTurns(),
    interruptionOf: () => undefined,
    watch: () => undefined,
  };
  const targetServer = await startServer(taker, {
    Peer: { RunStep: runStepHandler(steps), UndoStep: undoStepHandler(steps) },
  });
  cleanup.add(() => targetServer.stop(0));
  const channels = createPeerChannels({ tls: coordinator });
  cleanup.add(() => channels.close());
  const peer = createPeerClients({ channels, port: targetServer.port, address });
  const performer = remotePerformer(peer, { app: APP, id: 'o', fence: 1 });
  const options = (signal: AbortSignal) => ({ signal, report: () => undefined, results: new Map() });
  return {
    port: sourceServer.port,
    take: (step = fetchStep(), signal = new AbortController().signal) => performer.run(step, options(signal)),
    undo: (step = fetchStep()) => performer.undo(step, undefined, options(new AbortController().signal)),
  };
}

/**
 * Creates certificates for a test file. Before each test, creates a release on the source node and
 * an empty deploy root on the target node.
 */
export function useRelease(): void {
  beforeAll(async () => {
    certificates = await createCertificates();
    sourceTls = await certificates.of('giver');
    taker = await certificates.of('taker');
    coordinator = await certificates.of('coordinator');
    operator = await certificates.of('alice', 'operator');
  });
  afterAll(() => certificates.remove());
  afterEach(() => cleanup.run());
  beforeEach(async () => {
    tempDir = await mkdtemp(join(tmpdir(), 'covey-releases-'));
    cleanup.add(() => rm(tempDir, { recursive: true }));
    given = join(tempDir, 'given');
    taken = join(tempDir, 'taken');
    await mkdir(taken);
    const work = join(tempDir, 'work');
    await runCommand('git', ['init', '-q', '-b', 'master', work]);
    await mkdir(join(work, 'bin'));
    await writeFile(join(work, 'bin', 'run.sh'), 'echo hello\n');
    await chmod(join(work, 'bin', 'run.sh'), 0o755);
    await writeFile(join(work, 'docker-compose.yml'), 'services: {}\n');
    await symlink('bin/run.sh', join(work, 'inside'));
    await symlink('/no/such/place', join(work, 'outside'));
    await gitInWorkTree('add', '.');
    await gitInWorkTree('commit', '-qm', 'one');
    commit = await git.checkout(`file://${work}`, 'master', null, join(given, RELEASE_NAME));
    await mkdir(join(given, RELEASE_NAME, 'empty'));
  });
}
