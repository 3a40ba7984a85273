import type { CommonVolumes } from '../../app/definition/common-volumes.ts';
import { normaliseRepo } from '../../app/identity.ts';
import { type AppRecord, deployDirectory, type NamedRecord } from '../../app/record.ts';
import type { Release } from '../../app/release.ts';
import { assertNotImporting, assertScriptCanRun, staysStoppedWarnings } from '../../app/stopped.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { BEFORE_MIGRATE_LABEL } from '../../volumes/snapshot-name.ts';
import { type Action, createPlanBuilder, type Plan, type PlanBuilder } from '../plan.ts';
import { volumeInUseWarnings } from './cutover.ts';
import { addHaltAfterScripts, type ReleaseScript } from './release-steps.ts';
import { outdatedReplicaWarning, safetySnapshotWarning } from './restore.ts';
import { addFinalSnapshots, addSafetySnapshots, restartSteps, type VolumePlanInput } from './snapshot.ts';

/** The target app and the source of its new data. The target is in maintenance during a migrate. */
export interface MigrateInput extends VolumePlanInput {
  /** The ID of the operation. */
  requestId: string;
  source: ExistingRecord;
  /** The target's running release. */
  release: Pick<Release, 'hasPostMigrateScript' | 'hasUpdateScript'>;
  common: CommonVolumes;
  update: boolean;
  /** Names of the live members. */
  live: readonly string[];
}

/**
 * Plans to copy the source's volumes into the target's. The source is only read. All data arrives
 * before the target stops, and the target's data is saved as safety snapshots before it is
 * replaced.
 */
export function planMigrate(input: MigrateInput): Plan {
  const { existing: target, source, common, requestId } = input;
  const { master } = target.record;
  assertNotImporting(source, 'copy the data of');
  assertNotImporting(target, 'replace the data of');
  const scripts = scriptsOf(input);
  for (const { script } of scripts) assertScriptCanRun(target, script);
  const steps = createPlanBuilder(input.coordinator);
  const copied = common.pairs.map((pair) => pair.source);
  const transfer = addSourceTransfer(steps, { source, volumes: copied, to: master });
  const maintenance = { kind: 'maintenance', operation: requestId } as const;
  if (!input.inMaintenance)
    steps.add(master, `turn on maintenance mode for ${target.name}`, { ...maintenance, on: true });
  const app = restartSteps(steps, { ...input, inMaintenance: true });
  app.stop();
  addDataReplacement(steps, input, transfer.from);
  const unlock = { kind: 'unlock', app: source.name } as const;
  steps.add(master, `release the lock on ${source.name}`, unlock);
  // A tenant's scripts run in one of the app's containers, so the app must be started first.
  const runsInContainer = Boolean(target.record.owner);
  if (!runsInContainer && scripts.length > 0) {
    addScripts(steps, input);
    addHaltAfterScripts(steps, input.project, target.record);
  }
  app.start({}, () => runsInContainer && addScripts(steps, input));
  steps.seal('mark the migration as complete');
  if (!input.inMaintenance)
    steps.add(master, 'turn off maintenance mode', { ...maintenance, on: false }, 'end');
  steps.acknowledge();
  const replaced = common.pairs.map((pair) => pair.target);
  addFinalSnapshots(steps, input, replaced);
  if (transfer.passing) {
    const drop = { kind: 'drop', snapshots: {}, from: transfer.from } as const;
    steps.add(master, `remove the received snapshots of ${source.name}`, drop);
  }
  const warnings = [
    ...staysStoppedWarnings(target),
    ...migrateWarnings(input, common),
    ...volumeInUseWarnings(steps.list, input.survey),
  ];
  return { app: target.name, operation: 'migrate', steps: steps.list, warnings };
}

/**
 * Adds the steps that take one consistent set of the source's snapshots and send it to the target's
 * master. `passing` means that the received snapshots are temporary.
 */
