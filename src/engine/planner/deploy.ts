import { anonymousVolumeWarnings } from '../../app/outside-resources.ts';
import { describeFailover } from '../../app/protection-goal.ts';
import { gitSourceOf } from '../../app/settings/settings.ts';
import { assertScriptCanRun, staysStoppedWarnings } from '../../app/stopped.ts';
import { createPlanBuilder, type Plan, type PlanBuilder, type ReleaseSources } from '../plan.ts';
import {
  addAdditionalNodeCleanup,
  addAdditionalNodeSteps,
  addStepsAfterMaster,
  assertQuorumReachable,
  balanceWarnings,
  isServedByOtherNodes,
} from './balanced.ts';
import { addConvertedReplica, addMaintenanceEnd, conversionWarnings } from './conversion.ts';
import { copiedDataWarnings } from './copied-data.ts';
import { clientCertificateWarnings, slowStopWarnings, volumeInUseWarnings } from './cutover.ts';
import { dataPathWarnings } from './data-path-warnings.ts';
import type { DeployInput } from './deploy-input.ts';
import {
  addVolumeImportCheck,
  assertVolumeDrivers,
  volumeDriverWarnings,
  volumesToImport,
  withoutNamedMounts,
} from './driver-change.ts';
import { postMigrateScriptOf } from './migrate.ts';
import { addDetach, addPartialDeploy, findPartialDeploy, serviceChangesOf } from './partial.ts';
import { addDataSteps, arrivingVolumes } from './release-data.ts';
import {
  addAdmit,
  addCleanup,
  addFirstLinks,
  addHaltAfterScripts,
  addLastStateSaving,
  addPrune,
  addSlaveCheck,
  addSlaveFetch,
  addSlaveImages,
  addStart,
  knownGoodServices,
  pinningFieldsOf,
  type ReleaseScript,
  runningImagesOf,
} from './release-steps.ts';
import { addSnapshotPromotion } from './restore.ts';
import { addRetire, addStartFirst, findStartFirstDeploy, startFirstWarnings } from './start-first.ts';
import { keptDataWarnings, restoresDataOnFailure } from './undo.ts';
import { addSeed, assertCopiesStayOnNode } from './volume-filling.ts';
import { deployPlanWarnings } from './warnings.ts';

export interface DeployPlan extends Plan {
  readonly sources: ReleaseSources;
}

/**
 * Plans the deploy of a release that has been fetched and inspected. The release may be new or an
 * earlier one, run on the same or another master, use new or existing images, and start from the
 * current data, snapshots or replicas.
 */
