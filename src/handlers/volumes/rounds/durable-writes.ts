// Lets the responses of one app wait for a round. docs/design/data.md explains the states.
import { type Durable, durableOf } from '../../../app/durable.ts';
import { automaticFailoverOf } from '../../../app/protection-goal.ts';
import type { AppRecord } from '../../../app/record.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import type { RoundDemand } from './demand.ts';
import type { PromiseStore } from './promise-store.ts';

/**
 * `active`: Consul has the promise. `starting`: responses wait, but Consul does not have it yet.
 * `suspended`: responses do not wait, or writes are rejected in strict mode.
 */
type Durability = 'active' | 'starting' | 'suspended';

export interface DurableWrites extends RoundDemand {
  /** Returns whether a response that the app has just produced may be sent. It waits for at most `MAX_WAIT_MS`. */
  confirm(signal: AbortSignal): Promise<boolean>;
  /** Returns whether a writing request may reach the app. */
  admits(): boolean;
  state(): Durability;
  /** Call after each change of the records. */
  review(): void;
}

export interface DurableWriteDeps {
  app: string;
  /** Returns the app's record and its index while this node is its master. */
  current(): { record: AppRecord; index: number } | undefined;
  /** False if no round can succeed: the app replicates nothing, or Consul reports its slave as down. */
  canReplicate(): boolean;
  /** Whether replication may still run. A failover that has started would not use a later set. */
  isStillReplicated(signal: AbortSignal): Promise<boolean>;
  /**
   * Is called for a waiting response if the app has another master. Returns whether that one has received
   * all writes of this node, and has confirmed them.
   */
  confirmAfterMove(signal: AbortSignal): Promise<boolean>;
  promises: PromiseStore;
  onDue(): void;
  onStateChange(): void;
  onConfirmed(waitedMs: number): void;
  logger: Pick<Logger, 'info' | 'warn'>;
}

/** A response waits this long for a round, which outlasts a restart of the slave's peer. */
export const ROUND_WAIT_MS = 10_000;

/** It waits this long in total if the suspension cannot be recorded, and is then rejected. */
export const MAX_WAIT_MS = 25_000;

/** The responses stay in the sockets of the app, so each costs only its connections. */
export const MAX_WAITING_RESPONSES = 10_000;

const CONSUL_TIMEOUT_MS = 5_000;
const REVIEW_INTERVAL_MS = 500;

/** While the promise is not active, rounds start this often to find out whether it can be. */
const PROBE_INTERVAL_MS = 10_000;

interface Waiter {
  since: number;
  /** A running round has started after the app produced the response. */
  isCovered: boolean;
  resolve(isConfirmed: boolean): void;
}

