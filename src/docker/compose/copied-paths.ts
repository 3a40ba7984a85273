// A deploy that copies the files of an earlier release directory into a volume records them in its own
// release. The cleanup then need not save them a second time.
import { posix } from 'node:path';
import { z } from 'zod';
import { readIfExists, writeIfChanged } from '../../lib/files.ts';
import { readJson } from '../../lib/json.ts';

const COPIED_PATHS_FILE = '.git/covey-copied.json';

/** Returns absolute paths in earlier release directories. */
export const readCopiedPaths = async (dir: string): Promise<string[]> =>
  readJson((await readIfExists(posix.join(dir, COPIED_PATHS_FILE))) ?? '[]', z.array(z.string())) ?? [];

export async function writeCopiedPaths(dir: string, paths: readonly string[]): Promise<void> {
  if (paths.length > 0) await writeIfChanged(posix.join(dir, COPIED_PATHS_FILE), JSON.stringify(paths));
}
