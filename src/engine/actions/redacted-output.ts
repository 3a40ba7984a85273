import { z } from 'zod';
import type { Compose } from '../../docker/compose/compose.ts';
import { withRedactedMessage } from '../../docker/compose/settings/redact.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { ActionOptions } from './action.ts';
import { releaseLocationFields } from './kind.ts';

const releaseLocationSchema = z.object(releaseLocationFields);

/**
 * Runs a step, and removes the values of its release's variables from its progress and its error.
 * Both quote the output of containers and scripts, and errors are stored in logs and the history.
 */
export async function withRedactedOutput(
  redactorOf: Compose['redactor'] | undefined,
  action: object,
  options: ActionOptions,
  run: (options: ActionOptions) => Promise<unknown>,
): Promise<unknown> {
  const { data: release } = releaseLocationSchema.safeParse(action);
  if (redactorOf === undefined || release === undefined) return run(options);
  const { signal, report } = options;
  // A release whose variables are lost must still stop. Its start fails with the same error.
  const redact = await redactorOf(release.folder, release.project, { signal }).catch((thrown) => {
    signal.throwIfAborted();
    report(-1, `cannot hide the values of variables in the output: ${asCoveyError(thrown).message}`);
    return (text: string) => text;
  });
  try {
    return await run({ ...options, report: (percent, detail) => report(percent, redact(detail)) });
  } catch (thrown) {
    throw withRedactedMessage(thrown, redact);
  }
}
