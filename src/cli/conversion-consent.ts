import { asCoveyError } from '../lib/errors.ts';

/**
 * Runs an operation. If the peer refuses it because a database has to be converted, asks whether to do
 * that, and runs it again.
 * @param consent.ask asks a question on the terminal. It is absent if there is none.
 * @throws CoveyError the refusal, if the user cannot be asked or declines
 */
export async function withConversionConsent<Result>(
  run: (fields: { convertDatabases?: true }) => Promise<Result>,
  { yes, ask }: { yes: boolean; ask: ((question: string) => Promise<boolean>) | undefined },
): Promise<Result> {
  if (yes) return run({ convertDatabases: true });
  try {
    return await run({});
  } catch (thrown) {
    const { reason, message } = asCoveyError(thrown);
    if (reason !== 'database-conversion' || !(await ask?.(`${message} A failure is undone. Continue?`)))
      throw thrown;
    return run({ convertDatabases: true });
  }
}
