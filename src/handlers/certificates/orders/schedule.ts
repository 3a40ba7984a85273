import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../lib/durations.ts';
import { type BackoffRange, backoffDelay } from '../../../lib/retry.ts';
import type { OrderAttempt } from '../../../proxy/certificates/order-gate.ts';
import { parseRateLimit } from '../dns-orders/lego.ts';
import { CA_LIMIT_PERIOD_MS, RATE_LIMIT_WAIT_MS } from '../dns-orders/state.ts';
import { CONFIDENCE, type Readiness } from './readiness.ts';

/** The checks can be wrong, for example with split-horizon DNS, so no host waits longer. */
const LONGEST_WAIT_MS = 15 * MINUTE_MS;

/** How long a result must last before an order. */
const WAIT_MS: Readonly<Record<Readiness['kind'], number>> = {
  arrives: 0,
  // The other nodes may not have the route yet.
  'own-address': 2_000,
  unverified: MINUTE_MS,
  elsewhere: LONGEST_WAIT_MS,
  'other-node': LONGEST_WAIT_MS,
};

/**
 * A failed order uses up to two of the five validations that Let's Encrypt allows per hour. These
 * delays leave one for the order that follows a fix.
 */
const FIRST_RETRY_MS = 2 * MINUTE_MS;
const ORDER_BACKOFF: BackoffRange = { first: 30 * MINUTE_MS, longest: 6 * HOUR_MS };

/** The checks of a host since the peer started. Times are in Unix milliseconds. */
export interface HostObservation extends Readiness {
  firstCheckedAt: number;
  /** When `kind` last changed. */
  since: number;
}

/** Returns when the CA's rate limit ends, or 0 if the attempt did not reach one. */
export function rateLimitEndOf(attempt: OrderAttempt | undefined): number {
  const limit = parseRateLimit(attempt?.error ?? '');
  if (attempt === undefined || limit === undefined) return 0;
  const { startedAt } = attempt;
  return Math.min(limit.retryAfter ?? startedAt + RATE_LIMIT_WAIT_MS, startedAt + CA_LIMIT_PERIOD_MS);
}

/** Returns when to order a host's certificate, in Unix milliseconds. */
export function nextOrderTime(
  { kind, since, firstCheckedAt }: HostObservation,
  failed: OrderAttempt | undefined,
): number {
  const earliest = Math.min(since + WAIT_MS[kind], firstCheckedAt + LONGEST_WAIT_MS);
  if (failed === undefined) return earliest;
  const confidence = CONFIDENCE[kind];
  const retryAt =
    confidence > failed.confidence ? 0 : failed.startedAt + retryDelay(confidence, failed.count);
  return Math.max(earliest, retryAt, rateLimitEndOf(failed));
}

function retryDelay(confidence: number, count: number): number {
  if (confidence === CONFIDENCE.elsewhere) return DAY_MS;
  if (confidence === CONFIDENCE.unverified) return backoffDelay(count, ORDER_BACKOFF);
  return count === 1 ? FIRST_RETRY_MS : backoffDelay(count - 1, ORDER_BACKOFF);
}

/** Returns the attempt that follows. Its confidence never falls, so flapping DNS causes no orders. */
export function nextAttempt(
  host: string,
  kind: Readiness['kind'],
  last: OrderAttempt | undefined,
): Pick<OrderAttempt, 'host' | 'count' | 'confidence'> {
  const confidence = CONFIDENCE[kind];
  if (last === undefined || confidence > last.confidence) return { host, count: 1, confidence };
  return { host, count: last.count + 1, confidence: last.confidence };
}
