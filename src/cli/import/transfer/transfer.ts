import { randomUUID } from 'node:crypto';
import type { UpRequest } from '../../../generated/covey/v1/UpRequest.ts';
import { formatSize } from '../../../lib/bytes.ts';
import { clusterMethods } from '../../../rpc/proto.ts';
import { runOperationOnPeer } from '../../operate.ts';
import { countText, printJson } from '../../output.ts';
import { nodesOfPlan, printLocalWarnings, printNote } from '../../up/deploy.ts';
import type { ImportContext } from '../context.ts';
import type { DataCopier } from '../copy/data-copier.ts';
import { sendImages } from '../copy/send-images.ts';
import type { ImportPlan } from '../plan/plan-import.ts';
import { secondsText, withByteProgress } from './progress.ts';

const MAX_ROUNDS = 10;

/** After a round this short, another one would not reduce the downtime noticeably. */
const SHORT_ROUND_MS = 1_000;

/** A round that takes more than this share of the previous one is no longer shrinking. */
const SHRINKING_SHARE = 0.7;

/** Sends the images, and creates the stopped app with empty volumes. Returns the `Up` request. */
export async function createImportedApp(
  { host, session, flags }: ImportContext,
  plan: ImportPlan,
): Promise<UpRequest> {
  const { app } = plan;
  // The peer chooses the nodes for each request, but the user has confirmed these.
  const nodes = nodesOfPlan(plan.planned.plan);
  printNote(session, `Copying the images to ${nodes.master}.`);
  const images = await withByteProgress(session, 'Images', (onBytes) =>
    sendImages(
      { host, session, app, node: nodes.master, images: plan.images },
      {
        signal: session.signal,
        onProgress: ({ bytes }) => onBytes(bytes),
        onWarning: (warning) => printLocalWarnings(session, app, [warning]),
      },
    ),
  );
  const origin = { source: plan.request.import?.source ?? '', rehearsal: flags.rehearse ?? false, images };
  const request = { ...plan.request, ...nodes, import: origin, wait: true };
  await runOperationOnPeer(session, clusterMethods.Up, { ...request, requestId: randomUUID() });
  return request;
}

/** Copies the data of one import in numbered rounds. */
export interface DataRounds {
  /** Copies while the old app runs, until the rounds no longer get shorter. */
  copyLive(): Promise<void>;
  /** Copies the rest, while the old app is stopped or paused. */
  copyFinal(): Promise<void>;
  sentBytes(): number;
}

export function createDataRounds(
  { session }: ImportContext,
  { data }: ImportPlan,
  copier: DataCopier,
): DataRounds {
  const durations: number[] = [];
  let total = 0;
  const copyRound = async (final: boolean) => {
    if (data.copies.length === 0) return;
    const number = durations.length + 1;
    const title = final ? 'Last round' : `Round ${number}`;
    const { bytes, files, elapsedMs } = await withByteProgress(session, title, (onBytes) =>
      copier.copyRound(data.copies, {
        final,
        signal: session.signal,
        onProgress: (each) => onBytes(each.bytes),
      }),
    );
    durations.push(elapsedMs);
    total += bytes;
    if (session.json) printJson({ round: { number, final, bytes, files, elapsedMs } });
    printNote(
      session,
      `${title}: ${countText(files, 'file')}, ${formatSize(bytes)} sent in ${secondsText(elapsedMs)}`,
    );
  };
  return {
    async copyLive() {
      while (data.copies.length > 0 && needsAnotherRound(durations)) await copyRound(false);
    },
    copyFinal: () => copyRound(true),
    sentBytes: () => total,
  };
}

/**
 * Copies the rest after the stop. If the app can write to its source, that is uploaded again too,
 * and deployed if it has changed.
 */
export async function copyAfterStop(
  { session }: ImportContext,
  { plan, request, rounds }: { plan: ImportPlan; request: UpRequest; rounds: DataRounds },
): Promise<void> {
  const uploading = plan.data.writableInSource.length > 0 ? plan.uploadAgain() : undefined;
  // Both must have ended before the old app may be restarted.
  const [copied, uploaded] = await Promise.allSettled([rounds.copyFinal(), uploading]);
  if (copied.status === 'rejected') throw copied.reason;
  if (uploaded.status === 'rejected') throw uploaded.reason;
  const upload = uploaded.value;
  if (upload === undefined || upload === request.source?.upload) return;
  printNote(session, 'The app has changed files in its source, so the source is deployed again.');
  await runOperationOnPeer(session, clusterMethods.Up, {
    ...request,
    source: { ...request.source, upload },
    requestId: randomUUID(),
  });
}

/**
 * Whether another round while the app runs would shorten the last one. A round copies the changes
 * that were made during the previous round.
 * @param durations the milliseconds of the finished rounds
 */
export function needsAnotherRound(durations: readonly number[]): boolean {
  const [last, previous] = durations.toReversed();
  if (last === undefined) return true;
  if (last < SHORT_ROUND_MS || durations.length >= MAX_ROUNDS) return false;
  return previous === undefined || last < previous * SHRINKING_SHARE;
}
