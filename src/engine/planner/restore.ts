import { isBeforeMerge } from '../../app/databases/conversions.ts';
import { replicationIntervalMs } from '../../app/definition/schedules.ts';
import { formerVolumesOf, receivingVolumesOf } from '../../app/former-volumes.ts';
import type { AppRecord } from '../../app/record.ts';
import { assertNotImporting, staysStoppedWarnings } from '../../app/stopped.ts';
import { restoreCommandOf } from '../../app/suggested-commands.ts';
import { formatAge } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { isReplicationSnapshot } from '../../volumes/sets.ts';
import { BEFORE_RESTORE_LABEL, BEFORE_ROLLBACK_LABEL } from '../../volumes/snapshot-name.ts';
import type { SnapshotMerge } from '../actions/data-parts.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import { createPlanBuilder, type Plan, type PlanBuilder } from '../plan.ts';
import { slowStopWarnings, volumeInUseWarnings } from './cutover.ts';
import { addFinalSnapshots, addSafetySnapshots, restartSteps, type VolumePlanInput } from './snapshot.ts';
import type { SnapshotChoice } from './snapshot-choice.ts';

export interface RestoreInput extends VolumePlanInput {
  choices: readonly SnapshotChoice[];
  /** True if the user has named neither a time nor snapshots. */
  usesNewest?: boolean;
  /** Names of the live members. */
  live: readonly string[];
  /** Warnings from the caller's own checks. The plan lists them after the planner's. */
  warnings?: readonly Problem[];
  /** Milliseconds since the epoch. */
  now: number;
}

/**
 * Plans to restore an app's volumes from snapshots while the app is stopped. The current data is
 * saved as safety snapshots.
 * @param target the release whose snapshots are restored, if the operation is a rollback
 */
export function planRestore(input: RestoreInput, target?: AppRecord): Plan {
  const label = target ? BEFORE_ROLLBACK_LABEL : BEFORE_RESTORE_LABEL;
  const { existing, choices, live } = input;
  const { name, record } = existing;
  // The import would start the app on the restored data if its final copy has already finished.
  assertNotImporting(existing, 'replace the data of');
  assertHasMergedData(input);
  const steps = createPlanBuilder(input.coordinator);
  const app = restartSteps(steps, input);
  addSnapshotFetch(steps, record.master, choices);
  app.stop();
  addDataReplacement(steps, input, input.project, choices, label);
  app.start();
  steps.seal('mark the restore as complete');
  // No existing snapshot has the result of a merge.
  if (snapshotMergesOf(input, choices).length > 0)
    addFinalSnapshots(steps, input, replacedVolumesOf(input, choices));
  else addSnapshotPromotion(steps, { record, choices, live });
  return {
    app: name,
    operation: target ? 'rollback' : 'restore',
    ...(target && { target: target.deploy_id ?? '', current: record.deploy_id ?? '' }),
    steps: steps.list,
    warnings: restoreWarnings(input, steps, label),
    restores: choices.map(({ snapshot }) => snapshot.name),
  };
}

/** Returns the chosen snapshots of former volumes, each with its place in a current volume. */
function snapshotMergesOf(
  { existing }: VolumePlanInput,
  choices: readonly SnapshotChoice[],
): SnapshotMerge[] {
  return formerVolumesOf(existing).flatMap(({ volume, to, isFile }) =>
    choices
      .filter((choice) => choice.volume === volume)
      .map(({ snapshot }) => ({ from: { volume, part: '' }, to, isFile, snapshot: snapshot.name })),
  );
}

export const replacedVolumesOf = (
  { existing }: VolumePlanInput,
  choices: readonly SnapshotChoice[],
): string[] =>
  receivingVolumesOf(
    existing,
    choices.map(({ volume }) => volume),
  );

/** Without its former volumes, an earlier snapshot would empty the directories that they stored. */
function assertHasMergedData(input: RestoreInput): void {
  const { name, record } = input.existing;
  const merges = snapshotMergesOf(input, input.choices);
  const partial = input.choices.find(
    ({ volume, snapshot }) =>
      isBeforeMerge(record, volume, snapshot) && !merges.some(({ to }) => to.volume === volume),
  );
  if (partial === undefined) return;
  throw new CoveyError(
    'refused',
    `Snapshot ${partial.snapshot.name} lacks the nested directories that a later deploy has merged into its volume, and no snapshot of them was found.`,
    {
      hint: `Run \`covey rollback ${name}\` to return to a release from before that deploy, and restore then. To only read the snapshot, add \`--to VOLUME\`.`,
    },
  );
}

