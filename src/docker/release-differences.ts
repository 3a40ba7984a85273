import { lstat, realpath } from 'node:fs/promises';
import { posix } from 'node:path';
import { isWithinPath } from '../app/settings/data/mount-paths.ts';
import { RELEASE_SETTINGS_FILE } from '../app/settings/settings.ts';
import {
  RELEASE_MANIFEST_FILE,
  UPLOAD_MANIFEST_FILE,
  uploadManifestSchema,
} from '../app/settings/upload-manifest.ts';
import { listCommittedEntries } from '../git/committed-files.ts';
import { runCommand } from '../lib/command.ts';
import { MINUTE_MS } from '../lib/durations.ts';
import { ifExists, readIfExists } from '../lib/files.ts';
import { PINNED_FILE } from './compose/pinned.ts';
import { ENV_FILE } from './compose/release-files.ts';

/** Compares the sources of two releases. All paths are relative to a release, which is `.` itself. */
export interface SourceDifferences {
  /** Returns whether anything at or below a path differs in its content, mode or owner. */
  hasChanged(path: string): Promise<boolean>;
  /** Returns whether the new source has no content at or below a path, except for placeholders. */
  isEmpty(path: string): boolean;
}

/**
 * Reads the commits and manifests of two release directories, but none of their files.
 * @param dataPaths paths that are stored in volumes. Only the first upload contains them.
 */
export async function compareSources(
  dirs: { next: string; running: string },
  dataPaths: readonly string[],
  signal: AbortSignal,
): Promise<SourceDifferences> {
  const [next, running] = await Promise.all([
    readSource(dirs.next, signal),
    readSource(dirs.running, signal),
  ]);
  const paths = new Set([...next.states.keys(), ...running.states.keys()]);
  const differing = [...paths]
    .filter((path) => next.states.get(path) !== running.states.get(path))
    .filter((path) => path !== UPLOAD_MANIFEST_FILE && !dataPaths.some((data) => isWithinPath(path, data)));
  // A submodule or a link is a single entry, which may be above the mounted path.
  const isEntryAbove = (entry: string, path: string) =>
    (next.entries.has(entry) || running.entries.has(entry)) && isWithinPath(path, entry);
  const differsAt = (path: string) =>
    differing.some((entry) => isWithinPath(entry, path) || isEntryAbove(entry, path));
  return {
    async hasChanged(path) {
      if (differsAt(path)) return true;
      // Docker follows a link in the source of a mount.
      const target = await ifExists(realpath(posix.join(dirs.next, path)));
      return target !== undefined && differsAt(posix.relative(await realpath(dirs.next), target) || '.');
    },
    isEmpty: (path) =>
      ![...next.entries].some(
        ([entry, { size }]) =>
          (isWithinPath(entry, path) || isWithinPath(path, entry)) &&
          size !== 0 &&
          !posix.basename(entry).startsWith('.git'),
      ),
  };
}

/** Returns the entries of a release's commit, and a text for each path that changes with its state. */
async function readSource(dir: string, signal: AbortSignal) {
  const entries = await listCommittedEntries(dir, signal);
  const states = new Map([...entries].map(([path, { id, mode }]) => [path, `${mode} ${id}`]));
  const text = await readIfExists(posix.join(dir, RELEASE_MANIFEST_FILE));
  const manifest = text === undefined ? undefined : uploadManifestSchema.parse(JSON.parse(text));
  const root = manifest?.root ? [{ ...manifest.root, path: '.' }] : [];
  for (const { path, mode, uid, gid } of [...root, ...(manifest?.entries ?? [])])
    states.set(path, `${states.get(path)} ${mode} ${uid} ${gid}`);
  return { entries, states };
}

/** Returns whether a container has created or modified anything at or below a path of a release. */
export async function hasBeenWrittenTo(dir: string, path: string, signal: AbortSignal): Promise<boolean> {
  if ((await ifExists(lstat(posix.join(dir, path)))) === undefined) return false;
  const ownFiles = ['.git', ENV_FILE, PINNED_FILE].flatMap((name) => ['-path', `./${name}`, '-prune', '-o']);
  const start = path === '.' ? path : `./${path}`;
  const isNew = ['-type', 'f,s', '-newer', RELEASE_SETTINGS_FILE];
  const args = [start, '-ignore_readdir_race', ...ownFiles, ...isNew, '-print', '-quit'];
  // The status is 1 if the app removes a directory during the search, which is a write too.
  const options = { cwd: dir, signal, timeoutMs: 5 * MINUTE_MS, accept: [0, 1], label: 'find' };
  const { stdout, exitCode } = await runCommand('find', args, options);
  return stdout !== '' || exitCode !== 0;
}
