import { basename } from 'node:path';
import { ownedVolumes, protectedVolumes } from '../../../app/claims.ts';
import { projectOf } from '../../../app/identity.ts';
import { type AppRecord, assertNoVolumeLost, deployDirectory } from '../../../app/record.ts';
import type { PastRelease } from '../../../app/releases.ts';
import { type NameChange, renamedRecord, renamedRelease, renamedVolume } from '../../../app/rename.ts';
import type { AppRecords, ExistingRecord } from '../../../cluster/records.ts';
import { loadReleases } from '../../../cluster/releases.ts';
import type { NodeSurvey } from '../../../engine/actions/survey.ts';
import { checkClaimConflicts } from '../../../engine/claims/conflicts.ts';
import { isInMaintenance } from '../../../engine/operations/maintenance.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import { surveyNode } from '../../../engine/operations/survey.ts';
import type { Plan } from '../../../engine/plan.ts';
import { runningImagesOf } from '../../../engine/planner/release-steps.ts';
import { planRename } from '../../../engine/planner/rename.ts';
import type { Problem } from '../../../lib/problem.ts';
import { admitRelease } from '../deploy/admit.ts';
import { resolveDeployRequest } from '../deploy/deploy-release.ts';
import { fetchRelease, inspectRelease } from '../deploy/gather.ts';
import type { DeployDeps, RequestedDeploy } from '../deploy/stages.ts';
import { guardReleaseWrites } from '../deploy/writes-guard.ts';
import { assertNoFixedSubnet, assertNotUsedByOthers, assertVolumesRenamable } from './refusals.ts';

/** A rename that has passed the checks of the records and the nodes. */
export interface AdmittedRename {
  rename: NameChange;
  existing: ExistingRecord;
  records: AppRecords;
  nodes: readonly string[];
  /** The fields that change if the default domain is replaced. */
  fields: Pick<AppRecord, 'settings' | 'protection'>;
  warnings: readonly Problem[];
}

/** Describes the rename as a redeploy of the running commit, as if the app had its new name already. */
export function requestRenamedRelease(
  deps: DeployDeps,
  operation: AppOperation,
  { rename, existing, records, fields }: AdmittedRename,
): Promise<RequestedDeploy> {
  const { from, to } = rename;
  const record = { ...renamedRecord(rename, existing.record), ...fields };
  const renamed = { name: to, record, index: existing.index };
  const readable = records.readable.map((each) => (each.name === from ? renamed : each));
  const { repo_url: repoUrl, branch, master, slave, commit = '' } = record;
  const release = basename(deployDirectory(deps.deployRoot, from, existing.record));
  const state = { records: { ...records, readable }, existing: renamed };
  return resolveDeployRequest(deps, { ...operation, app: to }, state, () => ({
    identity: { name: to, project: projectOf(to), repoUrl, branch },
    commit,
    master,
    slave: slave ?? '',
    ran: { commit, release, nodes: slave ? [master, slave] : [master] },
    images: null,
    data: { from: 'volumes' },
    update: false,
  }));
}

/** Fetches and inspects the release under the new name, and returns the plan with what it commits. */
export async function planRenamedRelease(
  deps: DeployDeps,
  { rename, existing, records, nodes, warnings }: AdmittedRename,
  requested: RequestedDeploy,
): Promise<{ plan: Plan; record: AppRecord; releases: PastRelease[] }> {
  const { operation, spec, others, claimContext, fetch } = requested;
  const { signal } = operation;
  const { from, to } = rename;
  const old = existing.record;
  // A compose file can interpolate its project's name, so the tenant policy is enforced again.
  const fetched = { ...(await fetchRelease(deps, requested)), hasRun: false };
  const admitted = await admitRelease(deps, await inspectRelease(deps, fetched));
  const { release } = admitted;
  assertNoFixedSubnet(from, release);
  const record = {
    ...admitted.record,
    former_names: [...(old.former_names ?? []), { name: from, until: Date.now() }],
  };
  const cluster = { apps: records.readable, nodes: deps.memory.nodes() };
  assertNotUsedByOthers({ name: from, record }, cluster, operation.tenant !== undefined);
  const volumes = ownedVolumes(existing);
  const survey = await surveyNode(old.master, { operation, name: from, volumes, mounted: true });
  assertNoVolumeLost({ name: from, record: old }, volumes, survey.volumes);
  assertVolumesRenamable(rename, { old, release, survey });
  checkClaimConflicts({ name: to, record }, others, [], claimContext);

  const stored = (await loadReleases(deps.kv, from, signal)).map((each) => renamedRelease(rename, each));
  const isCurrent = (each: PastRelease) => each.record.deploy_id === old.deploy_id;
  const listed = stored.find(isCurrent)?.images;
  const images = {
    ids: {},
    ...listed,
    node: old.master,
    services: listed?.services ?? runningImagesOf(survey),
  };
  const writes = await guardReleaseWrites(deps, { operation, existing });
  const plan = planRename({
    rename,
    old,
    survey,
    nodes,
    warnings,
    deploy: {
      coordinator: deps.node,
      root: deps.deployRoot,
      insecure: deps.insecure,
      identity: spec.identity,
      releaseDir: fetch.folder,
      existing: undefined,
      protectedVolumes: protectedVolumes([old], others),
      record,
      release,
      images,
      data: spec.data,
      survey: surveyAfterCopy(rename, survey),
      oldSurvey: undefined,
      additionalSurveys: {},
      update: false,
      inMaintenance: await isInMaintenance(deps.kv, from, signal),
      releases: [],
      live: nodes,
      writes,
      now: Date.now(),
    },
  });
  // The release replaces its own entry, so a rollback still returns to the release before it.
  const releases = [...stored.filter((each) => !isCurrent(each)), { record, images, ended: null }];
  return { plan, record, releases };
}

/** Returns the state of the new compose project once the volumes have been copied. */
function surveyAfterCopy(rename: NameChange, { volumes }: NodeSurvey): NodeSurvey {
  return {
    volumes: volumes.map((volume) => renamedVolume(rename, volume)),
    images: {},
    running: false,
    replicas: {},
    containers: [],
    holds: false, // Requests are held under the old name.
    creates: false,
  };
}
