import { generatedVolumeKey, isFilesystemPath } from '../../app/settings/data/mount-paths.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { DeployInput } from './deploy-input.ts';
import { type NewDataVolume, newDataVolumes } from './volume-filling.ts';

/** Returns warnings about the data paths of an app with settings that start or stop being replicated. */
export function dataPathWarnings(input: DeployInput): Problem[] {
  return [
    ...newDataVolumes(input).flatMap((each) => [
      ...newVolumeWarnings(each),
      ...earlierDataWarnings(each, input),
    ]),
    ...lostProtectionWarnings(input),
  ];
}

function newVolumeWarnings({
  path: { path },
  volume: { name: volume, seed },
  copy,
}: NewDataVolume): Problem[] {
  if (copy) {
    const message = `The data of ${path} is copied into volume ${volume}. The app is stopped during the copy, and no longer uses the original afterwards.`;
    return [createWarning('volume-imported', { volume, message })];
  }
  if (seed !== undefined) {
    const message = `Volume ${volume} is new, and starts with the files that the source has in ${path}. Later deploys do not change it.`;
    return [createWarning('volume-seeded', { volume, message })];
  }
  if (!isFilesystemPath(path)) return [];
  const message = `${path} is outside the source, so its volume ${volume} starts empty.`;
  const fix = 'To start with its files, move the directory into the project and mount it from there.';
  return [createWarning('volume-starts-empty', { volume, message, fix })];
}

function earlierDataWarnings({ volume: { name: volume } }: NewDataVolume, input: DeployInput): Problem[] {
  const { identity, record, survey, target } = input;
  const snapshot = survey.replicas[volume]?.snapshot;
  // A rollback has its own warning.
  if (snapshot === undefined || target) return [];
  return [
    createWarning('volume-starts-empty', {
      volume,
      subject: snapshot,
      message: `${record.master} has snapshots of an earlier volume ${volume}. The app starts without that data.`,
      fix: `To get it back, run \`covey restore ${identity.name} --snapshot ${snapshot}\` afterwards.`,
    }),
  ];
}

function lostProtectionWarnings({ existing, identity, record, release }: DeployInput): Problem[] {
  const before = existing?.record.volumes ?? [];
  return (release.summary?.paths ?? []).flatMap(({ path, volume: current }) => {
    const names = [current, `${identity.project}_${generatedVolumeKey(path)}`];
    const volume = before.find((name) => names.includes(name) && !record.volumes.includes(name));
    if (volume === undefined) return [];
    const effect =
      volume === current
        ? 'It starts empty after a move or a failover'
        : 'The app no longer sees its current data';
    return createWarning('data-not-replicated', {
      volume,
      subject: path,
      message: `${path} was stored as data, and is no longer replicated or backed up. ${effect}. A snapshot of volume ${volume} stays.`,
      fix: `To undo this, run \`covey rollback ${identity.name}\`.`,
    });
  });
}
