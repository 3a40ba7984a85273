import type { ExistingRecord } from '../../cluster/records.ts';
import type { StatusReason } from '../../cluster/status-reasons.ts';
import type { Problem } from '../../lib/problem.ts';

export interface RecoveryFixDeps {
  /** Returns the nodes that `covey cluster recover` has excluded, and that have not rejoined. */
  excludedNodes?: () => readonly string[];
}

const MASTER_REASONS: readonly string[] = ['master-down', 'master-not-member'] satisfies StatusReason[];
const SLAVE_REASONS: readonly string[] = [
  'slave-not-member',
  'replication-failed',
  'replica-late',
] satisfies StatusReason[];

/** Replaces the fixes of the problems that an excluded node causes, because starting it is not enough. */
export function withRecoveryFixes(
  problems: readonly Problem[],
  apps: readonly ExistingRecord[],
  { excludedNodes }: RecoveryFixDeps,
): Problem[] {
  const excluded = excludedNodes?.() ?? [];
  return problems.map((problem) => {
    const { reason, app, node = '' } = problem;
    if (!excluded.includes(node)) return problem;
    const rejoin = `Start ${node} and run \`covey cluster rejoin\` on it`;
    if (SLAVE_REASONS.includes(reason))
      return { ...problem, fix: `${rejoin}, or see docs/guides/replicas.md, "Change the replica".` };
    if (!MASTER_REASONS.includes(reason)) return problem;
    const slave = apps.find(({ name }) => name === app)?.record.slave;
    const alternative =
      slave && !excluded.includes(slave)
        ? 'make sure that it is off and run `covey cluster recover` again'
        : 'see docs/guides/lost-majority.md';
    return { ...problem, fix: `${rejoin}, or ${alternative}.` };
  });
}
