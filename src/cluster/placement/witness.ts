import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import { CoveyError } from '../../lib/errors.ts';
import { nodeRoleText } from '../../lib/failover-texts.ts';

/**
 * Checks that a request gives a witness no app and no replica. A node that became a witness while
 * it had a role may keep it, so that the app can still be deployed until it is moved.
 * @throws CoveyError `refused`
 */
export function assertNoWitness(
  requested: { master: string; slave: string },
  current: { master: string; slave: string | null } | undefined,
  nodes: readonly NodeStatus[],
): void {
  for (const role of ['master', 'slave'] as const) {
    const node = requested[role];
    if (node === current?.[role] || !nodes.some(({ name, witness }) => name === node && witness)) continue;
    throw new CoveyError('refused', `Cannot use ${node} as the ${nodeRoleText(role)}: it is a witness.`, {
      hint: 'A witness receives no apps or replicas. Run `covey node list`, and specify another node.',
    });
  }
}
