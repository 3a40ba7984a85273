import { CoveyError } from '../../../lib/errors.ts';
import type { FileOwner } from '../../../lib/file-copy/entries.ts';
import { MAX_OWNER_ID } from '../../../lib/file-copy/entry-rules.ts';
import type { ContainerArchives } from './container-archives.ts';
import { resolveContainerPath } from './resolve-path.ts';
import type { ServiceFiles } from './service-files.ts';

const MAX_ACCOUNT_FILE_BYTES = 1024 * 1024;

const NUMERIC_HINT = 'Use numeric IDs, as in `--chown 1000:1000`.';

const isId = (text: string | undefined): boolean => /^\d+$/.test(text ?? '') && Number(text) <= MAX_OWNER_ID;

/**
 * Resolves `USER` or `USER:GROUP` with the container's /etc/passwd and /etc/group. Without a group,
 * a user name selects its primary group, and a numeric ID selects the group with the same number.
 * @throws CoveyError `not-found`, or `refused` if a name is used and the service has no container
 */
export async function resolveOwnerOption(
  archives: ContainerArchives,
  files: ServiceFiles,
  option: string,
  signal: AbortSignal,
): Promise<FileOwner> {
  /** Returns the fields after the name and the password. */
  async function findAccount(kind: 'user' | 'group', name: string): Promise<string[]> {
    const file = kind === 'user' ? '/etc/passwd' : '/etc/group';
    const { path } = await resolveContainerPath(files, file, { followsLastLink: true });
    const chunks: Buffer[] = [];
    for await (const item of archives.read(files.containerFor(path), path, signal)) {
      if (Buffer.isBuffer(item)) chunks.push(item);
      else if (item.kind !== 'FILE' || item.size > MAX_ACCOUNT_FILE_BYTES) break;
    }
    const lines = Buffer.concat(chunks).toString().split('\n');
    const fields = lines.find((line) => line.startsWith(`${name}:`))?.split(':') ?? [];
    const ids = fields.slice(2, kind === 'user' ? 4 : 3);
    if (ids.length === (kind === 'user' ? 2 : 1) && ids.every(isId)) return ids;
    throw new CoveyError('not-found', `Service ${files.service} has no ${kind} ${name} in ${file}.`, {
      hint: NUMERIC_HINT,
    });
  }

  const [user = '', group] = option.split(':');
  const [uid, primaryGid] = isId(user) ? [user, user] : await findAccount('user', user);
  const [gid] =
    group === undefined ? [primaryGid] : isId(group) ? [group] : await findAccount('group', group);
  return { uid: Number(uid), gid: Number(gid) };
}
