import { mkdir, realpath } from 'node:fs/promises';
import { posix } from 'node:path';
import { CoveyError } from '../lib/errors.ts';
import { ifExists } from '../lib/files.ts';
import { CODE_PART } from '../lib/volume-parts.ts';

/**
 * Returns the real path of a part of a volume. A missing part is created as a directory, as Docker does
 * for a bind mount. Errors: `refused` if the app has put a link there that leaves its files.
 */
export async function resolveVolumePart(volumeDir: string, part: string): Promise<string> {
  const names = part.split('/');
  const root = await realpath(volumeDir);
  const limit = names[0] === CODE_PART ? posix.join(root, CODE_PART) : root;
  let current = root;
  for (const name of names) {
    const next = posix.join(current, name);
    if (isWithin(next, limit) && !(await ifExists(realpath(next)))) await mkdir(next, { recursive: true });
    current = (await ifExists(realpath(next))) ?? '';
    if (!isWithin(current, limit))
      throw new CoveyError('refused', `Cannot mount ${part} of ${volumeDir}: it leads out of the volume.`, {
        hint: 'Replace the symbolic link by a directory.',
      });
  }
  return current;
}

const isWithin = (path: string, directory: string): boolean => `${path}/`.startsWith(`${directory}/`);
