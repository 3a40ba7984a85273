import { durableOf } from '../../../app/durable.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { reportedRoundsOf } from '../../../cluster/durable-promise.ts';
import { statusProblem } from '../../../cluster/status-reasons.ts';
import type { NodeStatus } from '../../../generated/covey/v1/NodeStatus.ts';
import { formatSize, GIB } from '../../../lib/bytes.ts';
import type { Problem } from '../../../lib/problem.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';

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

/** This is above what the default budget of the early rounds allows, and wears out a small SSD within years. */
const HEAVY_BYTES_PER_DAY = 40 * GIB;

/** Names the apps whose replication writes the most to the disks. */
export function heavyReplicationNotices(
  apps: readonly NamedRecord[],
  nodes: readonly NodeStatus[],
): Problem[] {
  return apps.flatMap(({ name: app, record }) => {
    const bytes = Number(reportedRoundsOf(nodes, record).bytesPerDay ?? 0);
    if (bytes < HEAVY_BYTES_PER_DAY) return [];
    return statusProblem('replication-heavy', {
      app,
      node: record.master,
      message: `The replication of ${app} writes about ${formatSize(bytes)} per day to the disks.`,
      fix: durableOf(record)
        ? `Find the writing clients with \`covey app requests ${shellQuote(app)} --top\`. Exempt paths with \`covey failover durable ${shellQuote(app)} on --except PATH\`.`
        : `If the changing files are disposable, such as a cache, exclude them with \`covey app set ${shellQuote(app)} 'cache=[PATH]'\`.`,
    });
  });
}
