import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { ClusterView } from '../../../../src/cluster/view.ts';
import { createMountGuard } from '../../../../src/engine/guards/mounts.ts';
import {
  createMountCheck,
  createVolumeCreationCheck,
} from '../../../../src/handlers/volumes/volume-driver.ts';
import { parseSnapshotName } from '../../../../src/volumes/snapshot-name.ts';
import type { VolumeSnapshot } from '../../../../src/volumes/store.ts';
import { app, view } from '../../peer/reconcile/loop-fixture.ts';

const volumes = ['foo_data'];

const validLease = {
  isPaused: () => false,
  forbids: () => false,
  requestRestart: () => expect.unreachable(),
};

/** Sets up node n1 with a provisional volume and this view of the records. */
function node(known: ClusterView) {
  const state = { known };
  const guard = createMountGuard(
    'n1',
    () => state.known,
    () => false,
  );
  const mount = createMountCheck({ provisional: async () => volumes }, guard, validLease);
  const tries = (volume: string) =>
    mount(volume).then(
      () => 'mounted',
      ({ message }: Error) => message,
    );
  return { state, guard, tries };
}

describe('a mount while the lease has paused the app', () => {
  function mountWhilePaused() {
    const state = { isPaused: true, isForbidden: true, restarts: [] as string[] };
    const forbids = () => state.isForbidden;
    const guard = createMountGuard('n1', () => view(app('foo', 'n1', { volumes })), forbids);
    const requestRestart = (name: string) => void state.restarts.push(name);
    const lease = { isPaused: () => state.isPaused, forbids, requestRestart };
    return { state, mounted: createMountCheck({ provisional: async () => [] }, guard, lease)('foo_data') };
  }

  it('waits until the lease is back', async () => {
    const { state, mounted } = mountWhilePaused();
    await setImmediate();
    Object.assign(state, { isPaused: false, isForbidden: false });
    await expect(mounted).resolves.toBeUndefined();
    expect(state.restarts).toEqual([]);
  });

  it('makes the lease start the container later if it is refused', async () => {
    const { state, mounted } = mountWhilePaused();
    state.isPaused = false;
    await expect(mounted).rejects.toMatchObject({ code: 'refused' });
    expect(state.restarts).toEqual(['foo']);
  });
});

const NO_DATA = 'Volume foo_data is not ready: an unfinished move is still transferring its data.';

it.each([
  ['the record names this node as the master', view(app('foo', 'n1', { volumes }))],
  ['no record lists it', view()],
])('a provisional volume can be mounted only while a step allows it, even if %s', async (_, known) => {
  const { guard, tries } = node(known);
  expect(await tries('foo_data')).toBe(NO_DATA);
  expect(await tries('foo_other')).toBe('mounted');
  guard.allow(volumes);
  expect(await tries('foo_data')).toBe('mounted');
  guard.revoke(volumes);
  expect(await tries('foo_data')).toBe(NO_DATA);
});

it("the permission to mount a volume lapses when the app's record changes", async () => {
  const { state, guard, tries } = node(view(app('foo', 'n2', { volumes })));
  expect(await tries('foo_data')).toMatch('whose master is n2');
  guard.allow(volumes);
  expect(await tries('foo_data')).toBe('mounted');
  state.known = view({ ...app('foo', 'n1', { volumes }), index: 2 });
  expect(await tries('foo_data')).toBe(NO_DATA);
});

describe('creating a volume', () => {
  const DAY = '2026-03-01T09:00:00.000000';
  const snapshot = (name: string, readonly = true) =>
    ({ ...parseSnapshotName(name), subvolume: { readonly } }) as VolumeSnapshot;
  const create = (
    known: ClusterView | undefined,
    {
      live = [],
      snapshots = [],
      replica,
      scripted = [],
    }: { live?: string[]; snapshots?: VolumeSnapshot[]; replica?: string; scripted?: string[] } = {},
  ) => {
    const mounts = createMountGuard(
      'n1',
      () => known,
      () => false,
    );
    const store = { list: async () => live, snapshots: async () => snapshots };
    return createVolumeCreationCheck(
      { store, mounts, remakes: (name) => scripted.includes(name), replicaOn: () => replica },
      'the/driver',
    )('foo_data').then(
      () => 'made',
      ({ message, hint }: { message: string; hint?: string }) => `${message} ${hint}`,
    );
  };
  const ownApp = view(app('foo', 'n1', { volumes: ['foo_data', 'foo_files', 'foo_there', 'foo_never'] }));
  const missingMessage = 'Volume foo_data of foo is missing from this node. ';
  const emptyHint =
    'To start without the data instead, run `docker volume create --driver the/driver --opt empty=true foo_data`.';

  it.each([
    ['no record lists it', view(app('foo', 'n1'))],
    ["the app's master is another node", view(app('foo', 'n2', { volumes }))],
  ])('is allowed if %s', async (_, known) => {
    expect(await create(known, { snapshots: [snapshot(`foo_data@${DAY}`)], replica: 'n3' })).toBe('made');
  });

  it('is allowed if it has no complete snapshot and no replica', async () => {
    const others = [snapshot(`foo_files@${DAY}`), snapshot(`foo_data@${DAY}`, false)];
    expect(await create(ownApp, { snapshots: others })).toBe('made');
  });

  it("is allowed if a script of its own app has removed it, but not for another app's script", async () => {
    const lost = { snapshots: [snapshot(`foo_data@${DAY}`)], replica: 'n2' };
    expect(await create(ownApp, { ...lost, scripted: ['foo'] })).toBe('made');
    expect(await create(ownApp, { ...lost, scripted: ['bar'] })).toMatch(missingMessage);
  });

  it('is refused if the app has lost it, with a command that restores all lost volumes', async () => {
    const snapshots = [
      snapshot(`foo_data@${DAY}`),
      snapshot('foo_data@2026-03-01T09:30:00.000000@+removed'),
      snapshot('foo_data@2026-03-01T09:40:00.000000@+before-restore'),
      snapshot(`foo_files@${DAY}`),
      snapshot(`foo_there@${DAY}`),
    ];
    const restore = `covey snapshot restore foo --snapshot foo_data@2026-03-01T09:30:00.000000@+removed --snapshot foo_files@${DAY}`;
    expect(await create(ownApp, { live: ['foo_there'], snapshots })).toBe(
      `${missingMessage}To restore it and start the app, run \`${restore}\`. ${emptyHint}`,
    );
  });

  it('is refused with a failover hint if only another node has a replica', async () => {
    expect(await create(ownApp, { replica: 'n2' })).toBe(
      `${missingMessage}Fail over to n2, which has a replica. See docs/guides/recovery.md, "When a volume is lost". ${emptyHint}`,
    );
  });

  it('is refused until the records have been read', async () => {
    expect(await create(undefined)).toMatch(
      /^Cannot create volume foo_data: .* has not read the records from Consul yet/,
    );
  });
});
