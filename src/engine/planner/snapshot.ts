import type { BackupWishes } from '../../app/definition/backup.ts';
import { upstreamsOf } from '../../app/definition/sites.ts';
import { deploymentOf } from '../../app/record.ts';
import type { Existing } from '../../cluster/records.ts';
import type { Known } from '../actions/health.ts';
import type { Survey } from '../actions/survey.ts';
import { newSteps, type Plan, type Steps } from '../plan.ts';
import { addHold, stopWarnings } from './cutover.ts';
import { runningOn } from './release-steps.ts';

/** What plans that leave an app's record as it is are made of. */
export interface OnMaster {
  coordinator: string;
  /** Root of all deployments. */
  root: string;
  project: string;
  existing: Existing;
  /** What the master holds of the app now. */
  survey: Survey;
  inMaintenance: boolean;
}

/**
 * Keeps snapshots of volumes on the master, all in one go, if asked with the app stopped; `to`: a
 * node that gets them too; `around`: commands of the app, which run where that does.
 */
export function planSnapshot(
  input: OnMaster & {
    volumes: readonly string[];
    stop: boolean;
    to?: string | undefined;
    around?: Pick<BackupWishes, 'before' | 'after'> | null | undefined;
  },
): Plan {
  const { existing, volumes, to, project } = input;
  const { before, after } = (input.survey.running && input.around) || {};
  const { name, record } = existing;
  const steps = newSteps(input.coordinator);
  const app = releaseSteps(steps, input);
  // An app that its operators have stopped stays so.
  const stops = input.stop && input.survey.running;
  if (stops) app.stop();
  const ends = after && { name: 'The post-backup command', ...after };
  if (before) {
    const first = { project, name: 'The pre-backup command', ...before, ...(ends && { ends }) };
    steps.add(record.master, 'run the pre-backup command', { kind: 'command', ...first }, 'before');
  }
  const from = steps.add(record.master, 'take a snapshot of each volume', {
    kind: 'keep',
    volumes: [...volumes],
  });
  if (ends)
    steps.add(record.master, 'run the post-backup command', { kind: 'command', project, ...ends }, 'after');
  if (to !== undefined)
    steps.add(record.master, `send the snapshots to ${to}`, {
      kind: 'send',
      volumes: [...volumes],
      to,
      rounds: 1,
      from,
    });
  if (stops) app.start(runningOn(input.survey));
  steps.seal('mark the operation as complete');
  const warnings = stopWarnings(steps.list, input.survey);
  return { app: name, operation: 'snapshot', steps: steps.list, warnings };
}

/** A writable copy of a volume on the app's master. */
export function planClone(
  about: Pick<OnMaster, 'coordinator' | 'existing'> & { volume: string; to: string },
): Plan {
  const { coordinator, existing, volume, to } = about;
  const steps = newSteps(coordinator);
  steps.add(existing.record.master, `copy volume ${volume} to ${to}`, { kind: 'clone', volume, to });
  steps.seal('mark the operation as complete');
  return { app: existing.name, operation: 'clone', steps: steps.list, warnings: [] };
}

/** Stops the release that runs, and starts the same one again. */
export function releaseSteps(steps: Steps, { root, project, existing, survey, inMaintenance }: OnMaster) {
  const { name, record } = existing;
  const here = deploymentOf(root, name, project, record);
  const { folder } = here;
  const { images, running } = survey;
  return {
    stop: () => {
      addHold(steps, { project, old: record, next: record, survey, nextSurvey: survey, inMaintenance });
      steps.add(record.master, 'stop the containers', { kind: 'stop', ...here, images, running });
    },
    /** `known`: what is to come up on the data that it had. `onStart`: adds what runs then. */
    start: (known: Known = {}, onStart: () => void = () => undefined) => {
      steps.add(record.master, 'start the containers', {
        kind: 'start',
        ...here,
        newVolumes: [],
        inherits: true,
      });
      onStart();
      const sites = upstreamsOf(record);
      steps.add(record.master, 'wait until the containers are healthy', {
        kind: 'health',
        folder,
        project,
        sites,
        known,
      });
    },
  };
}

/**
 * Puts aside what volumes hold that are to be replaced: the next step may replace only what the
 * journal knows to be kept. `from`: the step, empty where there is nothing; `present`: those of the
 * volumes that are there.
 */
export function putAside(
  steps: Steps,
  { existing, survey }: Pick<OnMaster, 'existing' | 'survey'>,
  replaced: readonly string[],
  about: { label: string; project: string },
): { from: string; present: string[] } {
  const present = replaced.filter((volume) => survey.volumes.includes(volume));
  if (present.length === 0) return { from: '', present };
  const snapshot = { kind: 'snapshot', volumes: present, ...about } as const;
  return {
    from: steps.add(existing.record.master, 'take safety snapshots of the current data', snapshot),
    present,
  };
}
