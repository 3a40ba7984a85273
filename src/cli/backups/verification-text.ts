import type { BackupProof__Output as BackupProof } from '../../generated/covey/v1/BackupProof.ts';
import { formatDuration, formatElapsed } from '../../lib/durations.ts';
import { formatTable, sanitizeLine } from '../output.ts';

/** Returns a table with the result of the backup verification of each app. */
export function verificationsText(verifications: readonly BackupProof[], now = Date.now()): string {
  const rows = verifications.map((verification) => [verification.app, verificationText(verification, now)]);
  return formatTable(['APP', 'NEWEST PROVEN BACKUP'], rows, '');
}

function verificationText({ at, when, tookMs, found, error, failed }: BackupProof, now: number): string {
  const lastSuccess =
    at === 0
      ? 'none yet'
      : `verified ${formatDuration(now - when)} ago in ${formatElapsed(tookMs)}: ${sanitizeLine(found)}`;
  if (error === '') return lastSuccess;
  return `${lastSuccess.replace(/\.$/, '')}; verification failed ${formatDuration(now - failed)} ago: ${sanitizeLine(error)}`;
}
