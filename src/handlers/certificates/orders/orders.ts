import { isDeepStrictEqual } from 'node:util';
import { MINUTE_MS } from '../../../lib/durations.ts';
import type { Logger } from '../../../lib/logger.ts';
import { poll } from '../../../lib/retry.ts';
import type { Watched } from '../../../lib/watched.ts';
import type { Fact } from '../../../observed/facts.ts';
import {
  type HostWithoutCertificate,
  isOrdering,
  type OrderGate,
} from '../../../proxy/certificates/order-gate.ts';
import type { Readiness } from './readiness.ts';
import { type HostObservation, nextAttempt, nextOrderTime, rateLimitEndOf } from './schedule.ts';

const TICK_MS = 1_000;
const CHECK_INTERVAL_MS = 5_000;
/** A new host is checked on every tick for this long, while its routes spread. */
const NEW_HOST_MS = 10_000;
const MAX_CONCURRENT_CHECKS = 16;
/** How long a preview waits for the copy of a wildcard certificate before it orders its own. */
const WILDCARD_COPY_WAIT_MS = MINUTE_MS;

/** The hosts on this node that lack a certificate. `unreachable` ones need a DNS-01 challenge. */
export type MissingCertificates = ReadonlyMap<string, 'pending' | 'unreachable'>;

/** The link to the peer's own orders, which run in addition to Caddy's. */
export interface DnsFallback {
  missing: Pick<Watched<MissingCertificates>, 'get' | 'set'>;
  /** Whether the peer can order the host's certificate, and has not failed to. */
  isAvailable(host: string): boolean;
  /** Whether the CA is certain to connect from the internet. One in `acme.ca` may be private. */
  isCaPublic(): boolean;
}

/** Orders the first certificate of each host on this node once its DNS records lead here. */
export interface FirstOrders {
  run(signal: AbortSignal): Promise<void>;
  /** Orders the missing certificates of these hosts now, whatever DNS says. */
  retry(hosts: readonly string[]): Promise<{ hosts: string[]; rateLimited: string[] }>;
}

