import { replicateEvery } from '../../app/definition/schedules.ts';
import type { AppRecord } from '../../app/record.ts';
import { formatAge } from '../../lib/durations.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { BEFORE_RESTORE } from '../../volumes/snapshot-name.ts';
import type { Survey } from '../actions/survey.ts';
import { newSteps, type Plan, type Steps } from '../plan.ts';
import { stopWarnings, writerWarnings } from './cutover.ts';
import { type OnMaster, putAside, releaseSteps } from './snapshot.ts';
import type { Choice } from './snapshot-choice.ts';

export interface RestoreInput extends OnMaster {
  choices: readonly Choice[];
  /** Names of the live members. */
  live: readonly string[];
  /** Milliseconds since the epoch. */
  now: number;
}

/**
 * Plans to restore an app's volumes from snapshots while the app is stopped. The current data is
 * saved as safety snapshots.
 */
export function planRestore(input: RestoreInput): Plan {
  const { existing, choices, live } = input;
  const { name, record } = existing;
  const names = choices.map(({ snapshot }) => snapshot.name);
  const steps = newSteps(input.coordinator);
  const app = releaseSteps(steps, input);
  app.stop();
  addDataReplacement(steps, input, input.project, choices);
  app.start();
  steps.seal('mark the restore as complete');
  addNewest(steps, { record, choices, live });
  return {
    app: name,
    operation: 'restore',
    steps: steps.list,
    warnings: [
      ...choices.map((choice) => restoredWarning(choice, input.now)),
      safetySnapshotWarning(name, BEFORE_RESTORE),
      ...olderReplicas({ record, choices, live }),
      ...stopWarnings(steps.list, input.survey),
      ...writerWarnings(steps.list, input.survey),
    ],
    restores: names,
  };
}

/** Plans to restore a snapshot to a volume that belongs to no app. The app keeps running. */
export function planRestoreTo(input: RestoreInput & { choice: Choice; to: string }): Plan {
  const { choice, to, existing, survey } = input;
  const steps = newSteps(input.coordinator);
  const exists = survey.volumes.includes(to);
  addDataReplacement(steps, input, '', [{ ...choice, volume: to }]);
  steps.seal('mark the restore as complete');
  return {
    app: existing.name,
    operation: 'restore',
    steps: steps.list,
    warnings: [
      restoredWarning({ ...choice, volume: to }, input.now),
      ...(exists
        ? [
            createWarning('safety-snapshot', {
              volume: to,
              message: `Volume ${to} already exists. Its data is saved as the safety snapshot ${to}@TIME@+${BEFORE_RESTORE}.`,
            }),
          ]
        : []),
      ...writerWarnings(steps.list, survey),
    ],
    restores: [choice.snapshot.name],
  };
}

function addDataReplacement(
  steps: Steps,
  input: OnMaster,
  project: string,
  choices: readonly Choice[],
): void {
  const replaced = choices.map(({ volume }) => volume);
  const { from } = putAside(steps, input, replaced, { label: BEFORE_RESTORE, project });
  const { survey } = input;
  const { master } = input.existing.record;
  addRestore(
    steps,
    { master, project, survey, title: 'restore the volumes from the snapshots', from },
    choices,
  );
}

/** Replaces volumes with snapshots. Step `from` has saved their current data. */
export function addRestore(
  steps: Steps,
  options: { master: string; project: string; survey: Survey; title: string; from: string },
  choices: readonly Choice[],
): void {
  const { master, project, survey, title, from } = options;
  steps.add(master, title, {
    kind: 'restore',
    project,
    snapshots: Object.fromEntries(choices.map(({ volume, snapshot }) => [volume, snapshot.name])),
    kept: {},
    from,
    present: choices.map(({ volume }) => volume).filter((volume) => survey.volumes.includes(volume)),
  });
}

/** The snapshots that an app was restored from. */
interface Restored {
  record: AppRecord;
  choices: readonly Choice[];
  live: readonly string[];
}

/**
 * Makes the restored data the newest snapshot, from which a failover and the next restore start.
 */
export function addNewest(steps: Steps, restored: Restored): void {
  const { record, choices, live } = restored;
  const { master, slave } = record;
  if (choices.length === 0) return;
  const snapshots = choices.map(({ snapshot }) => snapshot.name);
  const from = steps.add(master, 'mark the restored snapshots as the newest', { kind: 'promote', snapshots });
  const volumes = replicatedVolumesOf(restored);
  if (slave === null || !live.includes(slave) || volumes.length === 0) return;
  steps.add(master, `send the snapshots to ${slave}`, { kind: 'send', volumes, to: slave, rounds: 1, from });
}

/** Warns if the restored data cannot be sent to the slave. */
export function olderReplicas(restored: Restored): Problem[] {
  const { slave } = restored.record;
  if (slave === null || restored.live.includes(slave) || replicatedVolumesOf(restored).length === 0)
    return [];
  return [outdatedReplicaWarning(slave)];
}

export const outdatedReplicaWarning = (slave: string): Problem =>
  createWarning('replica-outdated', {
    node: slave,
    message: `The slave ${slave} is down. Until it returns, its newest replicas contain the data that is being replaced.`,
  });

function replicatedVolumesOf({ record, choices }: Restored): string[] {
  return choices.map(({ volume }) => volume).filter((volume) => replicateEvery(record, volume) > 0);
}

export function restoredWarning({ volume, snapshot }: Choice, now: number): Problem {
  const age = snapshot.at === null ? 'of unknown age' : formatAge(now - snapshot.at / 1000);
  return createWarning('volume-restored', {
    volume,
    subject: snapshot.name,
    message: `Volume ${volume} is restored from snapshot ${snapshot.name}, which is ${age}.`,
  });
}

export const safetySnapshotWarning = (app: string, label: string): Problem =>
  createWarning('safety-snapshot', {
    message: `The current data is saved as safety snapshots named VOLUME@TIME@+${label}. covey never restores them automatically.`,
    fix: `To get that data back, run \`covey restore ${app} --snapshot NAME\`.`,
  });
