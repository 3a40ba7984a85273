import { jointlyWrittenVolumes } from '../../../app/claims.ts';
import { parseGitApiUrl } from '../../../app/follow.ts';
import { type AppRecord, assertNoVolumeLost } from '../../../app/record.ts';
import { releaseSchema } from '../../../app/release.ts';
import { isSameSettings } from '../../../app/settings/settings.ts';
import type { AppSummary } from '../../../app/settings/summary.ts';
import { ifAvailable } from '../../../cluster/memory.ts';
import { assertSupportedByAllNodes, reportedPeers } from '../../../cluster/node-support.ts';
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
import { CoveyError } from '../../../lib/errors.ts';
import { isWildcardHost } from '../../../render/wildcards.ts';
import { withRequestedProtection } from '../../routes/index.ts';
import { checkOwnerQuotas } from '../../tenants/index.ts';
import { checkArchitectures } from './architectures.ts';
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
import { olderNodes } from './writes-guard.ts';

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
    goal: spec.goal,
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
  const record = withRequestedProtection(deps.gossip, deploy, next);
  assertWildcardsSupported(deps, deploy);
  if (release.follow?.report) parseGitApiUrl(release.follow.report, deploy.fetch.repo);
  const architectureWarnings = await checkArchitectures(deps.peer, { record, old, live }, operation.signal);
  return { ...deploy, record, quotaWarnings, architectureWarnings };
}

/** An older peer would quarantine an app that has a wildcard host. Errors: `refused`. */
function assertWildcardsSupported(
  { gossip }: DeployDeps,
  { release, old, members, records }: InspectedDeploy,
): void {
  const added = release.domains.find((host) => isWildcardHost(host) && !old?.domains.includes(host));
  if (added === undefined) return;
  assertSupportedByAllNodes(
    {
      subject: `The host ${added}`,
      feature: 'wildcards',
      meanwhile: 'Until then, list each host in CADDYFILE.',
    },
    reportedPeers(gossip, members),
    records,
  );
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
      ? spec.data.choices.filter(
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

/**
 * Checks that every node would apply the proxy labels of a new release. A node with version 0.3.0
 * serves the site without them, also after a move or a failover. A release that has run passes, so
 * that the app can still leave a node that is being upgraded.
 * @throws CoveyError `refused`
 */
export async function assertLabelsSupported(deps: DeployDeps, deploy: InspectedDeploy): Promise<void> {
  const { spec, old, commit, settings, members, fetch, release } = deploy;
  if (!settings || spec.target) return;
  if (old?.commit === commit && isSameSettings(old.settings, settings)) return;
  const older = olderNodes(deps, members);
  if (older.length === 0) return;
  const mayHideLabels = older.includes(spec.master) && release.summary?.sites.length;
  const summary = mayHideLabels ? await summaryOnCoordinator(deps, deploy) : release.summary;
  const sites = new Set(summary?.siteLabels.map(({ site }) => site));
  // An older node would also serve a default domain that is withheld because of a label.
  if (
    fetch.settings?.isDefaultDomainNew &&
    summary?.warnings?.some(({ reason }) => reason === 'label-not-applied')
  )
    for (const { host, optional } of settings.domains) if (optional) sites.add(host);
  if (sites.size === 0) return;
  throw new CoveyError(
    'refused',
    `The proxy labels of ${[...sites].join(', ')} need a newer version of covey on ${older.join(', ')}. The site could otherwise become public.`,
    { hint: 'Finish the upgrade of the cluster, and deploy again.' },
  );
}

/** Inspects a temporary copy of the release on this node, because an older master reports no labels. */
async function summaryOnCoordinator(
  { node }: DeployDeps,
  { operation, spec, fetch, commit }: InspectedDeploy,
): Promise<AppSummary | undefined> {
  const { folder, project } = fetch;
  const copy = { ...fetch, commit, from: spec.master };
  const title = `fetch the release from ${spec.master}`;
  try {
    await operation.prepare(node, title, copy);
    const inspect = { kind: 'inspect', folder, project, commit, listsProblems: true } as const;
    return releaseSchema.parse(await operation.prepare(node, 'read the proxy labels', inspect)).summary;
  } finally {
    await operation.forget(node, title, copy);
  }
}
