export type { ReleasesFeature } from './feature.ts';
export { loadPushed } from './push/push.ts';
export {
  findRollbackTarget,
  listAppReleases,
  locateImages,
  locateReleaseSnapshots,
  queryNodeSnapshots,
  releaseSnapshotChoices,
} from './releases.ts';
export { rolledBackSettingWarnings } from './rollback-changes.ts';
