import { durableOf } from '../../../app/durable.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { reportedRoundsOf } from '../../../cluster/durable-promise.ts';
import { statusProblem } from '../../../cluster/status-reasons.ts';
import type { NodeStatus } from '../../../generated/covey/v1/NodeStatus.ts';
import type { Problem } from '../../../lib/problem.ts';

/** Reports the apps whose writes cannot be made durable. */
export function durableWriteProblems(apps: readonly NamedRecord[], nodes: readonly NodeStatus[]): Problem[] {
  return apps.flatMap(({ name: app, record }) => {
    const durable = durableOf(record);
    if (durable === undefined || reportedRoundsOf(nodes, record).durability !== 'suspended') return [];
    const cause =
      record.slave === null ? 'it has no replica' : `${record.slave} does not receive them in time`;
    return statusProblem('durable-writes-suspended', {
      app,
      node: record.master,
      message: durable.strict
        ? `${app} rejects all writing requests, because ${cause}.`
        : `${app} confirms writes that are only on ${record.master}, because ${cause}. It does not fail over automatically meanwhile.`,
      fix: `This ends when a replica is current. To give up the promise, run \`covey failover durable ${app} off\`.`,
    });
  });
}
