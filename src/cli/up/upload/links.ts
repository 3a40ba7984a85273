import { CoveyError } from '../../../lib/errors.ts';
import { pathExists } from '../../../lib/files.ts';
import { type BytePath, displayPath, fromBytePath } from './byte-path.ts';
import type { SourceEntry } from './read-source.ts';

/** The number of symbolic links that Linux follows in one path. */
const MAX_FOLLOWED_LINKS = 40;

/** @throws CoveyError `invalid` for the first symbolic link that leads out of the upload */
export async function assertLinksStayInside(entries: readonly SourceEntry[]): Promise<void> {
  const targets = new Map(entries.flatMap(({ path, target }) => (target ? [[path, target] as const] : [])));
  for (const { path, target, isData } of entries) {
    if (target === undefined || !leavesRoot(path, targets)) continue;
    // A container made this link to a path of its own, as MySQL does for mysql.sock.
    if (isData && target.startsWith('/') && !(await pathExists(fromBytePath(target)))) continue;
    throw new CoveyError(
      'invalid',
      `The symbolic link ${displayPath(path)} points to ${displayPath(target)}, which is outside the uploaded directory.`,
      {
        hint: 'Replace the link with a copy of its target or with a relative link inside the directory, or list it in .coveyignore.',
      },
    );
  }
}

/** Resolves the path as a node would. A loop of links leads nowhere, so it does not leave. */
function leavesRoot(path: BytePath, targets: ReadonlyMap<BytePath, BytePath>): boolean {
  const remaining = path.split('/');
  const resolved: BytePath[] = [];
  let followed = 0;
  for (let part = remaining.shift(); part !== undefined; part = remaining.shift()) {
    if (part === '' || part === '.') continue;
    if (part === '..') {
      if (resolved.pop() === undefined) return true;
      continue;
    }
    const target = targets.get([...resolved, part].join('/'));
    if (target === undefined) {
      resolved.push(part);
      continue;
    }
    if (target.startsWith('/')) return true;
    followed += 1;
    if (followed > MAX_FOLLOWED_LINKS) return false;
    remaining.unshift(...target.split('/'));
  }
  return false;
}
