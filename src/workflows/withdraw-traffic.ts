import type { WithdrawTrafficReply__Output as WithdrawTrafficReply } from '../generated/covey/v1/WithdrawTrafficReply.ts';
import { type Clock, systemClock } from '../lib/clock.ts';
import { formatElapsed } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import type { Problem } from '../lib/problem.ts';
import { createWarning } from '../lib/warnings.ts';
import { type ClusterCalls, isUnknownCall } from './calls.ts';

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
  let reply = await request().catch((thrown: unknown) => {
    // Neither DNS nor a floating IP can be configured while the cluster has an older peer.
    if (isUnknownCall(thrown)) return undefined;
    throw thrown;
  });
  if (reply === undefined) return;
  if (reply.pending.length > 0) yield { message: `Directing clients away from ${node}.` };
  const deadline = clock.now() + WITHDRAWAL_TIMEOUT_MS;
  while (waits && reply.pending.length > 0) {
    if (clock.now() >= deadline)
      throw new CoveyError('timeout', joinSentences([...reply.pending, 'No app was moved.']), {
        hint: `Fix the cause, or run \`covey node drain ${node} --no-dns-wait\`. To cancel the drain, run \`covey node uncordon ${node}\`.`,
      });
    await clock.sleep(POLL_MS, signal);
    reply = await request();
  }
  for (const message of reply.done) yield { message };
  for (const message of [...reply.warnings, ...reply.pending])
    yield { warning: createWarning('traffic-not-withdrawn', { node, subject: message, message }) };
  if (!waits || reply.waitMs <= 0) return;
  yield { message: `Waiting ${formatElapsed(reply.waitMs)} for cached DNS records to expire.` };
  await clock.sleep(reply.waitMs, signal);
  signal.throwIfAborted();
}
