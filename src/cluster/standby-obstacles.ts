import type { NamedRecord } from '../app/record.ts';
import type { NodeStatus } from '../generated/covey/v1/NodeStatus.ts';
import { currentReportOf } from './node-reports.ts';

/**
 * Returns why the app's slave would refuse a failover, according to its last check. This is only for
 * reports: the check may be outdated, so it must never prevent an attempt.
 */
export function standbyObstacleOf(
  nodes: readonly NodeStatus[],
  { name, record }: NamedRecord,
): { cause: string; fix: string } | undefined {
  const found = currentReportOf(nodes, record.slave)?.standbyObstacles?.find(({ app }) => app === name);
  return found && { cause: found.cause ?? '', fix: found.fix ?? '' };
}
