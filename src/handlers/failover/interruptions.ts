// Reports the times in which the lease has paused or stopped an app: in the status while they last, and in
// the app's history afterwards.

import { randomUUID } from 'node:crypto';
import { type PastOperation, withOperation } from '../../app/history.ts';
import { APP_PREFIX } from '../../app/keys.ts';
import { parseRecord } from '../../app/record.ts';
import { isAppStopped } from '../../app/stopped.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import type { NodeLease } from '../../cluster/node-lease.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import { writeHistory } from '../../engine/operations/log.ts';
import type { LeaseInterruption } from '../../lease/enforcer.ts';
import { formatDuration } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { retry } from '../../lib/retry.ts';
import { STALL_LIMIT_MS } from '../../lib/stalls.ts';
import type { FactPublisher } from '../../observed/node-facts.ts';
import type { ProblemSource } from '../feature.ts';

type InterruptionDeps = Pick<ClusterContext, 'node' | 'kv' | 'logger'> & {
  interruptions: NodeLease['interruptions'];
  gossip: FactPublisher;
};

/** Runs until the signal aborts. */
export async function reportInterruptions(deps: InterruptionDeps, signal: AbortSignal): Promise<void> {
  const recorded = new WeakSet<LeaseInterruption>();
  for await (const interruptions of deps.interruptions.changes(signal)) {
    const lasting = [...interruptions].filter(([, { until }]) => until === undefined);
    deps.gossip.publish('paused', new Map(lasting.map(([app, { isKilled }]) => [app, { app, isKilled }])));
    for (const [app, interruption] of interruptions) {
      const { until } = interruption;
      if (until === undefined || recorded.has(interruption)) continue;
      recorded.add(interruption);
      void addToHistory(deps, app, { ...interruption, until }, signal);
    }
  }
}

/** A pause of this node often makes Consul elect another leader, which fails the first requests. */
const HISTORY_RETRIES = { intervalMs: 500, timeoutMs: STALL_LIMIT_MS };

/** Never throws. An app that has failed over gets no entry, because its history has the failover. */
async function addToHistory(
  { node, kv, logger }: InterruptionDeps,
  app: string,
  { since, until, isKilled }: Required<LeaseInterruption>,
  signal: AbortSignal,
): Promise<void> {
  const id = randomUUID();
  async function add(): Promise<void> {
    const entry = await kv.get(`${APP_PREFIX}${app}`, { consistent: true, signal });
    const record = entry && parseRecord(app, entry.value);
    if (record?.master !== node || isAppStopped(record)) return;
    const interruption: PastOperation = {
      id,
      operation: 'lease expired',
      by: `covey on ${node}`,
      coordinator: node,
      begun: since,
      ended: until,
      outcome: 'done',
      pending: false,
      light: true,
      output: isKilled
        ? `covey stopped the app because ${node} had lost its lease, and has started it again.`
        : `covey paused the app for ${formatDuration(Math.max(until - since, 1_000))}, because ${node} could not renew its lease in time. No container was restarted.`,
    };
    await writeHistory({ kv, logger, app }, (history) =>
      withOperation(
        history.filter((each) => each.id !== id),
        interruption,
      ),
    );
  }
  try {
    await retry(add, HISTORY_RETRIES, signal);
  } catch (thrown) {
    logger.warn({ app }, `Cannot add the app's pause to its history: ${asCoveyError(thrown).message}`);
  }
}

/** Returns a problem for each app that the lease of its reachable master has paused or stopped. */
export const pausedAppProblems: ProblemSource = ({ memory, apps, nodes }) =>
  nodes.flatMap(({ name: node = '', reachable }) =>
    (reachable ? memory.pausedApps(node) : []).flatMap(({ app, isKilled }) => {
      const record = apps.find(({ name }) => name === app)?.record;
      if (record?.master !== node || isAppStopped(record)) return [];
      const problem = statusProblem('app-paused', {
        app,
        node,
        message: `${app} is ${isKilled ? 'stopped' : 'paused'} on ${node}, because that node could not renew its lease in time.`,
        fix: `The app continues automatically once Consul or its replica shows that it has not failed over. If that takes long, check the load and the network of ${node}.`,
      });
      return [[problem]];
    }),
  );
