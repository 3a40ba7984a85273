import { realpath } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDirectory, withTemporaryDirectory } from '../../../lib/files.ts';

/** A tmpfs on every Linux system, and so on every node. */
const TMPFS_DIR = '/dev/shm';

/** Runs `work` with a private directory for files that contain values, and deletes it afterwards. */
export async function withScratchDirectory<T>(work: (directory: string) => Promise<T>): Promise<T> {
  const parent = await realpath((await isDirectory(TMPFS_DIR)) ? TMPFS_DIR : tmpdir());
  return withTemporaryDirectory(join(parent, 'covey-values-'), work);
}
