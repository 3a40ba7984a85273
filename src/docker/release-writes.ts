import { createHash } from 'node:crypto';
import { constants, lstat, readFile, realpath } from 'node:fs/promises';
import { posix } from 'node:path';
import { unescapeText } from '../app/definition/model-text.ts';
import {
  createProtectablePathFinder,
  isWithinPath,
  MAX_WRITTEN_PATHS,
  type ReleaseWrites,
} from '../app/release-writes.ts';
import {
  DISPOSABLE_DIRECTORIES,
  DISPOSABLE_FILES,
  isInDisposableDirectory,
} from '../app/settings/data/disposable.ts';
import { databaseOfCompanion } from '../app/settings/data/file-volumes.ts';
import { ancestorsOf } from '../app/settings/data/inner-data.ts';
import { normalizeMountPath } from '../app/settings/data/mount-paths.ts';
import { RELEASE_SETTINGS_FILE } from '../app/settings/settings.ts';
import { summaryOf } from '../app/settings/summary.ts';
import { type CommittedEntry, listCommittedEntries } from '../git/committed-files.ts';
import { runCommand } from '../lib/command.ts';
import { MINUTE_MS } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';
import { ifExists } from '../lib/files.ts';
import { readKeptMounts } from './compose/kept-mounts.ts';
import { PINNED_FILE, writableMounts } from './compose/pinned.ts';
import { ENV_FILE, readPinnedModel, VALUES_LINK } from './compose/release-files.ts';
import { readReleaseSettings } from './compose/release-settings.ts';
import { dataFilesOf } from './data-file-links.ts';

const FIND_TIMEOUT_MS = 5 * MINUTE_MS;

/** A larger file with a new modification time counts as changed, so that no scan has to read it. */
const MAX_COMPARED_BYTES = 4 * 1024 ** 2;

const COVEY_FILES = [ENV_FILE, PINNED_FILE, VALUES_LINK];

interface FoundFile {
  /** Relative to the release directory. */
  path: string;
  size: number;
  modifiedMs: number;
}

/**
 * Returns the files that a release's containers have added or changed in its directory, or undefined
 * if they cannot write there. Empty and disposable files do not count. Nothing is read but the
 * directories, unless a file has changed since the checkout.
 * @param except further paths to ignore, as `--data` spells them
 * @param exceptServices services whose mounts are ignored
 */
export async function findReleaseWrites(
  dir: string,
  except: readonly string[],
  signal: AbortSignal,
  exceptServices: readonly string[] = [],
): Promise<ReleaseWrites | undefined> {
  const kept = await readKeptMounts(dir);
  const chosen = (await readReleaseSettings(dir))?.settings.paths ?? [];
  const ignored = [
    ...except,
    ...chosen.flatMap(({ path, use }) => (use === 'release' ? [path] : [])),
    ...(summaryOf(await readPinnedModel(dir))?.disposablePaths ?? []).map(unescapeText),
  ];
  const found: ReleaseWrites[] = [];
  for (const each of new Set([dir, ...kept.values()])) {
    const mountsIt = (service: string) =>
      (kept.get(service) ?? dir) === each && !exceptServices.includes(service);
    const writes = await findWritesIn(each, { ignored, mountsIt }, signal);
    if (writes) found.push(writes);
  }
  if (found.length === 0) return undefined;
  const paths = [...new Set(found.flatMap((each) => each.paths))].sort().slice(0, MAX_WRITTEN_PATHS);
  return { paths, replaced: paths.filter((path) => found.some(({ replaced }) => replaced.includes(path))) };
}

/** Searches one directory, in the mounts of the services that `mountsIt` selects. */
async function findWritesIn(
  dir: string,
  search: { ignored: readonly string[]; mountsIt: (service: string) => boolean },
  signal: AbortSignal,
): Promise<ReleaseWrites | undefined> {
  const pinned = await readPinnedModel(dir);
  const mounts = await writableMountsIn(dir, writableMounts(pinned, search.mountsIt) ?? []);
  if (mounts.length === 0) return undefined;
  const project = (await readReleaseSettings(dir))?.settings.path ?? '';
  const ignored = search.ignored.map((path) => posix.join(project, path));
  const linked = dataFilesOf(pinned).filter(({ isLinked }) => isLinked);
  // Both files are written after the checkout and before the start. The first is never written again.
  const checkedOut =
    (await ifExists(lstat(posix.join(dir, RELEASE_SETTINGS_FILE)))) ??
    (await lstat(posix.join(dir, PINNED_FILE)));
  const changed = await findFiles(dir, { starts: mounts, ignored, sinceMs: checkedOut.mtimeMs }, signal);
  // The master copies such a file into its volume (replaced-files.ts). Its journals still count.
  const found = changed.filter(
    ({ path }) => !linked.some(({ file, isMounted }) => file === path && !isMounted),
  );
  if (found.length === 0) return { paths: [], replaced: [] };

  const committed = await listCommittedEntries(dir, signal);
  const projectDirectories = [...ancestorsOf(project), project];
  const written = new Map<string, boolean>();
  for (const mount of mounts) {
    const pathToProtect = createProtectablePathFinder({
      committed: [...committed.keys()],
      projectDirectories,
      mount,
    });
    for (const file of found.filter(({ path }) => isWithinPath(path, mount))) {
      const stored = linked.find((each) => each.file === databaseOfCompanion(file.path));
      const path = stored?.file ?? pathToProtect(file.path);
      // `--data` finds a path through the mount that contains it.
      const spelled = normalizeMountPath(
        `${posix.relative(`/${project}`, `/${mount}`) || '.'}/${posix.relative(`/${mount}`, `/${path}`)}`,
      );
      if (written.size < MAX_WRITTEN_PATHS && !written.has(spelled))
        if (await hasChanged(dir, file, committed, checkedOut.mtimeMs))
          written.set(spelled, stored !== undefined);
    }
  }
  const paths = [...written.keys()].sort();
  return { paths, replaced: paths.filter((path) => written.get(path)) };
}

