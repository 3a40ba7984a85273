import type { Memory } from '../../cluster/memory.ts';
import { currentReportOf } from '../../cluster/node-reports.ts';
import type { StatusReason } from '../../cluster/status-reasons.ts';
import { recordOf } from '../../cluster/view.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { Problem } from '../../lib/problem.ts';

/** The operations that stop or replace containers, as named in an app's lock. A move is a deploy. */
const PLANNED_OPERATIONS: ReadonlySet<string> = new Set([
  'deploy',
  'destroy',
  'migrate',
  'rename',
  'restart',
  'restore',
  'rollback',
  'snapshot',
  'start',
  'stop',
]);

/** The problems that such an operation causes, by stopping containers or by pausing replication. */
const EXPECTED_REASONS: ReadonlySet<string> = new Set<StatusReason>([
  'app-not-running',
  'container-failing',
  'failover-blocked',
  'quorum-at-risk',
  'quorum-lost',
  'quorum-no-leader',
  'replica-late',
  'replica-missing',
  'replication-failed',
  'service-down',
  'site-failing',
]);

/** Omits the problems that are expected of an app during its operation, which reports its own failure. */
export function withoutExpectedProblems(
  problems: readonly Problem[],
  memory: Pick<Memory, 'operation' | 'view'>,
  nodes: readonly NodeStatus[],
): Problem[] {
  const isInPlannedOperation = (app: string): boolean => {
    const state = memory.operation(app);
    if (!state || !('running' in state) || !PLANNED_OPERATIONS.has(state.running.operation)) return false;
    // The lock outlasts a lost coordinator, and an app without its master has a real outage.
    const needed = [state.running.node, recordOf(memory.view(), app)?.master ?? state.running.node];
    return needed.every((node) => currentReportOf(nodes, node) !== undefined);
  };
  return problems.filter(
    ({ app, reason }) => !(app && EXPECTED_REASONS.has(reason) && isInPlannedOperation(app)),
  );
}
