import { replicationIntervalMs, retentionOn, snapshotIntervalMs } from '../../../app/definition/schedules.ts';
import { appModelOf } from '../../../app/model.ts';
import type { AppRecord } from '../../../app/record.ts';
import { createNodeQuery } from '../../../cluster/app-queries.ts';
import { appIn, type ClusterView } from '../../../cluster/view.ts';
import type { SetRetention } from '../../../volumes/retention.ts';

/** Returns the volumes that are snapshotted together. */
export const setVolumesOf = (record: AppRecord): readonly string[] =>
  appModelOf(record).usesSnapshotSets ? record.volumes : [];

/** Returns the volumes that are replicated together. */
const replicatedSetVolumesOf = (record: AppRecord): string[] =>
  setVolumesOf(record).filter((volume) => replicationIntervalMs(record, volume) > 0);

/** Returns the volumes that periodic sets contain. The others are only in those of operations. */
export const periodicSetVolumesOf = (record: AppRecord): string[] =>
  setVolumesOf(record).filter(
    (volume) => replicationIntervalMs(record, volume) > 0 || snapshotIntervalMs(record, volume) > 0,
  );

/** Returns the record of an app whose volumes are snapshotted together, or undefined. */
export function setRecordIn(view: ClusterView | undefined, app: string): AppRecord | undefined {
  const found = appIn(view, app);
  return found && 'record' in found && appModelOf(found.record).usesSnapshotSets ? found.record : undefined;
}

/** Returns the volumes of which a failover of the app needs one complete set. */
export function failoverSetVolumesIn(view: ClusterView | undefined, app: string): string[] {
  const record = setRecordIn(view, app);
  return record ? replicatedSetVolumesOf(record) : [];
}

/** Returns the interval at which these volumes are replicated together, in milliseconds. */
export const groupIntervalMs = (record: AppRecord, volumes: readonly string[]): number =>
  Math.min(...volumes.map((volume) => replicationIntervalMs(record, volume)));

/** Volumes that this node periodically replicates together to another node. */
export interface ReplicationGroup {
  app: string;
  /** The index of the app's record. */
  index: number;
  volumes: readonly string[];
  to: string;
  /** The shortest interval of the volumes, in milliseconds. */
  every: number;
  /** False for a single volume of an app that does not use sets. */
  isSet: boolean;
}

export const groupsToReplicate = createNodeQuery(({ name: app, index, record }, node): ReplicationGroup[] => {
  const to = record.slave;
  const isSet = appModelOf(record).usesSnapshotSets;
  const replicated = record.volumes.filter((volume) => replicationIntervalMs(record, volume) > 0);
  if (record.master !== node || to === null || to === node || replicated.length === 0) return [];
  // A failover must not find a replica with only a part of the imported data.
  if (isSet && record.importing) return [];
  return (isSet ? [replicated] : replicated.map((volume) => [volume])).map((volumes) => ({
    app,
    index,
    volumes,
    to,
    every: groupIntervalMs(record, volumes),
    isSet,
  }));
});

/** Returns the field that a purge request needs for a volume whose snapshots are in sets. */
export function setRetentionOn(node: string, record: AppRecord, volume: string): { sets?: SetRetention } {
  const volumes = setVolumesOf(record);
  if (!volumes.includes(volume)) return {};
  const patternOf = (name: string) => retentionOn(node, record, name)?.pattern;
  const replicated = replicatedSetVolumesOf(record);
  return {
    sets: {
      replicated: replicated.length > 0 ? replicated : periodicSetVolumesOf(record),
      alike: volumes.filter((each) => patternOf(each) === patternOf(volume)),
    },
  };
}