export function createFirstOrders(deps: {
  gate: Pick<OrderGate, 'refresh' | 'start'>;
  check(host: string, signal: AbortSignal): Promise<Readiness>;
  /** Whether a node has a valid certificate for the wildcard. */
  isWildcardIssued(wildcard: string): boolean;
  fallback: DnsFallback;
  publish(orders: readonly Fact<'order'>[]): void;
  logger: Pick<Logger, 'info' | 'warn'>;
}): FirstOrders {
  const { gate, fallback, logger } = deps;
  const observations = new Map<string, HostObservation & { checkedAt: number }>();
  /** Checks outlast a tick, so that a host that does not respond delays no other. */
  const checking = new Map<string, Promise<void>>();

  async function observe(host: string, signal: AbortSignal): Promise<void> {
    const readiness = await deps.check(host, signal).catch((thrown: unknown): Readiness => {
      logger.warn(`Cannot check the DNS records of ${host}: ${String(thrown)}`);
      return { kind: 'unverified', cause: 'the check failed' };
    });
    const checkedAt = Date.now();
    const last = observations.get(host);
    // The clock may have been set back.
    const notLater = (time = checkedAt) => Math.min(time, checkedAt);
    const since = last?.kind === readiness.kind ? notLater(last.since) : checkedAt;
    observations.set(host, {
      ...readiness,
      checkedAt,
      since,
      firstCheckedAt: notLater(last?.firstCheckedAt),
    });
    checking.delete(host);
  }

  function isCheckDue(host: string): boolean {
    const last = observations.get(host);
    if (last === undefined || last.checkedAt - last.firstCheckedAt < NEW_HOST_MS) return true;
    return Math.abs(Date.now() - last.checkedAt) >= CHECK_INTERVAL_MS;
  }

  function startChecks(hosts: readonly string[], signal: AbortSignal): void {
    const checkedAt = (host: string) => observations.get(host)?.checkedAt ?? 0;
    const due = hosts.filter((host) => !checking.has(host) && isCheckDue(host));
    due.sort((a, b) => checkedAt(a) - checkedAt(b));
    for (const host of due.slice(0, MAX_CONCURRENT_CHECKS - checking.size))
      checking.set(host, observe(host, signal));
  }

  function copyDeadlineOf({ wildcard }: HostWithoutCertificate, observation: HostObservation): number {
    const awaitsCopy = wildcard !== undefined && deps.isWildcardIssued(wildcard);
    return awaitsCopy ? observation.firstCheckedAt + WILDCARD_COPY_WAIT_MS : 0;
  }

  const orderTimeOf = (missing: HostWithoutCertificate, observation: HostObservation): number =>
    Math.max(nextOrderTime(observation, missing.attempt), copyDeadlineOf(missing, observation));

  /** Whether an order has failed, or the host's DNS records show that it would. */
  function isUnreachable(missing: HostWithoutCertificate): boolean {
    const { error, count = 0 } = missing.attempt ?? {};
    if (error !== undefined || count > 1) return true;
    const observation = observations.get(missing.host);
    if (observation === undefined || copyDeadlineOf(missing, observation) > Date.now()) return false;
    if (observation.isPrivate && fallback.isCaPublic()) return true;
    return observation.kind === 'elsewhere' && Date.now() - observation.since >= NEW_HOST_MS;
  }

  async function tick(signal: AbortSignal): Promise<void> {
    const missing = await gate.refresh();
    const hosts = new Set(missing.map(({ host }) => host));
    for (const host of observations.keys()) if (!hosts.has(host)) observations.delete(host);
    startChecks([...hosts], signal);
    const states: MissingCertificates = new Map(
      missing.map((each) => [each.host, isUnreachable(each) ? 'unreachable' : 'pending']),
    );
    if (!isDeepStrictEqual(states, fallback.missing.get())) fallback.missing.set(states);
    const waiting = missing.flatMap((each) => {
      const observation = observations.get(each.host);
      if (observation === undefined || isOrdering(each)) return [];
      return [{ ...each, observation, orderAt: orderTimeOf(each, observation) }];
    });
    const due = waiting.filter(({ orderAt }) => orderAt <= Date.now());
    for (const { host, observation } of due)
      logger.info({ host, dns: observation.kind }, 'Ordering a certificate');
    await gate.start(
      due.map(({ host, observation, attempt }) => nextAttempt(host, observation.kind, attempt)),
    );
    const reported = waiting.filter((each) => !due.includes(each) && each.observation.kind !== 'other-node');
    deps.publish(
      reported.map(({ host, observation, attempt, orderAt }) => {
        // The peer is ordering the certificate, or is about to, so the operator has nothing to fix.
        const needsFallback = states.get(host) === 'unreachable' || observation.kind === 'elsewhere';
        if (needsFallback && fallback.isAvailable(host)) return { host, dns: '', error: '', orderAt };
        return { host, dns: observation.cause, error: attempt?.error ?? '', orderAt };
      }),
    );
  }

  return {
    run: async (signal) => {
      const onError = ({ message }: Error) =>
        logger.warn(`Cannot check for missing certificates: ${message}`);
      await poll(() => tick(signal), { intervalMs: TICK_MS, isAligned: true, onError }, signal);
      await Promise.all(checking.values());
    },
    retry: async (hosts) => {
      const selected = (await gate.refresh()).filter(({ host }) => hosts.includes(host));
      const { limited = [], allowed = [] } = Object.groupBy(selected, ({ attempt }) =>
        rateLimitEndOf(attempt) > Date.now() ? 'limited' : 'allowed',
      );
      await gate.start(
        allowed
          .filter((each) => !isOrdering(each))
          .map(({ host, attempt }) =>
            nextAttempt(host, observations.get(host)?.kind ?? 'elsewhere', attempt),
          ),
      );
      return { hosts: allowed.map(({ host }) => host), rateLimited: limited.map(({ host }) => host) };
    },
  };
}
