import { lstat, readFile } from 'node:fs/promises';
import { join, posix, relative } from 'node:path';
import type { ProjectModel } from '../../app/compose/model.ts';
import { parseDeployDate } from '../../app/record.ts';
import { isDataFile, isPlaceholderFile } from '../../app/settings/data/classify.ts';
import { parseServiceMount } from '../../app/settings/data/mount-paths.ts';
import type { SummaryPath } from '../../app/settings/summary.ts';
import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import type { FileEntry__Output as FileEntry } from '../../generated/covey/v1/FileEntry.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { sanitizeText } from '../output.ts';
import type { CliSession } from '../session.ts';
import { listReadable } from './live-data.ts';
import { queryGit } from './query-git.ts';
import { type RemotePath, readRemotePath } from './remote-files.ts';

/** A local directory or file whose data is in a volume, which no upload changes. */
export interface DirectoryInVolume {
  /** Relative to the root of the source. */
  directory: string;
  volume: string;
  /** Set if it is only this path of the volume. */
  part?: string;
  /** Each mount of the volume, as `SERVICE:/PATH`. */
  mounts: readonly string[];
  /** Set if `directory` is a data file, which the volume contains under its name. */
  file?: SummaryPath['file'];
}

/** These limits keep the comparison short, because it runs in every deploy. */
const MAX_REMOTE_READS = 60;
const MAX_COMPARED_BYTES = 256 * 1024;
const MAX_CHANGES = 100;
const MAX_LISTED_CHANGES = 10;

/** Files that a local run of the app writes. Copying one would damage the app's own. */
const RUNTIME_FILE = /[.](log|pid|lock|sock)$|-(wal|shm|journal)$/;

/** Entries that mark a directory as that of a database server. */
const DATABASE_MARKER =
  /^(PG_VERSION|ibdata1|aria_log_control|WiredTiger|appendonlydir|CURRENT|[.]minio[.]sys)$/;

/**
 * Returns a note for each path with local changes that its volume does not have, with the commands
 * that copy them.
 */
export async function describeLocalDataChanges(
  session: CliSession,
  {
    app: { name: app, deployDate },
    root,
    config,
  }: { app: Pick<App, 'name' | 'deployDate'>; root: string; config: ProjectModel | undefined },
  directories: readonly DirectoryInVolume[],
): Promise<string[]> {
  const notes: string[] = [];
  for (const { directory, volume, part = '', mounts, file } of directories) {
    const places = mounts.flatMap((mount) => parseServiceMount(mount) ?? []);
    const base = file ? posix.dirname(part) : part;
    const read = (path: string) =>
      readRemotePath(session, { app, volume, path: posix.join('/', base, path).slice(1) });
    const local = {
      directory: join(root, file ? posix.dirname(directory) : directory),
      only: file && posix.basename(directory),
      deployedAt: parseDeployDate(deployDate) ?? 0,
      signal: session.signal,
    };
    const changes = await findLocalChanges(local, read).catch((thrown) => {
      const { code, message } = asCoveyError(thrown);
      if (code === 'cancelled') throw thrown;
      // A deploy token may not read volumes.
      if (code === 'denied') return [];
      notes.push(`Cannot compare ./${directory} with the app's volume, which has that data. ${message}`);
      return [];
    });
    if (changes.length === 0) continue;
    const title = `Local changes in ./${directory} are not uploaded: the app's volume has that data.`;
    const place = places.find((each) => isWritable(config, each));
    if (place === undefined) {
      notes.push(`${title} To be able to copy them, mount it without \`:ro\`.`);
      continue;
    }
    const localPathOf = (path: string) =>
      relative('', join(local.directory, path)).replace(/^(?!\.\.\/)/, './');
    const commands = changes.slice(0, MAX_LISTED_CHANGES).map((path) => {
      const target = file ? place.target : posix.join(place.target, posix.dirname(path), '/');
      const command = `covey cp ${shellQuote(localPathOf(path))} ${shellQuote(`${app}:${place.service}:${target}`)}`;
      return `  \`${file?.format === 'sqlite' ? `covey stop ${app} && ${command} && covey start ${app}` : command}\``;
    });
    const more = changes.length - commands.length;
    notes.push(
      `${title} ${file ? "To replace the app's file, with everything that the app has written to it" : 'To copy them'}, run:`,
      ...commands,
      ...(more > 0 ? [`At least ${more} more paths have changed.`] : []),
    );
    if (file?.format !== 'sqlite')
      notes.push(
        `If ${place.service} reads files only when it starts, then run \`covey restart ${app} ${place.service}\`.`,
      );
  }
  return notes.map(sanitizeText);
}

