import type { Command } from 'commander';
import type { AppReply__Output as AppReply } from '../../../generated/covey/v1/AppReply.ts';
import { DAY_MS } from '../../../lib/durations.ts';
import { handOverApps } from '../../../workflows/rolling/hand-over.ts';
import { waitUntilClear } from '../../../workflows/rolling/readiness.ts';
import { EXIT_PROBLEMS } from '../../exit.ts';
import { isJson } from '../../options.ts';
import { print, printJson, sanitizeLine } from '../../output.ts';
import { openClusterClient } from '../cluster-client.ts';

/** node/lifecycle allows 60 s after the time limit. */
const UNDO_TIMEOUT_MS = 50_000;

export async function handOver(
  node: string,
  timeoutMs: number,
  command: Command,
  signal: AbortSignal,
): Promise<void> {
  const json = isJson(command);
  const report = (message: string) => {
    if (!json) print(sanitizeLine(message));
  };
  const calls = await openClusterClient(command);
  const limited = AbortSignal.any([signal, AbortSignal.timeout(Math.min(timeoutMs, DAY_MS))]);
  const { moved, staying } = await handOverApps(calls, node, report, limited);
  for (const { app, reason } of staying) report(`${app} was not moved: ${reason}`);
  report(`Moved ${moved.length} of ${moved.length + staying.length} apps with automatic failover.`);
  if (json) printJson({ node, moved, staying });
  if (staying.length > 0) process.exitCode = EXIT_PROBLEMS;
  if (!limited.aborted) return;
  // The node should stay up until the interrupted move has been undone.
  const findLocked = async () => {
    const replies = await Promise.all(staying.map(({ app }) => calls.call<AppReply>('App', { app }, signal)));
    return replies.flatMap(({ app, lock }) => (lock ? [`${app?.name} is still locked.`] : []));
  };
  await waitUntilClear(findLocked, { timeoutMs: UNDO_TIMEOUT_MS, report, signal });
}
