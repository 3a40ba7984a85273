import { posix } from 'node:path';
import { mountedReleaseOf } from '../../app/changes/mounted-release.ts';
import { type CommonVolumes, commonVolumes } from '../../app/definition/common-volumes.ts';
import { deployDirectory } from '../../app/record.ts';
import { isSystemPath } from '../../app/settings/data/classify.ts';
import {
  generatedVolumeKey,
  isFilesystemPath,
  isHostPath,
  parseServiceMount,
  subpathOf,
} from '../../app/settings/data/mount-paths.ts';
import { codeVolumesOf, EMPTY_SEED, partOf, volumeKeyOf } from '../../app/settings/data/whole-mounts.ts';
import type { SummaryPath } from '../../app/settings/summary.ts';
import { retainedImageName } from '../../docker/images/image-name.ts';
import { CoveyError } from '../../lib/errors.ts';
import { CODE_PART } from '../../lib/volume-parts.ts';
import type { CopyAction } from '../actions/copy-mounts.ts';
import type { FilledVolume } from '../actions/filled-volumes.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import type { PlanBuilder } from '../plan.ts';
import type { StopFirstInput } from './deploy-input.ts';
import { extendedVolumesOf, volumeMergesOf } from './volume-merging.ts';

type CopySource = Pick<CopyAction['volumes'][number], 'from' | 'image' | 'inContainer'>;

/** A replicated volume of an app with settings that this deploy creates. */
export interface NewDataVolume {
  path: SummaryPath;
  volume: FilledVolume;
  /** Set if the running release has the data in another place. */
  copy: CopySource | undefined;
}

type RunningMount = NonNullable<NodeSurvey['mounted']>[number]['mounts'][number] & {
  container: string;
  service: string;
  imageId: string;
};

/** Returns the volumes that the deploy copies from another app, and those that it cannot copy. */
export function copiedVolumesOf({ copyOf, release, record }: StopFirstInput): CommonVolumes | undefined {
  // A kept rehearsal gets all the data that a deploy would get, even if a label says it is not migrable.
  const unlabeled = release.volumes.map((volume) => ({ ...volume, labels: {} }));
  return copyOf && commonVolumes(copyOf.release, record.trial?.rehearsal ? { volumes: unlabeled } : release);
}

/** Returns the volumes that neither exist on the master nor get their data from a snapshot or a node. */
export function newDataVolumes(input: StopFirstInput): NewDataVolume[] {
  const { existing, record, release, survey, data, protectedVolumes = [] } = input;
  const restored = data.from === 'snapshots' ? data.choices.map(({ volume }) => volume) : [];
  // A failover also restores the volumes that the app shares with others.
  const shared = data.from === 'replicas' ? protectedVolumes : [];
  const copied = copiedVolumesOf(input)?.pairs.map(({ target }) => target) ?? [];
  const taken = [...survey.volumes, ...restored, ...copied, ...shared, ...(existing?.record.volumes ?? [])];
  const paths = release.summary?.paths ?? [];
  const merges = volumeMergesOf(input);
  return paths.flatMap((path) => {
    const { volume: name, source } = path;
    const [code] = codeVolumesOf([path]).map((root) => ({ path: root.path, source: root.source }));
    // Only the outermost path of a volume fills it.
    if (path.part !== undefined && code === undefined) return [];
    // An import fills the volumes with the data of the old host.
    const seed = record.importing ? undefined : (source ?? seedOf(input, path));
    if (name === undefined || !record.volumes.includes(name) || taken.includes(name)) return [];
    const volume = {
      name,
      copyOnWrite: !release.volumes.find(({ full }) => full === name)?.noCopyOnWrite,
      nested: paths.flatMap(
        (other) =>
          (!code &&
            other.volume &&
            other.volume !== name &&
            !other.file &&
            subpathOf(path.path, other.path)) ||
          [],
      ),
      ...(seed !== undefined && { seed }),
      ...(path.file && { file: path.file }),
      ...(code && { code }),
    };
    // The running release may have only some of the paths inside it.
    const hasParts =
      merges.some(({ to }) => to.volume === name) || (code && writesInside(input, code.source));
    const copy = findCopySource(input, path) ?? (hasParts ? {} : undefined);
    return [{ path, volume, copy: record.importing ? undefined : copy }];
  });
}

