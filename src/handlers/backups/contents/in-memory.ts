import { mkdir, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { CoveyError } from '../../../lib/errors.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { MEMORY_FILESYSTEM_TYPES } from '../../secrets/index.ts';

/**
 * Runs `work` with an in-memory directory for secret data, and deletes the directory afterwards.
 * Errors: `refused` if `memory` is on a disk.
 */
export async function withMemoryDirectory<T>(
  { node, memory, name }: { node: string; memory: string; name: string },
  work: (directory: string) => Promise<T>,
): Promise<T> {
  const directory = join(memory, 'covey-backups', name);
  await rm(directory, { recursive: true, force: true });
  await mkdir(directory, { recursive: true, mode: 0o700 });
  try {
    if (MEMORY_FILESYSTEM_TYPES.includes((await statfs(directory)).type)) return await work(directory);
    throw new CoveyError(
      'refused',
      `${memory} on ${node} is not an in-memory file system, so secrets would be written to disk.`,
      {
        hint: `Run \`mount -t tmpfs tmpfs ${shellQuote(memory)}\` on ${node}.`,
      },
    );
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
