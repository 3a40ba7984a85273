import { posix } from 'node:path';
import { FILE_VOLUMES_TARGET } from '../../../app/settings/data/file-volumes.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { ExistingFile } from '../../../lib/file-copy/directory.ts';
import { type ByteString, pathNames, quotePath, toByteString } from '../../../lib/file-copy/entries.ts';
import { mountContaining } from './mounts.ts';
import type { ServiceFiles } from './service-files.ts';

/** Linux's limit. */
const MAX_LINKS = 40;

/**
 * Resolves a typed path as the service's container would: a link that points to "/etc" leads to
 * the container's /etc, and never to the node's. A relative path starts at "/".
 * @returns a path without links in it, and its file if that exists
 * @throws CoveyError `not-found` if a parent is missing or is not a directory
 */
export async function resolveContainerPath(
  { mounts, inspect, service }: Pick<ServiceFiles, 'mounts' | 'inspect' | 'service'>,
  typed: string,
  { followsLastLink }: { followsLastLink: boolean },
): Promise<{ path: ByteString; file: ExistingFile | undefined }> {
  let path = '/';
  let remaining = pathNames(toByteString(posix.resolve('/', typed)));
  let links = 0;
  while (remaining.length > 0) {
    // The directories above a mount need no inspection, which would require a container.
    const { target } = mountContaining(mounts, posix.resolve(path, ...remaining));
    const skipped = remaining.includes('..') ? 0 : pathNames(target).length - pathNames(path).length;
    const count = Math.max(1, skipped);
    const next = posix.resolve(path, ...remaining.slice(0, count));
    remaining = remaining.slice(count);
    const file = await inspect(next);
    const isLast = remaining.length === 0;
    // To the user, covey's link to a data file is the file itself.
    const isDataFile = file?.linkTarget.startsWith(`${FILE_VOLUMES_TARGET}/`);
    if (file?.kind === 'SYMLINK' && (followsLastLink || !isLast || isDataFile)) {
      if (++links > MAX_LINKS)
        throw new CoveyError('invalid', `${JSON.stringify(typed)} has too many levels of symbolic links.`, {
          hint: 'Check the links for a loop.',
        });
      path = file.linkTarget.startsWith('/') ? '/' : posix.dirname(next);
      remaining = [...pathNames(file.linkTarget).filter((name) => name !== '.'), ...remaining];
    } else if (isLast) {
      return { path: next, file };
    } else if (file?.kind === 'DIRECTORY') {
      path = next;
    } else {
      const problem = file ? 'is not a directory' : 'does not exist';
      throw new CoveyError('not-found', `${quotePath(next)} ${problem} in service ${service}.`, {
        hint: 'Check the path. Parent directories are not created.',
      });
    }
  }
  return { path, file: await inspect(path) };
}
