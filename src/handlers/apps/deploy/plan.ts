import { mapMessageStrings, type TenantView } from '../../../access/tenant-view.ts';
import { sharedDirectoryWarnings, withoutOthersVolumes } from '../../../app/claims.ts';
import { conversionsField } from '../../../app/databases/conversions.ts';
import { failoverWarnings } from '../../../app/definition/schedules.ts';
import { expectedHold } from '../../../app/history.ts';
import { automaticFailoverOf, majorityWarnings } from '../../../app/protection-goal.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { PastRelease } from '../../../app/releases.ts';
import { hasSameImageInputs } from '../../../app/settings/settings.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { NodeSurvey } from '../../../engine/actions/survey.ts';
import { mayHaveNewClaims } from '../../../engine/claims/conflicts.ts';
import type { RecordUpdate } from '../../../engine/operations/change.ts';
import { loadHistory } from '../../../engine/operations/log.ts';
import { isInMaintenance } from '../../../engine/operations/maintenance.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import { surveyAdditionalNodes, surveyNode } from '../../../engine/operations/survey.ts';
import type { ActionKind, MoveEstimate } from '../../../engine/plan.ts';
import { assertDeployable, type DeployPlan, planDeploy } from '../../../engine/planner/deploy.ts';
import { knownUnnamedVolumes } from '../../../engine/planner/deploy-description.ts';
import type { DeployInput } from '../../../engine/planner/deploy-input.ts';
import { extendedVolumesOf } from '../../../engine/planner/volume-merging.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { Problem } from '../../../lib/problem.ts';
import { locateImages, rolledBackSettingWarnings } from '../../releases/index.ts';
import { createAppVariables, secretWarnings } from '../../secrets/index.ts';
import { blockedSlaveWarnings } from '../standby/slave-check.ts';
import { forwardedPortWarnings } from './adoption.ts';
import { withArchitecture } from './architectures.ts';
import { compareWithRunning } from './compare.ts';
import { checkDatabases, findOriginalDatabases } from './databases.ts';
import { statesOfDeploy } from './described.ts';
import { findEarlierData, withRemovedVolumes } from './earlier-data.ts';
import { guardChangedFiles } from './file-conflicts.ts';
import { imageSelectionOf } from './selected-images.ts';
import { deploySeparationWarnings } from './shared-resources.ts';
import type { DeployDeps, PlacedDeploy } from './stages.ts';
import { guardReleaseWrites } from './writes-guard.ts';

interface GatheredDeploy
  extends PlacedDeploy,
    Pick<DeployInput, 'prepared' | 'images' | 'additionalSurveys'> {
  secretWarnings: readonly Problem[];
}

/** The plan of a deploy, and the update that it commits. */
export interface PlannedRelease {
  input: DeployInput;
  plan: DeployPlan;
  update: RecordUpdate;
}

/** Adds the planner's input that comes from other nodes and from the vault. */
export async function gatherFromCluster(
  deps: DeployDeps,
  deploy: PlacedDeploy & Pick<DeployInput, 'prepared'>,
): Promise<GatheredDeploy> {
  const { operation, spec, owner, release } = deploy;
  const { name } = spec.identity;
  const images = await imagesToReuse(deps, deploy);
  return {
    ...deploy,
    images,
    ...(spec.hasTestedImages && { prepared: testedImages(name, images) }),
    additionalSurveys: await surveyAdditionalNodes({ ...deploy, name, host: release.host }),
    secretWarnings: await secretWarnings(
      deps.vault,
      release,
      { app: name, owner: owner?.name },
      operation.signal,
    ),
  };
}

/** @throws CoveyError `not-found` if an image would have to be pulled or built again */
function testedImages(app: string, images: DeployInput['images']): NonNullable<DeployInput['prepared']> {
  if (images?.services && !images.areLost) return { ids: images.services, origins: images.origins ?? {} };
  throw new CoveyError('not-found', `No node still has the images that the rehearsal of ${app} has tested.`, {
    hint: 'Nothing was changed. Rehearse the release again.',
  });
}

