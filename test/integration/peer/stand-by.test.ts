import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { projectOf } from '../../../src/app/identity.ts';
import { type ClusterView, viewOf } from '../../../src/cluster/view.ts';
import { createKv, type Kv } from '../../../src/consul/kv.ts';
import { createLocks } from '../../../src/consul/lock.ts';
import { createRepositoryTarStream } from '../../../src/docker/archive.ts';
import { createCompose } from '../../../src/docker/compose/compose.ts';
import { retainedImageName } from '../../../src/docker/images/image-name.ts';
import { listArchivedReleases } from '../../../src/docker/release-cleanup.ts';
import { openFences } from '../../../src/engine/guards/fences.ts';
import { createStepTurns } from '../../../src/engine/guards/turns.ts';
import { type FencedOperation, remotePerformer } from '../../../src/engine/operations/remote-steps.ts';
import type { Action } from '../../../src/engine/plan.ts';
import { createGit } from '../../../src/git/git.ts';
import { releaseArchitecture, syncSlaveRelease } from '../../../src/handlers/apps/catch-up.ts';
import { startImageTransfers } from '../../../src/handlers/images/image-transfers.ts';
import { runStepHandler } from '../../../src/handlers/operations/run-step.ts';
import { startReleaseTransfers } from '../../../src/handlers/releases/release-transfers.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { faultsIn } from '../../../src/lib/faults.ts';
import { listReleaseDirs } from '../../../src/lib/release-dirs.ts';
import { createWatched } from '../../../src/lib/watched.ts';
import { createReconcileLoop } from '../../../src/peer/reconcile/loop.ts';
import { createStandbyReleases } from '../../../src/peer/reconcile/standby-releases.ts';
import { createPeerChannels } from '../../../src/rpc/channels.ts';
import { createPeerClients } from '../../../src/rpc/peer-client.ts';
import { startConsul } from '../../support/consul.ts';
import { fakeContext } from '../../support/context.ts';
import { dockerTools } from '../../support/docker-tools.ts';
import { startTestEngine } from '../../support/engines.ts';
import { freePort } from '../../support/free-port.ts';
import { actionsWith, type StepFakes } from '../../support/steps.ts';
import { loopDeps } from '../../unit/peer/reconcile/loop-fixture.ts';
import { createCertificates, createCleanup, logger, startServer } from './support.ts';

const APP = 'shop_master.12345';
const PROJECT = projectOf(APP);
const HOSTS: Record<string, string> = { n1: '127.0.0.2', n2: '127.0.0.3' };
const git = createGit({ allowFile: true });
const cleanup = createCleanup();
const { signal } = new AbortController();

vi.setConfig({ testTimeout: 120_000, hookTimeout: 180_000 });
let kv: Kv;
let work: string;
/** The releases that the slave reports as missing, each with the reason. */
let missingReleases: Record<string, string> = {};
let master: Awaited<ReturnType<typeof startNode>>;
let slave: Awaited<ReturnType<typeof startNode>>;

/**
 * Starts a peer that handles only releases and images. It has its own Docker Engine, which cannot
 * reach any registry.
 */
async function startNode(
  name: string,
  port: number,
  certificates: Awaited<ReturnType<typeof createCertificates>>,
) {
  const testEngine = await startTestEngine();
  cleanup.add(() => testEngine.stop());
  const root = await mkdtemp(join(tmpdir(), `covey-${name}-`));
  cleanup.add(() => rm(root, { recursive: true }));
  const tls = await certificates.of(name);
  const channels = createPeerChannels({ tls });
  cleanup.add(() => channels.close());
  const address = async (node: string) => HOSTS[node];
  const images = startImageTransfers({ engine: testEngine.engine, port, address, tls, logger });
  const { dockerConfig } = await dockerTools();
  const deployRoot = join(root, 'deploy');
  const releaseDeps = {
    deployments: (app: string) => listReleaseDirs(deployRoot, app),
    putAway: (app: string) => listArchivedReleases(deployRoot, app),
    pack: createRepositoryTarStream,
  };
  const releases = startReleaseTransfers({ releases: releaseDeps, channels, port, address, tls, logger });
  const actions = actionsWith({
    git,
    engine: testEngine.engine,
    deployRoot,
    copyImagesFromNode: images.take,
    logLimits: undefined,
    compose: createCompose({ dockerConfig, socket: testEngine.host.replace('unix://', '') }),
    copyReleaseFromNode: releases.take,
    tenants: { ownerOf: () => undefined },
  } as unknown as StepFakes);
  const fences = await openFences(join(root, 'state'));
  const steps = {
    actions,
    fences,
    faults: faultsIn(root),
    turns: createStepTurns(),
    interruptionOf: () => undefined,
    watch: () => undefined,
  };
  const server = await startServer(
    tls,
    { Peer: { RunStep: runStepHandler(steps) } },
    {
      config: { listen: { host: HOSTS[name] ?? '', port }, insecure: false },
      protocols: { ...images.protocols, ...releases.protocols },
    },
  );
  let isRunning = true;
  const stop = async () => {
    if (!isRunning) return;
    isRunning = false;
    await images.close();
    await server.stop(0);
  };
  cleanup.add(stop);
  const peer = createPeerClients({ channels, port, address });
  const performerFor = (operation: FencedOperation) => remotePerformer(peer, operation);
  const runAction = (action: Action, fence: number) =>
    performerFor({ app: APP, id: 'deploy', fence }).run(
      { id: action.kind, node: name, title: action.kind, afterCommit: false, action },
      { signal, report: () => undefined, results: new Map() },
    );
  return { ...testEngine, deployRoot, peer, performerFor, act: runAction, stop };
}

