import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { identify } from '../../../../src/app/identity.ts';
import type { Release } from '../../../../src/app/release.ts';
import { createLocks } from '../../../../src/consul/lock.ts';
import { PINNED_FILE, type PinOptions } from '../../../../src/docker/compose/pinned.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { listArchivedReleases } from '../../../../src/docker/release-cleanup.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import type { Performer } from '../../../../src/engine/runner.ts';
import { nodeSnapshotsHandler } from '../../../../src/handlers/volumes/snapshots.ts';
import { NODE_ARCHITECTURE } from '../../../../src/lib/architecture.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { pathExists, readIfExists } from '../../../../src/lib/files.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { listReleaseDirs } from '../../../../src/lib/release-dirs.ts';
import { consul, kv } from '../../../support/consul-fixture.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';
import { actionsWith, type StepFakes } from '../../../support/steps.ts';
import { store } from '../../../support/store-fixture.ts';
import { mortalCoordinator } from '../mortal-coordinator.ts';

export const REPO = 'https://git.example.com/hosting/shop';
const identity = identify(REPO, 'master');
export const { name } = identity;
const { project } = identity;
export const call = {
  signal: new AbortController().signal,
  caller: { name: 'alice', role: 'operator' },
} as const;

/**
 * Creates a cluster whose master n1 has a real volume store. n3 is the coordinator, and tests can
 * make it fail or die. Docker and git are fakes.
 */
