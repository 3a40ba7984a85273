// Plans which services the undo of a deploy starts, and predicts what it does with the data.

import { listNames } from '../../app/changes/model-changes.ts';
import type { ComparedService } from '../../app/changes/service-change.ts';
import { appModelOf } from '../../app/model.ts';
import type { AppRecord } from '../../app/record.ts';
import { onlyRunningField, runningServicesOf } from '../../app/stopped.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import type { Step } from '../plan.ts';
import type { DeployBase, FullReplacementInput, StopFirstInput } from './deploy-input.ts';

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

/**
 * Returns the services and containers that may write to the volumes for others than the new release.
 * @param running the services that keep running
 */
export function findOtherWriters(
  { survey, release, jointlyWritten = [] }: StopFirstInput,
  running: readonly ComparedService[],
): string[] {
  const isPublished = (name: string) =>
    survey.linked?.services.includes(name) ||
    release.summary?.ports.some(({ service, reach }) => service === name && reach !== 'closed');
  const services = running.filter(({ service, isPrivateStore }) => !isPrivateStore || isPublished(service));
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
  findUndoObstacle(steps) === undefined;

export function keptDataWarnings({ existing }: DeployBase, steps: readonly Step[]): Problem[] {
  const obstacle = findUndoObstacle(steps);
  const startsContainers = steps.some(({ action }) => action.kind === 'start');
  if (obstacle === undefined || !startsContainers || !existing?.record.volumes.length) return [];
  const message = `If this deploy fails, covey leaves the data as it is, because ${obstacle}.`;
  return [createWarning('data-not-restored', { message })];
}
