import { randomUUID } from 'node:crypto';
import { isTooSmallForFailover, MIN_SERVERS_FOR_FAILOVER } from '../../../app/protection-goal.ts';
import { loadRecord } from '../../../cluster/records.ts';
import type { EngineContext } from '../../../engine/context.ts';
import { runOperation } from '../../../engine/operations/operation.ts';
import { createPlanBuilder } from '../../../engine/plan.ts';
import type { JobKind } from '../../job.ts';
import type { ClusterWatch } from './cluster-watch.ts';
import { assertNotStartedElsewhere, maintainedAppsOf } from './maintained-apps.ts';

const RETRY_MS = { first: 2_000, longest: 60_000 };

/**
 * Suspends automatic failover when the cluster shrinks below three nodes, and resumes it when the
 * cluster grows. The state is part of the record, so that master and slave always agree on it.
 * @param countVoters returns the number of Consul servers that have their vote
 */
export function failoverSuspensionJobs(
  deps: EngineContext,
  cluster: ClusterWatch,
  countVoters: (signal: AbortSignal) => Promise<number>,
): JobKind {
  async function update(app: string, signal: AbortSignal): Promise<'soon'> {
    // Consul gives a new server its vote after 10 to 20 s. Until then, a loss would leave no majority.
    if (!cluster.isTooSmall() && (await countVoters(signal)) < MIN_SERVERS_FOR_FAILOVER) return 'soon';
    await assertNotStartedElsewhere(deps, app, signal);
    const request = {
      app,
      requestId: randomUUID(),
      by: 'covey: cluster size',
      signal,
      emit: () => undefined,
    };
    await runOperation(deps, { ...request, kind: 'configure' }, async (operation) => {
      const existing = await loadRecord(deps.kv, app, operation.signal);
      const goal = existing?.record.protection_goal;
      const suspended = isTooSmallForFailover(await deps.members());
      if (!goal || Boolean(goal.suspended) === suspended) return;
      const steps = createPlanBuilder(deps.node);
      steps.seal(`${suspended ? 'suspend' : 'resume'} automatic failover`);
      const record = { ...existing.record, protection_goal: { ...goal, suspended } };
      const plan = { app, operation: 'configure', steps: steps.list, warnings: [] } as const;
      await operation.execute(plan, existing, { record }, record.deploy_id ?? '');
    });
    // The job stays listed until this node has received the new record.
    return 'soon';
  }

  return {
    name: 'failover suspension',
    failure: "Cannot adapt the app's automatic failover to the size of the cluster",
    concurrency: 1,
    changes: cluster.changes,
    jobs: (view) =>
      maintainedAppsOf(deps.node, view)
        .filter(
          ({ record: { protection_goal: goal } }) =>
            goal?.failover && cluster.isTooSmall() === !goal.suspended,
        )
        .map(({ name: app, index }) => ({
          key: app,
          subject: { app },
          runsToCompletion: true,
          version: index,
          due: 0,
          retry: RETRY_MS,
          run: (signal) => update(app, signal),
        })),
  };
}
