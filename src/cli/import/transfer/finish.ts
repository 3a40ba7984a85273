import { randomUUID } from 'node:crypto';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { clusterMethods } from '../../../rpc/proto.ts';
import { runOperationOnPeer } from '../../operate.ts';
import { type OperationResult, showOperationProgress } from '../../show-progress.ts';
import { printNote } from '../../up/deploy.ts';
import type { ImportContext } from '../context.ts';

/**
 * Starts the app and finishes its import. `onRefused` is called if the cluster rejects the call.
 */
export async function startImportedApp(
  { session }: Pick<ImportContext, 'session'>,
  app: string,
  onRefused?: () => void,
): Promise<void> {
  const request = { app, finishImport: true, wait: true, requestId: randomUUID() };
  const result: OperationResult = {};
  try {
    const stream = session.connection.stream(clusterMethods.Start, request, { signal: session.signal });
    await showOperationProgress(stream, session, { result });
  } catch (thrown) {
    const isRejection = ['refused', 'denied', 'invalid', 'not-found'].includes(asCoveyError(thrown).code);
    // The peer sends the plan before it runs any step of it.
    if (isRejection && result.plan === undefined) onRefused?.();
    throw thrown;
  }
}

/**
 * Deploys the imported app once more, with the same source and images. The import fills one volume for each
 * directory, and this deploy gives the app the volumes that `covey up` would have created.
 * Errors: those of the deploy, after which the app keeps running as it was imported.
 */
export async function replicateWholeMounts(
  {
    session,
    flags,
  }: Pick<ImportContext, 'session'> & { flags: Pick<ImportContext['flags'], 'share' | 'rehearse'> },
  app: string,
): Promise<void> {
  printNote(session, `Moving the remaining files that ${app} can write into its volumes.`);
  const request = { app, share: flags.share ?? [], wait: true, requestId: randomUUID() };
  await runOperationOnPeer(session, clusterMethods.Up, request).catch((thrown) => {
    const error = asCoveyError(thrown);
    const state = `${app} has been imported and runs in the cluster, but the files that it writes next to its code are not replicated yet.`;
    throw new CoveyError(error.code, joinSentences([error.message, state]), {
      cause: error,
      hint: `${error.hint ?? 'Fix the cause.'} Then ${flags.rehearse ? 'destroy the copy, and ' : ''}run the same command again.`,
    });
  });
}
