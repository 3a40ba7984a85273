// Plans which services the undo of a deploy starts, and predicts what it does with the data.

import { listNames } from '../../app/changes/model-changes.ts';
import type { ComparedService } from '../../app/changes/service-change.ts';
import { upstreamsOf } from '../../app/entrances/upstreams.ts';
import { appModelOf } from '../../app/model.ts';
import type { AppRecord } from '../../app/record.ts';
import { onlyRunningField, runningServicesOf } from '../../app/stopped.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { ConfirmedWrites } from '../actions/confirmed-writes.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import type { Step } from '../plan.ts';
import type { DeployBase, FullReplacementInput, StopFirstInput } from './deploy-input.ts';
import { volumesToImport } from './driver-change.ts';
import { extendedVolumesOf } from './volume-merging.ts';

/** Returns the services that have completed. A task has no container if an earlier undo has skipped it. */
export const finishedServicesOf = (services: readonly string[], { containers }: NodeSurvey): string[] =>
  services.filter((name) => containers.every(({ service, completed }) => service !== name || completed));

/** Returns the fields of the `stop` step of all services that select the ones for its undo. */
export function restartFieldsOf(
  { record, images, survey, oldSurvey = survey }: FullReplacementInput,
  old: AppRecord,
): { only?: string[]; tasks?: string[] } {
  // A move starts the same release, whose tasks can run as in a restart.
  const isMove = record.master !== old.master && images !== null;
  if (isMove || !appModelOf(old).skipsTasksInUndo) return onlyRunningField(old);
  const only = runningServicesOf(old);
  return { only, tasks: finishedServicesOf(only, oldSurvey) };
}

const publishedServicesOf = ({ survey, release }: Pick<DeployBase, 'survey' | 'release'>): string[] => [
  ...(survey.linked?.services ?? []),
  ...(release.summary?.ports ?? []).flatMap(({ service, reach }) => (reach === 'closed' ? [] : [service])),
];

/** Whether the previous release can get the current data if the replacement of all services fails. */
export function keepsConfirmedWrites(input: FullReplacementInput): boolean {
  const { existing, record, data, conversions, survey, oldSurvey = survey } = input;
  const old = existing?.record;
  if (!old || ![old, record].every((each) => appModelOf(each).keepsConfirmedWrites)) return false;
  const keepsVolumes = data.from === 'volumes' && !conversions && volumesToImport(input).length === 0;
  return keepsVolumes && oldSurvey.running && !old.balanced && !record.balanced;
}

/** Returns the field of the `stop` step of all services that lets its undo try the current data first. */
export function previousReleaseFieldOf(input: FullReplacementInput, old: AppRecord) {
  if (!keepsConfirmedWrites(input)) return undefined;
  const services = runningServicesOf(old);
  const previous = {
    services,
    restarts: services,
    next: input.releaseDir,
    tasks: restartFieldsOf(input, old).tasks,
    sites: upstreamsOf(old),
    snapshotStep: `${old.master === input.record.master ? 'snapshot' : 'send'}@${old.master}`,
  };
  return { previous };
}

const isConditionalSnapshot = ({ action }: Step): boolean =>
  action.kind === 'snapshot' && action.keepsConfirmedWrites === true;

/** Returns the field of the `start` step that tells its undo which data the earlier steps would discard. */
export function confirmedWritesFieldOf(
  input: StopFirstInput,
  steps: readonly Step[],
  newVolumes: readonly string[],
): { writes: ConfirmedWrites } | undefined {
  const { existing, record, jointlyWritten = [] } = input;
  if (!existing || record.trial || !appModelOf(record).keepsConfirmedWrites) return undefined;
  const stop = steps.map(({ action }) => action).find((action) => action.kind === 'stop');
  const finalSend = stop?.movesTo === undefined ? undefined : stop.previous?.snapshotStep;
  const snapshotStep = finalSend ?? steps.find(isConditionalSnapshot)?.id;
  const reverted = steps.flatMap(({ action }) =>
    (action.kind === 'adopt' && !finalSend) || (action.kind === 'snapshot' && !action.keepsConfirmedWrites)
      ? action.volumes
      : [],
  );
  const discarded = [...new Set([...newVolumes, ...reverted, ...extendedVolumesOf(input)])].filter(
    (volume) => !jointlyWritten.includes(volume),
  );
  const writes: ConfirmedWrites = { published: publishedServicesOf(input), discarded };
  if (snapshotStep) writes.snapshotStep = snapshotStep;
  if (finalSend) writes.isMove = true;
  return { writes };
}

/**
 * Returns the services and containers that may write to the volumes for others than the new release.
 * @param running the services that keep running
 */
export function findOtherWriters(
  { survey, release, jointlyWritten = [] }: StopFirstInput,
  running: readonly ComparedService[],
): string[] {
  const published = publishedServicesOf({ survey, release });
  const services = running.filter(
    ({ service, isPrivateStore }) => !isPrivateStore || published.includes(service),
  );
  const containers = (survey.others ?? []).flatMap(({ value, writer }) =>
    writer === undefined || jointlyWritten.includes(value) ? [] : [writer],
  );
  return [...new Set([...services.map(({ service }) => service), ...containers])];
}

/** Whether no other service of the new release mounts a volume of this one. */
export function hasOwnVolumes({ release }: DeployBase, { service, volumes }: ComparedService): boolean {
  const paths = (release.summary?.paths ?? []).filter(({ volume = '' }) => volumes.includes(volume));
  return paths.every(({ mounts }) => mounts.every((mount) => mount.startsWith(`${service}:`)));
}

/** Returns why an undo would leave the data as it is, or undefined if it would restore the data. */
function findUndoObstacle(steps: readonly Step[]): string | undefined {
  const [snapshot] = steps.flatMap(({ action }) => (action.kind === 'snapshot' ? [action] : []));
  const { direct = [], services = [], isHeld = true } = snapshot?.kept ?? {};
  if (!snapshot || (!isHeld && services.length > 0)) return 'no requests are held';
  return direct.length > 0 ? `${listNames(direct)} may write to it meanwhile` : undefined;
}

export const restoresDataOnFailure = (steps: readonly Step[]): boolean =>
  findUndoObstacle(steps) === undefined && steps.some(isConditionalSnapshot);

export function keptDataWarnings({ existing }: DeployBase, steps: readonly Step[]): Problem[] {
  const obstacle = findUndoObstacle(steps);
  const startsContainers = steps.some(({ action }) => action.kind === 'start');
  if (obstacle === undefined || !startsContainers || !existing?.record.volumes.length) return [];
  const message = `If this deploy fails, covey leaves the data as it is, because ${obstacle}.`;
  return [createWarning('data-not-restored', { message })];
}
