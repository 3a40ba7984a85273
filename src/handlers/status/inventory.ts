import { replicateEvery, retentionOn, snapshotted } from '../../app/definition/schedules.ts';
import { projectOf } from '../../app/identity.ts';
import type { View } from '../../cluster/view.ts';
import type { Fact } from '../../observed/facts.ts';
import type { Replicas, Replication } from '../../volumes/replicas.ts';
import { DIVERGED, isOnlyCopy, newestOf } from '../../volumes/snapshot-name.ts';
import type { Snapshot, Store } from '../../volumes/store.ts';
import type { Pins } from '../../volumes/transfer/pins.ts';

/**
 * What a node has of the apps' volumes on BTRFS: the volume or snapshots of it, or the duty
 * to send it. And of volumes of no app what somebody may miss.
 */
export function inventory(given: {
  node: string;
  view: View | undefined;
  live: readonly string[];
  snapshots: readonly Snapshot[];
  replicas: Pick<Replicas, 'of'>;
  pins: Pick<Pins, 'common'>;
  /** Why the node's clock is not to be gone by for a volume; null: nothing contradicts it. */
  doubt: (volume: string, snapshots: readonly Snapshot[]) => string | null;
  /** Unix ms. */
  now: number;
  subvolumes: Awaited<ReturnType<Store['subvolumes']>>;
  troubles: Awaited<ReturnType<Store['troubles']>>;
  /** Ids of the snapshots that live volumes were put back to. */
  origins: ReadonlySet<string>;
  /** Volumes that containers on this node mount from outside the store. */
  outsideStore?: ReadonlySet<string>;
}): Fact<'volume'>[] {
  const { node, view, replicas, pins, doubt, now, origins } = given;
  const live = new Set(given.live);
  const byVolume = Map.groupBy(given.snapshots, ({ volume }) => volume);
  const here = (volume: string) => {
    const snapshots = byVolume.get(volume) ?? [];
    const newest = newestOf(snapshots.filter(({ subvolume }) => subvolume.readonly));
    const kept = snapshots.filter((one) => isOnlyCopy(one) && !origins.has(one.subvolume.uuid));
    return {
      volume,
      live: live.has(volume),
      snapshots: snapshots.length,
      newest: newest?.name ?? '',
      newestAt: Math.floor((newest?.at ?? 0) / 1000),
      kept: kept.map(({ name }) => name),
    };
  };
  const ofApps = (view?.apps ?? []).flatMap((app) => {
    if (!('record' in app)) return [];
    const { name, record } = app;
    const lost = leftOf(projectOf(name), given.snapshots);
    return [...new Set([...snapshotted(record), ...lost])].flatMap((volume): Fact<'volume'>[] => {
      const snapshots = byVolume.get(volume) ?? [];
      const isSent = record.master === node && record.volumes.includes(volume);
      const to = isSent ? record.slave : null;
      const trouble = given.troubles.find((each) => each.volume === volume);
      const isMisplaced = isSent && (given.outsideStore?.has(volume) ?? false);
      if (!live.has(volume) && snapshots.length === 0 && to === null && !trouble && !isMisplaced) return [];
      const state = to === null ? null : replicas.of(volume, to);
      const clockDoubt = (retentionOn(node, record, volume) && doubt(volume, snapshots)) ?? '';
      // Another node has dated them: a clock that is wrong can't tell how long ago that was.
      const common = to === null || clockDoubt !== '' ? [] : pins.common(volume, to);
      return [
        {
          ...here(volume),
          app: name,
          diverged: snapshots
            .filter(({ kind, mark }) => kind === 'aside' && mark === DIVERGED)
            .map((one) => one.name),
          replicatedTo: to ?? '',
          replicatedAt: state === null ? 0 : equalAt(state, snapshots, common, now),
          intervalMs: to === null ? 0 : replicateEvery(record, volume),
          replicationError: state?.failure?.error ?? '',
          clockDoubt,
          subvolumes: given.subvolumes.get(volume) ?? [],
          trouble: '',
          ...(trouble && {
            trouble: `${trouble.path} is in the way of volume ${volume}: ${trouble.error}`,
            troubleReason: 'volume-blocked',
          }),
          ...(isMisplaced && {
            live: false,
            trouble: `Volume ${volume} is not replicated or backed up: Docker mounts an older volume of that name, which is not on BTRFS.`,
            troubleReason: 'volume-not-on-btrfs',
          }),
        },
      ];
    });
  });
  if (view === undefined) return [];
  const told = new Set(ofApps.map(({ volume }) => volume));
  const others = [...byVolume.keys()].filter((volume) => !told.has(volume)).map(here);
  return [
    ...ofApps,
    ...others.filter(({ kept }) => kept.length > 0).map((one) => ({ ...one, ...OF_NO_APP })),
  ];
}

/**
 * When both nodes last had the same state, in unix ms; 0: never. A move brings one as well, to the
 * new master or from it, and no replication has told of that.
 */
function equalAt(
  replicated: Replication,
  snapshots: readonly Snapshot[],
  common: readonly string[],
  now: number,
): number {
  const moved = snapshots.find(({ name }) => name === common.at(-1) && name !== replicated.snapshot);
  const at = Math.floor((moved?.at ?? 0) / 1000);
  return at > now ? replicated.equalAt : Math.max(replicated.equalAt, at);
}

const OF_NO_APP = {
  app: '',
  diverged: [],
  replicatedTo: '',
  replicatedAt: 0,
  intervalMs: 0,
  replicationError: '',
  clockDoubt: '',
  subvolumes: [],
  trouble: '',
};

/** Volumes that left data which may be missed: the present release may declare them no more. */
function leftOf(project: string, snapshots: readonly Snapshot[]): string[] {
  return snapshots
    .filter((one) => isOnlyCopy(one) || (one.kind === 'aside' && one.mark === DIVERGED))
    .filter(({ volume }) => volume.startsWith(`${project}_`))
    .map(({ volume }) => volume);
}