/** Returns the warnings of a plan that replaces an app's volumes with snapshots. */
export function restoreWarnings(
  input: RestoreInput,
  steps: PlanBuilder,
  label = BEFORE_RESTORE_LABEL,
): Problem[] {
  const { existing, choices, live, survey } = input;
  return [
    ...staysStoppedWarnings(existing),
    ...choices.map((choice) => chosenSnapshotWarning(choice, input)),
    safetySnapshotWarning(existing.name, replacedVolumesOf(input, choices), label),
    ...outdatedReplicaWarnings({ record: existing.record, choices, live }),
    ...slowStopWarnings(steps.list, survey),
    ...volumeInUseWarnings(steps.list, survey),
    ...(input.warnings ?? []),
  ];
}

/** Plans to restore a snapshot to a volume that belongs to no app. The app keeps running. */
export function planRestoreToVolume(input: RestoreInput & { choice: SnapshotChoice; to: string }): Plan {
  const { choice, to, existing, survey } = input;
  const steps = createPlanBuilder(input.coordinator);
  const exists = survey.volumes.includes(to);
  const { master } = existing.record;
  const fetched = addSnapshotFetch(steps, master, [choice]);
  addDataReplacement(steps, input, '', [{ ...choice, volume: to }]);
  steps.seal('mark the restore as complete');
  // The app's data stays as it is, so a later snapshot from another node must not become its newest.
  addFetchedSnapshotRemoval(steps, master, fetched);
  return {
    app: existing.name,
    operation: 'restore',
    steps: steps.list,
    warnings: [
      chosenSnapshotWarning({ ...choice, volume: to }, input),
      ...(exists
        ? [
            createWarning('safety-snapshot', {
              volume: to,
              message: `Volume ${to} already exists. Its data is saved as the safety snapshot ${to}@TIME@+${BEFORE_RESTORE_LABEL}.`,
            }),
          ]
        : []),
      ...volumeInUseWarnings(steps.list, survey),
      ...(input.warnings ?? []),
    ],
    restores: [choice.snapshot.name],
  };
}

/**
 * Sends the master the chosen snapshots that other nodes hold. An undo removes them again. They are
 * not pinned, so the base of the next replication stays the same. Returns their names by volume.
 */
export function addSnapshotFetch(
  steps: PlanBuilder,
  master: string,
  choices: readonly SnapshotChoice[],
): Record<string, string> {
  const missing = choices.flatMap(({ holder, snapshot }) => (holder ? { ...snapshot, holder } : []));
  const byVolume = (some: typeof missing) =>
    Object.fromEntries(some.map(({ volume, name }) => [volume, name]));
  const fetched = byVolume(missing);
  if (missing.length > 0)
    steps.add(master, 'prepare to receive the snapshots', { kind: 'expect', snapshots: fetched, from: '' });
  for (const [holder, held] of Map.groupBy(missing, (each) => each.holder)) {
    const snapshots = byVolume(held);
    const send = { kind: 'send', to: master, rounds: 1, passing: true } as const;
    const title = `send the snapshots to ${master}`;
    steps.add(holder, title, { ...send, volumes: Object.keys(snapshots), snapshots }, 'source');
  }
  return fetched;
}

/** Removes the snapshots that `addSnapshotFetch` has returned. */
export function addFetchedSnapshotRemoval(
  steps: PlanBuilder,
  master: string,
  snapshots: Record<string, string>,
): void {
  if (Object.keys(snapshots).length > 0)
    steps.add(master, 'remove the received snapshots', { kind: 'drop', snapshots, from: '' });
}