function isWritable(
  config: ProjectModel | undefined,
  { service, target }: { service: string; target: string },
): boolean {
  const mounts = config?.services[service]?.volumes ?? [];
  return !mounts.some((mount) => mount.read_only && posix.relative(`${mount.target}`, target) === '');
}

/**
 * Returns the paths in a directory that were edited or added after the volume got them. A seed and
 * `covey cp` keep modification times, so a file that only the app has changed is newer in the volume.
 * Databases are skipped, because their files cannot be copied into a running app.
 * @param options.only the name of a data file. It is then the only file that is compared.
 */
async function findLocalChanges(
  {
    directory,
    only,
    deployedAt,
    signal,
  }: { directory: string; only: string | undefined; deployedAt: number; signal: AbortSignal },
  readRemote: (path: string) => Promise<RemotePath | undefined>,
): Promise<string[]> {
  const changes: string[] = [];
  let reads = 0;
  const read = (path: string) => {
    reads += 1;
    return readRemote(path);
  };

  async function isEditedAfter(path: string, time: number): Promise<boolean> {
    if (Math.floor((await lstat(join(directory, path))).mtimeMs) <= time) return false;
    // A fresh clone has new times, but an unmodified file is only as new as its last commit.
    const git = (...args: string[]) => queryGit(directory, [...args, '--', `:(literal)${path}`], signal);
    const committed = Number(await git('log', '-1', '--format=%ct'));
    return committed === 0 || (committed + 1) * 1_000 > time || (await git('status', '--porcelain')) !== '';
  }

  async function hasChanged(path: string, remote: FileEntry): Promise<boolean> {
    const { size, mtimeMs } = await lstat(join(directory, path));
    if (size === remote.size && Math.floor(mtimeMs) === remote.modifiedAt) return false;
    if (!(await isEditedAfter(path, Math.min(remote.modifiedAt, deployedAt)))) return false;
    if (size !== remote.size) return true;
    // An edit rarely changes the size of a database.
    if (size > MAX_COMPARED_BYTES || reads >= MAX_REMOTE_READS) return only !== undefined;
    return !(await read(path))?.content.equals(await readFile(join(directory, path)));
  }

  const pending = [{ path: '', modifiedAt: deployedAt }];
  for (const { path, modifiedAt } of pending) {
    // A directory that only a container's user can read is not one that the user edits.
    const entries = (await listReadable(join(directory, path))).filter(({ name }) => name === (only ?? name));
    const names = entries.map(({ name }) => name);
    if (names.length === 0 || reads >= MAX_REMOTE_READS || names.some((name) => DATABASE_MARKER.test(name)))
      continue;
    const remote = new Map((await read(path))?.entries.map((entry) => [entry.name, entry]));
    for (const entry of entries) {
      const child = posix.join(path, entry.name);
      const known = remote.get(entry.name);
      if (changes.length >= MAX_CHANGES) return changes.sort();
      if ((only === undefined && isIgnored(child)) || !(entry.isFile() || entry.isDirectory())) continue;
      if (known === undefined) {
        // An older file was uploaded, and the app has deleted it.
        if (await isEditedAfter(child, Math.min(modifiedAt, deployedAt))) changes.push(child);
      } else if (entry.isDirectory()) {
        if (known.kind === 'FOLDER') pending.push({ path: child, modifiedAt: known.modifiedAt });
      } else if (known.kind === 'FILE' && (await hasChanged(child, known))) changes.push(child);
    }
  }
  return changes.sort();
}

const isIgnored = (path: string): boolean =>
  isPlaceholderFile(posix.basename(path)) ||
  posix.basename(path) === '.git' ||
  RUNTIME_FILE.test(path) ||
  isDataFile({ path, targets: [] });
