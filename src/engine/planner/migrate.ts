import type { Common } from '../../app/definition/common-volumes.ts';
import { replicateEvery } from '../../app/definition/schedules.ts';
import { normaliseRepo } from '../../app/identity.ts';
import { deployFolder } from '../../app/record.ts';
import type { Release } from '../../app/release.ts';
import type { Existing } from '../../cluster/records.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { BEFORE_MIGRATE } from '../../volumes/snapshot-name.ts';
import { type Action, newSteps, type Plan, type Steps } from '../plan.ts';
import { writerWarnings } from './cutover.ts';
import { outdatedReplicaWarning, safetySnapshotWarning } from './restore.ts';
import { type OnMaster, putAside, releaseSteps } from './snapshot.ts';

/** The target, and where its data comes from. It is in maintenance meanwhile. */
export interface MigrateInput extends OnMaster {
  /** Id of the operation. */
  requestId: string;
  source: Existing;
  /** Of the target, as it runs. */
  release: Pick<Release, 'hasPostMigrateScript' | 'hasUpdateScript'>;
  common: Common;
  update: boolean;
  /** Names of the live members. */
  live: readonly string[];
}

/**
 * Puts what volumes of the source hold, which is only read, into those of the target. All has
 * arrived before the target stops, and what that has is put aside before it is replaced.
 */
export function planMigrate(input: MigrateInput): Plan {
  const { existing: target, source, common, requestId } = input;
  const { master } = target.record;
  const steps = newSteps(input.coordinator);
  const taken = takeData(steps, input);
  const maintenance = { kind: 'maintenance', operation: requestId } as const;
  if (!input.inMaintenance)
    steps.add(master, `turn on maintenance mode for ${target.name}`, { ...maintenance, on: true });
  const app = releaseSteps(steps, { ...input, inMaintenance: true });
  app.stop();
  putInPlace(steps, input, taken.from);
  const unlock = { kind: 'unlock', app: source.name } as const;
  steps.add(master, `release the lock on ${source.name}`, unlock);
  // A tenant's run in a container of the app, so that has to run.
  const isInside = Boolean(target.record.owner);
  if (!isInside) addScripts(steps, input);
  app.start({}, () => isInside && addScripts(steps, input));
  steps.seal('mark the migration as complete');
  if (!input.inMaintenance)
    steps.add(master, 'turn off maintenance mode', { ...maintenance, on: false }, 'end');
  steps.acknowledge();
  makeNewest(steps, input);
  if (taken.passing) {
    const drop = { kind: 'drop', snapshots: {}, from: taken.from } as const;
    steps.add(master, `remove the received snapshots of ${source.name}`, drop);
  }
  const warnings = [...warningsOf(input, common), ...writerWarnings(steps.list, input.survey)];
  return { app: target.name, operation: 'migrate', steps: steps.list, warnings };
}

/** One consistent set of the source's snapshots, brought to the target's master. */
function takeData(
  steps: Steps,
  { source, existing, common }: MigrateInput,
): { from: string; passing: boolean } {
  const { name } = source;
  const { master: at, slave } = source.record;
  const to = existing.record.master;
  const volumes = common.pairs.map((pair) => pair.source);
  const keep = { kind: 'keep', volumes } as const;
  const from = steps.add(at, `take a snapshot of each volume of ${name}`, keep, 'source', name);
  if (at === to) return { from, passing: false };
  // On the slave they are replicas like any other; nobody else would ever remove them.
  const passing = to !== slave;
  if (passing)
    steps.add(to, `prepare to receive the snapshots of ${name}`, { kind: 'expect', snapshots: {}, from });
  const send = { kind: 'send', volumes, to, rounds: 1, from, passing } as const;
  steps.add(at, `send the snapshots to ${to}`, send, 'source', name);
  return { from, passing };
}

function putInPlace(steps: Steps, input: MigrateInput, taken: string): void {
  const { existing, project, common } = input;
  const targets = common.pairs.map((pair) => pair.target);
  const aside = putAside(steps, input, targets, { label: BEFORE_MIGRATE, project });
  const volumes = Object.fromEntries(common.pairs.map(({ source, target }) => [target, source]));
  const of = { from: taken, volumes };
  const restore = { kind: 'restore', project, snapshots: {}, kept: {}, ...aside, of } as const;
  steps.add(existing.record.master, 'restore the volumes from the snapshots', restore);
}

/** What makes foreign data the target's own. */
function addScripts(steps: Steps, { root, project, existing, source, release, update }: MigrateInput): void {
  const { master, repo_url: repo, branch, owner } = existing.record;
  const own = ['-r', normaliseRepo(repo), '-b', branch];
  const whose = ['-R', normaliseRepo(source.record.repo_url), '-B', source.record.branch];
  const folder = deployFolder(root, existing.name, existing.record);
  const here = { folder, project };
  const run = (script: string, args: string[], which?: string) => {
    const about = { ...here, script, args };
    const onHost: Action = { kind: 'script', ...about, newVolumes: [], inherits: true };
    steps.add(master, `run ${script}`, owner ? { kind: 'inside', ...about } : onHost, which);
  };
  if (release.hasPostMigrateScript) run('post_migrate.sh', [...whose, ...own], 'post_migrate');
  if (update && release.hasUpdateScript) run('update.sh', own);
}

/** A takeover, a move and a restore begin with the newest: not with what was given up. */
function makeNewest(steps: Steps, { existing, common, live }: MigrateInput): void {
  const { master, slave } = existing.record;
  const volumes = common.pairs.map((pair) => pair.target);
  const from = steps.add(master, 'take a snapshot of each volume', { kind: 'keep', volumes });
  const sent = volumes.filter((volume) => replicateEvery(existing.record, volume) > 0);
  if (slave === null || !live.includes(slave) || sent.length === 0) return;
  steps.add(master, `send the snapshots to ${slave}`, {
    kind: 'send',
    volumes: sent,
    to: slave,
    rounds: 1,
    from,
  });
}

function warningsOf(
  { existing, source, survey, inMaintenance, live }: MigrateInput,
  common: Common,
): Problem[] {
  const { name, record } = existing;
  const { slave } = record;
  const aside = common.pairs.filter(({ target }) => survey.volumes.includes(target));
  const isAway = slave !== null && !live.includes(slave);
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
    ...(aside.length > 0 ? [safetySnapshotWarning(name, BEFORE_MIGRATE)] : []),
    ...(inMaintenance ? [staysOn] : []),
    ...(isAway ? [outdatedReplicaWarning(slave)] : []),
  ];
}
