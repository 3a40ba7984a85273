import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { beforeEach } from 'vitest';
import { JOURNAL_PREFIX } from '../../../../src/app/keys.ts';
import { createLocks } from '../../../../src/consul/lock.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { runOperation } from '../../../../src/engine/operations/operation.ts';
import type { Performer } from '../../../../src/engine/runner.ts';
import type { CloneRequest__Output } from '../../../../src/generated/covey/v1/CloneRequest.ts';
import type { Progress } from '../../../../src/generated/covey/v1/Progress.ts';
import type { RestoreRequest__Output } from '../../../../src/generated/covey/v1/RestoreRequest.ts';
import type { SnapshotRequest__Output } from '../../../../src/generated/covey/v1/SnapshotRequest.ts';
import { snapshotHandler } from '../../../../src/handlers/volumes/create-snapshot.ts';
import { cloneHandler, restoreSnapshotsHandler } from '../../../../src/handlers/volumes/restore.ts';
import { nodeSnapshotsHandler } from '../../../../src/handlers/volumes/snapshots.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { consul, kv, useConsul } from '../../../support/consul-fixture.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';
import { actionsWith, type StepFakes } from '../../../support/steps.ts';
import { store, useStore } from '../../../support/store-fixture.ts';
import { mortalCoordinator } from '../mortal-coordinator.ts';

export const APP = 'shop_master.ddb14';
export const DB = 'shopmasterddb14_db';
const call = { signal: new AbortController().signal, caller: { name: 'alice', role: 'operator' } } as const;
export const file = (volume = DB) => path.join(store.volumePath(volume), 'row');
export const write = (text: string) => writeFile(file(), text);
export const read = (volume?: string) => readFile(file(volume), 'utf8');
export const readSnapshot = (name: string) => readFile(path.join(store.snapshotPath(name), 'row'), 'utf8');
export const journal = () => kv.get(`${JOURNAL_PREFIX}${APP}`);

/**
 * Simulates the master n1 with a real volume store. The app appends `+started` to its file at each
 * start. n3 is the coordinator and dies at the fault point `dies`.
 */