/** Whether the running release can write to a path of its directory that is inside `source`. */
function writesInside({ survey, oldSurvey = survey, releaseDir }: StopFirstInput, source: string): boolean {
  return (oldSurvey.mounted ?? [])
    .flatMap(({ mounts }) => mounts)
    .some((mount) => {
      const release = mountedReleaseOf({ mounts: [mount] }, releaseDir);
      const path = release && mount.writable && subpathOf(posix.join(release, source), mount.source);
      return path && !path.startsWith('.git/');
    });
}

/** Returns undefined for a plain or anonymous volume, which gets its files and its owner from the image. */
function seedOf(input: StopFirstInput, { path, seed, volume }: SummaryPath): string | undefined {
  const replacesOtherStorage = volume === generatedName(input, path) && !parseServiceMount(path);
  return seed ?? (replacesOtherStorage ? EMPTY_SEED : undefined);
}

/** Returns the mount in which the running release has the data of a path, if it has any. */
function findCopySource(input: StopFirstInput, path: SummaryPath): CopySource | undefined {
  const mounts = ((input.oldSurvey ?? input.survey).mounted ?? []).flatMap(
    ({ name: container, service, imageId, mounts: all }) =>
      all.map((mount): RunningMount => ({ ...mount, container, service, imageId })),
  );
  // A tenant can write to no bind mount. One with data belongs to a container that someone else has
  // started with the same project name.
  const readable = mounts.filter(({ type }) => type === 'volume' || !input.record.owner);
  const candidates = [...directorySources(input, path, readable), ...replacedVolumes(input, path, readable)];
  const [closest] = candidates.sort((one, other) => other.depth - one.depth);
  if (closest === undefined) return undefined;
  const { type, source, imageId, container, target, part = '' } = closest.mount;
  return {
    from: { type, source, subpath: closest.subpath },
    image: retainedImageName(input.identity.project, imageId),
    ...(path.file && {
      inContainer: {
        name: container,
        path: posix.join(target, posix.relative(`/${part}`, `/${closest.subpath}`)),
      },
    }),
  };
}

interface Candidate {
  mount: RunningMount;
  subpath: string;
  /** The mount that is closest to the path has the highest. */
  depth: number;
}

const generatedName = ({ identity }: StopFirstInput, path: string) =>
  `${identity.project}_${generatedVolumeKey(path)}`;

/** Finds a directory in a bind mount, or in the volume of a directory that contains it. */
function directorySources(
  input: StopFirstInput,
  { path, file }: SummaryPath,
  mounts: readonly RunningMount[],
): Candidate[] {
  const { existing, record, root, identity } = input;
  if (existing === undefined || !isFilesystemPath(path)) return [];
  const running = deployDirectory(root, identity.name, existing.record);
  const isBindOf = ({ source, writable }: RunningMount, directory: string) => {
    if (directory.startsWith('~')) return directory !== '~' && source.endsWith(directory.slice(1));
    if (isHostPath(directory)) return source === directory;
    // A container that a deploy has kept mounts the directory of an earlier release.
    const release = mountedReleaseOf({ mounts: [{ source }] }, running) ?? running;
    // The new source replaces the files that the previous release could only read.
    return writable && source === posix.join(release, record.settings?.path ?? '', directory);
  };
  const names = path.split('/');
  return names.flatMap((_, index) => {
    const directory = names.slice(0, index + 1).join('/');
    if (directory === '' || (directory !== path && isSystemPath(directory))) return [];
    const subpath = names.slice(index + 1).join('/');
    const code = { path: directory, isCode: true };
    return mounts.flatMap((mount): Candidate[] => {
      if (mount.type === 'bind') return isBindOf(mount, directory) ? [{ mount, subpath, depth: index }] : [];
      const isCode = mount.source === `${identity.project}_${volumeKeyOf(code)}`;
      if (!isCode && mount.source !== generatedName(input, directory)) return [];
      const inVolume = isCode ? partOf(path, code) : subpath;
      // A data file is read through the container.
      return file && mount.part && mount.part !== inVolume && subpathOf(mount.part, inVolume) === undefined
        ? []
        : [{ mount, subpath: inVolume, depth: index }];
    });
  });
}

/**
 * Finds the volume that a service had at the same target. A volume that the compose file renames is
 * not copied, because that is how a user starts with an empty one.
 */