/** Completes the planner's input and returns the plan. */
export async function planRelease(deps: DeployDeps, deploy: GatheredDeploy): Promise<PlannedRelease> {
  const { operation, spec, old, live, release, record, survey, tenantView } = deploy;
  const { name } = spec.identity;
  const { signal } = operation;
  const requested = await requestedInputOf(deps, deploy);
  const warnings = await releaseWarnings(deps, deploy);
  const gathered = await withRemovedVolumes(deps, requested, signal);
  const { conversions, warnings: databaseWarnings } = await checkDatabases(deps, deploy, gathered);
  const originalDatabases = await findOriginalDatabases(deploy, gathered);
  const checked = { ...gathered, conversions, originalDatabases };
  const input = { ...checked, comparison: await compareWithRunning(deps, deploy, checked) };
  // A release that cannot be deployed needs no further checks, and no consent to discard writes.
  assertDeployable(input);
  const earlier = await findEarlierData(deps, input, operation);
  const isDryMove = old && deploy.oldSurvey && operation.dryRun;
  const expected = isDryMove ? await estimateMove(deps, operation, { old, record, survey }) : undefined;
  const writes = {
    ...(await guardChangedFiles(operation, input)),
    ...(await guardReleaseWrites(deps, { ...deploy, input })),
  };
  const slaveWarnings =
    operation.dryRun && live.includes(record.slave ?? '')
      ? await blockedSlaveWarnings(operation, { name, record, needs: release.host }, signal)
      : [];
  const plan = planDeploy(
    { ...input, lastStates: earlier.lastStates, writes, checksSlave: true },
    {
      expected,
      warnings,
      lastWarnings: [...databaseWarnings, ...earlier.warnings, ...slaveWarnings],
      redact: tenantView && ((warning) => redactWarning(warning, tenantView)),
      review: await spec.review?.(record, release),
    },
  );
  const update = recordUpdateFor(deploy, { ...input, record: earlier.record }, plan);
  return { input, plan, update: { ...update, states: await statesOfDeploy(deps, deploy) } };
}

/** Returns the planner's input as far as the earlier phases have found it. */
async function requestedInputOf(deps: DeployDeps, deploy: GatheredDeploy): Promise<DeployInput> {
  const { operation, spec, existing, others, live, release, record, survey } = deploy;
  return {
    coordinator: deps.node,
    requestId: operation.requestId,
    root: deps.deployRoot,
    insecure: deps.insecure,
    identity: spec.identity,
    target: spec.target,
    newest: spec.newest,
    selection: imageSelectionOf(deploy),
    update: spec.update,
    releaseDir: deploy.fetch.folder,
    existing: existing && withoutOthersVolumes(existing, others),
    protectedVolumes: deploy.protectedVolumes,
    jointlyWritten: deploy.jointlyWritten,
    data: deploy.data,
    copyOf: spec.copyOf,
    releases: deploy.releases,
    oldSurvey: deploy.oldSurvey,
    survey,
    record,
    release,
    live,
    images: deploy.images,
    ...(deploy.prepared && { prepared: deploy.prepared }),
    inMaintenance: await isInMaintenance(deps.kv, spec.identity.name, operation.signal),
    additionalSurveys: deploy.additionalSurveys,
    now: Date.now(),
  };
}

/** Returns the warnings about the release's settings, and about its relation to the cluster and other apps. */
async function releaseWarnings(deps: DeployDeps, deploy: GatheredDeploy): Promise<Problem[]> {
  const { operation, spec, existing, others, release, record } = deploy;
  const { name } = spec.identity;
  const { signal } = operation;
  const takeover = automaticFailoverOf(record);
  // A maintained replica needs no advice about a missing replica node.
  const slave = record.protection_goal?.replica ? 'any' : record.slave;
  return [
    ...(existing && spec.target
      ? await rolledBackSettingWarnings(createAppVariables(deps), existing, record, signal)
      : []),
    ...(deploy.keptClosed ?? []),
    ...deploy.quotaWarnings,
    ...deploy.claimWarnings,
    ...deploy.architectureWarnings,
    ...forwardedPortWarnings(deploy),
    ...sharedDirectoryWarnings({ name, record }, others),
    ...deploySeparationWarnings(deps, deploy),
    ...failoverWarnings({ ...release, takeover }, slave),
    ...majorityWarnings({ takeover }, deploy.members),
    ...deploy.secretWarnings,
  ];
}

