import { z } from 'zod';
import { WILDCARD_ORDER_PREFIX } from '../../../app/keys.ts';
import type { KvEntry } from '../../../consul/kv.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../lib/durations.ts';
import { readJson } from '../../../lib/json.ts';
import { type BackoffRange, backoffDelay } from '../../../lib/retry.ts';
import { isWildcardHost } from '../../../render/wildcards.ts';

/** Allows four attempts in the first hour. Let's Encrypt allows five failed validations. */
const ORDER_BACKOFF: BackoffRange = { first: 5 * MINUTE_MS, longest: 6 * HOUR_MS };

/** Missing address records cost no request to the CA, and `covey cluster dns` may be about to add them. */
const MISSING_RECORDS_BACKOFF: BackoffRange = { first: 30_000, longest: HOUR_MS };

/** The time limit of one order, including the wait for DNS. */
export const ORDER_TIMEOUT_MS = 15 * MINUTE_MS;

/** Let's Encrypt issues five certificates for the same name in this period. */
export const CA_LIMIT_PERIOD_MS = 7 * DAY_MS;
const MAX_DUPLICATES = 3;

/** The wait after a rate limit whose error names no time. */
export const RATE_LIMIT_WAIT_MS = 3 * HOUR_MS;

const time = z.number().min(0).max(8e15);

const failureSchema = z.object({
  cause: z
    .enum(['not-allowed', 'parent-wildcard', 'provider', 'propagation', 'rate-limit', 'order'])
    .catch('order'),
  /** May name servers and quote a hook's output, so tenants do not see it. */
  detail: z.string(),
});
export type DnsOrderFailure = z.output<typeof failureSchema>;

/** Times are in Unix milliseconds. */
const stateSchema = z.object({
  /** The node, the start and the settings of the last attempt. */
  node: z.string().default(''),
  attemptAt: time.default(0),
  settings: z.string().default(''),
  /** Set while an attempt runs. It stays set if the peer dies. */
  isOrdering: z.boolean().default(false),
  /** The attempts since the last success, including the running one. */
  attempts: z.int().min(0).default(0),
  retryAt: time.default(0),
  failure: failureSchema.optional(),
  /** The TXT values that may still be in the zone. */
  challenges: z.array(z.string()).default([]),
  /** The last certificates, oldest first, each with the node that ordered it. */
  issued: z
    .array(z.object({ node: z.string(), issuer: z.string(), at: time, renewAt: time, expiresAt: time }))
    .default([]),
});

/** The orders for one host or wildcard. They are in Consul, so that limits survive restarts and moves. */
export type DnsOrderState = z.output<typeof stateSchema>;

/** The key of a wildcard is its domain, which cannot contain a slash. */
const EXACT_HOST_PREFIX = `${WILDCARD_ORDER_PREFIX}hosts/`;

export const dnsOrderKey = (host: string): string =>
  isWildcardHost(host) ? WILDCARD_ORDER_PREFIX + host.slice(2) : EXACT_HOST_PREFIX + host;

export const hostOfDnsOrderKey = (key: string): string =>
  key.startsWith(EXACT_HOST_PREFIX)
    ? key.slice(EXACT_HOST_PREFIX.length)
    : `*.${key.slice(WILDCARD_ORDER_PREFIX.length)}`;

/** An unreadable value is treated as missing, because it must not prevent a renewal. */
export const parseDnsOrderState = (entry: KvEntry | undefined): DnsOrderState =>
  (entry && readJson(entry.value, stateSchema)) ?? stateSchema.parse({});

/** Returns when a node may order. A change of its settings cancels the backoff, but no rate limit. */
export function earliestOrderTime(state: DnsOrderState, node: string, settings: string): number {
  if (state.node !== node)
    return Math.max(state.retryAt, state.isOrdering ? state.attemptAt + ORDER_TIMEOUT_MS : 0);
  return state.settings !== settings && state.failure?.cause !== 'rate-limit' ? 0 : state.retryAt;
}

/** Returns until when too many certificates that need no renewal exist, or 0. They were lost. */
export function duplicateLimitEnd({ issued }: DnsOrderState, issuer: string): number {
  const ends = issued
    .filter((each) => each.issuer === issuer)
    .map(({ at, renewAt }) => Math.min(renewAt, at + CA_LIMIT_PERIOD_MS));
  return ends.length < MAX_DUPLICATES ? 0 : Math.min(...ends);
}

/** Starts the backoff in advance, so that a peer that dies during each order also waits. */
export function withAttempt(
  state: DnsOrderState,
  node: string,
  settings: string,
  now: number,
): DnsOrderState {
  const hasNewSettings = state.node === node && state.settings !== settings;
  const attempts = (hasNewSettings ? 0 : state.attempts) + 1;
  const retryAt = now + backoffDelay(attempts, ORDER_BACKOFF);
  return { ...state, node, settings, attemptAt: now, isOrdering: true, attempts, retryAt };
}

/** @param retryAfter the end of a rate limit, if it is known */
export function withOrderFailure(
  state: DnsOrderState,
  failure: DnsOrderFailure,
  now: number,
  retryAfter = now + RATE_LIMIT_WAIT_MS,
): DnsOrderState {
  const limitEnd = failure.cause === 'rate-limit' ? Math.min(retryAfter, now + CA_LIMIT_PERIOD_MS) : 0;
  const backoff = failure.cause === 'parent-wildcard' ? MISSING_RECORDS_BACKOFF : ORDER_BACKOFF;
  const retryAt = Math.max(limitEnd, now + backoffDelay(state.attempts, backoff));
  return { ...state, isOrdering: false, failure, retryAt };
}

export function withIssuedCertificate(
  state: DnsOrderState,
  certificate: DnsOrderState['issued'][number],
): DnsOrderState {
  const issued = [...state.issued, certificate].slice(-MAX_DUPLICATES);
  return { ...state, isOrdering: false, attempts: 0, retryAt: 0, failure: undefined, issued };
}