export function planDeploy(input: DeployInput): DeployPlan {
  const { identity, record, survey, data, target, writes, review, expected } = input;
  const { name } = identity;
  const { master } = record;
  const old = input.existing?.record;

  assertDeployable(input);
  const partial = findPartialDeploy(input);
  const startFirstOrReason = partial ? undefined : chooseStartFirst(input);
  const startFirst = typeof startFirstOrReason === 'object' ? startFirstOrReason : undefined;
  const steps = createPlanBuilder(input.coordinator);
  addAdmit(steps, input, master);
  const built = steps.inParallel(() => {
    addSlaveFetch(steps, input);
    return addBuild(steps, input, startFirst);
  });
  addFirstLinks(steps, input);
  steps.add(master, 'validate the proxy configuration', {
    kind: 'check',
    name,
    record: JSON.stringify(record),
  });
  addVolumeImportCheck(steps, input);
  addSeed(steps, input);
  addAdditionalNodeSteps(steps, input, built);
  let previousData: ReleaseSources['data'];
  if (partial) previousData = addPartialDeploy(steps, input, partial);
  else previousData = startFirst ? addStartFirst(steps, input, startFirst) : addReplacement(steps, input);
  if (writes?.recheck) {
    const { node, action } = writes.recheck;
    steps.add(node, 'check that the previous release has left no data behind', action, 'again');
  }
  steps.seal('record the release in Consul');
  addMaintenanceEnd(steps, input);
  steps.acknowledge();
  const sideBySide = startFirst ?? partial?.startFirst;
  if (sideBySide) addRetire(steps, input, sideBySide);
  if (partial) addDetach(steps, input, partial);
  if (data.from === 'snapshots') addSnapshotPromotion(steps, { ...input, choices: data.choices });
  addConvertedReplica(steps, input);
  addLastStateSaving(steps, input);
  steps.inParallel(() => {
    if (old) addCleanup(steps, input, old);
    addAdditionalNodeCleanup(steps, input);
    addPrune(steps, input, built);
    addSlaveImages(steps, input, built);
  });
  if (input.checksSlave) addSlaveCheck(steps, input);
  const warnings = [
    ...(writes?.warning ? [writes.warning] : []),
    ...conversionWarnings(input),
    ...staysStoppedWarnings({ name, record }, old),
    ...deployPlanWarnings(input),
    ...volumeDriverWarnings(input),
    ...dataPathWarnings(input),
    ...copiedDataWarnings(input),
    ...(isServedByOtherNodes(input) ? [] : slowStopWarnings(steps.list, input.oldSurvey ?? survey)),
    ...(old ? clientCertificateWarnings(steps.list, { old, next: record }) : []),
    ...balanceWarnings(input),
    ...startFirstWarnings(input, partial?.startFirstObstacle ?? startFirstOrReason),
    ...(partial ? keptDataWarnings(input, steps.list) : []),
    ...volumeInUseWarnings(steps.list, survey),
    ...(input.warnings ?? []),
    ...anonymousVolumeWarnings(knownUnnamedVolumes(input), input.release.driver),
    ...(input.lastWarnings ?? []),
  ];
  return {
    app: name,
    operation: target ? 'rollback' : 'deploy',
    ...(old &&
      old.master !== master && {
        purpose: data.from === 'replicas' ? 'failover' : 'move',
        newMaster: master,
      }),
    commit: record.commit,
    runningCommit: old?.commit,
    steps: steps.list,
    parallel: steps.parallel,
    warnings: [...(input.redact ? warnings.map(input.redact) : warnings), ...(review?.warnings ?? [])],
    ...(target && { target: target.record.deploy_id ?? '', current: old?.deploy_id ?? '' }),
    ...(input.release.summary && {
      summary: {
        ...input.release.summary,
        master,
        slave: record.slave,
        failover: describeFailover(record),
        ...(review && { dns: review.dns, undecidedLabels: review.undecidedLabels }),
      },
    }),
    ...(input.comparison && {
      services: serviceChangesOf(input, sideBySide?.services),
      restoresData: restoresDataOnFailure(steps.list),
    }),
    ...(partial && { startFirstCandidates: partial.startFirstCandidates }),
    ...(expected && { expected }),
    sources: { images: built, data: previousData },
  };
}

/** @throws CoveyError `refused` if no plan can deploy the release */
export function assertDeployable(input: DeployInput): void {
  const { identity, record } = input;
  assertQuorumReachable(input);
  assertVolumeDrivers(input);
  assertCopiesStayOnNode(input);
  if (runsScript(input)) assertScriptCanRun({ name: identity.name, record }, 'update.sh');
}

/** Returns the anonymous volumes of the running release that stay anonymous, as `service:/path`. */
export function knownUnnamedVolumes({
  data,
  existing,
  oldSurvey,
  survey,
  release,
}: DeployInput): readonly string[] {
  const unnamed = (data.from === 'replicas' ? existing?.record : (oldSurvey ?? survey))?.unnamed ?? [];
  return withoutNamedMounts(unnamed, release);
}

/** Adds the step that gets the images on the master, and returns its ID. */
function addBuild(
  steps: PlanBuilder,
  input: DeployInput,
  startFirst: Exclude<ReturnType<typeof findStartFirstDeploy>, string>,
): string {
  const { identity, releaseDir, record, survey, images, prepared, data } = input;
  const { project } = identity;
  const { master } = record;
  const imageSource = images && images.node !== master && !input.insecure ? images.node : undefined;
  return steps.add(master, prepared ? 'pin the release to its images' : buildStepTitle(images, imageSource), {
    kind: 'build',
    folder: releaseDir,
    project,
    images: survey.images,
    reuse: { ...images?.ids },
    ...(prepared && { origins: prepared.origins }),
    ids: {
      ...prepared?.ids,
      ...images?.services,
      ...(startFirst?.isPartial && runningImagesOf(survey, startFirst.services)),
    },
    ...(imageSource && { giver: imageSource }),
    ...(images?.architecture && { sourceArchitecture: images.architecture }),
    // An automatic failover must not wait for a registry.
    ...(data.from === 'replicas' && data.fence && { missing: true }),
    ...(input.newest && { newest: true }),
    ...(input.selection && { selection: input.selection }),
    ...(startFirst?.isPartial && { services: [...startFirst.services] }),
    ...pinningFieldsOf(record),
  });
}

