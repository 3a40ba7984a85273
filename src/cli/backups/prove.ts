import type { BackupProof__Output as BackupProof } from '../../generated/covey/v1/BackupProof.ts';
import { formatDuration, formatTook } from '../../lib/durations.ts';
import { plain, table } from '../output.ts';

/** How it went to prove the backups of apps, a line each. */
export function proofsText(proofs: readonly BackupProof[], now = Date.now()): string {
  const rows = proofs.map((proof) => [proof.app, proofText(proof, now)]);
  return table(['APP', 'NEWEST PROVEN BACKUP'], rows, '');
}

function proofText({ at, when, tookMs, found, error, failed }: BackupProof, now: number): string {
  const good =
    at === 0
      ? 'none yet'
      : `verified ${formatDuration(now - when)} ago in ${formatTook(tookMs)}: ${plain(found)}`;
  if (error === '') return good;
  return `${good.replace(/\.$/, '')}; verification failed ${formatDuration(now - failed)} ago: ${plain(error)}`;
}
