import { z } from 'zod';
import { PROOF_PREFIX, readKey } from '../app/keys.ts';
import type { Kv } from '../consul/kv.ts';
import { asCoveyError } from '../lib/errors.ts';
import { warningDetailsSchema } from '../lib/warning-schema.ts';

/** What a node says of a copy that has answered. */
export const answeredSchema = z.object({
  node: z.string(),
  /** From the first byte to the answer, in milliseconds. */
  took: z.number(),
  /** What was seen and compared, for people. */
  found: z.string(),
  /** What whoever asked should know, though it answers. */
  warnings: z.array(z.string()),
  warningDetails: warningDetailsSchema,
});

export type Answered = z.output<typeof answeredSchema>;

/** What is done one after the other; the last one only where all went well. */
export const PARTS = {
  load: 'restore the backup into a copy',
  start: 'start the copy in isolation',
  ask: 'wait until the copy responds',
  clear: 'remove the copy',
} as const;

export type Part = keyof typeof PARTS;

/**
 * Restores a backup on a node into a copy that nobody reaches and that reaches nobody, waits until
 * it answers, and removes it. One goes after the other. Errors: those of the driver; `refused`
 * where the node has no room, `not-found` where it gets no image, `failed` where the copy does not
 * come up.
 */
export type TryBackup = (
  what: { app: string; id: string },
  options: { signal: AbortSignal; report: (part: Part, detail: string) => void },
) => Promise<Answered>;

/** The value of `covey/backup-proofs/APP`: how the app's backups were proven. Times: unix ms. */
const proofsSchema = z.looseObject({
  /** The last that came back and answered: `at` of its data, `when` that was seen. */
  good: z
    .looseObject({
      at: z.number(),
      when: z.number(),
      took: z.number(),
      node: z.string(),
      found: z.string(),
    })
    .nullish(),
  /** Tries that have failed since: how many, when the last one did, and why. */
  failed: z.looseObject({ tries: z.number(), when: z.number(), error: z.string() }).nullish(),
});

export type Proofs = z.output<typeof proofsSchema>;

/** @throws CoveyError `invalid` */
export const parseProofs = (app: string, value: string): Proofs =>
  readKey(
    `${PROOF_PREFIX}${app}`,
    value,
    proofsSchema,
    `Run \`consul kv delete ${PROOF_PREFIX}${app}\`, then \`covey verify ${app}\`.`,
  );

/**
 * When the data was made that the app's newest proven backup has, in unix milliseconds; undefined:
 * none is proven. Errors: `invalid`, as long as nobody knows which one it is.
 */
export async function provenAt(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal,
): Promise<number | undefined> {
  const entry = await kv.get(`${PROOF_PREFIX}${app}`, { signal, consistent: true });
  return entry && parseProofs(app, entry.value).good?.at;
}

/** Notes how it went to prove a backup of the app. */
export async function noteProof(
  kv: Pick<Kv, 'get' | 'put'>,
  app: string,
  outcome: (Answered & { at: number }) | { error: string },
): Promise<void> {
  const key = `${PROOF_PREFIX}${app}`;
  const when = Date.now();
  if ('at' in outcome) {
    const { at, took, node, found } = outcome;
    await kv.put(key, JSON.stringify({ good: { at, when, took, node, found } }));
    return;
  }
  const entry = await kv.get(key, { consistent: true });
  const before = entry && readable(app, entry.value);
  const failed = { tries: (before?.failed?.tries ?? 0) + 1, when, error: outcome.error };
  await kv.put(key, JSON.stringify({ ...before, failed }));
}

function readable(app: string, value: string): Proofs | undefined {
  try {
    return parseProofs(app, value);
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'invalid') return undefined; // written anew
    throw thrown;
  }
}
