import { readlink, stat } from 'node:fs/promises';
import path from 'node:path';
import { hasCode, ignoreMissing } from '../../lib/files.ts';
import { DEFAULT_COMPOSE_FILES, readReleaseFile } from './release-files.ts';

/** The size limit of a compose file, a Dockerfile or `.env`. Handwritten files are smaller. */
const MAX_FILE_BYTES = 256 * 1024;

/** The number of symbolic links that Linux follows in one path. */
const MAX_SYMLINKS = 40;

/**
 * Returns a reader through which the tenant policy inspects a repository, by paths relative to its
 * root. On a node, the results remain valid as long as the directory exists: covey created it, and
 * a tenant's services may mount it only read-only. A link therefore cannot be swapped between the
 * check and the use.
 */
export function openCheckout(dir: string) {
  return {
    /** Errors: as `readReleaseFile`. */
    read: async (file: string): Promise<string | undefined> => {
      const stats = await stat(path.join(dir, file)).catch(ignoreMissing);
      return stats?.isFile() ? await readReleaseFile(dir, file, MAX_FILE_BYTES) : undefined;
    },
    leaves: (file: string) => escapesDirectory(dir, file),
    leaving: (paths: readonly string[]) => findEscapingPaths(dir, paths),
    starts: DEFAULT_COMPOSE_FILES,
  };
}

/** Returns the absolute paths inside `dir` that lead out of it through a symbolic link. */
export async function findEscapingPaths(dir: string, paths: readonly string[]): Promise<Set<string>> {
  const inside = paths.filter((each) => each === dir || each.startsWith(`${dir}/`));
  const escapes = await Promise.all(inside.map((each) => escapesDirectory(dir, path.relative(dir, each))));
  return new Set(inside.filter((_, index) => escapes[index]));
}

/**
 * Whether a path leads out of a directory. Links are resolved one by one, because a target outside
 * need not exist: it may exist on another node, and Docker creates missing directories.
 */
export async function escapesDirectory(dir: string, file: string): Promise<boolean> {
  return path.isAbsolute((await followLinks(dir, file)).target);
}

/**
 * Returns where a path leads: relative to the directory, or absolute if it leaves it. `links` are the
 * links that it passes inside the directory.
 */
export async function followLinks(dir: string, file: string): Promise<{ target: string; links: string[] }> {
  const remaining = file.split('/');
  const resolved: string[] = [];
  const links: string[] = [];
  // A `..` outside the directory may follow a link, so the rest is not normalized.
  const leave = (to: string) => ({ target: [to, ...remaining].join('/'), links });
  for (let part = remaining.shift(); part !== undefined; part = remaining.shift()) {
    if (part === '' || part === '.') continue;
    if (part === '..') {
      if (resolved.pop() === undefined) return leave(path.dirname(path.resolve(dir)));
      continue;
    }
    const target = await readlink(path.join(dir, ...resolved, part)).catch(ignoreNonLink);
    if (target === undefined) {
      resolved.push(part);
      continue;
    }
    links.push([...resolved, part].join('/'));
    if (target.startsWith('/')) return leave(target);
    if (links.length > MAX_SYMLINKS) return leave(path.resolve(dir, ...resolved, part));
    remaining.unshift(...target.split('/'));
  }
  return { target: resolved.join('/'), links };
}

function ignoreNonLink(thrown: unknown): undefined {
  if (!hasCode(thrown, 'EINVAL', 'ENOENT', 'ENOTDIR')) throw thrown;
}
