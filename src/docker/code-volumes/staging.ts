import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import { runCommand } from '../../lib/command.ts';
import {
  appendPath,
  type ByteString,
  byteStringToBuffer,
  toByteString,
} from '../../lib/file-copy/entries.ts';
import { ENV_FILE, withoutCoveyLines } from '../compose/release-files.ts';
import { blobIdOf } from './changes.ts';
import type { ReleaseListing } from './listing.ts';

/** Copies of a release's files in a volume, from where a rename puts each in place at once. */
export interface StagedFiles extends AsyncDisposable {
  /** A directory that is removed with the copies. */
  directory: string;
  pathOf(path: ByteString): Buffer;
  /** The IDs of the files whose content is not that of their blob. */
  convertedIds: ReadonlyMap<ByteString, string | undefined>;
}

/** Copies the paths with their owners, modes and times. No container can see the copies. */
export async function stageFiles(
  volumeDir: string,
  { releaseDir, source, entries, sizes }: ReleaseListing,
  paths: readonly ByteString[],
  signal: AbortSignal,
): Promise<StagedFiles> {
  const directory = posix.join(volumeDir, 'incoming');
  const [tree, list] = [posix.join(directory, 'tree'), posix.join(directory, 'list')];
  const remove = () => rm(directory, { recursive: true, force: true });
  const pathOf = (path: ByteString) =>
    byteStringToBuffer(appendPath(toByteString(tree), appendPath(source, path)));
  await remove();
  await using stack = new AsyncDisposableStack();
  stack.defer(remove);
  await mkdir(tree, { recursive: true });
  await writeFile(list, paths.map((path) => `./${appendPath(source, path)}\0`).join(''), 'latin1');
  const options = { signal, timeoutMs: 0, label: `tar (${releaseDir})` };
  const selection = ['--no-recursion', '--null', '--verbatim-files-from', '--files-from', list];
  const archive = posix.join(directory, 'archive');
  const common = (at: string) => ['--file', archive, '--numeric-owner', '--directory', at];
  await runCommand('tar', ['--create', ...common(releaseDir), ...selection], options);
  await runCommand('tar', ['--extract', ...common(tree), '--same-permissions'], options);
  await rm(archive);
  if (source === '' && paths.includes(ENV_FILE))
    await removeCoveyLines(posix.join(tree, ENV_FILE), entries.get(ENV_FILE)?.access);

  const convertedIds = new Map<ByteString, string | undefined>();
  const listSizes = [tree, '-type', 'f', '-printf', String.raw`%s %P\0`];
  for (const line of (await runCommand('find', listSizes, { ...options, encoding: 'latin1' })).stdout.split(
    '\0',
  )) {
    const [, size, inRelease] = /^(\d+) (.+)$/s.exec(line) ?? [];
    const path = inRelease?.slice(source.length).replace(/^\//, '');
    if (path !== undefined && sizes.get(path) !== Number(size))
      convertedIds.set(path, await blobIdOf(pathOf(path), entries.get(path)?.id ?? ''));
  }
  const owned = stack.move();
  return { directory, pathOf, convertedIds, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

/** The release's `.env` has lines for a manual `docker compose`. A link to another file stays as it is. */
async function removeCoveyLines(file: string, access = ''): Promise<void> {
  if (access.startsWith('100')) await writeFile(file, withoutCoveyLines(await readFile(file, 'utf8')));
}
