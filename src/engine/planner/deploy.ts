import { assertScriptCanRun } from '../../app/stopped.ts';
import { createPlanBuilder, type Plan, type PlanBuilder, type ReleaseSources } from '../plan.ts';
import { addAdditionalNodeCleanup, assertQuorumReachable } from './balanced.ts';
import { addConvertedReplica, addMaintenanceEnd } from './conversion.ts';
import { describeDeploy } from './deploy-description.ts';
import type { DeployInput, DeployNotes } from './deploy-input.ts';
import { addVolumeImportCheck, assertVolumeDrivers } from './driver-change.ts';
import {
  addAdmit,
  addChangedLinks,
  addCleanup,
  addLastStateSaving,
  addPrune,
  addSlaveCheck,
  addSlaveFetch,
  addSlaveImages,
  pinningFieldsOf,
  runningImagesOf,
  runsUpdateScript,
} from './release-steps.ts';
import { addReplacement, addReplacementEnd, chooseReplacement, type Replacement } from './replacement.ts';
import { addSnapshotPromotion } from './restore.ts';
import { addSeed, assertCopiesStayOnNode } from './volume-filling.ts';

export interface DeployPlan extends Plan {
  readonly sources: ReleaseSources;
}

/**
 * Plans the deploy of a release that has been fetched and inspected. The release may be new or an
 * earlier one, run on the same or another master, use new or existing images, and start from the
 * current data, snapshots or replicas.
 */
export function planDeploy(input: DeployInput, notes: DeployNotes = {}): DeployPlan {
  assertDeployable(input);
  const replacement = chooseReplacement(input);
  const steps = createPlanBuilder(input.coordinator);

  // The previous release keeps serving while the new one is built and checked.
  const built = addFetchAndBuild(steps, input, replacement);
  addPreparation(steps, input);
  // The new release replaces it. Any failure up to the commit is undone.
  const previousData = addReplacement(steps, input, replacement, built);
  addCommit(steps, input);
  // The new release serves, and a failure is only a warning.
  addReplacementEnd(steps, input, replacement);
  addDataProtection(steps, input);
  addNodeCleanup(steps, input, replacement, built);
  if (input.checksSlave) addSlaveCheck(steps, input);

  return {
    ...describeDeploy(input, replacement, steps.list, notes),
    steps: steps.list,
    parallel: steps.parallel,
    sources: { images: built, data: previousData },
  };
}

/** @throws CoveyError `refused` if no plan can deploy the release */
export function assertDeployable(input: DeployInput): void {
  const { identity, record } = input;
  assertQuorumReachable(input);
  assertVolumeDrivers(input);
  assertCopiesStayOnNode(input);
  if (runsUpdateScript(input)) assertScriptCanRun({ name: identity.name, record }, 'update.sh');
}

/** Builds on the master while the replica node fetches the release. Returns the ID of the build. */
function addFetchAndBuild(steps: PlanBuilder, input: DeployInput, replacement: Replacement): string {
  addAdmit(steps, input, input.record.master);
  return steps.inParallel(() => {
    addSlaveFetch(steps, input);
    return addBuild(steps, input, replacement);
  });
}

/** Adds the step that gets the images on the master, and returns its ID. */
function addBuild(steps: PlanBuilder, input: DeployInput, replacement: Replacement): string {
  const { identity, releaseDir, record, survey, images, prepared, data } = input;
  const { project } = identity;
  const { master } = record;
  // The services that keep running have not been compared, so they must keep their images.
  const only =
    replacement.kind === 'start-first' && replacement.startFirst.isPartial && replacement.startFirst.services;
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
      ...(only && runningImagesOf(survey, only)),
    },
    ...(imageSource && { giver: imageSource }),
    ...(images?.architecture && { sourceArchitecture: images.architecture }),
    // An automatic failover must not wait for a registry.
    ...(data.from === 'replicas' && data.fence && { missing: true }),
    ...(input.newest && { newest: true }),
    ...(input.selection && { selection: input.selection }),
    ...(only && { services: [...only] }),
    ...pinningFieldsOf(record),
  });
}

function buildStepTitle(images: DeployInput['images'], imageSource: string | undefined): string {
  if (!images || images.areLost) return 'build the images';
  return imageSource ? `copy the images from ${imageSource}` : 'reuse the existing images';
}

/** Validates the routes, and prepares the links and the volumes. */
function addPreparation(steps: PlanBuilder, input: DeployInput): void {
  const { identity, record } = input;
  addChangedLinks(steps, input);
  steps.add(record.master, 'validate the proxy configuration', {
    kind: 'check',
    name: identity.name,
    record: JSON.stringify(record),
  });
  addVolumeImportCheck(steps, input);
  addSeed(steps, input);
}

/** Commits the record, and waits until every node serves it. */
function addCommit(steps: PlanBuilder, input: DeployInput): void {
  if (input.writes?.recheck) {
    const { node, action } = input.writes.recheck;
    steps.add(node, 'check that the previous release has left no data behind', action, 'again');
  }
  steps.seal('record the release in Consul');
  addMaintenanceEnd(steps, input);
  steps.acknowledge();
}

/** Replicates restored or converted data, and saves the last state of earlier volumes. */
function addDataProtection(steps: PlanBuilder, input: DeployInput): void {
  const { data } = input;
  if (data.from === 'snapshots') addSnapshotPromotion(steps, { ...input, choices: data.choices });
  addConvertedReplica(steps, input);
  addLastStateSaving(steps, input);
}

/** Removes the previous release and unused images, while the replica node gets the new images. */
function addNodeCleanup(
  steps: PlanBuilder,
  input: DeployInput,
  replacement: Replacement,
  built: string,
): void {
  steps.inParallel(() => {
    if (input.existing) addCleanup(steps, input, input.existing.record);
    if (replacement.kind === 'several-nodes') addAdditionalNodeCleanup(steps, input, replacement.roles);
    addPrune(steps, input, built);
    addSlaveImages(steps, input, built);
  });
}
