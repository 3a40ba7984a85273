import type { AppRecord } from '../../../app/record.ts';
import { ifAvailable } from '../../../cluster/memory.ts';
import { assertNoWitness } from '../../../cluster/placement/witness.ts';
import type { Member } from '../../../consul/members.ts';
import type { DeployDeps, ReleaseSpec, RequestedDeploy } from './stages.ts';

/**
 * Checks that a deploy gives no role to a witness, and returns the members with the witnesses
 * marked. A failover may use a node that became a witness while it had a part of the app, because
 * that node may have the only replica.
 * @throws CoveyError `refused`
 */
export function admitWitnesses(
  { memory }: Pick<DeployDeps, 'memory'>,
  spec: Pick<ReleaseSpec, 'master' | 'slave' | 'data'>,
  old: AppRecord | undefined,
  members: readonly Member[],
): RequestedDeploy['members'] {
  const exempt = spec.data.from === 'replicas' ? [old?.slave, ...(old?.balanced?.nodes ?? [])] : [];
  const witnesses = (ifAvailable(() => memory.nodes()) ?? []).filter(
    ({ name, witness }) => witness && !exempt.includes(name),
  );
  assertNoWitness(spec, old, witnesses);
  return members.map((member) =>
    witnesses.some(({ name }) => name === member.name) ? { ...member, witness: true } : member,
  );
}