function buildStepTitle(images: DeployInput['images'], imageSource: string | undefined): string {
  if (!images || images.areLost) return 'build the images';
  return imageSource ? `copy the images from ${imageSource}` : 'reuse the existing images';
}

const runsScript = ({ update, release }: DeployInput): boolean => update && release.hasUpdateScript;

/** Returns the scripts that adapt the data before the release serves requests. */
function scriptsOf(input: DeployInput): ReleaseScript[] {
  const { identity, record, release, copyOf } = input;
  const { repo, branch } = gitSourceOf({
    repo_url: identity.repoUrl,
    branch: identity.branch,
    settings: record.settings,
  });
  // A kept rehearsal has the real secrets, and a script on the node has an outbound network.
  const isAdapted = copyOf && release.hasPostMigrateScript && !record.trial?.rehearsal;
  return [
    ...(isAdapted ? [postMigrateScriptOf(copyOf.record, record)] : []),
    ...(runsScript(input) ? [{ script: 'update.sh', args: ['-r', repo, '-b', branch] }] : []),
  ];
}

/**
 * Returns the start-first deploy if nothing else about the app changes, or the reason against it.
 */
function chooseStartFirst(input: DeployInput): ReturnType<typeof findStartFirstDeploy> {
  const { data, survey, images, prepared, release } = input;
  const startFirstOrReason = findStartFirstDeploy(input);
  if (typeof startFirstOrReason !== 'object') return startFirstOrReason;
  if (input.comparison && 'restartsAll' in input.comparison) return input.comparison.restartsAll;
  if (input.conversions) return 'a database is converted';
  if (runsScript(input)) return 'update.sh runs';
  // Containers that stay may still be on the shared network, where 0.2.0 ran previews.
  if (input.record.trial) return 'the app is a preview';
  if (volumesToImport(input).length > 0) return 'a volume is copied to BTRFS';
  if (input.newest && startFirstOrReason.isPartial) return 'the other services get newer images too';
  if (data.from === 'snapshots' && data.choices.length > 0) return 'the data is rolled back too';
  const staying = survey.containers.filter(({ service }) => release.swap?.kept.includes(service));
  const current = input.releases.find(({ ended }) => ended === null)?.images.services;
  const others = staying.filter(({ service, image, imageId }) => {
    // A container reports the ID on its node, which may differ from that of its release.
    const newImage = prepared?.ids[service] === current?.[service] ? undefined : prepared?.ids[service];
    const targetImage = newImage ?? images?.services?.[service] ?? images?.ids[image];
    return targetImage !== undefined && targetImage !== (imageId ?? survey.images[image]);
  });
  if (others.length === 0) return startFirstOrReason;
  return `the target release has another image of ${others.map(({ service }) => service).join(', ')}`;
}

/** Adds the steps that stop the running release and start the new one in its place. */
function addReplacement(steps: PlanBuilder, input: DeployInput): ReleaseSources['data'] {
  const { identity, releaseDir, record, release, survey } = input;
  const arriving = arrivingVolumes(input);
  const newVolumes = release.volumes
    .map((volume) => volume.full)
    .filter((full) => !survey.volumes.includes(full) && !arriving.includes(full));
  const data = addDataSteps(steps, input);
  const scripts = scriptsOf(input);
  // A tenant's scripts run in one of the app's containers, so the app must be started first.
  const runsInContainer = Boolean(record.owner);
  if (scripts.length > 0 && !runsInContainer) {
    const inherits = input.existing?.record.master === record.master && { inherits: true };
    const common = { kind: 'script', folder: releaseDir, project: identity.project, newVolumes } as const;
    for (const { script, args, suffix } of scripts)
      steps.add(record.master, `run ${script}`, { ...common, script, args, ...inherits }, suffix);
    addHaltAfterScripts(steps, identity.project, record);
  }
  // update.sh may change the data in any way, so no service is known to work.
  const known = runsScript(input) ? {} : knownGoodServices(input, newVolumes);
  addStart(steps, input, { newVolumes, known, scripts: runsInContainer ? scripts : [] });
  addStepsAfterMaster(steps, input);
  return data;
}
