import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createCompose } from '../../../src/docker/compose/compose.ts';
import type { Container, Engine } from '../../../src/docker/engine.ts';
import type { Action } from '../../../src/engine/plan.ts';
import type { VolumeStore } from '../../../src/volumes/store.ts';
import type { StepFakes } from '../../support/steps.ts';
import { actionsWith } from '../../support/steps.ts';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-actions-'));
});
afterEach(() => rm(directory, { recursive: true }));

/** An in-memory node with containers by project, Docker's volumes and the store's volumes. */
function node() {
  const state = {
    containers: new Map([
      ['c1', 'foo'],
      ['c2', 'other'],
    ]),
    volumes: new Set(['foo_old', 'foo_new', 'foo_cache']),
    subvolumes: new Set(['foo_old', 'foo_new']),
  };
  const engine: Pick<
    Engine,
    'containers' | 'stopContainer' | 'removeContainer' | 'volumes' | 'removeVolume'
  > = {
    containers: async ({ project } = {}) =>
      [...state.containers]
        .filter(([, containerProject]) => containerProject === project)
        .map(([id]) => ({ id, name: id, dependsOn: [] as string[] }) as Container),
    stopContainer: async () => undefined,
    removeContainer: async (id) => void state.containers.delete(id),
    volumes: async () => [...state.volumes],
    removeVolume: async (name) => void state.volumes.delete(name),
  };
  const store: Pick<VolumeStore, 'remove' | 'exists' | 'provisional' | 'volumePath'> = {
    remove: async (name) => state.subvolumes.delete(name),
    exists: async (name) => state.subvolumes.has(name),
    provisional: async () => [],
    // An empty path, because saving the data of a removed volume would need BTRFS.
    volumePath: () => '/dev/null',
  };
  const deps = { engine, store, compose: createCompose(), dockerConfig: '' } as unknown as StepFakes;
  return { state, actions: actionsWith(deps) };
}

const options = {
  signal: new AbortController().signal,
  report: () => undefined,
  mandate: { app: 'foo', fence: 1, operation: 'o' },
};

it.each<[string, Partial<Container>, string]>([
  ['has exited', { state: 'exited', exitCode: 3 }, 'Container web exited with status 3.\n    no such table'],
  [
    'keeps restarting',
    { state: 'restarting', restarts: 6 },
    'Container web keeps exiting (Docker restarted it 6 times).\n    no such table',
  ],
  [
    'never becomes healthy',
    { state: 'running', health: 'starting', restarts: 0 },
    'web did not become healthy within 0 s.',
  ],
])('the health step fails for a container that %s', async (_, container, message) => {
  const engine = {
    containers: async () => [
      { id: 'c1', name: 'web', startedAt: new Date(), healthTimeoutMs: 0, ...container },
    ],
    logs: async () => 'no such table\n',
  };
  const actions = actionsWith({
    engine,
    health: { timeout: 0, steady: 0 },
    cutover: { hold: 0, drain: 0 },
    dockerConfig: '',
  } as unknown as StepFakes);
  const running = actions.run({ kind: 'health', folder: directory, project: 'foo', sites: [] }, options);
  await expect(running).rejects.toMatchObject({ code: 'failed', message });
});

it.each(['start', 'script'] as const)(
  'the undo of %s removes only the containers and volumes that the step created',
  async (kind) => {
    const common = {
      folder: directory,
      project: 'foo',
      newVolumes: ['foo_new', 'foo_cache', 'foo_never_made'],
    };
    const action: Action =
      kind === 'start' ? { kind, ...common } : { kind, ...common, script: 'update.sh', args: [] };
    const { state, actions } = node();
    // Run the undo twice, since any step may be repeated.
    for (let i = 0; i < 2; i++) await actions.undo(action, undefined, options);
    expect([...state.containers.keys()]).toEqual(['c2']);
    expect([...state.volumes]).toEqual(['foo_old']);
    expect([...state.subvolumes]).toEqual(['foo_old']);
  },
);

it('the script step succeeds if the script is missing, and fails if the script fails', async () => {
  const action: Action = {
    kind: 'script',
    folder: directory,
    project: 'foo',
    script: 'update.sh',
    args: [],
    newVolumes: [],
  };
  const { actions } = node();
  await actions.run(action, options);
  await writeFile(join(directory, 'update.sh'), 'echo it broke >&2; exit 3');
  await expect(actions.run(action, options)).rejects.toMatchObject({
    code: 'failed',
    message: expect.stringMatching(/update\.sh.*it broke/s),
  });
});

