import { customNames, protectedVolumes } from '../../../app/claims.ts';
import type { HostNeeds } from '../../../app/definition/host-needs.ts';
import { nameInAddress } from '../../../app/identity.ts';
import { appModelOf } from '../../../app/model.ts';
import { deployDirectory } from '../../../app/record.ts';
import { releaseSchema } from '../../../app/release.ts';
import { isUnderSameName } from '../../../app/rename.ts';
import { isSameSettings } from '../../../app/settings/settings.ts';
import { loadReleasesOrEmpty } from '../../../cluster/releases.ts';
import { liveMember } from '../../../engine/operations/placement.ts';
import { surveyNode } from '../../../engine/operations/survey.ts';
import { warningProgress } from '../../../lib/warnings.ts';
import { withChangedSecrets } from '../../secrets/index.ts';
import {
  admittedCommitsOf,
  appWithOwnerOf,
  foreignContainerNames,
  loadAppOwner,
} from '../../tenants/index.ts';
import { withArchitecture } from './architectures.ts';
import { obtainReviewedRelease } from './host-access.ts';
import { withResourcesAcrossNodes } from './next-record.ts';
import { findReleaseOfCommit, nodesInFetchOrder } from './obtain.ts';
import type {
  AdmittedDeploy,
  DeployDeps,
  FetchedDeploy,
  InspectedDeploy,
  RequestedDeploy,
  SurveyedDeploy,
} from './stages.ts';

/** Loads the app's releases and owner, and fetches the requested commit onto the master. */
export async function fetchRelease(
  deps: DeployDeps,
  deploy: RequestedDeploy,
  { allowLocalCopy = false } = {},
): Promise<FetchedDeploy> {
  const { operation, spec, existing, old, live, members, considered, fetch } = deploy;
  const { master, identity } = spec;
  const { signal } = operation;
  const masterMember = liveMember('master', master, members);
  const stored = await loadReleasesOrEmpty(deps.kv, identity.name, {
    signal,
    warn: (warning) => operation.emit(warningProgress(identity.name, warning)),
  });
  // The commit stores the architectures that are added here.
  const releases = await Promise.all(
    stored.map(async (each) => ({
      ...each,
      images: await withArchitecture(deps.peer, each.images, { live: considered, signal }),
    })),
  );
  const ran =
    spec.ran ??
    findReleaseOfCommit(deps.deployRoot, {
      existing,
      releases,
      master,
      live,
      commit: fetch.commit || old?.commit,
    });
  const owner = await loadAppOwner(deps, appWithOwnerOf(deploy), operation.tenant, signal);
  const admittedCommits = owner ? admittedCommitsOf(owner, existing, releases) : [];
  const { commit } = await obtainReviewedRelease(deps, deploy, {
    operation,
    peer: deps.peer,
    master,
    others: nodesInFetchOrder(deps.node, existing, spec.slave, live),
    fetch: {
      ...fetch,
      ran,
      ...(owner && { bounds: { repositories: owner.limits.repositories, ran: admittedCommits } }),
    },
    allowLocalCopy,
  });
  // Variables and the project's name can change what a compose file requests, so a commit is only
  // admitted with its settings and under its name.
  const hasRun =
    old !== undefined &&
    admittedCommits.includes(commit) &&
    [old, ...releases.map(({ record }) => record)].some(
      (record) =>
        record.commit === commit &&
        isUnderSameName(record, old) &&
        (spec.target !== undefined || isSameSettings(record.settings, deploy.settings)),
    );
  return { ...deploy, masterMember, releases, owner, commit, hasRun };
}

/** Reads and validates the fetched release on the master, including a tenant's policy. */
export async function inspectRelease(
  deps: DeployDeps,
  deploy: FetchedDeploy,
  { checksPolicy = true } = {},
): Promise<InspectedDeploy> {
  const { operation, spec, old, others, members, fetch, owner, commit, hasRun } = deploy;
  const { name: app } = spec.identity;
  if (owner?.fault && !hasRun) throw owner.fault;
  const result = await operation.prepare(spec.master, 'validate the release', {
    kind: 'inspect',
    folder: fetch.folder,
    project: fetch.project,
    commit,
    // A commit that has already run is validated by the rules of its time. Legacy records name no
    // commit.
    isOld:
      spec.target !== undefined ||
      (old !== undefined &&
        (old.commit ?? commit) === commit &&
        isSameSettings(old.settings, deploy.settings)),
    ...(spec.listsProblems && operation.dryRun && { listsProblems: true }),
    nodes: members.map(({ address }) => address),
    ...(old?.master === spec.master && { before: deployDirectory(deps.deployRoot, app, old) }),
    ...(owner &&
      checksPolicy && {
        owned: {
          name: owner.name,
          limits: owner.limits,
          taken: foreignContainerNames(others, owner),
          ran: hasRun,
        },
      }),
  });
  const release = withResourcesAcrossNodes(releaseSchema.parse(result), spec.master, members);
  return {
    ...deploy,
    release: await withChangedSecrets(deps.vault, release, { app, old }, operation.signal),
  };
}

