import { createPlanBuilder, type Plan } from '../plan.ts';
import {
  addDataReplacement,
  addFetchedSnapshotRemoval,
  addSnapshotFetch,
  type RestoreInput,
  replacedVolumesOf,
  restoreWarnings,
} from './restore.ts';
import { addFinalSnapshots, restartSteps } from './snapshot.ts';

interface RestoreIntoInput extends RestoreInput {
  /** The node that has the snapshots. Each choice names the volume that its snapshot replaces. */
  holder: string;
  /** The snapshots of the other app that the master already has. */
  onMaster: readonly string[];
}

/**
 * Plans to restore an app's volumes from the snapshots of another app. All data arrives before the
 * app stops, and the master retains no snapshot that was sent only for this restore.
 */
export function planRestoreInto(input: RestoreIntoInput): Plan {
  const { existing, choices, holder, onMaster } = input;
  const { master } = existing.record;
  const steps = createPlanBuilder(input.coordinator);
  const located = choices.map((each) => (onMaster.includes(each.snapshot.name) ? each : { ...each, holder }));
  const fetched = addSnapshotFetch(steps, master, located);
  const app = restartSteps(steps, input);
  app.stop();
  addDataReplacement(steps, input, input.project, choices);
  app.start();
  steps.seal('mark the restore as complete');
  addFinalSnapshots(steps, input, replacedVolumesOf(input, choices));
  addFetchedSnapshotRemoval(steps, master, fetched);
  return {
    app: existing.name,
    operation: 'restore',
    steps: steps.list,
    warnings: restoreWarnings(input, steps),
    restores: choices.map(({ snapshot }) => snapshot.name),
  };
}
