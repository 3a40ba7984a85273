import type { WithdrawTrafficReply__Output as WithdrawTrafficReply } from '../generated/covey/v1/WithdrawTrafficReply.ts';
import { type Clock, systemClock } from '../lib/clock.ts';
import { formatElapsed } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import type { Problem } from '../lib/problem.ts';
import { pollUntil } from '../lib/retry.ts';
import { createWarning } from '../lib/warnings.ts';
import type { ClusterCalls } from './calls.ts';

const WITHDRAWAL_TIMEOUT_MS = 60_000;
const POLL_MS = 500;

/**
 * Removes a node from DNS, moves the floating IP away from it, and waits until cached records have
 * expired. Yields nothing if neither is configured. An uncordon reverses it.
 * @param options.waits false only requests the change
 * @throws CoveyError `timeout` if the change does not happen, for example because a provider is down
 */
export async function* withdrawTraffic(
  { call }: Pick<ClusterCalls, 'call'>,
  { node, waits }: { node: string; waits: boolean },
  signal: AbortSignal,
  clock: Clock = systemClock,
): AsyncGenerator<{ message: string } | { warning: Problem }> {
  const request = (): Promise<WithdrawTrafficReply> => call('WithdrawTraffic', { node }, signal);
  let reply = await request();
  if (reply.pending.length > 0) yield { message: `Directing clients away from ${node}.` };
  if (waits && reply.pending.length > 0) {
    const isWithdrawn = async (): Promise<boolean> => {
      reply = await request();
      return reply.pending.length === 0;
    };
    await clock.sleep(POLL_MS, signal);
    const options = { intervalMs: POLL_MS, timeoutMs: WITHDRAWAL_TIMEOUT_MS - POLL_MS, clock };
    if (!(await pollUntil(isWithdrawn, options, signal)))
      throw new CoveyError('timeout', joinSentences([...reply.pending, 'No app was moved.']), {
        hint: `Fix the cause, or run \`covey node drain ${node} --no-dns-wait\`. To cancel the drain, run \`covey node uncordon ${node}\`.`,
      });
  }
  for (const message of reply.done) yield { message };
  for (const message of [...reply.warnings, ...reply.pending])
    yield { warning: createWarning('traffic-not-withdrawn', { node, subject: message, message }) };
  if (!waits || reply.waitMs <= 0) return;
  yield { message: `Waiting ${formatElapsed(reply.waitMs)} for cached DNS records to expire.` };
  await clock.sleep(reply.waitMs, signal);
  signal.throwIfAborted();
}
