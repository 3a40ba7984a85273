export type { BackupState } from './backup-state.ts';
export { type BackupDeps, readBackupFiles } from './catalog.ts';
export type { ListSettingParts, RestorablePart } from './cluster-backup.ts';
export type { BackupsFeature } from './feature.ts';
export { verificationRows } from './list-backups.ts';
export { backupProblems } from './problems.ts';
export { restoreRule } from './rules.ts';
