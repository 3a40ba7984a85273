import { jointlyWrittenVolumes } from '../../../app/claims.ts';
import { settingFieldsOf } from '../../../app/description/apply.ts';
import { parseGitApiUrl } from '../../../app/follow.ts';
import { type AppRecord, assertNoVolumeLost } from '../../../app/record.ts';
import { ifAvailable } from '../../../cluster/memory.ts';
import { assertNoWitness } from '../../../cluster/placement/witness.ts';
import type { Member } from '../../../consul/members.ts';
import {
  assertNoSwarmConflicts,
  checkClaimConflicts,
  loadSwarmClaims,
  proxyClaimsOf,
  tryProxyClaimsOf,
} from '../../../engine/claims/conflicts.ts';
import { resolveFileServers } from '../../../engine/claims/file-servers.ts';
import { checkSplitHosts } from '../../../engine/claims/split-hosts.ts';
import { checkOwnerQuotas } from '../../tenants/index.ts';
import { admitAccess } from './access.ts';
import { checkArchitectures } from './architectures.ts';
import { withSettingChanges } from './described.ts';
import { nextRecord } from './next-record.ts';
import type {
  AdmittedDeploy,
  DeployDeps,
  InspectedDeploy,
  PlacedDeploy,
  ReleaseSpec,
  RequestedDeploy,
  SurveyedDeploy,
} from './stages.ts';

/** Checks the tenant's quotas and the nodes' architectures, and builds the new record. */
export async function admitRelease(
  deps: DeployDeps,
  deploy: InspectedDeploy,
  { losesSlave = false } = {},
): Promise<AdmittedDeploy> {
  const {
    operation,
    spec,
    existing,
    old,
    others,
    considered: live,
    members,
    owner,
    hasRun,
    release,
  } = deploy;
  const quotaWarnings = owner
    ? checkOwnerQuotas(owner, { takes: release.takes, others, hasRun, master: spec.master })
    : [];
  const next = nextRecord({
    identity: spec.identity,
    master: deploy.masterMember,
    slave: spec.slave,
    declinesSlave: spec.declinesSlave,
    fields: settingFieldsOf(spec),
    preview: spec.preview,
    stopped: spec.stopped,
    importing: spec.importing,
    settings: deploy.settings,
    losesSlave,
    members,
    release,
    existing,
    deployId: operation.requestId,
    owner: owner?.name,
    // A blocked tenant must not get automatic deploys because an operator has moved the app.
    deployedBy: owner ? { name: owner.name, role: 'tenant' } : operation.caller,
  });
  const described = await withSettingChanges(deps, deploy, next);
  const { record, access } = admitAccess(deps, deploy, described.record);
  if (release.follow?.report) parseGitApiUrl(release.follow.report, deploy.fetch.repo);
  const architectureWarnings = await checkArchitectures(deps.peer, { record, old, live }, operation.signal);
  return { ...deploy, record, access, described, quotaWarnings, architectureWarnings };
}

/** Checks that the record claims nothing of another app. */
export async function admitPlacement({ kv }: DeployDeps, deploy: SurveyedDeploy): Promise<PlacedDeploy> {
  const { spec, existing, old, others, considered: live, claimContext, record, foreign } = deploy;
  const { signal } = deploy.operation;
  const app = { name: spec.identity.name, record };
  const serverAddresses = claimContext.serverAddresses ?? (await resolveFileServers(app, others, signal));
  const claimWarnings = [
    ...checkClaimConflicts(app, others, foreign, { ...claimContext, serverAddresses }),
    ...(await checkSplitHosts(app, others, { kv, old, live, signal })),
  ];
  const swarm = await loadSwarmClaims(kv, signal);
  assertNoSwarmConflicts(proxyClaimsOf(app), existing && tryProxyClaimsOf(existing), swarm);

  const jointlyWritten = jointlyWrittenVolumes({ old, record }, others, foreign);
  // Snapshots replace neither undeclared volumes nor those that another app also writes to.
  const choices =
    spec.data.from === 'snapshots'
      ? (spec.chooseSnapshots?.(deploy.release) ?? spec.data.choices).filter(
          ({ volume }) => record.volumes.includes(volume) && !jointlyWritten.includes(volume),
        )
      : [];
  const data = spec.data.from === 'snapshots' ? { ...spec.data, choices } : spec.data;
  return { ...deploy, claimWarnings, jointlyWritten, data };
}

/** Checks that the app's volumes exist, except those that snapshots replace. */
export function assertVolumesPresent({ existing, volumes, data, survey, oldSurvey }: PlacedDeploy): void {
  const restored = data.from === 'snapshots' ? data.choices.map(({ volume }) => volume) : [];
  const used = volumes.filter((volume) => !restored.includes(volume));
  if (existing) assertNoVolumeLost(existing, used, (oldSurvey ?? survey).volumes);
}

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
