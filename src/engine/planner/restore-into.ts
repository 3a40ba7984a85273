import { createPlanBuilder, type Plan } from '../plan.ts';
import { addFinalSnapshots } from './migrate.ts';
import { addDataReplacement, type RestoreInput, restoreWarnings } from './restore.ts';
import { restartSteps } from './snapshot.ts';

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
  const missing = choices.map(({ snapshot }) => snapshot).filter(({ name }) => !onMaster.includes(name));
  const snapshots = Object.fromEntries(missing.map(({ volume, name }) => [volume, name]));
  if (missing.length > 0) {
    steps.add(master, 'prepare to receive the snapshots', { kind: 'expect', snapshots, from: '' });
    const send = { kind: 'send', to: master, rounds: 1, passing: true } as const;
    steps.add(
      holder,
      `send the snapshots to ${master}`,
      { ...send, volumes: Object.keys(snapshots), snapshots },
      'source',
    );
  }
  const app = restartSteps(steps, input);
  app.stop();
  addDataReplacement(steps, input, input.project, choices);
  app.start();
  steps.seal('mark the restore as complete');
  addFinalSnapshots(
    steps,
    input,
    choices.map(({ volume }) => volume),
  );
  if (missing.length > 0)
    steps.add(master, 'remove the received snapshots', { kind: 'drop', snapshots, from: '' });
  return {
    app: existing.name,
    operation: 'restore',
    steps: steps.list,
    warnings: restoreWarnings(input, steps),
    restores: choices.map(({ snapshot }) => snapshot.name),
  };
}
