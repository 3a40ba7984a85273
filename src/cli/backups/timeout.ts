/** The deadline for calls that access the backup store, which may be remote and slow. */
export const BACKUP_STORE_TIMEOUT_MS = 3 * 60_000;
