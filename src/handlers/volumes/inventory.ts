import { replicationIntervalMs, retentionOn, snapshottedVolumes } from '../../app/definition/schedules.ts';
import { projectOf } from '../../app/identity.ts';
import { isEarlierData } from '../../app/lifetime.ts';
import type { AppRecord } from '../../app/record.ts';
import { createAppFilter } from '../../cluster/app-queries.ts';
import type { ClusterView } from '../../cluster/view.ts';
import { recordedAppsIn } from '../../cluster/view.ts';
import type { Fact } from '../../observed/facts.ts';
import type { ReplicationState, ReplicationStates } from '../../volumes/replicas.ts';
import { DIVERGED_LABEL, isOnlyCopy, newestSnapshotOf } from '../../volumes/snapshot-name.ts';
import type { VolumeSnapshot, VolumeStore } from '../../volumes/store.ts';
import type { SnapshotPins } from '../../volumes/transfer/pins.ts';
import type { RoundFacts } from './rounds/master-rounds.ts';

const appsWithVolumesIn = createAppFilter(({ record }) => snapshottedVolumes(record).length > 0);

/**
 * Returns the facts that a node publishes about its BTRFS volumes. An app's volume is included if
 * the node has the volume or snapshots of it, must replicate it, or has a problem with it. A volume
 * that belongs to no app is included if one of its snapshots may be the only copy of some data.
 */
export function volumeInventory(input: {
  node: string;
  view: ClusterView | undefined;
  live: readonly string[];
  snapshots: readonly VolumeSnapshot[];
  replicas: Pick<ReplicationStates, 'of'>;
  pins: Pick<SnapshotPins, 'common'>;
  /**
   * Returns why the node's clock cannot be trusted for a volume, or null if nothing contradicts it.
   */
  checkClock: (volume: string, snapshots: readonly VolumeSnapshot[]) => string | null;
  roundFactsOf?: ((app: string) => RoundFacts) | undefined;
  isDamaged?: ((snapshot: VolumeSnapshot) => boolean) | undefined;
  /** Unix milliseconds. */
  now: number;
  subvolumes: Awaited<ReturnType<VolumeStore['subvolumes']>>;
  blockingLeftovers: Awaited<ReturnType<VolumeStore['blockingLeftovers']>>;
  /** The UUIDs of the snapshots that live volumes were restored from. */
  origins: ReadonlySet<string>;
  /** Volumes that containers on this node mount from outside the store. */
  outsideStore?: ReadonlySet<string>;
}): Fact<'volume'>[] {
  const { node, view, replicas, pins, checkClock, now, origins } = input;
  const live = new Set(input.live);
  const byVolume = Map.groupBy(input.snapshots, ({ volume }) => volume);
  const localFacts = (volume: string, record: Pick<AppRecord, 'earlier_data'> = {}) => {
    const snapshots = byVolume.get(volume) ?? [];
    const newest = newestSnapshotOf(
      snapshots.filter(
        ({ subvolume, at }) => subvolume.readonly && !isEarlierData(record, { volume, at: (at ?? 0) / 1000 }),
      ),
    );
    const kept = snapshots.filter((one) => isOnlyCopy(one) && !origins.has(one.subvolume.uuid));
    const restored = snapshots.filter((one) => isOnlyCopy(one) && origins.has(one.subvolume.uuid));
    return {
      volume,
      live: live.has(volume),
      snapshots: snapshots.length,
      newest: newest?.name ?? '',
      newestAt: Math.floor((newest?.at ?? 0) / 1000),
      ...(newest && input.isDamaged?.(newest) && { isDamaged: true }),
      kept: kept.map(({ name }) => name),
      ...(restored.length > 0 && { restored: restored.map(({ name }) => name) }),
    };
  };
  const saved = volumesWithSavedData(input.snapshots);
  const apps = view && saved.length > 0 ? recordedAppsIn(view) : appsWithVolumesIn(view);
  const appVolumes = apps.flatMap(({ name, record }) => {
    const withSavedData = saved.filter((volume) => volume.startsWith(`${projectOf(name)}_`));
    return [...new Set([...snapshottedVolumes(record), ...withSavedData])].flatMap(
      (volume): Fact<'volume'>[] => {
        const snapshots = byVolume.get(volume) ?? [];
        const isReplicatedFromHere = record.master === node && record.volumes.includes(volume);
        const to = isReplicatedFromHere ? record.slave : null;
        const trouble = input.blockingLeftovers.find((each) => each.volume === volume);
        const isMisplaced = isReplicatedFromHere && (input.outsideStore?.has(volume) ?? false);
        if (!live.has(volume) && snapshots.length === 0 && to === null && !trouble && !isMisplaced) return [];
        const state = to === null ? null : replicas.of(volume, to);
        const clockDoubt = (retentionOn(node, record, volume) && checkClock(volume, snapshots)) ?? '';
        // Another node may have dated the common snapshots, so a wrong clock cannot compute their
        // age.
        const common = to === null || clockDoubt !== '' ? [] : pins.common(volume, to);
        return [
          {
            ...localFacts(volume, record),
            app: name,
            diverged: snapshots
              .filter(({ kind, mark }) => kind === 'aside' && mark === DIVERGED_LABEL)
              .map((one) => one.name),
            replicatedTo: to ?? '',
            replicatedAt: state === null ? 0 : lastInSyncAt(state, snapshots, common, now),
            intervalMs: to === null ? 0 : replicationIntervalMs(record, volume),
            replicationError: state?.failure?.error ?? '',
            ...(to !== null && input.roundFactsOf?.(name)),
            clockDoubt,
            subvolumes: input.subvolumes.get(volume) ?? [],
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
      },
    );
  });
  if (view === undefined) return [];
  const reported = new Set(appVolumes.map(({ volume }) => volume));
  const others = [...byVolume.keys()]
    .filter((volume) => !reported.has(volume))
    .map((volume) => localFacts(volume));
  return [
    ...appVolumes,
    ...others.filter(({ kept }) => kept.length > 0).map((one) => ({ ...one, ...WITHOUT_APP })),
  ];
}

/**
 * Returns when both nodes last had the same state, in Unix milliseconds, or 0 if they never did. A
 * move to or from this node also leaves a common snapshot, which the replication state does not
 * record.
 */
function lastInSyncAt(
  replicated: ReplicationState,
  snapshots: readonly VolumeSnapshot[],
  common: readonly string[],
  now: number,
): number {
  const moved = snapshots.find(({ name }) => name === common.at(-1) && name !== replicated.snapshot);
  const at = Math.floor((moved?.at ?? 0) / 1000);
  return at > now ? replicated.equalAt : Math.max(replicated.equalAt, at);
}

const WITHOUT_APP = {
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

/**
 * Returns the volumes that have an only-copy or diverged snapshot. The current release
 * may no longer declare them.
 */
function volumesWithSavedData(snapshots: readonly VolumeSnapshot[]): string[] {
  return snapshots
    .filter((one) => isOnlyCopy(one) || (one.kind === 'aside' && one.mark === DIVERGED_LABEL))
    .map(({ volume }) => volume);
}
