import type { Plan__Output as Plan } from '../generated/covey/v1/Plan.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import { hasReason, readWarnings } from '../lib/warnings.ts';

/** Whether a plan warns that the app continues without data that it has written into its release. */
export const discardsWrites = (plan: Plan | undefined): boolean =>
  readWarnings(plan ?? {}).some((warning) => hasReason(warning, 'unprotected-writes'));

interface WritesConsent {
  /** Whether the user has already accepted the loss. */
  isGiven: boolean;
  /** Asks a question on the terminal. Absent if there is none. */
  ask: ((question: string) => Promise<boolean>) | undefined;
  /** Whether the command has `--yes`. */
  hasYesFlag: boolean;
}

/**
 * Runs an operation. If the peer refuses it because of unprotected writes, asks whether to continue
 * without them, and runs it again.
 * @throws CoveyError the refusal, if the user cannot be asked or declines
 */
export async function withWritesConsent<Result>(
  run: (fields: { discardWrites?: true }) => Promise<Result>,
  { isGiven, ask, hasYesFlag }: WritesConsent,
): Promise<Result> {
  if (isGiven) return run({ discardWrites: true });
  try {
    return await run({});
  } catch (thrown) {
    const { code, reason, message, hint = '' } = asCoveyError(thrown);
    if (reason !== 'unprotected-writes') throw thrown;
    if (await ask?.(`${message} ${hint} Continue without that data?`)) return run({ discardWrites: true });
    const flag = hasYesFlag ? ['To continue without them this time, pass `--yes`.'] : [];
    throw new CoveyError(code, message, { cause: thrown, hint: joinSentences([hint, ...flag]) });
  }
}
