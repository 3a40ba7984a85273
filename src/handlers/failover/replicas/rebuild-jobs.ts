import { randomUUID } from 'node:crypto';
import type { Tenant } from '../../../access/people.ts';
import { REBUILD_LOCK_PREFIX } from '../../../app/keys.ts';
import type { AppRecord, NamedRecord } from '../../../app/record.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { chooseNewSlave } from '../../../cluster/placement/cluster-nodes.ts';
import { loadRecord } from '../../../cluster/records.ts';
import { type RecordedApp, recordedAppsIn } from '../../../cluster/view.ts';
import type { Lock } from '../../../consul/lock.ts';
import type { EngineContext } from '../../../engine/context.ts';
import { runWithoutLock } from '../../../engine/operations/background-preparation.ts';
import { type Check, combineAppFindings, errorFinding } from '../../../lib/check.ts';
import { MINUTE_MS } from '../../../lib/durations.ts';
import { asCoveyError, CoveyError, ignoreCode } from '../../../lib/errors.ts';
import { singleLine } from '../../../lib/output-block.ts';
import {
  changeReplica,
  checkProposedSlave,
  chooseWithReadySlave,
  type ReadReleaseNeeds,
} from '../../apps/index.ts';
import type { JobKind, ScheduledJob } from '../../job.ts';
import { loadAppOwner } from '../../tenants/index.ts';
import type { ClusterWatch } from './cluster-watch.ts';
import { assertNotStartedElsewhere, maintainedAppsOf } from './maintained-apps.ts';
import type { NodePresence } from './presence.ts';

/** The caller that the history shows. */
const REBUILD_CALLER = 'covey: automatic rebuild';

const RETRY_MS = { first: 2_000, longest: 30_000 };

/** A master starts at most this many rebuilds of one app within this time, whatever their outcome. */
const APP_LIMIT = { rebuilds: 5, withinMs: 10 * MINUTE_MS };

/** The errors of a node's check that yields to an operation on the app. */
const INTERRUPTED = ['locked', 'cancelled'];

const FAILURE_HINT =
  'covey retries automatically, on other nodes too. Run `covey node doctor --all` to check the nodes.';

interface Attempt {
  app: string;
  to: string;
  /** A `performance.now()` value. */
  at: number;
  error?: string;
}

/**
 * Creates a new replica for each app of this master that has lost its slave. A rebuild is aborted if
 * the old slave returns first. `check` reports the apps whose last rebuild has failed.
 * @param concurrency the number of rebuilds that may run in the whole cluster
 */
