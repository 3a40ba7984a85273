import type { BackupProof__Output as BackupProof } from '../../generated/covey/v1/BackupProof.ts';
import { formatDuration, formatTook } from '../../lib/durations.ts';
import { plain, table } from '../output.ts';

/** Returns a table with the result of the backup verification of each app. */
export function proofsText(verifications: readonly BackupProof[], now = Date.now()): string {
  const rows = verifications.map((verification) => [verification.app, verificationText(verification, now)]);
  return table(['APP', 'NEWEST PROVEN BACKUP'], rows, '');
}

function verificationText({ at, when, tookMs, found, error, failed }: BackupProof, now: number): string {
  const lastSuccess =
    at === 0
      ? 'none yet'
      : `verified ${formatDuration(now - when)} ago in ${formatTook(tookMs)}: ${plain(found)}`;
  if (error === '') return lastSuccess;
  return `${lastSuccess.replace(/\.$/, '')}; verification failed ${formatDuration(now - failed)} ago: ${plain(error)}`;
}
