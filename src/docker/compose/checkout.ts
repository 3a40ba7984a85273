import { readlink, stat } from 'node:fs/promises';
import path from 'node:path';
import { hasCode } from '../../lib/files.ts';
import { readReleaseFile, STARTS } from './release-files.ts';

/** Bytes of a compose file, a Dockerfile or `.env`: nobody writes more by hand. */
const MOST = 256 * 1024;

/** As Linux follows them. */
const MOST_LINKS = 40;

/**
 * How a tenant's repository is read for who judges it, by paths below its top. What is found on a
 * node holds for as long as the folder is there: it was made by covey, and no container can write
 * to it, since a tenant's services may mount it for reading alone. So nobody swaps a link between
 * the check and the use.
 * @param config what compose makes of the folder, with the services of all profiles
 */
export function openCheckout(folder: string, config: () => Promise<unknown>) {
  return {
    /** Errors: as `readReleaseFile`. */
    read: async (file: string): Promise<string | undefined> => {
      const found = await stat(path.join(folder, file)).catch(missing);
      return found?.isFile() ? await readReleaseFile(folder, file, MOST) : undefined;
    },
    leaves: (file: string) => leavesFolder(folder, file),
    leaving: (paths: readonly string[]) => leavingPaths(folder, paths),
    config,
    starts: STARTS,
  };
}

function missing(thrown: unknown): undefined {
  if (!hasCode(thrown, 'ENOENT') && !hasCode(thrown, 'ENOTDIR')) throw thrown;
}

/** Those paths in a folder, given in full, from which a link leads out of it. */
export async function leavingPaths(folder: string, paths: readonly string[]): Promise<Set<string>> {
  const inside = paths.filter((each) => each === folder || each.startsWith(`${folder}/`));
  const found = await Promise.all(inside.map((each) => leavesFolder(folder, path.relative(folder, each))));
  return new Set(inside.filter((_, index) => found[index]));
}

/**
 * Whether a path leads out of a folder, link by link. What a link outside names need not be there:
 * on another node it may be, and Docker makes folders that are missing.
 */
async function leavesFolder(folder: string, file: string): Promise<boolean> {
  const left = file.split('/');
  const at: string[] = [];
  let links = 0;
  for (let part = left.shift(); part !== undefined; part = left.shift()) {
    if (part === '' || part === '.') continue;
    if (part === '..') {
      if (at.pop() === undefined) return true;
      continue;
    }
    const target = await linkAt(path.join(folder, ...at, part));
    if (target === undefined) {
      at.push(part);
      continue;
    }
    links += 1;
    if (target.startsWith('/') || links > MOST_LINKS) return true;
    left.unshift(...target.split('/'));
  }
  return false;
}

async function linkAt(file: string): Promise<string | undefined> {
  try {
    return await readlink(file);
  } catch (thrown) {
    if (['EINVAL', 'ENOENT', 'ENOTDIR'].some((code) => hasCode(thrown, code))) return undefined; // no link
    throw thrown;
  }
}
