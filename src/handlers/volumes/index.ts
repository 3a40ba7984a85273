export {
  assertVolumesNotShared,
  fullSnapshotName,
  resolveAppVolumes,
  resolveReplaceableVolumes,
} from './app-volumes.ts';
export type { VolumesFeature } from './feature.ts';
export {
  type HolderLookupDeps,
  holderOf,
  missingSnapshotHint,
  querySnapshotsElsewhere,
  withHolders,
} from './history/holders.ts';
export { findLastSafetyCopies, waitUntilHistoryIsElsewhere } from './history/last-copies.ts';
export { volumeInventory } from './inventory.ts';
export { replicationProblems } from './problems.ts';
export type { ReplicaChecks } from './replica-checks.ts';
export { restoreSnapshotsHandler } from './restore.ts';
export { chooseSourceSnapshots, restoreSnapshotsInto, volumePairWarnings } from './restore-into.ts';
export { cloneRule } from './rules.ts';
export { failoverSetVolumesIn, periodicSetVolumesOf } from './sets/members.ts';
export { querySnapshotsOnNodes } from './snapshots.ts';
export { createTransferSource, sendAndConfirm } from './transfers/transfer-source.ts';
export { describeTransferProgress, transferPercent } from './transfers/volume-transfers.ts';
export { volumeRows } from './volumes.ts';