/** Describes what the engine writes in the commit, and what it checks again beforehand. */
function recordUpdateFor(deploy: PlacedDeploy, input: DeployInput, plan: DeployPlan): RecordUpdate {
  const { operation, old, records, live, claimContext, viewer, owner, hasRun, releases } = deploy;
  const { record } = input;
  const { takes, driver } = deploy.release;
  const extended = extendedVolumesOf(input);
  const converted = [...(input.conversions?.list.map(({ target }) => target.source) ?? []), ...extended];
  const stepOnMaster = (kind: ActionKind) =>
    plan.steps.find(({ node, action }) => action.kind === kind && node === record.master)?.id ?? '';
  return {
    record: {
      ...record,
      ...conversionsField(record, { volumes: converted, target: input.target?.record }),
      ...deploy.spec.recordFields?.(record, plan),
    },
    extended,
    access: deploy.access,
    writes: deploy.described.writes,
    release: { releases, sources: plan.sources, survey: deploy.oldSurvey ?? deploy.survey },
    unnamed: { stepId: stepOnMaster('health'), known: knownUnnamedVolumes(input), driver },
    ...(owner &&
      takes &&
      !hasRun && {
        quota: { tenant: owner, isNewApp: old === undefined, deployId: operation.requestId, takes },
      }),
    ...(mayHaveNewClaims(record, old) && {
      claims: {
        stepId: stepOnMaster('check'),
        app: { name: operation.app, record },
        claimContext,
        records,
        live,
        viewer,
      },
    }),
  };
}

/** Kind, reason and severity are fixed values, even if another app has a volume of that name. */
function redactWarning({ kind, reason, severity, ...texts }: Problem, { redact }: TenantView): Problem {
  return { kind, reason, severity, ...mapMessageStrings(texts, redact) };
}

/** Returns the images to reuse and a node that has them, or null to build and pull all images. */
async function imagesToReuse(deps: DeployDeps, deploy: PlacedDeploy): Promise<DeployInput['images']> {
  const { spec, live } = deploy;
  const { signal } = deploy.operation;
  const images = spec.images
    ? await withArchitecture(deps.peer, spec.images, { live, signal })
    : runningImages(deploy);
  return images && locateImages(deps, { app: spec.identity.name, master: spec.master, live, signal }, images);
}

/** Returns the running release's images if its commit moves or was requested explicitly. */
export function runningImages(deploy: PlacedDeploy): PastRelease['images'] | null {
  const { spec, old, live, releases, commit, settings } = deploy;
  if (spec.importedImages || spec.otherTags || !hasSameImageInputs(old?.settings, settings)) return null;
  if (spec.newest || commit !== old?.commit) return null;
  if (old.master === spec.master && (spec.commit === '' || spec.refresh)) return null;
  const images = releases.find(({ record }) => record.deploy_id === old.deploy_id)?.images;
  if (images === undefined || Object.keys(images.ids).length === 0) return null;
  return { ...images, node: live.includes(images.node) ? images.node : spec.master };
}

/** Estimates the bytes that a move sends and how long it holds requests, for a dry run. */
async function estimateMove(
  { kv }: Pick<ClusterContext, 'kv'>,
  operation: AppOperation,
  { old, record, survey }: { old: AppRecord; record: AppRecord; survey: NodeSurvey },
): Promise<MoveEstimate> {
  const { app: name, signal } = operation;
  const volumes = old.volumes.filter((volume) => record.volumes.includes(volume));
  const { states = {} } = survey;
  const lacks = survey.states && Object.fromEntries(volumes.map((volume) => [volume, states[volume] ?? []]));
  const title = 'estimate the amount of data to send';
  const sourceSurvey = lacks && (await surveyNode(old.master, { operation, name, volumes, title, lacks }));
  // The history only improves the estimate, so a failure to load it must not fail the plan.
  const history = await loadHistory(kv, name, signal).catch(() => undefined);
  return { bytes: sourceSurvey?.lacking, hold: expectedHold(history ?? [], true) };
}
