import { randomUUID } from 'node:crypto';
import { LEASE_PREFIX } from '../../app/keys.ts';
import { automaticFailoverOf } from '../../app/protection-goal.ts';
import { createAppFilter } from '../../cluster/app-queries.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { lacksPromise } from '../../cluster/durable-promise.ts';
import { ifAvailable, withFixedNodes } from '../../cluster/memory.ts';
import { nodesReaching } from '../../cluster/node-reports.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import type { Kv } from '../../consul/kv.ts';
import type { FenceAction } from '../../engine/actions/coordinator.ts';
import { readJournal } from '../../engine/journal.ts';
import { describeUnfinished } from '../../engine/operations/operation-tracker.ts';
import {
  decideFailover,
  doesMasterRespond,
  type FailoverSituation,
  failoverDelayMs,
} from '../../lease/decision.ts';
import type { LeaseObserver } from '../../lease/observer.ts';
import {
  CONSUL_DETECTION_LAG_MS,
  GOSSIP_DETECTION_LAG_MS,
  LEASE_OVERDUE_AFTER_MS,
} from '../../lease/timing.ts';
import { type Lease, leaseKey, leaseReleases, parseLease } from '../../lease/value.ts';
import { type Clock, startDeadline } from '../../lib/clock.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { createLogFilter } from '../../lib/log-filter.ts';
import type { Logger } from '../../lib/logger.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { poll } from '../../lib/retry.ts';
import { sleep } from '../../lib/sleep.ts';
import { failoverSituationOf } from './readiness.ts';

const CHECK_INTERVAL_MS = 500;

const MAX_UNBATCHED_LEASES = 10;
const LEASE_BATCH_MS = 100;

/** The retry delay if the app is locked. The lock of a lost node is released after 15 to 30 s. */
const RETRY_LOCKED_MS = 2_000;
/**
 * The retry delay after a failure. It is longer, because each attempt adds to the app's history.
 */
const RETRY_FAILED_MS = 20_000;

/** The lost node may have been Consul's leader, so the first failures of this kind are brief. */
const RETRY_TRANSIENT = { codes: ['unavailable', 'timeout'], delayMs: 500, attempts: 3 };
const FORGET_FAILURES_AFTER_MS = 5 * 60_000;

/** How long Consul's leader has to report whether a lease was renewed. */
const LEASE_READ_TIMEOUT_MS = 2_000;

/** After an outage of Consul or of this node, a master that responds has this long to renew its lease. */
const RENEWAL_CHANCE_MS = 10_000;

/** Starting an app is a heavy load, but an app that waits for its database must not delay all others. */
const MAX_CONCURRENT_FAILOVERS = 16;

export interface FailoverDeps extends Pick<ClusterContext, 'node' | 'memory'> {
  kv: Pick<Kv, 'get' | 'watch'>;
  signs: LeaseObserver;
  /** The clock that `signs` uses. */
  time: Clock;
  /** Returns true if the machine at that address responds in any way. Never throws. */
  isMachineReachable(address: string): Promise<boolean>;
  takeOver(
    request: { app: string; requestId: string; fence: FenceAction; isMasterBroken: boolean },
    signal: AbortSignal,
  ): Promise<void>;
  logger: Pick<Logger, 'warn' | 'error'>;
}

export async function watchLeases(
  { kv, signs }: Pick<FailoverDeps, 'kv' | 'signs'>,
  signal: AbortSignal,
): Promise<void> {
  for await (const { entries } of kv.watch(LEASE_PREFIX, signal)) {
    signs.updateLeases(entries);
    // Each response contains all leases, so a response per renewal would be quadratic work. Seeing
    // a renewal later is safe: see src/lease/timing.ts.
    if (entries.length > MAX_UNBATCHED_LEASES) await sleep(LEASE_BATCH_MS, signal);
  }
}