export function replicaRebuildJobs(
  deps: EngineContext & { readNeeds: ReadReleaseNeeds },
  cluster: ClusterWatch,
  concurrency: number,
): JobKind & { check: Check } {
  const { node, kv, logger } = deps;
  let attempts: Attempt[] = [];
  const inProgress = new Map<string, string>();
  let waiting: readonly RecordedApp[] = [];

  const needsReplica = ({ protection_goal: goal, slave }: AppRecord) =>
    goal?.replica && (slave === null || cluster.presenceOf(slave) === 'gone');

  /** Returns undefined if all slots are in use. Without a Consul majority, it throws. */
  async function acquireSlot(requestId: string, signal: AbortSignal): Promise<Lock | undefined> {
    const slots = await kv.list(REBUILD_LOCK_PREFIX, { signal, consistent: true });
    const keys = Array.from({ length: concurrency }, (_, slot) => `${REBUILD_LOCK_PREFIX}${slot}`);
    const holder = { node, operation: 'replica', requestId, since: new Date().toISOString() };
    for (const key of keys.filter((each) => !slots.some((slot) => slot.key === each && slot.session))) {
      const lock = await deps.acquire(key, holder, { wait: false, signal }).catch(ignoreCode('locked'));
      if (lock) return lock;
    }
    return undefined;
  }

  async function copyTo(app: string, to: string, requestId: string, signal: AbortSignal): Promise<void> {
    logger.info({ app, to }, 'Creating a new replica, because the app has no live one');
    await changeReplica(
      deps,
      { app, requestId, by: REBUILD_CALLER, wait: true, signal, emit: () => undefined },
      {
        master: node,
        slave: to,
        beforeRecovery: (until) => assertNotStartedElsewhere(deps, app, until),
        goalOf: (record) => {
          if (needsReplica(record)) return undefined;
          throw new CoveyError('conflict', `${app} no longer needs a new replica.`);
        },
      },
    );
  }

  /** A failed check blocks nothing, because any replica is better than none. */
  async function isBlocked(app: RecordedApp, to: string, signal: AbortSignal): Promise<boolean> {
    try {
      const needs = await deps.readNeeds(app, signal);
      if (needs === undefined) return false;
      const obstacle = await runWithoutLock(
        deps,
        { app: app.name, signal, onChange: () => undefined },
        (runner) => checkProposedSlave(runner, to, { ...app, needs }),
      );
      return obstacle !== undefined;
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (signal.aborted || INTERRUPTED.includes(code)) throw thrown;
      logger.warn({ app: app.name, to }, `Cannot check the node for a new replica: ${message}`);
      return false;
    }
  }

  async function rebuild(listed: RecordedApp, signal: AbortSignal): ReturnType<ScheduledJob['run']> {
    const { name: app } = listed;
    attempts = attempts.filter(({ at }) => performance.now() - at < APP_LIMIT.withinMs);
    const earlier = attempts.filter((each) => each.app === app);
    if (earlier.length >= APP_LIMIT.rebuilds) return 'later';
    const failedOn = earlier.flatMap(({ to, error }) => (error === undefined ? [] : [to]));
    const owner = await loadAppOwner(deps, listed, undefined, signal);
    const choose = (blockedSlaves: readonly string[]) => {
      const history = { presenceOf: cluster.presenceOf, failedOn, inProgress, blockedSlaves };
      // Concurrent rebuilds must see this choice at once, but the app's own next choice must not.
      inProgress.delete(app);
      const slave = chooseRebuildTarget(deps.memory, listed, owner, history) ?? '';
      if (slave) inProgress.set(app, slave);
      return { slave };
    };
    try {
      const choice = await chooseWithReadySlave(choose, ({ slave }) =>
        isBlocked(listed, slave, signal),
      ).catch((thrown: unknown) => {
        if (signal.aborted || !INTERRUPTED.includes(asCoveyError(thrown).code)) throw thrown;
      });
      if (!choice) return 'soon';
      const { slave: to } = choice;
      if (to === '') return 'later';
      if ((await loadRecord(kv, app, signal))?.index === listed.index) await rebuildInSlot(app, to, signal);
    } finally {
      inProgress.delete(app);
    }
    // After a success too, the job stays listed until this node has received the new record.
    return 'soon';
  }

  /** Does nothing if all slots are in use. */
  async function rebuildInSlot(app: string, to: string, signal: AbortSignal): Promise<void> {
    const requestId = randomUUID();
    const slot = await acquireSlot(requestId, signal);
    if (slot === undefined) return;
    let error: string | undefined;
    try {
      await copyTo(app, to, requestId, AbortSignal.any([signal, slot.signal]));
    } catch (thrown) {
      if (!signal.aborted) error = singleLine(asCoveyError(thrown).message);
      throw thrown;
    } finally {
      attempts.push({ app, to, at: performance.now(), ...(error !== undefined && { error }) });
      await slot.release().catch(() => undefined); // the lock expires with its session
    }
  }

  return {
    name: 'replica rebuild',
    hasOwnProblem: true,
    failure: 'Cannot create a new replica',
    concurrency,
    changes: cluster.changes,
    jobs: (view) => {
      waiting = maintainedAppsOf(node, view).filter(({ record }) => needsReplica(record));
      return waiting.map((app) => ({
        key: app.name,
        subject: { app: app.name },
        version: app.index + cluster.revision(),
        due: 0,
        retry: RETRY_MS,
        run: (signal) => rebuild(app, signal),
      }));
    },
    check: {
      name: 'replica rebuilds',
      hint: FAILURE_HINT,
      run: async () => {
        const findings = waiting.flatMap(({ name: app }) => {
          const last = attempts.findLast((each) => each.app === app);
          if (last?.error === undefined) return [];
          const found = `Cannot create a new replica of ${app} on ${last.to}: ${last.error}`;
          return { ...errorFinding(found, FAILURE_HINT), app, reason: 'replica-rebuild-failed' as const };
        });
        return combineAppFindings(findings, 'no failed rebuilds');
      },
    },
  };
}

interface RebuildHistory {
  presenceOf(node: string): NodePresence;
  /** The nodes on which a recent rebuild of the app has failed. */
  failedOn: readonly string[];
  /** The future slaves of this master's running rebuilds, by app. */
  inProgress: ReadonlyMap<string, string>;
  /** The nodes that would refuse the app's failover. */
  blockedSlaves: readonly string[];
}

/**
 * Returns the node for an app's new replica, or undefined if there is none. A node that is flapping
 * or has failed before is the last resort, because it is still better than no replica.
 */
function chooseRebuildTarget(
  memory: ClusterContext['memory'],
  app: NamedRecord,
  owner: Tenant | undefined,
  { presenceOf, failedOn, inProgress, blockedSlaves }: RebuildHistory,
): string | undefined {
  const apps = recordedAppsIn(memory.view()).map(({ name, record }) => ({
    name,
    record: { ...record, slave: inProgress.get(name) ?? record.slave },
  }));
  const chooseAmong = (accepts: (node: string) => boolean) => {
    const members = memory.members().filter(({ name }) => name === app.record.master || accepts(name));
    return chooseNewSlave({ members, nodes: memory.nodes(), apps }, app, owner, blockedSlaves).node;
  };
  const isUp = (node: string) => ['stable', 'flapping'].includes(presenceOf(node));
  return (
    chooseAmong((node) => presenceOf(node) === 'stable' && !failedOn.includes(node)) ??
    chooseAmong((node) => isUp(node) && !failedOn.includes(node)) ??
    chooseAmong(isUp)
  );
}