export function cluster({ dies = '', fails = '', slave = 'alive', meanwhile = async () => {} } = {}) {
  let state = 'running';
  const coordinator = mortalCoordinator(kv, dies);
  const did: string[] = [];
  const sent: string[] = [];
  const others: string[] = [];
  /** The snapshots that only n2 reports. */
  const elsewhere: string[] = [];
  const container = () =>
    ({
      id: 'c',
      name: 'web',
      state,
      health: 'none',
      startedAt: new Date(0),
      image: 'web',
      imageId: 'i',
      service: 'web',
      workingDir: `/deploy/${APP}-id`,
      dependsOn: [] as string[],
      mounts: [] as Container['mounts'],
      aliases: {},
    }) as Container;
  const stop = () => {
    state = 'exited';
  };
  const engine = {
    containers: async ({ volume }: { volume?: string } = {}) =>
      volume === undefined
        ? [container()]
        : others.map((name) => ({ name, project: '', state: 'running', mounts: [] })),
    volumes: async () => store.list(),
    stoppingContainers: async () => [],
    stopContainer: async () => stop(),
    removeContainer: async () => stop(),
    tagImage: async () => undefined,
  };
  const up = async () => {
    state = 'running';
  };
  const handOff: StepFakes['handOff'] = async (volume, to, { snapshot: name = '' }) => {
    sent.push(`${name} to ${to}`);
    return { snapshot: name, bytes: volume.length };
  };
  const actions = actionsWith({
    engine,
    // The release is from version 0.1.0, which did not pin releases, so it is started unchanged.
    compose: { start: up, images: async () => ({ web: {} }) },
    store,
    handOff,
    isPinned: () => false,
    health: { timeout: 1_000, steady: 2_000 },
    cutover: { hold: 30_000, drain: 5_000 },
    dockerConfig: '',
  } as unknown as StepFakes);
  const options = (signal: AbortSignal) => ({
    signal,
    report: () => undefined,
    mandate: { app: APP, fence: 1, operation: 'o' },
  });
  const performer: Performer = {
    run: async ({ id, action }, { signal }) => {
      did.push(id);
      const result = await actions.run(action, options(signal));
      if (id === 'start@n1') await write(`${await read()}+started`);
      if (id === fails) throw new CoveyError('failed', 'web exited with 3');
      return result;
    },
    undo: async ({ id, action }, result, { signal }) => {
      coordinator.assertAlive();
      did.push(`undo ${id}`);
      return actions.undo(action, result, options(signal));
    },
  };
  const deps = fakeContext({
    node: 'n3',
    logger: createLogger({ level: 'silent' }),
    kv: coordinator.kv,
    acquire: createLocks(consul.client).acquire,
    members: async () => [
      { name: 'n1', address: '', state: 'alive' },
      { name: 'n2', address: '', state: slave },
      { name: 'n3', address: '', state: 'alive' },
    ],
    performerFor: () => performer,
    peer: fakePeers({
      Snapshots: async (node, query) => {
        const reply = await nodeSnapshotsHandler({
          store,
          engine: { hasImage: async () => true, pulledAs: async () => undefined },
        })(
          { images: [], ...query } as unknown as Parameters<ReturnType<typeof nodeSnapshotsHandler>>[0],
          call,
        );
        const snapshots = reply.snapshots?.filter((name) => node === 'n2' || !elsewhere.includes(name));
        return { ...reply, snapshots };
      },
    }),
    deployRoot: '/deploy',
    timeouts: { undo: 10_000, acknowledge: 1_000, observe: 1_000 },
    observer: { operation: () => undefined },
    faults: {
      reach: async (point: string) => {
        if (point === 'end:restore@n1') await meanwhile();
        await coordinator.reach(point);
      },
    },
  });
  const selection = { volumes: [], at: '', snapshots: [], to: '', fromBackup: false, master: '' };
  const defaults = { app: APP, ...selection, wait: false, planOnly: false };
  return {
    did,
    sent,
    others,
    elsewhere,
    state: () => state,
    restore: (overrides: Partial<RestoreRequest__Output> = {}) =>
      Array.fromAsync(restoreSnapshotsHandler(deps)({ ...defaults, ...overrides }, call)),
    snapshot: (overrides: Partial<SnapshotRequest__Output> = {}) =>
      Array.fromAsync(
        snapshotHandler(deps)({ ...defaults, stop: false, title: '', lifetime: '', ...overrides }, call),
      ),
    clone: (overrides: Partial<CloneRequest__Output> = {}) =>
      Array.fromAsync(cloneHandler(deps)({ ...defaults, volume: 'db', ...overrides }, call)),
    /** Runs the recovery of the interrupted operation, as another peer would. */
    recover: async () => {
      coordinator.life.dead = false;
      const request = {
        app: APP,
        kind: 'recover',
        requestId: 'next',
        by: 'n3',
      } as const;
      await runOperation(
        deps,
        { ...request, signal: call.signal, emit: () => undefined },
        async () => undefined,
      );
    },
    /** Starts the app, as the master's peer does if it restarts and finds nothing running. */
    boot: up,
  };
}

export const outcomeOf = (messages: Progress[]) => messages.at(-1)?.outcome;
export const newest = async () => (await store.newest(DB))?.name;

/**
 * Sets up one Consul and one disk for the test file, and a volume store and an app with a volume
 * before each test.
 */
export function useCluster(): void {
  useConsul();
  useStore();
  beforeEach(async () => {
    const record = {
      repo_url: 'https://h/shop',
      branch: 'master',
      master: 'n1',
      slave: 'n2',
      deploy_id: 'id',
    };
    await kv.put(`app/${APP}`, JSON.stringify({ ...record, volumes: [DB] }));
  });
}
