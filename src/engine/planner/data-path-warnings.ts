import { generatedVolumeKey, isFilesystemPath } from '../../app/settings/data/mount-paths.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { DeployInput } from './deploy-input.ts';
import { absorbedVolumesOf, type NewDataVolume, newDataVolumes } from './volume-filling.ts';

/** Returns warnings about the data that an app with settings starts or stops replicating, or loses. */
export function dataPathWarnings(input: DeployInput): Problem[] {
  // An import fills the new volumes afterwards.
  const newVolumes = input.record.importing ? [] : newDataVolumes(input);
  return [
    ...newVolumes.flatMap(newVolumeWarnings),
    ...lostProtectionWarnings(input),
    ...unprotectedDataWarnings(input),
  ];
}

function newVolumeWarnings({
  path: { path, seed, seedIsEmpty },
  volume: { name: volume, code },
  copy,
}: NewDataVolume): Problem[] {
  if (copy) {
    const message = `The data of ${path} is copied into volume ${volume}. The app is stopped during the copy, and no longer uses the original afterwards.`;
    return [createWarning('volume-imported', { volume, message })];
  }
  if (seedIsEmpty || code) return [];
  if (seed !== undefined) {
    const message = `Volume ${volume} is new, and starts with the files that the source has in ${path}. Later deploys do not change it.`;
    return [createWarning('volume-seeded', { volume, message })];
  }
  if (!isFilesystemPath(path)) return [];
  const message = `${path} is outside the source, so its volume ${volume} starts empty.`;
  const fix = 'To start with its files, move the directory into the project and mount it from there.';
  return [createWarning('volume-starts-empty', { volume, message, fix })];
}

function lostProtectionWarnings(input: DeployInput): Problem[] {
  const { existing, identity, record, release } = input;
  const absorbed = absorbedVolumesOf(input);
  const before = (existing?.record.volumes ?? []).filter((volume) => !absorbed.includes(volume));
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

/** Names the unprotected files and directories that this deploy replaces or leaves on the old master. */
function unprotectedDataWarnings({ existing, record, release }: DeployInput): Problem[] {
  if (existing === undefined) return [];
  const { master: from } = existing.record;
  // Volumes have warnings of their own.
  const paths = (release.summary?.paths ?? []).filter(
    ({ path, unprotected }) => unprotected && isFilesystemPath(path),
  );
  return paths.flatMap(({ path, protection }) => {
    if (protection === 'release')
      return createWarning('release-directory-writable', {
        subject: path,
        message: `The path ${path} is part of the release, so it is replaced by the copy in the source. The app no longer sees what it has written there.`,
        fix: 'To keep the data, store it in a directory of its own, and mount that directory.',
      });
    if (from === record.master) return [];
    return createWarning('volume-not-moved', {
      node: from,
      subject: path,
      message: `${path} is not replicated: its data stays on ${from}, and the app uses that path on ${record.master} instead.`,
    });
  });
}
