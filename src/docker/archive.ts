import { chmod, mkdir } from 'node:fs/promises';
import { feed, outputOf, withUsualModes } from '../lib/command.ts';

/**
 * A folder's content as a tar archive, made as fast as it is taken. It is whole only if the
 * iteration ends without an error. Errors: `failed`, also when a file changed meanwhile, and the
 * signal's reason.
 */
export function pack(dir: string, signal: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
  const args = ['--create', '--file', '-', '--directory', dir, '.'];
  return outputOf('tar', args, { signal, label: 'tar --create' });
}

/** Tar reads up to the pipe's end, and not the archive's: only then the giver has told the end. */
const READ_ALL = '--ignore-zeros';

/**
 * Unpacks a tar archive into a new folder `dir`, owned by root. GNU tar writes nothing outside of
 * it: it refuses "..", and makes links that lead out last. Errors: those of `chunks`, `failed`, and
 * the signal's reason; `dir` then holds anything.
 */
export async function unpack(
  chunks: AsyncIterable<Uint8Array>,
  dir: string,
  signal: AbortSignal,
): Promise<void> {
  await mkdir(dir);
  await chmod(dir, 0o755);
  // A file that a container made setuid for its own user would be setuid for root here.
  const options = ['--no-same-owner', '--no-same-permissions', '--keep-old-files', READ_ALL];
  const args = ['--extract', '--file', '-', '--directory', dir, ...options];
  await withUsualModes(() => feed('tar', args, chunks, { signal, label: 'tar --extract' }));
}
