import { chmod, mkdir, readdir } from 'node:fs/promises';
import { feedCommand, streamCommandOutput, withDefaultUmask } from '../lib/command.ts';

/**
 * Streams the contents of a directory as a tar archive, at the pace of the consumer. The archive is
 * complete only if the iteration ends without an error.
 * Errors: `failed` (also if a file changes while it is read), and the signal's reason.
 */
export function createTarStream(
  dir: string,
  signal: AbortSignal,
  entries: readonly string[] = ['.'],
): AsyncGenerator<Uint8Array, void, undefined> {
  const args = ['--create', '--file', '-', '--directory', dir, '--', ...entries];
  return streamCommandOutput('tar', args, { signal, label: 'tar --create' });
}

/** The parts of a release's `.git` that a checkout needs. None of them changes after the fetch. */
const REPOSITORY_ENTRIES = ['HEAD', 'config', 'objects', 'refs', 'packed-refs', 'shallow', 'modules', 'lfs'];

/**
 * Like `createTarStream`, for a release's `.git`. covey adds its own files to that directory while another
 * node reads it, and tar would fail if it saw the directory change.
 */
export async function* createRepositoryTarStream(
  gitDir: string,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, undefined> {
  const entries = (await readdir(gitDir)).filter((name) => REPOSITORY_ENTRIES.includes(name));
  yield* createTarStream(gitDir, signal, entries);
}

/**
 * Makes tar read until the pipe closes instead of stopping at the archive's end marker. The sender
 * confirms that the archive is complete only at the end of the stream.
 */
const READ_TO_END_OF_INPUT = '--ignore-zeros';

/**
 * Extracts a tar archive into the new directory `dir`, owned by root. GNU tar writes nothing
 * outside of `dir`: it rejects ".." and creates links that point outside last.
 * Errors: those of `chunks`, `failed`, and the signal's reason. After an error, the contents of
 * `dir` are undefined.
 */
export async function extractTarStream(
  chunks: AsyncIterable<Uint8Array>,
  dir: string,
  signal: AbortSignal,
): Promise<void> {
  await mkdir(dir);
  await chmod(dir, 0o755);
  // Drop the permissions: a file that a container made setuid for its own user would otherwise be
  // setuid root here.
  const options = ['--no-same-owner', '--no-same-permissions', '--keep-old-files', READ_TO_END_OF_INPUT];
  const args = ['--extract', '--file', '-', '--directory', dir, ...options];
  await withDefaultUmask(() => feedCommand('tar', args, chunks, { signal, label: 'tar --extract' }));
}
