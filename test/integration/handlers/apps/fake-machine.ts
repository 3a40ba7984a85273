import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Release } from '../../../../src/app/release.ts';
import { PINNED_FILE } from '../../../../src/docker/compose/pinned.ts';
import type { Container, Engine } from '../../../../src/docker/engine.ts';
import type { NodeActions } from '../../../../src/engine/actions/table.ts';
import { openFences } from '../../../../src/engine/guards/fences.ts';
import { openOutgoingMoves } from '../../../../src/engine/guards/outgoing-moves.ts';
import { createStepTurns } from '../../../../src/engine/guards/turns.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import type { StepEvent } from '../../../../src/generated/covey/v1/StepEvent.ts';
import { runStepHandler, undoStepHandler } from '../../../../src/handlers/operations/run-step.ts';
import { NODE_ARCHITECTURE } from '../../../../src/lib/architecture.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { pathExists } from '../../../../src/lib/files.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { snapshotSubvolume } from '../../../../src/volumes/btrfs.ts';
import { openVolumeStore, type VolumeStore } from '../../../../src/volumes/store.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';

/** An app with one service and one volume. */
export interface App {
  name: string;
  project: string;
  volume: string;
}

/** A coordinator's request to run or undo a step on a node. */
export interface StepCall {
  action: Action;
  /** Set to undo the step instead of running it. */
  undo?: { result: unknown };
  by: string;
  fence: number;
  signal: AbortSignal;
}

/** A node with a real volume store, the real steps and a fake Docker. */
export interface Machine {
  store: VolumeStore;
  isOff: boolean;
  /** The state of the app's container, or '' if there is none. */
  state: '' | 'created' | 'running' | 'exited';
  engine: Engine;
  /** Simulates a command in the app's container, and returns its exit status. */
  exec(argv: readonly string[]): Promise<number>;
  compose: { config(): Promise<unknown> };
  /** This node's deploy root. It replaces the common path in the actions of a plan. */
  root: string;
  perform(call: StepCall): Promise<unknown>;
}

/** Steps that are skipped, because they need the proxies, git or health checks. */
const FAKED_STEPS = ['check', 'register', 'health', 'certificates', 'drain', 'build', 'prune', 'retain'];

