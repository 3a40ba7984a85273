// A release without `whole_mounts` lets its containers write into its directory, where nothing is replicated.
import { lstat, realpath } from 'node:fs/promises';
import { posix } from 'node:path';
import { unescapeText } from '../app/definition/model-text.ts';
import { databaseOfCompanion } from '../app/settings/data/file-volumes.ts';
import { isWithinPath, normalizeMountPath } from '../app/settings/data/mount-paths.ts';
import { RELEASE_SETTINGS_FILE } from '../app/settings/settings.ts';
import { summaryOf } from '../app/settings/summary.ts';
import { runCommand } from '../lib/command.ts';
import { MINUTE_MS } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';
import { ifExists } from '../lib/files.ts';
import { readKeptMounts } from './compose/kept-mounts.ts';
import { PINNED_FILE, writableMounts } from './compose/pinned.ts';
import { ENV_FILE, readPinnedModel } from './compose/release-files.ts';
import { readReleaseSettings } from './compose/release-settings.ts';
import { dataFilesOf } from './data-file-links.ts';

const MAX_WRITTEN_PATHS = 10;

export const unprotectedWritesTexts = (app: string, paths: readonly string[]) => ({
  message: `${app} has written to ${paths.join(', ')} in its release directory. That data is not protected, and the app would continue without it.`,
  fix: `To replicate everything that it writes, deploy it once on its master, with \`covey up\` or \`covey app update ${app}\`. All nodes need version 0.6.0 for that.`,
});

export function unprotectedWritesError(app: string, paths: readonly string[]): CoveyError {
  const { message, fix: hint } = unprotectedWritesTexts(app, paths);
  return new CoveyError('refused', message, { reason: 'unprotected-writes', hint });
}

/**
 * Returns some of the files that a release's containers have written in its directory, as `--data` spells
 * them, or undefined if they cannot write there.
 * @param except further paths to ignore
 * @param exceptServices services whose mounts are ignored
 */
export async function findReleaseWrites(
  dir: string,
  except: readonly string[],
  signal: AbortSignal,
  exceptServices: readonly string[] = [],
): Promise<string[] | undefined> {
  const kept = await readKeptMounts(dir);
  const { path: project = '', paths: chosen = [] } = (await readReleaseSettings(dir))?.settings ?? {};
  const ignored = [
    ...except,
    ...chosen.flatMap(({ path, use }) => (use === 'release' ? [path] : [])),
    ...(summaryOf(await readPinnedModel(dir))?.disposablePaths ?? []).map(unescapeText),
  ].map((path) => posix.join(project, path));
  const found: string[][] = [];
  for (const each of new Set([dir, ...kept.values()])) {
    const pinned = await readPinnedModel(each);
    const mountsIt = (service: string) =>
      (kept.get(service) ?? dir) === each && !exceptServices.includes(service);
    const mounts = await mountsInside(each, writableMounts(pinned, mountsIt) ?? []);
    const searched = mounts.filter((mount) => !ignored.some((path) => isWithinPath(mount, path)));
    if (searched.length === 0) continue;
    // The master copies such a file into its volume (replaced-files.ts).
    const linked = dataFilesOf(pinned).flatMap(({ file, isLinked }) => (isLinked ? file : []));
    found.push(await findNewFiles(each, searched, [...ignored, ...linked, ENV_FILE, PINNED_FILE], signal));
  }
  const spelled = (path: string) => normalizeMountPath(posix.relative(`/${project}`, `/${path}`));
  return found.length === 0
    ? undefined
    : [...new Set(found.flat().map(spelled))].sort().slice(0, MAX_WRITTEN_PATHS);
}

/** Returns the sources that are inside a release, relative to it. */
async function mountsInside(dir: string, sources: readonly string[]): Promise<string[]> {
  const mounts = new Set<string>();
  for (const source of sources.map(unescapeText)) {
    const real = isWithinPath(source, dir) ? await ifExists(realpath(source)) : undefined;
    const relative = real && (posix.relative(await realpath(dir), real) || '.');
    if (relative && relative.split('/')[0] !== '..') mounts.add(relative);
  }
  return [...mounts];
}

/** Lists the regular files with content that were modified after the checkout. No link is followed. */
async function findNewFiles(
  dir: string,
  starts: readonly string[],
  ignored: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  // Both files are written after the checkout and before the start. The first is never written again.
  const hasSettings = await ifExists(lstat(posix.join(dir, RELEASE_SETTINGS_FILE)));
  const isNew = ['-type', 'f', '!', '-empty', '-newer', hasSettings ? RELEASE_SETTINGS_FILE : PINNED_FILE];
  const paths = starts.map((start) => `./${start}`);
  const args = [...paths, '-ignore_readdir_race', '-name', '.git', '-prune', '-o', ...isNew, '-print0'];
  // The status is 1 if the app removes a directory during the search.
  const options = { cwd: dir, signal, timeoutMs: 5 * MINUTE_MS, accept: [0, 1], label: 'find' };
  const { stdout, stderr } = await runCommand('find', args, options);
  const failure = stderr
    .split('\n')
    .find((line) => line !== '' && !line.endsWith('No such file or directory'));
  if (failure) throw new CoveyError('failed', `Cannot search ${dir} for changed files: ${failure}`);
  return stdout
    .split('\0')
    .filter((name) => name !== '')
    .map((name) => posix.normalize(name))
    .filter((path) => !ignored.some((each) => isWithinPath(databaseOfCompanion(path), each)));
}
