import { replicationIntervalMs, retentionOn, snapshotIntervalMs } from '../../../app/definition/schedules.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { ClusterView } from '../../../cluster/view.ts';
import type { SetRetention } from '../../../volumes/retention.ts';

/** Returns the volumes that are snapshotted together. Only an app with settings has any. */
const setVolumesOf = (record: AppRecord): readonly string[] => (record.settings ? record.volumes : []);

/** Returns the volumes that are replicated together. */
export const replicatedSetVolumesOf = (record: AppRecord): string[] =>
  setVolumesOf(record).filter((volume) => replicationIntervalMs(record, volume) > 0);

/** Returns the volumes that periodic sets contain. The others are only in those of operations. */
export const periodicSetVolumesOf = (record: AppRecord): string[] =>
  setVolumesOf(record).filter(
    (volume) => replicationIntervalMs(record, volume) > 0 || snapshotIntervalMs(record, volume) > 0,
  );

/** Returns the record of an app whose volumes are snapshotted together, or undefined. */
export function setRecordIn(view: ClusterView | undefined, app: string): AppRecord | undefined {
  const found = view?.apps.find(({ name }) => name === app);
  return found && 'record' in found && found.record.settings ? found.record : undefined;
}

/** Returns the volumes of which a failover of the app needs one complete set. */
export function failoverSetVolumesIn(view: ClusterView | undefined, app: string): string[] {
  const record = setRecordIn(view, app);
  return record ? replicatedSetVolumesOf(record) : [];
}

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
