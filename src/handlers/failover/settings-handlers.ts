import { withGoal } from '../../app/description/failover-rows.ts';
import { changeProtectionGoal, describeFailover } from '../../app/protection-goal.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { ifAvailable } from '../../cluster/memory.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import type { EngineContext } from '../../engine/context.ts';
import { configurationHandler } from '../../engine/operations/configure.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { failoverObstacleOf } from './readiness.ts';
import { failoverTestRow, readFailoverTest } from './test-state.ts';

/** Handles `Failover`, which returns an app's settings and what would prevent its failover. */
export function failoverHandler({
  kv,
  memory,
}: Pick<ClusterContext, 'kv' | 'memory'>): RpcHandlers['Cluster']['Failover'] {
  return async (request, { signal }) => {
    const existing = findApp(await loadRecords(kv, signal), request.app);
    const { name: app, record } = existing;
    const { master, slave } = record;
    const settings = describeFailover(record);
    const obstacle = settings.automatic ? ifAvailable(() => failoverObstacleOf(memory, existing)) : undefined;
    const test = failoverTestRow(app, await readFailoverTest(kv, existing, signal));
    return { app, master, slave: slave ?? '', settings, obstacle: obstacle ?? '', test };
  };
}

/**
 * Handles `SetFailover`. It only commits the record. The master then adapts its lease, and creates a
 * replica if one is missing.
 */
export function setFailoverHandler(deps: EngineContext): RpcHandlers['Cluster']['SetFailover'] {
  return configurationHandler(deps, {
    validate: (request, { record }) => changeProtectionGoal(record, request, false),
    change: (request, current, { isClusterTooSmall }) => {
      const state = withGoal(current, request, isClusterTooSmall);
      const { durable, failover } = state.record.protection_goal ?? {};
      const [subject, isOn] = request.durable
        ? ['durable writes', durable]
        : ['automatic failover', failover];
      return { state, title: `turn ${subject} ${isOn ? 'on' : 'off'}` };
    },
  });
}