it('the send step repeats rounds over all volumes while they shrink, and reports the size of each', async () => {
  const reported: string[] = [];
  const calls: string[] = [];
  const sizes = [400, 100, 90, 20, 3, 1].map((mib) => mib * 1024 * 1024);
  const handOff: StepFakes['handOff'] = async (volume, to, { report }) => {
    calls.push(`${volume} to ${to}`);
    report(`${volume}: half`, 50);
    return { snapshot: `${volume}@${calls.length}`, bytes: sizes[calls.length - 1] ?? 0 };
  };
  const { run } = actionsWith({ handOff } as unknown as StepFakes);
  const action: Action = { kind: 'send', volumes: ['a', 'b'], to: 'n2', rounds: 5 };
  const report = (detail: string, percent = -1) => reported.push(`${percent} ${detail}`);
  const sum = (list: number[]) => list.reduce((total, each) => total + each, 0);
  expect(await run(action, { ...options, report })).toEqual({
    snapshots: { a: 'a@5', b: 'b@6' },
    bytes: sum(sizes),
  });
  expect(calls).toEqual(['a to n2', 'b to n2', 'a to n2', 'b to n2', 'a to n2', 'b to n2']);
  expect(reported.slice(3)).toEqual([
    '50 round 2, a: half',
    '50 round 2, b: half',
    '-1 round 2, 110 MiB sent',
    '50 round 3, a: half',
    '50 round 3, b: half',
    '-1 round 3, 4 MiB sent',
  ]);
  calls.length = 0;
  reported.length = 0;
  expect(await run({ ...action, rounds: 1 }, { ...options, report })).toMatchObject({
    bytes: 500 * 1024 * 1024,
  });
  expect(reported).toEqual(['50 a: half', '50 b: half', '-1 500 MiB sent']);
});

it.each(['commit', 'acknowledge'] as const)("a node rejects the coordinator's %s step", async (kind) => {
  await expect(node().actions.run({ kind }, options)).rejects.toMatchObject({ code: 'internal' });
});

it("an undo stops the project's containers before it restores or removes volumes", async () => {
  const calls: string[] = [];
  const deps = {
    engine: {
      containers: async ({ project }: { project?: string }) =>
        project === undefined ? [] : [{ id: 'c', name: `${project}-web`, dependsOn: [] }],
      stopContainer: async (id: string) => void calls.push(`stop ${id}`),
    },
    store: {
      restore: async (volume: string, name: string) => void calls.push(`${volume} from ${name}`),
      remove: async (volume: string) => void calls.push(`remove ${volume}`),
      exists: async () => false,
      provisional: async () => [],
    },
    dockerConfig: '',
  } as unknown as StepFakes;
  const { undo } = actionsWith(deps);
  const snapshotAction: Action = { kind: 'snapshot', volumes: ['a'], project: 'foo' };
  await undo(snapshotAction, { snapshots: { a: 'a@1' } }, options);
  const { project: _, ...older } = snapshotAction;
  await undo(older, { snapshots: { a: 'a@1' } }, options);
  // Without a result, the snapshots were not completed, so nothing has been replaced.
  await undo(snapshotAction, undefined, options);
  expect(calls.splice(0)).toEqual(['stop c', 'a from a@1', 'a from a@1']);

  const snapshots = { a: 'a@0', b: 'b@0' };
  const restored: Action = { kind: 'restore', project: 'foo', snapshots, kept: {}, from: '', present: ['a'] };
  await undo(restored, undefined, options);
  await undo({ ...restored, present: ['a', 'b'] }, undefined, options);
  expect(calls.splice(0)).toEqual(['stop c', 'remove b']);
  // The names of another app's snapshots are only filled in when the restore runs.
  const of = { from: 'keep', volumes: { a: 'x_a', b: 'x_b' } };
  await undo({ ...restored, snapshots: {}, of }, undefined, options);
  expect(calls).toEqual(['stop c', 'remove b']);
});

it('temporary snapshots are removed by drop and by the undo of expect, unless they are pinned', async () => {
  const removed: string[] = [];
  const deps = {
    store: { removeSnapshot: async (name: string) => removed.push(name) },
    isPinned: (name: string) => name === 'x_b@1',
    dockerConfig: '',
  } as unknown as StepFakes;
  const { run, undo } = actionsWith(deps);
  const snapshots = { x_a: 'x_a@1', x_b: 'x_b@1' };
  const expected: Action = { kind: 'expect', snapshots, from: 'keep' };
  const result = await run(expected, options);
  expect([result, removed]).toEqual([{ snapshots }, []]);
  await undo({ ...expected, snapshots: {} }, undefined, options);
  expect(removed).toEqual([]);
  await undo({ ...expected, snapshots: {} }, result, options);
  await run({ kind: 'drop', snapshots, from: 'keep' }, options);
  expect(removed).toEqual(['x_a@1', 'x_a@1']);
});

it("the send step hands over another app's snapshots under the fence of the target app", async () => {
  const handOffs: unknown[] = [];
  const handOff = async (...args: unknown[]) => {
    handOffs.push(args);
    return { snapshot: 'x_a@1', bytes: 1 };
  };
  const { run } = actionsWith({ handOff, dockerConfig: '' } as unknown as StepFakes);
  const send: Action = { kind: 'send', volumes: ['x_a'], to: 'n2', rounds: 1, snapshots: { x_a: 'x_a@1' } };
  await run({ ...send, passing: true, landsFor: { app: 'bar', fence: 9 } }, options);
  const mandate = { app: 'bar', fence: 9, operation: 'o' };
  expect(handOffs).toEqual([
    ['x_a', 'n2', expect.objectContaining({ snapshot: 'x_a@1', passing: true, mandate })],
  ]);
});
