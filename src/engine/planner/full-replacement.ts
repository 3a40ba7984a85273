import { type AppRecord, deploymentOf } from '../../app/record.ts';
import { gitSourceOf } from '../../app/settings/settings.ts';
import { isAppStopped } from '../../app/stopped.ts';
import type { PlanBuilder, ReleaseSources } from '../plan.ts';
import { addConversionCutover } from './conversion.ts';
import { addHold } from './cutover.ts';
import type { FullReplacementInput } from './deploy-input.ts';
import { postMigrateScriptOf } from './migrate.ts';
import { type AddStop, addDataSteps, arrivingVolumes } from './release-data.ts';
import { addFileUpdate } from './release-files.ts';
import {
  addHaltAfterScripts,
  addStart,
  knownGoodServices,
  type ReleaseScript,
  runsUpdateScript,
} from './release-steps.ts';
import { previousReleaseFieldOf, restartFieldsOf } from './undo.ts';

/**
 * Adds the steps that stop the running release, put the data in place, and start the new release.
 * @param addStop replaces the default, which holds the requests and stops the old master's containers
 */
export function addFullReplacement(
  steps: PlanBuilder,
  input: FullReplacementInput,
  addStop: AddStop = (old) => addHoldAndStop(steps, input, old),
): ReleaseSources['data'] {
  const { identity, releaseDir, record, release, survey } = input;
  const arriving = arrivingVolumes(input);
  const newVolumes = release.volumes
    .map((volume) => volume.full)
    .filter((full) => !survey.volumes.includes(full) && !arriving.includes(full));
  const data = addDataSteps(steps, input, addStop);
  addFileUpdate(steps, input);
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
  const known = runsUpdateScript(input) ? {} : knownGoodServices(input, newVolumes);
  addStart(steps, input, { newVolumes, known, scripts: runsInContainer ? scripts : [] });
  return data;
}

/** Returns the scripts that adapt the data before the release serves requests. */
function scriptsOf(input: FullReplacementInput): ReleaseScript[] {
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
    ...(runsUpdateScript(input) ? [{ script: 'update.sh', args: ['-r', repo, '-b', branch] }] : []),
  ];
}

function addHoldAndStop(steps: PlanBuilder, input: FullReplacementInput, old: AppRecord): void {
  if (input.conversions) addConversionCutover(steps, input, old);
  else addMasterHold(steps, input, old);
  addMasterStop(steps, input, old);
}

/** Adds the steps that hold new requests and drain the old master. */
export function addMasterHold(steps: PlanBuilder, input: FullReplacementInput, old: AppRecord): void {
  const { identity, record, survey, oldSurvey = survey, inMaintenance } = input;
  const { project } = identity;
  addHold(steps, { project, old, next: record, survey: oldSurvey, nextSurvey: survey, inMaintenance });
}

/** Adds the step that stops all containers on the old master. */
export function addMasterStop(steps: PlanBuilder, input: FullReplacementInput, old: AppRecord): void {
  const { identity, root, record, survey, oldSurvey = survey } = input;
  const { images, running } = oldSurvey;
  steps.add(old.master, 'stop the containers', {
    kind: 'stop',
    ...deploymentOf(root, identity.name, identity.project, old),
    images,
    running,
    ...restartFieldsOf(input, old),
    ...previousReleaseFieldOf(input, old),
    // No node starts a stopped app after a boot.
    ...(record.master !== old.master && !isAppStopped(old) && { movesTo: record.master }),
  });
}
