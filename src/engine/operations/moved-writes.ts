import { asCoveyError } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';
import { timeoutSignal } from '../../lib/timeout.ts';
import type { ReportStepProgress } from '../actions/action.ts';
import { movedWritesOf, takeBackResult } from '../actions/moved-writes.ts';
import type { Journal } from '../journal.ts';
import type { Action, Step } from '../plan.ts';
import type { Performer } from '../runner.ts';

/** Half of the time limit of an undo. The app is down during the transfer. */
const RETURN_TIMEOUT_MS = 5 * 60_000;

/**
 * Call before the `stop` step of a move is undone, with the action from `fillUndo`. Brings the writes that the
 * app has made on the new master back to the old one, and returns remarks about those that stay there.
 * Errors: those of the old master, whose volumes may then be replaced only in part.
 */
export async function returnMovedWrites(
  { journal, performer }: { journal: Pick<Journal, 'started' | 'results'>; performer: Performer },
  { node, action }: Step,
  options: { signal: AbortSignal; report: ReportStepProgress },
): Promise<string[]> {
  if (action.kind !== 'stop' || action.movesTo === undefined || !action.previous?.data) return [];
  const { folder, project, movesTo: target } = action;
  if (!journal.results().has(`adopt@${target}`)) return [];
  const sent = action.previous.data.snapshots;
  const snapshots = movedWritesOf(sent);
  const run = (on: string, each: Action, signal = options.signal) =>
    performer.run(
      { id: `${each.kind}@${on}`, node: on, title: 'return the data', afterCommit: false, action: each },
      { report: options.report, signal, results: new Map() },
    );

  let obstacle = `the app has run here since, or ${node} runs an earlier version of covey`;
  // If the new master has not undone its `start` step yet, it saves its data later, and status reports that.
  let hasWrites = !journal.started().some((step) => step.node === target && step.action.kind === 'start');
  if (hasWrites) {
    const send = {
      kind: 'send',
      volumes: Object.keys(sent),
      snapshots,
      to: node,
      rounds: 1,
      passing: true,
    } as const;
    await run(target, send, AbortSignal.any([options.signal, timeoutSignal(RETURN_TIMEOUT_MS)])).catch(
      (thrown) => {
        const { code, message } = asCoveyError(thrown);
        // The new master has no copies if no service has written there.
        hasWrites = code !== 'not-found';
        obstacle = singleLine(message).replace(/\.$/, '');
      },
    );
  }
  const result = await run(node, { kind: 'take-back', folder, project, sent }).catch((thrown) => {
    // A peer of version 0.5.0 does not know the step.
    if (asCoveyError(thrown).code !== 'invalid') throw thrown;
  });
  const names = Object.values(snapshots).join(', ');
  if (!takeBackResult.safeParse(result).data?.isTakenBack)
    return hasWrites
      ? [
          `lacks the writes on ${target}, which are saved there as ${names}: ${obstacle}. See docs/guides/recover-files.md`,
        ]
      : [];
  const returned = `got the writes back from ${target}`;
  return run(target, { kind: 'drop', snapshots, from: '' }).then(
    () => [returned],
    (thrown) => [
      returned,
      `no longer needs ${names}, but cannot remove them on ${target}: ${singleLine(asCoveyError(thrown).message)}`,
    ],
  );
}
