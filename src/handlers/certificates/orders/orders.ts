import { MINUTE_MS } from '../../../lib/durations.ts';
import type { Logger } from '../../../lib/logger.ts';
import { poll } from '../../../lib/retry.ts';
import type { Fact } from '../../../observed/facts.ts';
import type { HostWithoutCertificate, OrderGate } from '../../../proxy/certificates/order-gate.ts';
import type { Readiness } from './readiness.ts';
import { type HostObservation, nextAttempt, nextOrderTime, rateLimitEndOf } from './schedule.ts';

const TICK_MS = 1_000;
const CHECK_INTERVAL_MS = 5_000;
/** A new host is checked on every tick for this long, while its routes spread. */
const NEW_HOST_MS = 10_000;
const MAX_CONCURRENT_CHECKS = 16;
/** How long a preview waits for the copy of a wildcard certificate before it orders its own. */
const WILDCARD_COPY_WAIT_MS = MINUTE_MS;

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
  publish(orders: readonly Fact<'order'>[]): void;
  logger: Pick<Logger, 'info' | 'warn'>;
}): FirstOrders {
  const { gate, logger } = deps;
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

  function orderTimeOf({ attempt, wildcard }: HostWithoutCertificate, observation: HostObservation): number {
    const awaitsCopy = wildcard !== undefined && deps.isWildcardIssued(wildcard);
    const copyDeadline = awaitsCopy ? observation.firstCheckedAt + WILDCARD_COPY_WAIT_MS : 0;
    return Math.max(nextOrderTime(observation, attempt), copyDeadline);
  }

  async function tick(signal: AbortSignal): Promise<void> {
    const missing = await gate.refresh();
    const hosts = new Set(missing.map(({ host }) => host));
    for (const host of observations.keys()) if (!hosts.has(host)) observations.delete(host);
    startChecks([...hosts], signal);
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
      reported.map(({ host, observation, attempt, orderAt }) => ({
        host,
        dns: observation.cause,
        error: attempt?.error ?? '',
        orderAt,
      })),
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

const isOrdering = ({ attempt }: HostWithoutCertificate): boolean =>
  attempt !== undefined && attempt.error === undefined;
