import { z } from 'zod';
import { BACKUP_VERIFICATION_PREFIX, parseKeyValue } from '../../../app/keys.ts';
import type { Kv } from '../../../consul/kv.ts';
import { unlessInvalid } from '../../../lib/errors.ts';
import type { CopyOptions, CopyResult } from '../../containers/index.ts';

/** Verifies a backup with an isolated copy on this node. Errors: those of `Restic` and `RunCopy`. */
export type VerifyBackupCopy = (
  backup: { app: string; id: string },
  options: CopyOptions,
) => Promise<CopyResult>;

/**
 * The value of `covey/backup-proofs/APP`: the outcome of the app's most recent verifications. Times
 * are unix milliseconds.
 */
const verificationStateSchema = z.looseObject({
  /**
   * The last successful one. `at` is the time of the backup's data, `when` that of the
   * verification.
   */
  good: z
    .looseObject({
      at: z.number(),
      when: z.number(),
      took: z.number(),
      node: z.string(),
      found: z.string(),
    })
    .nullish(),
  /** The failed attempts since then: their number, and the time and error of the last one. */
  failed: z.looseObject({ tries: z.number(), when: z.number(), error: z.string() }).nullish(),
});

export type VerificationState = z.output<typeof verificationStateSchema>;

/** @throws CoveyError `invalid` */
export const parseVerificationState = (app: string, value: string): VerificationState =>
  parseKeyValue(
    `${BACKUP_VERIFICATION_PREFIX}${app}`,
    value,
    verificationStateSchema,
    `Run \`docker exec covey-consul consul kv delete ${BACKUP_VERIFICATION_PREFIX}${app}\` on a node, then \`covey backup verify ${app}\`.`,
  );

/**
 * Returns the time of the data in the app's last verified backup, in unix milliseconds, or
 * undefined if none is verified. Errors: `invalid` if the key is unreadable.
 */
export async function readVerifiedBackupTime(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal,
): Promise<number | undefined> {
  const entry = await kv.get(`${BACKUP_VERIFICATION_PREFIX}${app}`, { signal, consistent: true });
  return entry && parseVerificationState(app, entry.value).good?.at;
}

/** Records the outcome of verifying a backup of the app. */
export async function recordVerificationOutcome(
  kv: Pick<Kv, 'get' | 'put'>,
  app: string,
  outcome: (CopyResult & { at: number }) | { error: string },
): Promise<void> {
  const key = `${BACKUP_VERIFICATION_PREFIX}${app}`;
  const when = Date.now();
  if ('at' in outcome) {
    const { at, took, node, found } = outcome;
    await kv.put(key, JSON.stringify({ good: { at, when, took, node, found } }));
    return;
  }
  const entry = await kv.get(key, { consistent: true });
  // An unreadable value is overwritten.
  const previous = entry && unlessInvalid(() => parseVerificationState(app, entry.value));
  const failed = { tries: (previous?.failed?.tries ?? 0) + 1, when, error: outcome.error };
  await kv.put(key, JSON.stringify({ ...previous, failed }));
}
