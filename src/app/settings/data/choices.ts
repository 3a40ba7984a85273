import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { DataFileFormat, PathSetting, PathUse } from '../settings.ts';
import { normalizeMountPath, parseServiceMount, serviceMountName } from './mount-paths.ts';

/** The uses that the settings and `x-covey` give to paths. It records which of them are applied. */
export interface PathChoices {
  /** Returns the setting for a path in its canonical spelling, and marks it as applied. */
  take(path: string): PathSetting | undefined;
  /** Whether a path is set to be part of the release. Only such a setting is marked as applied. */
  takeIfReleased(path: string): boolean;
  /** Returns the paths that are set to be data or a cache, without marking them. */
  volumePaths(): string[];
  /** Keeps a path as data in later releases. `use` is an answer that is stored as the user's. */
  remember(path: string, use?: PathUse): void;
  /** Treats a path that has no setting as data. */
  infer(path: string): void;
  /** Keeps a path as a data file in later releases, even if the source no longer contains it. */
  rememberFile(path: string, format: DataFileFormat): void;
  /** Returns the format of a path that an earlier release has stored as a data file. */
  fileFormatOf(path: string): DataFileFormat | undefined;
  /** Returns the paths that have one of these uses, without marking them. */
  pathsWithUse(...uses: PathUse[]): string[];
  /** Returns the value of `paths` for the settings of this release. */
  resolved(): PathSetting[];
  unusedWarnings(): Problem[];
}

/**
 * A stored choice takes precedence over `x-covey`, and that over a use that was only inferred.
 * @param keys the named volumes and the configs. `data` refers to `./data` unless it is one of them.
 */
export function createPathChoices(
  settings: readonly PathSetting[],
  declared: readonly PathSetting[],
  keys: readonly string[],
): PathChoices {
  const canonical = ({ path, ...rest }: PathSetting): PathSetting => {
    const mount = parseServiceMount(path);
    if (mount) return { path: serviceMountName(mount.service, mount.target), ...rest };
    return { path: keys.includes(path) ? path : normalizeMountPath(path), ...rest };
  };
  // A copy of a declared setting is not stored, or it would override a later edit of `x-covey`.
  const isDeclared = ({ path, use }: PathSetting) =>
    declared.some((each) => each.path === path && each.use === use);
  const inferred = settings.filter((each) => each.inferred);
  const chosen = settings.filter((each) => !each.inferred && !isDeclared(each));
  const byPath = (all: readonly PathSetting[]) => new Map(all.map((each) => [canonical(each).path, each]));
  const effective = byPath([...inferred, ...declared, ...chosen]);
  const stored = byPath([...inferred, ...chosen]);
  const applied = new Set<string>();
  const pathsWithUse = (...uses: PathUse[]) =>
    [...effective].flatMap(([path, { use }]) => (uses.includes(use) ? [path] : []));

  return {
    take(path) {
      applied.add(path);
      return effective.get(path);
    },
    takeIfReleased(path) {
      const isReleased = effective.get(path)?.use === 'release';
      if (isReleased) applied.add(path);
      return isReleased;
    },
    volumePaths: () => pathsWithUse('data', 'cache'),
    pathsWithUse,
    infer(path) {
      if (!effective.has(path)) effective.set(path, { path, use: 'data', inferred: true });
    },
    rememberFile(path, file) {
      stored.set(path, { ...(stored.get(path) ?? { path, use: 'data', inferred: true }), file });
    },
    fileFormatOf: (path) => settings.find((each) => each.file && canonical(each).path === path)?.file,
    remember(path, use) {
      if (!stored.has(path)) stored.set(path, use ? { path, use } : { path, use: 'data', inferred: true });
    },
    resolved: () =>
      [...stored]
        .filter(([path, { use }]) => (effective.get(path)?.use ?? use) === use)
        // An unused choice keeps its spelling, because it may be meant for a volume that is added later.
        .map(([path, setting]) => (applied.has(path) ? { ...setting, path } : setting))
        .sort((one, other) => (one.path < other.path ? -1 : 1)),
    unusedWarnings: () =>
      [...effective]
        .filter(([path, setting]) => !applied.has(path) && !setting.inferred)
        .map(([, { path, use }]) =>
          createWarning('setting-unused', {
            subject: path,
            message: `${path} is set to \`${use}\`, but no service mounts it, so the setting has no effect.`,
            fix: 'Name a path as the compose file spells it, a named volume, or SERVICE:/PATH for an anonymous volume.',
          }),
        ),
  };
}
