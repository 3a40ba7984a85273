import type { AppBackupSettings } from '../../app/definition/backup.ts';
import { replicationIntervalMs } from '../../app/definition/schedules.ts';
import { upstreamsOf } from '../../app/entrances/upstreams.ts';
import { deployDirectory, deploymentOf } from '../../app/record.ts';
import { assertNotImporting, isAppStopped, isServiceStopped, onlyRunningField } from '../../app/stopped.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import type { KnownServiceImages } from '../actions/health.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import { createPlanBuilder, type Plan, type PlanBuilder } from '../plan.ts';
import { addHold, slowStopWarnings } from './cutover.ts';
import { runningImagesOf } from './release-steps.ts';

/** The input of plans that leave an app's record unchanged. */
export interface VolumePlanInput {
  coordinator: string;
  /** The directory that contains all release directories. */
  root: string;
  project: string;
  existing: ExistingRecord;
  /** The app's current state on the master. */
  survey: NodeSurvey;
  inMaintenance: boolean;
}

/**
 * Plans one set of snapshots of the volumes on the master. With `stop`, the app is stopped
 * meanwhile. `to` names a node that also receives the snapshots. `around` contains the app's pre-
 * and post-backup commands, which only run if the app is running and neither's service is stopped.
 */
export function planSnapshot(
  input: VolumePlanInput & {
    volumes: readonly string[];
    stop: boolean;
    isManual?: boolean;
    label?: string | undefined;
    to?: string | undefined;
    around?: Pick<AppBackupSettings, 'before' | 'after'> | null | undefined;
  },
): Plan {
  const { existing, volumes, to, project } = input;
  const { name, record } = existing;
  // A later restore or failover could choose a snapshot with only a part of the data.
  assertNotImporting(existing, 'take a snapshot of');
  const isHookStopped = [input.around?.before, input.around?.after].some(
    (hook) => hook && isServiceStopped(record, hook.service),
  );
  const { before, after } = (input.survey.running && !isHookStopped && input.around) || {};
  const steps = createPlanBuilder(input.coordinator);
  const app = restartSteps(steps, input);
  // An app that an operator has stopped stays stopped.
  const stops = input.stop && input.survey.running;
  if (stops) app.stop();
  const release = {
    project,
    ...(record.settings?.variables && { variablesOf: deployDirectory(input.root, name, record) }),
  };
  const postCommand = after && { name: 'The post-backup command', ...after };
  if (before) {
    const preCommand = {
      ...release,
      name: 'The pre-backup command',
      ...before,
      ...(postCommand && { ends: postCommand }),
    };
    steps.add(record.master, 'run the pre-backup command', { kind: 'command', ...preCommand }, 'before');
  }
  const from = steps.add(record.master, 'take a snapshot of each volume', {
    kind: 'keep',
    volumes: [...volumes],
    ...(input.isManual && { isManual: true }),
    ...(input.label && { label: input.label }),
  });
  if (postCommand)
    steps.add(
      record.master,
      'run the post-backup command',
      { kind: 'command', ...release, ...postCommand },
      'after',
    );
  if (to !== undefined)
    steps.add(record.master, `send the snapshots to ${to}`, {
      kind: 'send',
      volumes: [...volumes],
      to,
      rounds: 1,
      from,
    });
  if (stops) app.start(runningImagesOf(input.survey));
  steps.seal('mark the operation as complete');
  const warnings = slowStopWarnings(steps.list, input.survey);
  return { app: name, operation: 'snapshot', steps: steps.list, warnings };
}

/** Plans a writable copy of a volume on the app's master. */
export function planClone(
  input: Pick<VolumePlanInput, 'coordinator' | 'existing'> & { volume: string; to: string },
): Plan {
  const { coordinator, existing, volume, to } = input;
  const steps = createPlanBuilder(coordinator);
  steps.add(existing.record.master, `copy volume ${volume} to ${to}`, { kind: 'clone', volume, to });
  steps.seal('mark the operation as complete');
  return { app: existing.name, operation: 'clone', steps: steps.list, warnings: [] };
}

/**
 * Returns functions that add the steps to stop the running release and to start it again. Services
 * that the record lists as stopped stay stopped.
 */
export function restartSteps(
  steps: PlanBuilder,
  { root, project, existing, survey, inMaintenance }: VolumePlanInput,
) {
  const { name, record } = existing;
  const deployment = deploymentOf(root, name, project, record);
  const { folder } = deployment;
  const { images, running } = survey;
  const only = onlyRunningField(record);
  return {
    stop: () => {
      addHold(steps, { project, old: record, next: record, survey, nextSurvey: survey, inMaintenance });
      steps.add(record.master, 'stop the containers', {
        kind: 'stop',
        ...deployment,
        images,
        running,
        ...only,
      });
    },
    /**
     * `known`: the services that restart on unchanged data. `onStart`: adds steps before the health
     * check.
     */
    start: (known: KnownServiceImages = {}, onStart: () => void = () => undefined) => {
      if (isAppStopped(record)) return;
      steps.add(record.master, 'start the containers', {
        kind: 'start',
        ...deployment,
        newVolumes: [],
        inherits: true,
        ...only,
      });
      onStart();
      const sites = upstreamsOf(record);
      steps.add(record.master, 'wait until the containers are healthy', {
        kind: 'health',
        folder,
        project,
        sites,
        known,
        ...only,
      });
    },
  };
}

/**
 * Saves the volumes that are about to be replaced as safety snapshots. The next step may only
 * replace data whose snapshot is in the journal. Returns the step's ID as `from`, which is empty if
 * there is nothing to save, and the volumes that exist as `present`.
 */
export function addSafetySnapshots(
  steps: PlanBuilder,
  { existing, survey }: Pick<VolumePlanInput, 'existing' | 'survey'>,
  replaced: readonly string[],
  options: { label: string; project: string },
): { from: string; present: string[] } {
  const present = replaced.filter((volume) => survey.volumes.includes(volume));
  if (present.length === 0) return { from: '', present };
  const snapshot = { kind: 'snapshot', volumes: present, ...options } as const;
  return {
    from: steps.add(existing.record.master, 'take safety snapshots of the current data', snapshot),
    present,
  };
}

/**
 * Snapshots and replicates the new data. A failover, a move and a restore start from the newest
 * snapshot, which must not contain the replaced data.
 */
export function addFinalSnapshots(
  steps: PlanBuilder,
  { existing, live }: Pick<VolumePlanInput, 'existing'> & { live: readonly string[] },
  volumes: string[],
): void {
  const { master, slave } = existing.record;
  const from = steps.add(master, 'take a snapshot of each volume', { kind: 'keep', volumes });
  const replicated = volumes.filter((volume) => replicationIntervalMs(existing.record, volume) > 0);
  if (slave === null || !live.includes(slave) || replicated.length === 0) return;
  steps.add(master, `send the snapshots to ${slave}`, {
    kind: 'send',
    volumes: replicated,
    to: slave,
    rounds: 1,
    from,
  });
}
