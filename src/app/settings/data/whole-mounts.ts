// Everything that a service can write through a mount of the project is in a replicated volume. The outermost
// such mount has the volume, and the paths inside it are parts of that volume.
import { posix } from 'node:path';
import { CODE_PART } from '../../../lib/volume-parts.ts';
import type { SummaryPath } from '../summary.ts';
import type { BindUse } from './bind-use.ts';
import type { BoundPath } from './bound-paths.ts';
import { isDatabaseServerTarget } from './classify.ts';
import { type DataDraft, isWrittenBy, runsOnSeveralNodes } from './draft.ts';
import { mountsThrough } from './file-volumes.ts';
import { generatedVolumeKey, subpathOf } from './mount-paths.ts';

/** The path that a volume stores, with everything inside it. */
export interface VolumeRoot {
  path: string;
  /** True if deploys update its files. */
  isCode: boolean;
}

export type DecidedPath = BoundPath & BindUse & { root?: VolumeRoot | undefined };

/** A volume with code has another structure than one with data, so the same path gives it another key. */
export const volumeKeyOf = ({ path, isCode }: VolumeRoot): string =>
  generatedVolumeKey(isCode ? `code:${path}` : path);

/** Returns where a path is in the volume of a root that is or contains it. */
export const partOf = (path: string, root: VolumeRoot): string =>
  [root.isCode && CODE_PART, subpathOf(root.path, path)].filter(Boolean).join('/');

/**
 * Returns the root whose volume stores a path. It is undefined if the path stays in the release or on the
 * node, is a cache, or is a data file with a volume of its own.
 * @param parents the mounted directories that contain the path, the outermost first
 */
export function findVolumeRoot(
  draft: DataDraft,
  bound: DecidedPath,
  parents: readonly DecidedPath[],
): VolumeRoot | undefined {
  const { path, use, kind, mounts } = bound;
  const { settings, owner } = draft.context;
  // A container could replace a part with a link while Docker mounts it, which a tenant must not be able to.
  if (!settings.whole_mounts || owner || mounts.some(({ service }) => runsOnSeveralNodes(service))) return;
  const parent = parents.at(-1);
  const code = parent?.use === 'release' ? parent.root : undefined;
  if (bound.file) {
    if (mounts.length === 0) return parent?.root;
    return isShownByParents(draft, bound, parents) ? code : undefined;
  }
  if (use === 'data') {
    // The conversion of a database needs a whole volume, and no program moves files into such a directory.
    const isServer = bound.targets.some(isDatabaseServerTarget);
    return (isServer ? undefined : parent?.root) ?? { path, isCode: false };
  }
  const disposable = draft.choices.pathsWithUse('release');
  if (use !== 'release' || [...parents, bound].some((each) => disposable.includes(each.path))) return;
  const isWritten = isWrittenBy(bound.deciding) && (kind === 'file' || kind === 'directory');
  return code ?? (isWritten ? { path, isCode: true } : undefined);
}

/** Whether each mount of a file only repeats what the mount of a directory around it shows. */
function isShownByParents(draft: DataDraft, file: BoundPath, parents: readonly BoundPath[]): boolean {
  const shown = parents.flatMap((parent) => mountsThrough(draft, parent, { ...file, mounts: [] }));
  return file.mounts.every(({ service, target, mount }) =>
    shown.some(
      (each) =>
        each.service === service && each.target === target && (mount.read_only || !each.mount.read_only),
    ),
  );
}

/** A volume that stores code. */
export interface CodeVolume {
  volume: string;
  /** The root as the settings spell it, and relative to the release directory. */
  path: string;
  source: string;
}

export const codeVolumesOf = (paths: readonly SummaryPath[]): CodeVolume[] =>
  paths.flatMap(({ path, volume, part, source }) =>
    volume && source !== undefined && part === CODE_PART ? [{ volume, path, source }] : [],
  );

/** Whether the path is data in the volume of a directory around it. */
export const isDataPart = <Path extends SummaryPath>(
  path: Path,
): path is Path & { volume: string; part: string } =>
  path.protection === 'replicated' && path.volume !== undefined && path.part !== undefined;

/** Returns the part of a volume with code that would contain a path, if the app has such a volume. */
export function findCodePart(project: string, path: string, volumes: readonly string[]) {
  for (let root = posix.dirname(path); ; root = posix.dirname(root)) {
    const volume = `${project}_${volumeKeyOf({ path: root, isCode: true })}`;
    if (volumes.includes(volume)) return { volume, part: partOf(path, { path: root, isCode: true }) };
    if (root === posix.dirname(root)) return undefined;
  }
}

/** No source has this directory. Like any missing seed, it yields an empty one that the service's user owns. */
export const EMPTY_SEED = '.git/covey-empty';