export async function openMachine(
  node: string,
  disk: string,
  app: App,
  others: (node: string) => Pick<Machine, 'store' | 'isOff'>,
  /** The deploy root that all plans use. */
  commonRoot: string,
): Promise<Machine> {
  const { name, project, volume } = app;
  const home = path.join(disk, node);
  const root = path.join(home, 'deploy');
  await mkdir(root, { recursive: true });
  const store = await openVolumeStore(home);
  let directory = '';

  const assertOn = () => {
    if (machine.isOff) throw new CoveyError('unavailable', `${node} is off`);
  };
  const containers = (): Container[] => {
    const { state } = machine;
    if (state === '') return [];
    const source = store.volumePath(volume);
    const mounts = [{ name: volume, source, target: '/data', writable: true, volume: true }];
    const base = { id: 'c', name: 'web', project, service: 'web', workingDir: directory, state, mounts };
    const image = { image: 'shop-web', imageId: 'sha256:a', health: 'none', startedAt: new Date(0) };
    const unconnected = { dependsOn: [], aliases: {}, networks: {}, links: [] };
    return [{ ...base, ...image, ...unconnected } as unknown as Container];
  };
  const engine = {
    containers: async (filter: { volume?: string } = {}) =>
      filter.volume === undefined || filter.volume === volume ? containers() : [],
    container: async () => undefined,
    volumes: async () => store.list(),
    localVolume: async () => undefined,
    removeVolume: async () => undefined,
    removeNetworks: async () => undefined,
    stoppingContainers: async () => [],
    exec: async (_id: string, argv: readonly string[]) => {
      assertOn();
      return { exitCode: await machine.exec(argv), stdout: '', stderr: '' };
    },
    stopContainer: async () => {
      assertOn();
      if (machine.state === 'running') machine.state = 'exited';
    },
    removeContainer: async () => {
      assertOn();
      machine.state = '';
    },
    tagImage: async () => undefined,
    untagImage: async () => undefined,
    imageId: async () => 'sha256:a',
    image: async () => ({ id: 'sha256:a', layers: [], architecture: NODE_ARCHITECTURE }),
    hasImage: async () => true,
    pulledAs: async () => undefined,
    imageNames: async () => [],
    builtNames: async () => ({}),
    loggingDriver: async () => 'journald',
  };
  const mount = async (release: string) => {
    assertOn();
    if (!(await store.exists(volume))) {
      // Like the volume driver, do not create an empty volume if snapshots of it exist.
      if ((await store.snapshots(volume)).length > 0)
        throw new CoveyError('failed', `${volume} is lost on ${node}`);
      await store.create(volume);
    }
    assertOn();
    directory = release;
  };
  const compose = {
    config: async () => ({ services: { web: {} }, volumes: { data: { driver: 'ours' } } }),
    pull: async () => undefined,
    images: async () => ({ web: { name: 'shop-web', isBuilt: true, pinned: 'shop-web' } }),
    create: async (release: string) => {
      await mount(release);
      machine.state = 'created';
    },
    up: async (release: string, _project: string, { signal }: { signal: AbortSignal }) => {
      await mount(release);
      signal.throwIfAborted();
      machine.state = 'running';
    },
  };
  const handOff: StepFakes['handOff'] = async (_volume, to, { snapshot }) => {
    assertOn();
    const sent = snapshot ?? (await store.snapshot(volume));
    const other = others(to);
    if (other.isOff) throw new CoveyError('unavailable', `${to} is off`);
    const target = other.store.snapshotPath(sent);
    if (!(await pathExists(target)))
      await snapshotSubvolume(store.snapshotPath(sent), target, { readonly: true });
    return { snapshot: sent, bytes: 1 };
  };
  const real = actionsWith({
    engine,
    compose,
    store,
    handOff,
    deployRoot: root,
    driver: 'ours',
    dockerConfig: '',
    registration: { registered: async () => [], deregister: async () => undefined },
    mounts: { allow: () => undefined, revoke: () => undefined },
    outgoingMoves: await openOutgoingMoves(home, createLogger({ level: 'silent' })),
    isShared: () => false,
    isPinned: () => false,
    regainImage: async () => false,
    host: { dockerDisk: async () => ({ root: '/', free: 1e12 }) },
    health: { timeout: 1_000, steady: 0 },
    cutover: { hold: 30_000, drain: 0 },
  } as unknown as StepFakes);
  const actions: NodeActions = {
    run: async (action, options) => {
      assertOn();
      if (action.kind === 'fetch') {
        await mkdir(path.join(action.folder, '.git'), { recursive: true });
        await writeFile(path.join(action.folder, PINNED_FILE), 'shop-web');
        return { commit: 'a' };
      }
      if (action.kind === 'inspect') return release(app);
      return FAKED_STEPS.includes(action.kind) ? undefined : real.run(action, options);
    },
    undo: async (action, result, options) => {
      assertOn();
      const isFaked = action.kind === 'fetch' || FAKED_STEPS.includes(action.kind);
      return isFaked ? undefined : real.undo(action, result, options);
    },
  };
  const state = path.join(home, 'state');
  await mkdir(state);
  const steps = {
    actions,
    fences: await openFences(state),
    faults: { reach: async () => undefined },
    turns: createStepTurns(),
    interruptionOf: () => undefined,
    watch: () => undefined,
  };

  const machine: Machine = {
    store,
    isOff: false,
    state: '',
    engine: engine as unknown as Engine,
    exec: async () => 0,
    compose,
    root,
    perform: async ({ action, undo, by, fence, signal }) => {
      assertOn();
      const text = JSON.stringify(action).replaceAll(commonRoot, root);
      const result = undo?.result === undefined ? '' : JSON.stringify(undo.result);
      const request = { app: name, fence, operationId: 'o', action: text, result };
      const call = { signal, caller: { name: by, role: 'peer' } } as const;
      let last: StepEvent | undefined;
      for await (const event of (undo ? undoStepHandler : runStepHandler)(steps)(request, call)) last = event;
      return last?.result ? JSON.parse(last.result) : undefined;
    },
  };
  return machine;
}

function release({ volume }: App): Release {
  return {
    commit: 'a',
    containers: { web: 'web' },
    volumes: [{ short: 'data', full: volume, driver: 'ours', replicated: true, labels: {} }],
    caddyfile: 'http://shop.lab {\n}\n',
    urls: ['http://shop.lab'],
    domains: ['shop.lab'],
    haproxy: {},
    hasUpdateScript: false,
    hasPostMigrateScript: false,
    host: { ports: [], networks: [], external: [] },
    checkUrls: [],
    serviceJson: '',
    built: ['web'],
    unchanged: [],
    warnings: [],
  };
}