export function createDurableWrites(deps: DurableWriteDeps): DurableWrites {
  const { app, promises, logger } = deps;
  const waiters = new Set<Waiter>();
  /** Identifies the current period in which every response has waited. Undefined during a suspension. */
  let period: symbol | undefined = Symbol();
  /** The slave that Consul's promise names, or null if it has none, as known at a record's index. */
  let promised: { slave: string | null; index: number } | undefined;
  let nextProbeAt = 0;
  let timer: NodeJS.Timeout | undefined;
  let isSuspending = false;
  /** The changes of the promise run one at a time. */
  let changes: Promise<unknown> = Promise.resolve();

  const settings = (): Durable | undefined => {
    const current = deps.current();
    return current && durableOf(current.record);
  };
  const isKnown = (slave: string | null) =>
    promised?.slave === slave && promised.index === deps.current()?.index;

  function settle(selected: Iterable<Waiter>, isConfirmed: boolean): void {
    for (const waiter of [...selected]) if (waiters.delete(waiter)) waiter.resolve(isConfirmed);
  }

  /** Makes Consul's promise name this slave, or none. Returns whether it does, and never throws. */
  function record(slave: string | null, isWanted: () => boolean = () => true): Promise<boolean> {
    const change = async () => {
      const index = deps.current()?.index;
      if (index === undefined || !isWanted()) return false;
      if (isKnown(slave)) return true;
      const signal = AbortSignal.timeout(CONSUL_TIMEOUT_MS);
      try {
        await (slave === null ? promises.withdraw(app, signal) : promises.give(app, slave, signal));
        promised = { slave, index };
      } catch (thrown) {
        // The outcome of a failed write is unknown.
        promised = undefined;
        logger.warn(
          { app },
          `Cannot record the state of the durable writes: ${asCoveyError(thrown).message}`,
        );
      }
      deps.onStateChange();
      return promised !== undefined;
    };
    const changed = changes.then(change);
    changes = changed;
    return changed;
  }

  async function suspend({ strict }: Durable): Promise<void> {
    isSuspending = true;
    // In strict mode, the replica keeps every confirmed write. Only an automatic failover reads the promise.
    const isSafe = strict || (await record(null)) || !hasAutomaticFailover();
    isSuspending = false;
    if (!isSafe) return;
    period = undefined;
    settle(waiters, !strict && deps.current() !== undefined);
    const effect = strict ? 'rejected' : 'confirmed without it';
    logger.warn({ app }, `The replica does not receive the writes in time, so they are ${effect}`);
    deps.onStateChange();
  }

  function hasAutomaticFailover(): boolean {
    const current = deps.current();
    return current === undefined || automaticFailoverOf(current.record) !== undefined;
  }

  function review(): void {
    clearTimeout(timer);
    timer = undefined;
    const durable = settings();
    if (durable === undefined) settle(waiters, deps.current() !== undefined);
    const isOlderThan = (ms: number) => (waiter: Waiter) => performance.now() - waiter.since >= ms;
    settle([...waiters].filter(isOlderThan(MAX_WAIT_MS)), false);
    const isOverdue = [...waiters].some(isOlderThan(deps.canReplicate() ? ROUND_WAIT_MS : 0));
    if (durable && isOverdue && !isSuspending) void suspend(durable);
    if (waiters.size > 0) timer = setTimeout(review, REVIEW_INTERVAL_MS).unref();
  }

  /** If Consul does not answer, the round confirms nothing, and its writes wait for the next round. */
  async function canConfirmWrites(): Promise<boolean> {
    try {
      return await deps.isStillReplicated(AbortSignal.timeout(CONSUL_TIMEOUT_MS));
    } catch (thrown) {
      const { message } = asCoveyError(thrown);
      logger.warn({ app }, `Cannot read the record, so this round confirms no write: ${message}`);
      return false;
    }
  }

  const hasUncoveredWaiter = () => [...waiters].some(({ isCovered }) => !isCovered);

  return {
    review,

    admits: () => !settings()?.strict || (period !== undefined && deps.canReplicate()),

    state() {
      if (period === undefined || !deps.canReplicate()) return 'suspended';
      return promised?.slave === deps.current()?.record.slave ? 'active' : 'starting';
    },

    async confirm(signal) {
      const durable = settings();
      if (durable === undefined) return deps.current() !== undefined;
      if (period === undefined && durable.strict) return false;
      if (period === undefined && (isKnown(null) || !hasAutomaticFailover())) return true;
      if (waiters.size >= MAX_WAITING_RESPONSES || signal.aborted) return false;
      // The promise may be in Consul, such as after a suspension in strict mode.
      period ??= Symbol();
      const { promise, resolve } = Promise.withResolvers<boolean>();
      const waiter = { since: performance.now(), isCovered: false, resolve };
      const onAbort = () => settle([waiter], false);
      waiters.add(waiter);
      signal.addEventListener('abort', onAbort);
      if (timer === undefined) review();
      deps.onDue();
      const isConfirmed = await promise.finally(() => signal.removeEventListener('abort', onAbort));
      return isConfirmed || (deps.current() === undefined && (await deps.confirmAfterMove(signal)));
    },

    dueAt({ to }) {
      if (hasUncoveredWaiter()) return 0;
      if (period !== undefined && isKnown(to)) return Number.POSITIVE_INFINITY;
      return Date.now() + nextProbeAt - performance.now();
    },

    begin({ to }) {
      const startedAt = performance.now();
      const startedIn = period;
      const covered = [...waiters];
      for (const waiter of covered) waiter.isCovered = true;
      nextProbeAt = startedAt + PROBE_INTERVAL_MS;
      return async (round) => {
        const isUsable = round !== null && (await canConfirmWrites());
        if (!isUsable) {
          for (const waiter of covered) waiter.isCovered = false;
          if (period === undefined && !settings()?.strict) await record(null);
        } else if (period === undefined) {
          // The writes of the suspension are safe after one more round, which starts while responses wait.
          if (performance.now() - startedAt > ROUND_WAIT_MS / 2) return;
          period = Symbol();
          nextProbeAt = 0;
          logger.info({ app }, 'The replica has caught up, so writes wait for it again');
          deps.onStateChange();
        } else {
          await record(to, () => period === startedIn && !isSuspending);
          const oldest = covered.find((waiter) => waiters.has(waiter));
          if (oldest) deps.onConfirmed(performance.now() - oldest.since);
          settle(covered, true);
        }
      };
    },
  };
}
