import { jointlyWrittenVolumes } from '../../../app/claims.ts';
import { parseGitApiUrl } from '../../../app/follow.ts';
import { assertNoVolumeLost } from '../../../app/record.ts';
import { assertSupportedByAllNodes, reportedPeers } from '../../../cluster/node-support.ts';
import {
  assertNoSwarmConflicts,
  checkClaimConflicts,
  loadSwarmClaims,
  proxyClaimsOf,
  tryProxyClaimsOf,
} from '../../../engine/claims/conflicts.ts';
import { resolveFileServers } from '../../../engine/claims/file-servers.ts';
import { checkSplitHosts } from '../../../engine/claims/split-hosts.ts';
import { assertReplicas } from '../../../engine/operations/placement.ts';
import { isWildcardHost } from '../../../render/wildcards.ts';
import { withRequestedProtection } from '../../routes/index.ts';
import { checkOwnerQuotas } from '../../tenants/index.ts';
import { checkArchitectures } from './architectures.ts';
import { nextRecord } from './next-record.ts';
import type { AdmittedDeploy, DeployDeps, InspectedDeploy, PlacedDeploy, SurveyedDeploy } from './stages.ts';

/** Checks the tenant's quotas and the nodes' architectures, and builds the new record. */
export async function admitRelease(deps: DeployDeps, deploy: InspectedDeploy): Promise<AdmittedDeploy> {
  const { operation, spec, existing, old, others, live, members, course, owner, hasRun, release } = deploy;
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
    isTakeover: course.isTakeover,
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
  // A failover waits for no other node, and builds the images that its node cannot run.
  const architectureWarnings = course.isTakeover
    ? []
    : await checkArchitectures(deps.peer, { record, old, live }, operation.signal);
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

/** Checks that the record claims nothing of another app, and that the app loses no volume. */
export async function admitPlacement({ kv }: DeployDeps, deploy: SurveyedDeploy): Promise<PlacedDeploy> {
  const { spec, existing, old, others, live, course, record, volumes, survey, oldSurvey, foreign } = deploy;
  const { signal } = deploy.operation;
  const app = { name: spec.identity.name, record };
  // A failover does not wait for DNS.
  const serverAddresses = course.isTakeover ? undefined : await resolveFileServers(app, others, signal);
  const claimWarnings = [
    ...checkClaimConflicts(app, others, foreign, { ...course, serverAddresses }),
    ...(await checkSplitHosts(app, others, { kv, course, live, signal })),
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
  if (existing && course.isTakeover) {
    const retainedVolumes = existing.record.volumes.filter((volume) => record.volumes.includes(volume));
    assertReplicas(existing, spec.master, retainedVolumes, survey.replicas);
  } else if (existing) {
    const used = volumes.filter((volume) => !choices.some((choice) => choice.volume === volume));
    assertNoVolumeLost(existing, used, (oldSurvey ?? survey).volumes);
  }
  const data = spec.data.from === 'snapshots' ? { ...spec.data, choices } : spec.data;
  return { ...deploy, claimWarnings, jointlyWritten, data };
}