function replacedVolumes(
  input: StopFirstInput,
  path: SummaryPath,
  mounts: readonly RunningMount[],
): Candidate[] {
  const isConverted = !isFilesystemPath(path.path) && path.volume === generatedName(input, path.path);
  return (path.protection === 'code' ? [] : path.mounts).flatMap((name) => {
    const at = parseServiceMount(name);
    return mounts
      .filter(
        ({ type, service, target }) => type === 'volume' && service === at?.service && target === at.target,
      )
      .filter(
        ({ isAnonymous, source }) => isAnonymous || isConverted || source === generatedName(input, name),
      )
      .map((mount) => ({ mount, subpath: '', depth: path.path.split('/').length - 1 }));
  });
}

/** Returns the paths whose volumes get data of the running release, which has to stop for that. */
export function copiedPathsOf(input: StopFirstInput): string[] {
  const extended = extendedVolumesOf(input);
  const roots = input.release.summary?.paths ?? [];
  return [
    ...newDataVolumes(input).flatMap(({ path, copy }) => (copy ? path.path : [])),
    ...extended.flatMap((volume) => roots.find((each) => each.volume === volume)?.path ?? []),
  ];
}

/** Returns the dropped volumes whose whole content the deploy copies into others. */
export function absorbedVolumesOf(input: StopFirstInput): string[] {
  const switched = newDataVolumes(input).flatMap(({ volume, copy }) => {
    const { type, source = '', subpath } = copy?.from ?? {};
    // The same path is now data instead of code, or the reverse.
    return type === 'volume' && subpath === (volume.code ? '' : CODE_PART) ? source : [];
  });
  return [...switched, ...volumeMergesOf(input).map(({ from }) => from.volume)];
}

/** @throws CoveyError `refused` if a deploy both moves the app and has to copy data on its old master */
export function assertCopiesStayOnNode(input: StopFirstInput): void {
  const from = input.existing?.record.master;
  const copied = copiedPathsOf(input);
  if (from === input.record.master || copied.length === 0) return;
  throw new CoveyError(
    'refused',
    `${input.identity.name} cannot move yet: the data of ${copied.join(', ')} on ${from} has to be copied into a volume first.`,
    { hint: `Deploy this release on ${from}. Then move the app.` },
  );
}

/** Returns the new volumes that are filled from the source. */
export function volumesToSeed(input: StopFirstInput): (FilledVolume & { seed: string })[] {
  return newDataVolumes(input).flatMap(({ volume, copy }) =>
    copy || volume.seed === undefined ? [] : [{ ...volume, seed: volume.seed }],
  );
}

/** Adds the step that fills new volumes from the source. The previous release may still be running. */
export function addSeed(steps: PlanBuilder, input: StopFirstInput): void {
  const { releaseDir, record } = input;
  const volumes = volumesToSeed(input);
  if (volumes.length === 0) return;
  const action = { kind: 'seed', folder: releaseDir, volumes, isTenant: Boolean(record.owner) } as const;
  steps.add(record.master, 'fill the new volumes from the source', action);
}

/**
 * Adds the step that copies the previous release's data into new volumes. The app must be stopped by
 * then. The step is also needed without a copy, because its undo brings back anonymous volumes.
 */
export function addMountCopy(steps: PlanBuilder, input: StopFirstInput): void {
  const { releaseDir, identity, record, survey, existing, root } = input;
  const merges = volumeMergesOf(input);
  const { project } = identity;
  // A copy from outside the source has no seed, so that its files keep their owners.
  const volumes = newDataVolumes(input).flatMap(({ path, volume, copy }) =>
    copy ? [{ ...volume, ...copy, seed: path.seed }] : [],
  );
  const anonymous = (survey.mounted ?? []).flatMap(({ imageId, mounts, ...container }) => {
    const own = mounts
      .filter(({ isAnonymous }) => isAnonymous)
      .map(({ source: name, target }) => ({ name, target }));
    return own.length === 0
      ? []
      : [{ ...container, image: retainedImageName(project, imageId), volumes: own }];
  });
  const copiesData = volumes.length > 0 || merges.length > 0;
  if (!copiesData && anonymous.length === 0) return;
  const title = copiesData ? 'copy the data into its new volumes' : 'record the anonymous volumes';
  steps.add(record.master, title, {
    kind: 'copy',
    folder: releaseDir,
    project,
    volumes,
    anonymous,
    ...(existing &&
      volumes.some(({ code }) => code) && { before: deployDirectory(root, identity.name, existing.record) }),
    ...(merges.length > 0 && { merges }),
    isTenant: Boolean(record.owner),
  });
}