/** Whether a directory of `.written` has a file that is not disposable. `ignored` is relative to it. */
export async function hasSavedData(
  dir: string,
  ignored: readonly string[],
  signal: AbortSignal,
): Promise<boolean> {
  return (await findFiles(dir, { starts: ['.'], ignored, sinceMs: 0 }, signal)).length > 0;
}

/** Returns the outermost writable mounts inside a release, relative to it. */
async function writableMountsIn(dir: string, sources: readonly string[]): Promise<string[]> {
  const mounts = new Set<string>();
  for (const source of sources) {
    const isInRelease = !posix.relative(dir, unescapeText(source)).startsWith('../');
    const real = isInRelease ? await ifExists(realpath(unescapeText(source))) : undefined;
    const relative = real && (posix.relative(await realpath(dir), real) || '.');
    if (relative && relative.split('/')[0] !== '..') mounts.add(relative);
  }
  return [...mounts].filter(
    (mount) => ![...mounts].some((other) => other !== mount && isWithinPath(mount, other)),
  );
}

/** Lists the regular files with content whose inode has changed since a time. No link is followed. */
async function findFiles(
  dir: string,
  { starts, ignored, sinceMs }: { starts: readonly string[]; ignored: readonly string[]; sinceMs: number },
  signal: AbortSignal,
): Promise<FoundFile[]> {
  const isIgnored = (path: string) =>
    COVEY_FILES.includes(path) ||
    ignored.some((each) => isWithinPath(path, each) || each === databaseOfCompanion(path));
  const searched = starts.filter((start) => !isIgnored(start));
  if (searched.length === 0) return [];
  const namedAnyOf = (names: readonly string[]) => [
    '(',
    ...names.flatMap((name) => ['-o', '-name', name]).slice(1),
    ')',
  ];
  const args = [
    ...searched.map((start) => `./${start}`),
    '-ignore_readdir_race',
    ...['-type', 'd', ...namedAnyOf(DISPOSABLE_DIRECTORIES), '-prune', '-o'],
    ...['-type', 'f', '!', ...namedAnyOf(DISPOSABLE_FILES), '!', '-empty'],
    ...['-newerct', `@${(sinceMs / 1_000).toFixed(3)}`, '-printf', String.raw`%s %T@ %p\0`],
  ];
  // The status is 1 if the app removes a directory during the search.
  const options = { cwd: dir, signal, timeoutMs: FIND_TIMEOUT_MS, accept: [0, 1], label: 'find' };
  const { stdout, stderr } = await runCommand('find', args, options);
  const failure = stderr
    .split('\n')
    .find((line) => line !== '' && !line.endsWith('No such file or directory'));
  if (failure) throw new CoveyError('failed', `Cannot search ${dir} for changed files: ${failure}`);
  return stdout.split('\0').flatMap((line) => {
    const [, size, seconds, name] = /^(\d+) (\S+) (.+)$/s.exec(line) ?? [];
    const path = name && posix.normalize(name);
    return path && !isIgnored(path) && !isInDisposableDirectory(path)
      ? { path, size: Number(size), modifiedMs: Number(seconds) * 1_000 }
      : [];
  });
}

/** Entrypoints run `chown -R` and rewrite files with the same content. Neither is a change. */
async function hasChanged(
  dir: string,
  { path, size, modifiedMs }: FoundFile,
  committed: ReadonlyMap<string, CommittedEntry>,
  checkedOutMs: number,
): Promise<boolean> {
  const entry = committed.get(path);
  const isInSubmodule = ancestorsOf(path).some((each) => committed.has(each));
  if (entry === undefined && !isInSubmodule) return true;
  if (modifiedMs <= checkedOutMs) return false;
  if (entry?.size !== size || size > MAX_COMPARED_BYTES) return true;
  const content = await ifExists(
    readFile(posix.join(dir, path), { flag: constants.O_NOFOLLOW | constants.O_NONBLOCK }),
  );
  const hash = createHash(entry.id.length === 40 ? 'sha1' : 'sha256');
  return (
    content !== undefined &&
    hash.update(`blob ${content.length}\0`).update(content).digest('hex') !== entry.id
  );
}