/**
 * Inspects the app's containers and volumes on the old master and on the new one.
 * Errors: `refused` if the release could not start on the new master.
 */
export async function surveyMasters(deploy: AdmittedDeploy): Promise<SurveyedDeploy> {
  const { operation, spec, old, settings, live } = deploy;
  const { inspectsData } = appModelOf({ settings });
  const query = {
    ...surveyQueryOf(deploy),
    // The plan warns if a new volume has snapshots of an earlier one.
    replicas: inspectsData,
    mounted: old !== undefined && inspectsData,
    answers: Boolean(old?.balanced),
  };
  const oldSurvey = old && old.master !== spec.master ? await surveyNode(old.master, query) : undefined;
  const surveyed = await surveyNewMaster(deploy, {
    ...query,
    // The volume states are needed only to estimate the size of a move.
    states: oldSurvey !== undefined && operation.dryRun,
    host: hostNeeds(deploy),
    unused: requiredVacancy(deploy, spec.master),
  });
  const { name, volumes } = query;
  if (live.includes(spec.slave) && requiredVacancy(deploy, spec.slave))
    await surveyNode(spec.slave, { operation, name, volumes, unused: requiredVacancy(deploy, spec.slave) });
  return { ...surveyed, oldSurvey };
}

function surveyQueryOf({ operation, spec, old, owner, release }: AdmittedDeploy) {
  const { name, repoUrl: repo, branch } = spec.identity;
  const volumes = release.volumes.map((volume) => volume.full);
  return { operation, name, volumes, first: old ? undefined : { repo, branch, owner: owner?.name } };
}

/** Inspects the app's containers and volumes on the new master, and the other users of its names there. */
export async function surveyNewMaster(
  deploy: AdmittedDeploy,
  options: Partial<Parameters<typeof surveyNode>[1]>,
): Promise<SurveyedDeploy> {
  const { spec, old, others, record } = deploy;
  const query = surveyQueryOf(deploy);
  const { volumes, first } = query;
  const names = customNames(spec.identity.project, record);
  const survey = await surveyNode(spec.master, {
    ...query,
    ...options,
    names: { ...names, volumes: [...new Set([...names.volumes, ...volumes, ...(old?.volumes ?? [])])] },
  });
  return {
    ...deploy,
    volumes,
    first,
    survey,
    oldSurvey: undefined,
    protectedVolumes: protectedVolumes([old, record], others),
    // Another user of a volume that has the app's prefix is not a clash. The plan warns about it.
    foreign: survey.others?.filter(({ kind, value }) => kind !== 'volume' || names.volumes.includes(value)),
  };
}

/**
 * Returns what a node must not have of the app's compose project. Only an app that is identified by
 * its name can have the same project as one that someone has started by hand.
 */
function requiredVacancy(
  { spec, old }: AdmittedDeploy,
  node: string,
): 'containers' | 'everything' | undefined {
  const { name, repoUrl } = spec.identity;
  // Only a restore from a backup creates an app from a repository under a name without a hash.
  const isRenamed = old ? old.former_names?.length || old.restored_from : !name.includes('.');
  const hasChosenName = nameInAddress(repoUrl) !== undefined || isRenamed;
  if (!hasChosenName) return undefined;
  if (old) return [old.master, old.slave].includes(node) ? undefined : 'containers';
  // A restore saves the volumes that it replaces.
  return spec.data.from === 'volumes' ? 'everything' : 'containers';
}

/**
 * Returns what must exist on the master beforehand. update.sh may create everything but secrets.
 * @param select replaces the default, which requires everything but the host paths
 */
export function hostNeeds(
  { spec, release }: AdmittedDeploy,
  select?: (all: HostNeeds) => HostNeeds,
): HostNeeds {
  const { paths: _, ...host } = release.host;
  if (spec.update && release.hasUpdateScript)
    return { ...host, external: host.external.filter(({ kind }) => kind === 'secret') };
  return select?.(release.host) ?? host;
}