export function cluster() {
  const coordinator = mortalCoordinator(kv);
  const world = {
    head: 'a',
    /** Maps image names to IDs. */
    images: new Map<string, string>(),
    running: '',
    fails: '',
    lacks: '',
    /** The nodes on which the snapshots that start with `lacks` are missing. */
    lacksOn: ['n1'],
    isGitAway: false,
    imageArchitecture: NODE_ARCHITECTURE,
  };
  const volumesOf: Record<string, string[]> = { a: ['db', 'old'], b: ['db', 'new'] };
  const full = (short: string) => `${project}_${short}`;
  const releaseOf = (commit: string): Release => ({
    commit,
    containers: {},
    volumes: (volumesOf[commit] ?? []).map((short) => {
      return { short, full: full(short), driver: 'ours', replicated: true, labels: {} };
    }),
    caddyfile: '',
    urls: [],
    domains: [],
    haproxy: {},
    hasUpdateScript: false,
    hasPostMigrateScript: false,
    host: { ports: [], networks: [], external: [] },
    checkUrls: [],
    serviceJson: '',
    built: [],
    unchanged: [],
    warnings: [],
  });
  const engine = {
    containers: async ({ volume }: { volume?: string } = {}) => {
      if (volume !== undefined || world.running === '') return [];
      const image = {
        image: 'shop-web',
        imageId: `sha256:${world.running}`,
        service: 'web',
        workingDir: releaseDir,
        dependsOn: [] as string[],
        mounts: [] as Container['mounts'],
        aliases: {},
      };
      const state = { id: 'c', name: 'web', state: 'running', health: 'none', startedAt: new Date(0) };
      return [{ ...image, ...state } as Container];
    },
    volumes: async () => store.list(),
    localVolume: async () => undefined,
    removeVolume: async () => undefined,
    stoppingContainers: async () => [],
    stopContainer: async () => undefined,
    removeContainer: async () => undefined,
    tagImage: async (id: string, name: string) => {
      if (!isHere(id)) throw new CoveyError('not-found', `no such image: ${id}`);
      world.images.set(name, id);
    },
    imageId: async (name: string) => world.images.get(name),
    image: async (name: string) => ({ id: world.images.get(name), architecture: world.imageArchitecture }),
    hasImage: async (name: string) => world.images.has(name) || isHere(name),
    pulledAs: async () => undefined,
    imageNames: async () => [...world.images.keys()],
    untagImage: async (name: string) => world.images.delete(name),
    builtNames: async () => ({}),
    loggingDriver: async () => 'journald',
  };
  const isHere = (id: string) => [...world.images.values(), `sha256:${world.running}`].includes(id);
  /**
   * Returns the image name with which a release starts, or undefined if the release is not pinned.
   */
  const pinnedImageOf = (dir: string) => readIfExists(path.join(dir, PINNED_FILE));
  /** The directory of the running release. */
  let releaseDir = '';
  let builds = 0;
  let inspected = '';
  const actions = actionsWith({
    engine,
    compose: {
      config: async () => ({ services: {} }),
      pull: async () => undefined,
      images: async (dir: string) => ({
        web: { name: 'shop-web', isBuilt: true, pinned: await pinnedImageOf(dir) },
      }),
      build: async (_dir: string, _project: string, { alias }: { alias: (service: string) => string }) => {
        world.images.set(alias('web'), `sha256:${inspected}-built-${++builds}`);
        return { web: {} };
      },
      pin: async (dir: string, _project: string, { images }: PinOptions) =>
        writeFile(path.join(dir, PINNED_FILE), images.web ?? ''),
      up: async (dir: string) => {
        const image = world.images.get((await pinnedImageOf(dir)) ?? '');
        if (image === undefined) throw new CoveyError('failed', `${dir} has no image to start`);
        releaseDir = dir;
        world.running = image.replace('sha256:', '');
        for (const { full: volume } of releaseOf(world.running.slice(0, 1)).volumes)
          await store.create(volume);
      },
    },
    store,
    tenants: { ownerOf: () => undefined },
    registration: { registered: async () => [] },
    handOff: async (_: string, __: string, { snapshot = '' }) => ({ snapshot, bytes: 1 }),
    host: { dockerDisk: async () => ({ root: '/', free: 1e12 }) },
    health: { timeout: 1_000, steady: 2_000 },
    cutover: { hold: 30_000, drain: 5_000 },
    deployRoot: store.root,
  } as unknown as StepFakes);
  const options = {
    signal: call.signal,
    report: () => undefined,
    mandate: { app: name, fence: 1, operation: 'o' },
  };
  /** Behaves like the real `fetch` step, but the directories contain only `.git`. */
  const fetch = async ({ folder, commit, from, release, ran }: Extract<Action, { kind: 'fetch' }>) => {
    const requested = commit || world.head;
    const directories = [
      ...(await listReleaseDirs(store.root, name)),
      ...(await listArchivedReleases(store.root, name)),
    ];
    const has = (directory: string) => directories.some((each) => path.basename(each) === directory);
    const isHere = ran?.commit === requested && ran.nodes.includes('n1') && has(ran.release);
    if (world.isGitAway && from === '' && !isHere) throw new CoveyError('unavailable', 'git is away');
    if (release !== undefined && !has(release)) throw new CoveyError('not-found', `no ${release}`);
    if (await pathExists(folder)) return { commit: requested };
    const git = async (...args: string[]) => (await runCommand('git', args, { cwd: folder })).stdout;
    await mkdir(folder);
    await git('init', '-q');
    await git(
      '-c',
      'user.name=a',
      '-c',
      'user.email=a@example.com',
      'commit',
      '-qm',
      requested,
      '--allow-empty',
    );
    await writeFile(path.join(folder, '.git', 'shallow'), await git('rev-parse', 'HEAD'));
    return { commit: requested };
  };
  const runAction = async (action: Action): Promise<unknown> => {
    if (action.kind === 'fetch') return fetch(action);
    if (action.kind === 'inspect') {
      inspected = action.commit;
      return releaseOf(action.commit);
    }
    if (action.kind === 'check' || action.kind === 'register') return undefined;
    return actions.run(action, options);
  };
  const performer: Performer = {
    run: async ({ id, node, action }) => {
      // The slave's `clear` is skipped, because it would act on another disk.
      const result = node === 'n2' && action.kind === 'clear' ? undefined : await runAction(action);
      if (id === world.fails) throw new CoveyError('failed', 'web exited with 3');
      return result;
    },
    undo: async ({ action }, result) => {
      coordinator.assertAlive();
      if (action.kind === 'fetch' || action.kind === 'register') return;
      await actions.undo(action, result, options);
    },
  };
  const deps = fakeContext({
    node: 'n3',
    logger: createLogger({ level: 'silent' }),
    kv: coordinator.kv,
    acquire: createLocks(consul.client).acquire,
    members: async () => ['n1', 'n2', 'n3'].map((name) => ({ name, address: '', state: 'alive' })),
    performerFor: () => performer,
    peer: fakePeers({
      Hello: async () => ({ architecture: NODE_ARCHITECTURE }),
      Snapshots: async (node, request) => {
        const fullRequest = { images: [], ...request } as unknown as Parameters<
          ReturnType<typeof nodeSnapshotsHandler>
        >[0];
        const held = await nodeSnapshotsHandler({ store, engine })(fullRequest, call);
        const lacks = (name: string) =>
          world.lacksOn.includes(node) && world.lacks !== '' && name.startsWith(world.lacks);
        return { ...held, snapshots: (held.snapshots ?? []).filter((name) => !lacks(name)) };
      },
    }),
    deployRoot: store.root,
    vault: { list: async () => new Map() },
    timeouts: { undo: 10_000, acknowledge: 1_000, observe: 1_000 },
    observer: { operation: () => undefined },
    faults: { reach: coordinator.reach },
  });
  return { world, life: coordinator.life, deps, full };
}
