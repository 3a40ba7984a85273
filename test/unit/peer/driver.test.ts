import { describe, expect, it } from 'vitest';
import type { View } from '../../../src/cluster/view.ts';
import { createMountGuard } from '../../../src/engine/guards/mounts.ts';
import { createsAsGuarded, mountsAsGuarded } from '../../../src/peer/driver.ts';
import { parseSnapshotName } from '../../../src/volumes/snapshot-name.ts';
import type { Snapshot } from '../../../src/volumes/store.ts';
import { app, view } from './reconcile/boot-node.ts';

const volumes = ['foo_data'];

/** Node n1, which has a provisional volume, by what it knows of the records. */
function node(known: View) {
  const state = { known };
  const guard = createMountGuard(
    'n1',
    () => state.known,
    () => false,
  );
  const mount = mountsAsGuarded({ provisional: async () => volumes }, guard);
  const tries = (volume: string) =>
    mount(volume).then(
      () => 'mounted',
      ({ message }: Error) => message,
    );
  return { state, guard, tries };
}

const NO_DATA = 'Volume foo_data is not ready: an unfinished move is still transferring its data.';

it.each([
  ['by the record this node is the master', view(app('foo', 'n1', { volumes }))],
  ['no record names it any more', view()],
])('what is provisional is mounted by who made it alone, also where %s', async (_, known) => {
  const { guard, tries } = node(known);
  expect(await tries('foo_data')).toBe(NO_DATA);
  expect(await tries('foo_other')).toBe('mounted');
  guard.allow(volumes);
  expect(await tries('foo_data')).toBe('mounted');
  guard.revoke(volumes);
  expect(await tries('foo_data')).toBe(NO_DATA);
});

it('what was allowed is void with another record', async () => {
  const { state, guard, tries } = node(view(app('foo', 'n2', { volumes })));
  expect(await tries('foo_data')).toMatch('whose master is n2');
  guard.allow(volumes);
  expect(await tries('foo_data')).toBe('mounted');
  state.known = view({ ...app('foo', 'n1', { volumes }), index: 2 });
  expect(await tries('foo_data')).toBe(NO_DATA);
});

describe('a volume that is to be made', () => {
  const DAY = '2026-03-01T09:00:00.000000';
  const held = (name: string, readonly = true) =>
    ({ ...parseSnapshotName(name), subvolume: { readonly } }) as Snapshot;
  const make = (
    known: View | undefined,
    {
      live = [],
      snapshots = [],
      replica,
      scripted = [],
    }: { live?: string[]; snapshots?: Snapshot[]; replica?: string; scripted?: string[] } = {},
  ) => {
    const mounts = createMountGuard(
      'n1',
      () => known,
      () => false,
    );
    const store = { list: async () => live, snapshots: async () => snapshots };
    return createsAsGuarded(
      { store, mounts, remakes: (name) => scripted.includes(name), replicaOn: () => replica },
      'the/driver',
    )('foo_data').then(
      () => 'made',
      ({ message, hint }: { message: string; hint?: string }) => `${message} ${hint}`,
    );
  };
  const mine = view(app('foo', 'n1', { volumes: ['foo_data', 'foo_files', 'foo_there', 'foo_never'] }));
  const gone = 'Volume foo_data of foo is missing from this node. ';
  const empty =
    'To start without the data instead, run `docker volume create --driver the/driver --opt empty=true foo_data`.';

  it.each([
    ['no record names it: the app is new, or the volume, or it is nobody’s', view(app('foo', 'n1'))],
    ['the app’s data is on another node', view(app('foo', 'n2', { volumes }))],
  ])('is made where %s', async (_, known) => {
    expect(await make(known, { snapshots: [held(`foo_data@${DAY}`)], replica: 'n3' })).toBe('made');
  });

  it('is made where it never was before', async () => {
    const others = [held(`foo_files@${DAY}`), held(`foo_data@${DAY}`, false)];
    expect(await make(mine, { snapshots: others })).toBe('made');
  });

  it('is made where a script of the app’s release has removed it, and of no other app’s', async () => {
    const lost = { snapshots: [held(`foo_data@${DAY}`)], replica: 'n2' };
    expect(await make(mine, { ...lost, scripted: ['foo'] })).toBe('made');
    expect(await make(mine, { ...lost, scripted: ['bar'] })).toMatch(gone);
  });

  it('is refused where the app has lost it, with what brings all back that it has lost', async () => {
    const snapshots = [
      held(`foo_data@${DAY}`),
      held('foo_data@2026-03-01T09:30:00.000000@+removed'),
      held('foo_data@2026-03-01T09:40:00.000000@+before-restore'),
      held(`foo_files@${DAY}`),
      held(`foo_there@${DAY}`),
    ];
    const restore = `covey restore foo --snapshot foo_data@2026-03-01T09:30:00.000000@+removed --snapshot foo_files@${DAY}`;
    expect(await make(mine, { live: ['foo_there'], snapshots })).toBe(
      `${gone}To restore it and start the app, run \`${restore}\`. ${empty}`,
    );
  });

  it('is refused where only another node has something of it', async () => {
    expect(await make(mine, { replica: 'n2' })).toBe(
      `${gone}Fail over to n2, which has a replica. See docs/guides/failures.md, "When a volume is lost". ${empty}`,
    );
  });

  it('waits for the records: whose it is nobody knows before', async () => {
    expect(await make(undefined)).toMatch(
      /^Cannot create volume foo_data: .* has not read the records from Consul yet/,
    );
  });
});