/** Fails over this slave's apps when their master is lost. Runs until the signal aborts. */
export async function runAutomaticFailovers(deps: FailoverDeps, signal: AbortSignal): Promise<void> {
  const { memory, node, logger } = deps;
  const running = new Map<string, Promise<void>>();
  /** Suppresses repeated log messages for an app. */
  const logFilter = createLogFilter();
  /** The apps whose last attempt failed. They wait without occupying a place in `running`. */
  const failures = new Map<string, { count: number; retryAt: number }>();
  const probing = new Set<string>();
  let consulDownAt = deps.time.now();

  const mayStillRenew = (situation: FailoverSituation) =>
    doesMasterRespond(situation) &&
    !situation.lease?.released &&
    deps.time.now() - consulDownAt < RENEWAL_CHANCE_MS;

  const isWaiting = (app: string) =>
    running.has(app) || deps.time.now() < (failures.get(app)?.retryAt ?? Number.NEGATIVE_INFINITY);

  function scheduleRetry(app: string, code: string): void {
    const now = deps.time.now();
    const last = failures.get(app);
    const count = last && now - last.retryAt < FORGET_FAILURES_AFTER_MS ? last.count + 1 : 1;
    const isTransient = RETRY_TRANSIENT.codes.includes(code) && count <= RETRY_TRANSIENT.attempts;
    const delay = code === 'locked' ? RETRY_LOCKED_MS : RETRY_FAILED_MS;
    failures.set(app, { count, retryAt: now + (isTransient ? RETRY_TRANSIENT.delayMs : delay) });
  }

  function checkMasters(): void {
    if (!memory.isConsulReachable() || memory.consulHasLeader() === false) consulDownAt = deps.time.now();
    const apps = automaticAppsIn(memory.view());
    if (apps.length === 0) return;
    const current = withFixedNodes(memory);
    for (const master of new Set(apps.map(({ record }) => record.master))) {
      recordSignsOfLife({ ...deps, memory: current }, master);
      void probeMaster(master);
    }
    for (const app of apps.filter(({ record }) => record.slave === node)) {
      // `failOver` reads the journal and the promise, because the cached ones may be outdated.
      const situation = isWaiting(app.name) ? undefined : failoverSituationOf(current, app, Date.now(), null);
      if (situation === undefined || mayStillRenew(situation)) continue;
      const decision = decideFailover({ ...situation, lacksPromise: false });
      if (decision.verdict !== 'take over')
        warnOnce(app.name, decision.verdict === 'refuse' ? decision.why : '');
      else if (running.size < MAX_CONCURRENT_FAILOVERS)
        running.set(
          app.name,
          failOver(app).finally(() => running.delete(app.name)),
        );
    }
  }

  /** Probes a master whose lease is overdue. If the machine responds, it is broken and not lost. */
  async function probeMaster(master: string): Promise<void> {
    const { signs, time } = deps;
    const address = memory.members().find(({ name }) => name === master)?.address;
    const silentFor = signs.leaseOf(master)?.silentFor ?? 0;
    if (address === undefined || silentFor < LEASE_OVERDUE_AFTER_MS || probing.has(master)) return;
    probing.add(master);
    const now = time.now();
    if (await deps.isMachineReachable(address)) signs.markAlive(master, now);
    probing.delete(master);
  }

  function warnOnce(app: string, reason: string): void {
    // A message that differs only in a duration is a repeat.
    const gist = reason.replaceAll(/\d+ \w+/g, '');
    if (logFilter.isNew(gist, app) && gist !== '')
      logger.warn({ app }, `Cannot fail over the app: ${reason}`);
  }

  /** Attempts the failover, and schedules a retry if that fails. Never throws. */
  async function failOver(app: ExistingRecord): Promise<void> {
    const { name, record } = app;
    try {
      const journal = await readJournal(deps.kv, name, signal);
      const unfinished = journal ? describeUnfinished(journal.entry) : null;
      const situation = failoverSituationOf(memory, app, Date.now(), unfinished);
      const decision =
        situation && decideFailover({ ...situation, lacksPromise: await lacksPromise(deps.kv, app, signal) });
      const observed = memory.lease(record.master);
      if (situation === undefined || decision?.verdict !== 'take over' || observed === undefined) {
        warnOnce(name, decision?.verdict === 'refuse' ? decision.why : '');
        return;
      }
      const { incarnation, counter } = observed.lease;
      // The observed lease may be outdated. A failover that found this out later would leave a
      // failure in the history.
      if (!(await isLeaseUnchanged(deps, app, observed.lease, signal))) return;
      const notBefore = deps.time.now() + failoverDelayMs(situation) - observed.silentFor;
      const isMasterBroken = doesMasterRespond(situation);
      const state = isMasterBroken ? 'is broken' : 'is lost';
      logger.warn({ app: name }, `Failing over the app because its master ${record.master} ${state}`);
      const fence = { kind: 'fence', holder: record.master, incarnation, counter, notBefore } as const;
      await deps.takeOver({ app: name, requestId: randomUUID(), fence, isMasterBroken }, signal);
    } catch (thrown) {
      if (signal.aborted) return;
      const { code, message, hint = '' } = asCoveyError(thrown);
      warnOnce(name, joinSentences([message, hint]));
      scheduleRetry(name, code);
    }
  }

  // There is nothing to decide until the records and members have been read from Consul.
  await poll(() => ifAvailable(checkMasters), { intervalMs: CHECK_INTERVAL_MS, clock: deps.time }, signal);
  await Promise.all(running.values());
}

/** Records signs of life from Consul and gossip. Both lag, so the signs are backdated. */
function recordSignsOfLife({ memory, signs, time }: FailoverDeps, master: string): void {
  const isAlive = memory.members().some(({ name, state }) => name === master && state === 'alive');
  if (isAlive && memory.isConsulReachable()) signs.markAlive(master, time.now() - CONSUL_DETECTION_LAG_MS);
  if (nodesReaching(memory.nodes(), master).length > 0)
    signs.markAlive(master, time.now() - GOSSIP_DETECTION_LAG_MS);
}

/** Returns true if Consul's leader has the lease that was last observed, or one that releases the app. */
async function isLeaseUnchanged(
  { kv, time }: FailoverDeps,
  { name, record: { master } }: ExistingRecord,
  { incarnation, counter }: Lease,
  signal: AbortSignal,
): Promise<boolean> {
  const deadline = startDeadline(time, LEASE_READ_TIMEOUT_MS, signal);
  const entry = await kv
    .get(leaseKey(master), { consistent: true, signal: deadline.signal })
    .finally(deadline.done);
  const lease = entry && parseLease(entry.value);
  if (lease && leaseReleases(lease, name)) return true;
  return lease?.incarnation === incarnation && lease.counter === counter;
}

const automaticAppsIn = createAppFilter(({ record }) => automaticFailoverOf(record));
