import { additionalNodes, perNodeVolumesOn } from '../../app/definition/balanced.ts';
import type { AppRecord, NamedRecord } from '../../app/record.ts';
import type { PastRelease } from '../../app/releases.ts';
import { formatAge } from '../../lib/durations.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { createWarning, hasReason, readWarnings } from '../../lib/warnings.ts';
import { BEFORE_ROLLBACK_LABEL } from '../../volumes/snapshot-name.ts';
import type { DeployInput } from './deploy-input.ts';
import { arrivingVolumes } from './release-data.ts';
import { droppedVolumes } from './release-steps.ts';
import { outdatedReplicaWarnings, volumeRestoredWarning } from './restore.ts';
import { rollbackRangeText } from './rollback-text.ts';
import { formatVolumeList, type SnapshotChoice } from './snapshot-choice.ts';
import { absorbedVolumesOf } from './volume-filling.ts';

/** Returns warnings about the data and the redundancy that a deploy loses or lacks. */
export function deployPlanWarnings(input: DeployInput): Problem[] {
  const { existing, record, live, target } = input;
  const { slave } = record;
  const old = existing?.record;
  const leftBehind = old && !target ? volumesLeftBehind(input, old) : [];
  // `volumeLossWarnings` has a more specific warning for the volumes that this move leaves behind.
  const isReplaced = (warning: Problem) =>
    hasReason(warning, 'data-not-replicated') && leftBehind.includes(warning.volume ?? '');
  return [
    ...(old && input.data.from === 'replicas' ? takeoverWarnings(input, old) : []),
    ...(old && target ? rollbackWarnings(input, old, target) : []),
    ...(old && !target ? volumeLossWarnings(input, old, leftBehind) : []),
    ...(old ? slaveChangeWarnings({ name: input.identity.name, record }, old, live) : []),
    ...imageWarnings(input),
    ...readWarnings(input.release).filter((warning) => !isReplaced(warning)),
    ...(slave && !live.includes(slave) ? [slaveDownWarning(slave)] : []),
  ];
}

/** Returns warnings if the app loses its slave, or if its former slave cannot be cleaned up. */
export function slaveChangeWarnings(
  { name, record }: NamedRecord,
  { slave: former }: AppRecord,
  live: readonly string[],
): Problem[] {
  if (former === null || former === record.slave) return [];
  return [
    ...(record.slave ? [] : [slaveRemovedWarning(former, record)]),
    ...(former === record.master || live.includes(former) ? [] : [notCleanedWarning(former, name)]),
  ];
}

export const notCleanedWarning = (node: string, app: string): Problem =>
  createWarning('node-not-cleaned', {
    node,
    message: `${node} is down, so the containers and data of ${app} are not removed from it now.`,
  });

const slaveDownWarning = (node: string): Problem =>
  createWarning('slave-down', {
    node,
    message: `The replica ${node} is down, so it does not receive this release now.`,
  });

/** The user may only have forgotten to name the slave. */
function slaveRemovedWarning(former: string, { master, volumes, protection_goal: goal }: AppRecord): Problem {
  const loss =
    volumes.length > 0
      ? `there is no second copy of ${formatVolumeList(volumes)}`
      : 'the app cannot fail over';
  return createWarning('slave-removed', {
    node: former,
    message: `The app no longer has a replica (it was ${former}), so ${loss}.`,
    fix: goal?.replica
      ? 'covey creates a new replica as soon as another node can store it.'
      : `To keep a replica, deploy with \`--replica ${former === master ? 'NODE' : former}\`.`,
  });
}

/** Warns if the release may not run with the same images as before, or not on every node. */
function imageWarnings({
  record,
  live,
  additionalSurveys,
  target,
  images,
  insecure,
}: DeployInput): Problem[] {
  const { master, slave } = record;
  const isRebuilt = images ? images.areLost : target !== undefined;
  const others = [slave, ...additionalNodes(record).filter((node) => node in additionalSurveys)];
  const isSpread = others.some((node) => node !== null && node !== master && live.includes(node));
  const rebuilt = createWarning('images-rebuilt', {
    node: master,
    message: `${master} is missing images of the ${target ? 'target' : 'running'} release, and no other node can send them. They are built again and may differ.`,
  });
  const notShared = createWarning('images-not-shared', {
    message:
      'The peers have no certificates, so they cannot send images to each other. Each node builds or pulls its own, and they may differ.',
  });
  return [
    ...(isRebuilt && (target || !insecure) ? [rebuilt] : []),
    ...(insecure && (isSpread || (isRebuilt && !target)) ? [notShared] : []),
  ];
}

/** Returns the volumes that do not move to the new master, except for caches. */
function volumesLeftBehind({ record, oldSurvey, release, data }: DeployInput, old: AppRecord): string[] {
  const others =
    data.from === 'replicas'
      ? release.volumes.filter((volume) => !volume.replicated).map((volume) => volume.full)
      : (oldSurvey?.volumes ?? []).filter((volume) => !old.volumes.includes(volume));
  const staying = perNodeVolumesOn(old.master, record);
  const caches = record.outside?.caches ?? [];
  return others.filter((volume) => !staying.includes(volume) && !caches.includes(volume));
}

