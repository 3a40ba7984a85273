import { z } from 'zod';
import { BACKUP_VERIFICATION_PREFIX, parseKeyValue } from '../../../app/keys.ts';
import type { Kv } from '../../../consul/kv.ts';
import { unlessInvalid } from '../../../lib/errors.ts';
import { warningDetailsSchema } from '../../../lib/warning-schema.ts';

/** The result of a successful verification, as reported by the node that ran the copy. */
export const verificationResultSchema = z.object({
  node: z.string(),
  /** The time from the start of the download until the copy responded, in milliseconds. */
  took: z.number(),
  /** A human-readable summary of what was checked and compared. */
  found: z.string(),
  /** Warnings for the caller. The copy responded despite them. */
  warnings: z.array(z.string()),
  warningDetails: warningDetailsSchema,
});

export type VerificationResult = z.output<typeof verificationResultSchema>;

/**
 * The phases of a verification, in order. The last one is reported only if the others succeeded.
 */
export const VERIFICATION_PHASES = {
  load: 'restore the backup into a copy',
  start: 'start the copy in isolation',
  ask: 'wait until the copy responds',
  clear: 'remove the copy',
} as const;

export type VerificationPhase = keyof typeof VERIFICATION_PHASES;

/**
 * Verifies a backup on this node: restores it into a copy that is isolated from the network, waits
 * until the copy responds, and removes it. Verifications run one at a time.
 * Errors: those of `Restic`; `refused` if the node has too little free space, `not-found` if an
 * image is unavailable, `failed` if the copy does not become ready.
 */
export type VerifyBackupCopy = (
  backup: { app: string; id: string },
  options: { signal: AbortSignal; report: (phase: VerificationPhase, detail: string) => void },
) => Promise<VerificationResult>;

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
    `Run \`docker exec covey-consul consul kv delete ${BACKUP_VERIFICATION_PREFIX}${app}\` on a node, then \`covey verify ${app}\`.`,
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
  outcome: (VerificationResult & { at: number }) | { error: string },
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