export function addSourceTransfer(
  steps: PlanBuilder,
  { source, volumes, to }: { source: NamedRecord; volumes: string[]; to: string },
): { from: string; passing: boolean } {
  const { name } = source;
  const { master: sourceMaster, slave } = source.record;
  const keep = { kind: 'keep', volumes } as const;
  const from = steps.add(sourceMaster, `take a snapshot of each volume of ${name}`, keep, 'source', name);
  if (sourceMaster === to) return { from, passing: false };
  // On the source's slave, they are ordinary replicas. On any other node, nothing else would remove
  // them.
  const passing = to !== slave;
  if (passing)
    steps.add(to, `prepare to receive the snapshots of ${name}`, { kind: 'expect', snapshots: {}, from });
  const send = { kind: 'send', volumes, to, rounds: 1, from, passing } as const;
  steps.add(sourceMaster, `send the snapshots to ${to}`, send, 'source', name);
  return { from, passing };
}

function addDataReplacement(steps: PlanBuilder, input: MigrateInput, snapshotStep: string): void {
  const { existing, project, common } = input;
  const targets = common.pairs.map((pair) => pair.target);
  const safety = addSafetySnapshots(steps, input, targets, { label: BEFORE_MIGRATE_LABEL, project });
  const volumes = Object.fromEntries(common.pairs.map(({ source, target }) => [target, source]));
  const of = { from: snapshotStep, volumes };
  const restore = { kind: 'restore', project, snapshots: {}, kept: {}, ...safety, of } as const;
  steps.add(existing.record.master, 'restore the volumes from the snapshots', restore);
}

const scriptArgsOf = ({ repo_url: repo, branch }: AppRecord): string[] => [
  '-r',
  normaliseRepo(repo),
  '-b',
  branch,
];

/** Returns the script that adapts the data of `source` to `target`. */
export const postMigrateScriptOf = (source: AppRecord, target: AppRecord): ReleaseScript => ({
  script: 'post_migrate.sh',
  args: ['-R', normaliseRepo(source.repo_url), '-B', source.branch, ...scriptArgsOf(target)],
  suffix: 'post_migrate',
});

/** Returns the scripts that adapt the copied data to the target. */
function scriptsOf({ existing: { record }, source, release, update }: MigrateInput): ReleaseScript[] {
  return [
    ...(release.hasPostMigrateScript ? [postMigrateScriptOf(source.record, record)] : []),
    ...(update && release.hasUpdateScript ? [{ script: 'update.sh', args: scriptArgsOf(record) }] : []),
  ];
}

function addScripts(steps: PlanBuilder, input: MigrateInput): void {
  const { root, project, existing } = input;
  const { master, owner } = existing.record;
  const directory = deployDirectory(root, existing.name, existing.record);
  const deployment = { folder: directory, project };
  for (const { script, args, suffix } of scriptsOf(input)) {
    const scriptFields = { ...deployment, script, args };
    const onHost: Action = { kind: 'script', ...scriptFields, newVolumes: [], inherits: true };
    steps.add(master, `run ${script}`, owner ? { kind: 'inside', ...scriptFields } : onHost, suffix);
  }
}

function migrateWarnings(
  { existing, source, survey, inMaintenance, live }: MigrateInput,
  common: CommonVolumes,
): Problem[] {
  const { name, record } = existing;
  const { slave } = record;
  const existingPairs = common.pairs.filter(({ target }) => survey.volumes.includes(target));
  const isSlaveDown = slave !== null && !live.includes(slave);
  const skipped = (volume: string, effect: string) =>
    createWarning('volume-skipped', { volume, message: `Volume ${volume} ${effect}.` });
  const staysOn = createWarning('maintenance-stays-on', {
    message: `${name} is already in maintenance mode, and stays in it afterwards.`,
  });
  return [
    ...common.pairs.map((pair) =>
      createWarning('volume-replaced', {
        volume: pair.target,
        subject: pair.source,
        message: `Volume ${pair.target} is replaced with a copy of volume ${pair.source}.`,
      }),
    ),
    ...common.nonmigrable.map((volume) => skipped(volume, 'keeps its data: it is labeled as not migrable')),
    ...common.missing.map((volume) =>
      skipped(volume, `keeps its data: ${source.name} has no replicated volume of that name`),
    ),
    ...common.unwanted.map((volume) =>
      skipped(volume, `is not copied: ${name} has no replicated volume of that name`),
    ),
    ...(existingPairs.length > 0
      ? [
          safetySnapshotWarning(
            name,
            existingPairs.map(({ target }) => target),
            BEFORE_MIGRATE_LABEL,
          ),
        ]
      : []),
    ...(inMaintenance ? [staysOn] : []),
    ...(isSlaveDown ? [outdatedReplicaWarning(slave)] : []),
  ];
}