function volumeLossWarnings(input: DeployInput, old: AppRecord, leftBehind: readonly string[]): Problem[] {
  const { record, writes } = input;
  const harmless = [...absorbedVolumesOf(input), ...(writes?.unwritten ?? [])];
  return [
    ...droppedVolumes(record, old)
      .filter((volume) => !harmless.includes(volume))
      .map((volume) => volumeRemovedWarning(volume, 'is no longer declared')),
    ...leftBehind.map((volume) =>
      createWarning('volume-not-moved', {
        node: old.master,
        volume,
        message: `Volume ${volume} is not replicated: it is removed from ${old.master}, and starts empty on ${record.master}.`,
      }),
    ),
  ];
}

const volumeRemovedWarning = (volume: string, cause: string): Problem =>
  createWarning('volume-removed', {
    volume,
    message: `Volume ${volume} ${cause}, so it is removed. A snapshot of it stays.`,
  });

/** Reports the age of each replica, and what happens to the old master's data. */
function takeoverWarnings(input: DeployInput, old: AppRecord): Problem[] {
  const { record, survey, now } = input;
  const { master } = record;
  const warnings = arrivingVolumes(input).flatMap((volume) => {
    const replica = survey.replicas[volume];
    if (!replica) return [];
    return createWarning('failover-data-loss', {
      node: master,
      volume,
      subject: replica.snapshot,
      message: `The newest copy of volume ${volume} on ${master} is ${formatAge(now - replica.at)} (${replica.snapshot}). The app loses all later writes.`,
    });
  });
  if (old.slave && old.slave !== master) {
    const newer = `The app's replica is ${old.slave}, which may have newer data than ${master}.`;
    const message = input.live.includes(old.slave)
      ? newer
      : `${newer} If ${old.master} can still reach ${old.slave}, the app is running there. Power off ${old.master} first.`;
    warnings.push(createWarning('failover-other-replica', { node: old.slave, message }));
  }
  const message = `${old.master} is down. When it returns, its copy of the app is stopped, and its data is saved as a snapshot that \`covey status\` lists.`;
  return [...warnings, createWarning('failover-old-master', { node: old.master, message })];
}

/** Names both releases of a rollback, and what happens to each volume. */
function rollbackWarnings(input: DeployInput, old: AppRecord, target: PastRelease): Problem[] {
  const { identity, record, data, survey, live } = input;
  const choices = data.from === 'snapshots' ? data.choices : [];
  const others = record.volumes.filter((volume) => !choices.some((choice) => choice.volume === volume));
  const staying = others.filter((volume) => survey.volumes.includes(volume));
  const empty = others.filter((volume) => !survey.volumes.includes(volume));
  const codeOnly = `covey rollback ${shellQuote(identity.name)} --to ${shellQuote(target.record.deploy_id ?? '')} --code-only`;
  const allSkipped = createWarning('volume-skipped', {
    message: 'The data is not rolled back, so the older release must be able to read it.',
  });
  const skipped = (volume: string) =>
    createWarning('volume-skipped', {
      volume,
      message: `Volume ${volume} is not rolled back with the release: it keeps its current data.`,
    });
  return [
    createWarning('release-rolled-back', {
      subject: target.record.deploy_id ?? '',
      message: `${identity.name} is rolled back ${rollbackRangeText(old, target, input.releases)}.`,
      ...(choices.length > 0 &&
        old.commit === target.record.commit && {
          fix: `Both releases have the same code. To keep the current data, run \`${codeOnly}\` instead.`,
        }),
    }),
    ...choices.map((choice) => volumeRolledBackWarning(choice, input)),
    ...(data.from === 'volumes' ? [allSkipped] : staying.map(skipped)),
    ...empty.map((volume) => startsEmptyWarning(volume, input, target)),
    ...droppedVolumes(record, old).map((volume) =>
      volumeRemovedWarning(volume, 'is not declared by the target release'),
    ),
    ...outdatedReplicaWarnings({ record, choices, live }),
  ];
}

function startsEmptyWarning(
  volume: string,
  { data, identity }: DeployInput,
  { ended }: PastRelease,
): Problem {
  const snapshot = data.from === 'volumes' ? ended?.snapshots[volume] : undefined;
  return createWarning('volume-starts-empty', {
    volume,
    message: `Volume ${volume} does not exist, so the release starts with an empty one.`,
    ...(snapshot !== undefined && {
      fix: `To get its data back, run \`covey snapshot restore ${identity.name} --snapshot ${snapshot}\` afterwards.`,
    }),
  });
}

function volumeRolledBackWarning(choice: SnapshotChoice, { identity, survey, now }: DeployInput): Problem {
  const warning = volumeRestoredWarning(choice, now);
  if (!survey.volumes.includes(choice.volume)) return warning;
  const { at } = choice.snapshot;
  const lost = at === null ? 'its current data' : `the writes since ${new Date(at / 1000).toISOString()}`;
  return {
    ...warning,
    message: `${warning.message} The app loses ${lost}.`,
    fix: `The current data is saved in safety snapshots named VOLUME@TIME@+${BEFORE_ROLLBACK_LABEL}. To get it back, run \`covey rollback ${identity.name}\` again.`,
  };
}