beforeAll(async () => {
  const consul = await startConsul();
  cleanup.add(() => consul.stop());
  kv = createKv(consul.client);
  const certificates = await createCertificates();
  cleanup.add(() => certificates.remove());
  const port = await freePort();
  master = await startNode('n1', port, certificates);
  slave = await startNode('n2', port, certificates);
  const locks = createLocks(consul.client);

  work = await mkdtemp(join(tmpdir(), 'covey-work-'));
  cleanup.add(() => rm(work, { recursive: true, force: true }));
  await runCommand('git', ['init', '-q', '-b', 'master', work]);

  // Run the slave's reconcile loop.
  let view: ClusterView | undefined;
  const changes = createWatched<void>(undefined);
  const stop = new AbortController();
  const records = kv.watch('app/', stop.signal);
  const watching = (async () => {
    for await (const { entries } of records) {
      view = viewOf({ apps: entries, maintenance: [], members: [] });
      changes.set();
    }
  })();
  const deps = fakeContext({
    node: 'n2',
    kv,
    logger,
    deployRoot: slave.deployRoot,
    peer: slave.peer,
    performerFor: slave.performerFor,
    fenceWithoutLock: locks.fenceWithoutLock,
  });
  const local = { node: 'n2', engine: slave.engine, deployRoot: slave.deployRoot };
  const releases = createStandbyReleases({
    ...local,
    sourceArchitecture: (app, stopSignal) => releaseArchitecture(deps, app, stopSignal),
    standBy: (app, stopSignal) => syncSlaveRelease(deps, app, stopSignal),
    publishMissing: (missing) => {
      missingReleases = Object.fromEntries(missing);
    },
  });
  const loop = createReconcileLoop(loopDeps({ ...local, releases, logger, view: () => view, changes }));
  const looping = loop.run(stop.signal);
  cleanup.add(async () => {
    stop.abort();
    await Promise.all([watching, looping]);
  });
});
afterAll(() => cleanup.run());

/**
 * Deploys a commit to the master only, as if the slave were down. Returns the image ID, the commit
 * and the record.
 */
async function deploy(id: string, text: string) {
  await writeFile(join(work, 'docker-compose.yml'), 'services: {web: {image: "house/web:1"}}\n');
  await writeFile(join(work, 'release'), text);
  const identity = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
  await runCommand('git', ['add', '.'], { cwd: work });
  await runCommand('git', [...identity, 'commit', '-qm', text], { cwd: work });
  const directory = join(master.deployRoot, `${APP}-${id}`);
  await mkdir(master.deployRoot, { recursive: true });
  const commit = await git.checkout(`file://${work}`, 'master', null, directory);
  const image = await master.build('house/web:1', [text]);
  const build = {
    kind: 'build',
    folder: directory,
    project: PROJECT,
    images: {},
    reuse: {},
    ids: { web: image },
  } as const;
  await master.act(build, 1);
  const record = {
    repo_url: `file://${work}`,
    branch: 'master',
    master: 'n1',
    slave: 'n2',
    commit,
    deploy_id: id,
  };
  const images = { node: 'n1', ids: { 'house/web:1': image }, services: { web: image } };
  await kv.put(`covey/releases/${APP}`, JSON.stringify({ releases: [{ record, images, ended: null }] }));
  await kv.put(`app/${APP}`, JSON.stringify(record));
  return { image, commit, record };
}

const eventually = (check: () => Promise<void>) => vi.waitFor(check, { timeout: 60_000, interval: 100 });
const imagesOnSlave = () => slave.engine.imageNames(`covey-kept/${PROJECT}`);

it('a slave fetches a release that it missed or lost, and can then take over without the master or the repository', async () => {
  const { image, commit, record } = await deploy('one', 'first');
  const directory = join(slave.deployRoot, `${APP}-one`);
  await eventually(async () => expect(await imagesOnSlave()).toEqual([retainedImageName(PROJECT, image)]));
  await eventually(async () => expect(await readdir(directory)).toContain('covey.compose.yml'));
  expect(await git.commitOf(directory)).toBe(commit);

  await slave.docker('image', 'prune', '--all', '--force');
  expect(await imagesOnSlave()).toEqual([]);
  await rm(directory, { recursive: true });
  // Any change of the record makes the slave check the release immediately.
  await kv.put(`app/${APP}`, JSON.stringify({ ...record, domains: ['shop.example.com'] }));
  await eventually(async () => expect(await imagesOnSlave()).toEqual([retainedImageName(PROJECT, image)]));
  await eventually(async () => expect(await readdir(directory)).toContain('covey.compose.yml'));
  // If the slave saw the deletion during an earlier check, it reported the release as missing. It
  // then withdraws that report.
  await eventually(async () => expect(missingReleases).toEqual({}));

  await master.stop();
  await rm(work, { recursive: true });
  const next = join(slave.deployRoot, `${APP}-two`);
  const local = { folder: next, project: PROJECT };
  const ran = { commit, release: `${APP}-one`, nodes: ['n2'] };
  const fence = 1_000_000;
  await slave.act(
    { kind: 'fetch', ...local, repo: `file://${work}`, branch: 'master', commit, from: '', ran },
    fence,
  );
  const built = await slave.act(
    { kind: 'build', ...local, images: {}, reuse: {}, ids: { web: image }, missing: true },
    fence,
  );
  expect(built).toMatchObject({ services: { web: image } });
  expect(await readFile(join(next, 'release'), 'utf8')).toBe('first');
  expect(await readFile(join(next, 'covey.compose.yml'), 'utf8')).toContain(
    retainedImageName(PROJECT, image),
  );
});
