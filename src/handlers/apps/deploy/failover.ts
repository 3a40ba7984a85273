import { type ClaimContext, volumeCoOwners } from '../../../app/claims.ts';
import type { AppRecord } from '../../../app/record.ts';
import { takeoverNeedsOf } from '../../../app/takeover-needs.ts';
import { type AppRecords, findApp } from '../../../cluster/records.ts';
import { assertReplicas } from '../../../engine/operations/placement.ts';
import { admitPlacement, admitRelease } from './admit.ts';
import { fetchRelease, hostNeeds, inspectRelease, surveyNewMaster } from './gather.ts';
import { type PlannedRelease, planRelease, runningImages } from './plan.ts';
import { assertProvidersPresent } from './shared-resources.ts';
import type { DeployDeps, RequestedDeploy } from './stages.ts';

// This file states how a failover differs from a deploy. The app is down until the failover ends, so
// a failover waits for nothing but its new master, and is refused only if the app could not run there.
//
// The differences outside these functions follow from the data source `replicas`:
// - The plan stops nothing, and adopts the replicas (`addReplicaData`). That includes volumes that the
//   app shares. A local volume that hides a replica is saved and removed, because no operator may be
//   present. Requests are held from the start.
// - An automatic failover revokes the lease before anything starts, and pulls only missing images.
// - The running commit need not become healthy, because an undo would only prolong the outage.
// - Unreachable quorum members do not block the plan, because the failover stops none of them.
// - Anonymous volumes come from the record, and unprotected writes from the lost master's last report.
// - No node is searched for the snapshots of earlier volumes (`findEarlierData`).
// - A slave that has become a witness may take over, because it may have the only replica.

/** Returns the fields that make an operation a failover. */
export const failoverRequestFields = (app: string, { readable }: AppRecords) => ({
  // The failover of one of these apps would replace the same volume.
  alongside: volumeCoOwners(app, readable),
  // The undos that the lost master owes cannot run, so they do not block the operation.
  isMasterLost: true,
  // The journal inherits those undos, and the history and the events report a takeover.
  isTakeover: true,
});

/** Returns how the claims of a failover are checked. The slave runs the same check in advance. */
export const failoverClaimContext = (before: AppRecord | undefined): ClaimContext => ({
  before,
  // Apps that share a volume cannot move, but can fail over one after the other.
  fromReplicas: true,
  // No user may be present to consent.
  sharedStorage: 'any',
  // File servers are compared by name, because DNS may be slow.
  serverAddresses: new Map(),
});

/**
 * Fetches, checks and plans the release of a failover. Unlike `prepareDeploy`, it pulls no images
 * before the plan, because that would wait for a registry.
 */
export async function prepareFailover(
  deps: DeployDeps,
  requested: RequestedDeploy,
  onFetched: (commit: string) => void,
): Promise<PlannedRelease> {
  const { spec, others } = requested;
  const existing = findApp(requested.records, spec.identity.name);
  const failover = {
    ...requested,
    claimContext: failoverClaimContext(existing.record),
    // Architectures are not compared, because the new master builds the images that it cannot run.
    // A host that is shared with an app on another node only causes a warning.
    considered: [],
  };
  // If no node can reach git, the new master runs the release that it has.
  const fetched = await fetchRelease(deps, failover, { allowLocalCopy: true });
  onFetched(fetched.commit);
  // For a commit that has run, the tenant policy would only yield warnings.
  const inspected = await inspectRelease(deps, fetched, { checksPolicy: !fetched.hasRun });
  // Status reports a missing slave afterwards, because no user has chosen to run without one.
  const admitted = await admitRelease(deps, inspected, { losesSlave: true });
  const { record } = admitted;
  // Another app's volume arrives with that app's failover.
  await assertProvidersPresent(deps, admitted, ['network']);
  // The old master cannot be surveyed, and the new one may already have containers of the project.
  const surveyed = await surveyNewMaster(admitted, {
    replicas: true,
    states: false,
    host: hostNeeds(admitted, (all) => takeoverNeedsOf(all, record, others)),
  });
  const placed = await admitPlacement(deps, surveyed);
  // The replicas take the place of the old master's volumes.
  const retained = existing.record.volumes.filter((volume) => record.volumes.includes(volume));
  assertReplicas(existing, spec.master, retained, surveyed.survey.replicas);
  const planned = await planRelease(deps, {
    ...placed,
    // No other node is searched for the images. The new master either has them or builds them.
    images: spec.images ?? runningImages(placed),
    // The additional nodes follow the new record automatically.
    additionalSurveys: {},
    // Advice about secrets is not worth a wait for the vault.
    secretWarnings: [],
  });
  // The claims are not checked again, because a failover cannot wait for a competing app to give way.
  return { ...planned, update: { ...planned.update, claims: undefined } };
}
