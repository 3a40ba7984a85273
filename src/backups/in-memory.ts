import { mkdir, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { CoveyError } from '../lib/errors.ts';

/** The numbers of filesystems that are in memory, `tmpfs` and `ramfs`. */
const IN_MEMORY = [0x01021994, 0x858458f6];

/**
 * A folder in memory for what is secret, which goes with the end of `work`. Errors: `refused` where
 * `memory` is on a disk.
 */
export async function inMemory<T>(
  { node, memory, name }: { node: string; memory: string; name: string },
  work: (folder: string) => Promise<T>,
): Promise<T> {
  const folder = join(memory, 'covey-backups', name);
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder, { recursive: true, mode: 0o700 });
  try {
    if (IN_MEMORY.includes((await statfs(folder)).type)) return await work(folder);
    throw new CoveyError(
      'refused',
      `${memory} on ${node} is not an in-memory file system, so secrets would be written to disk.`,
      {
        hint: `Run \`mount -t tmpfs tmpfs ${memory}\` on ${node}.`,
      },
    );
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