/** Saves the current data as safety snapshots, and then replaces it with the chosen snapshots. */
export function addDataReplacement(
  steps: PlanBuilder,
  input: VolumePlanInput,
  project: string,
  choices: readonly SnapshotChoice[],
  label = BEFORE_RESTORE_LABEL,
): void {
  // Without a project, the choice names a volume outside the app.
  const merges = project ? snapshotMergesOf(input, choices) : [];
  const whole = choices.filter(({ volume }) => !merges.some(({ from }) => from.volume === volume));
  const replaced = [...new Set([...whole, ...merges.map(({ to }) => to)].map(({ volume }) => volume))];
  const { from } = addSafetySnapshots(steps, input, replaced, { label, project });
  const { survey } = input;
  const { master } = input.existing.record;
  addRestore(
    steps,
    { master, project, survey, title: 'restore the volumes from the snapshots', from, merges },
    whole,
  );
}

/** Replaces volumes with snapshots. Step `from` has saved their current data. */
export function addRestore(
  steps: PlanBuilder,
  options: {
    master: string;
    project: string;
    survey: NodeSurvey;
    title: string;
    from: string;
    merges?: SnapshotMerge[];
  },
  choices: readonly SnapshotChoice[],
): void {
  const { master, project, survey, title, from, merges = [] } = options;
  steps.add(master, title, {
    kind: 'restore',
    project,
    snapshots: Object.fromEntries(choices.map(({ volume, snapshot }) => [volume, snapshot.name])),
    kept: {},
    from,
    present: choices.map(({ volume }) => volume).filter((volume) => survey.volumes.includes(volume)),
    ...(merges.length > 0 && { merges }),
  });
}

/** The snapshots that an app was restored from. */
interface Restored {
  record: AppRecord;
  choices: readonly SnapshotChoice[];
  live: readonly string[];
}

/**
 * Makes the restored data the newest snapshot, from which a failover and the next restore start.
 */
export function addSnapshotPromotion(steps: PlanBuilder, restored: Restored): void {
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
export function outdatedReplicaWarnings(restored: Restored): Problem[] {
  const { slave } = restored.record;
  if (slave === null || restored.live.includes(slave) || replicatedVolumesOf(restored).length === 0)
    return [];
  return [outdatedReplicaWarning(slave)];
}

export const outdatedReplicaWarning = (slave: string): Problem =>
  createWarning('replica-outdated', {
    node: slave,
    message: `The replica ${slave} is down. Until it returns, it still has the data that is being replaced.`,
  });

function replicatedVolumesOf({ record, choices }: Restored): string[] {
  return choices.map(({ volume }) => volume).filter((volume) => replicationIntervalMs(record, volume) > 0);
}

export function volumeRestoredWarning({ volume, snapshot }: SnapshotChoice, now: number): Problem {
  const age = snapshot.at === null ? 'of unknown age' : formatAge(now - snapshot.at / 1000);
  return createWarning('volume-restored', {
    volume,
    subject: snapshot.name,
    message: `Volume ${volume} is restored from snapshot ${snapshot.name}, which is ${age}.`,
  });
}

/** The newest snapshot may be only seconds old, so a user who has not chosen it learns how to choose another. */
function chosenSnapshotWarning(choice: SnapshotChoice, { usesNewest, existing, now }: RestoreInput): Problem {
  const warning = volumeRestoredWarning(choice, now);
  if (!usesNewest) return warning;
  const origin = isReplicationSnapshot(choice.snapshot) ? ', and covey took it automatically' : '';
  return {
    ...warning,
    message: `${warning.message} It is the newest snapshot${origin}.`,
    fix: `A snapshot from after a mistake contains that mistake. To choose an earlier one, run \`covey snapshot list ${existing.name}\`, and restore with \`--at TIME\` or \`--snapshot NAME\`.`,
  };
}

/** The command has all volumes. With fewer, the app would get new rows with old uploads, for example. */
export function safetySnapshotWarning(app: string, volumes: readonly string[], label: string): Problem {
  const names = volumes.map((volume) => `${volume}@TIME@+${label}`);
  return createWarning('safety-snapshot', {
    message: `The current data is saved as safety snapshots named VOLUME@TIME@+${label}. covey never restores them automatically.`,
    fix: `To get that data back, find the times with \`covey snapshot list ${app}\`, and run \`${restoreCommandOf(app, names)}\`.`,
  });
}
