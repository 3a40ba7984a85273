import { posix } from 'node:path';
import type { DataFileFormat } from '../../../app/settings/settings.ts';
import { isAppStopped } from '../../../app/stopped.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { chooseCopyTarget, demandsDirectory } from '../../../lib/file-copy/destination.ts';
import {
  appendPath,
  type ByteString,
  type FileOwner,
  isPathWithin,
  quotePath,
  type TreeEntry,
  toByteString,
} from '../../../lib/file-copy/entries.ts';
import { MAX_OWNER_ID } from '../../../lib/file-copy/entry-rules.ts';
import type { Ownership } from '../../../lib/file-copy/placement.ts';
import type { ContainerArchives } from './container-archives.ts';
import { dataFileFormatAt } from './data-files.ts';
import { mountContaining, mountsBelow, type ServiceMount } from './mounts.ts';
import type { UploadRequest } from './requests.ts';
import { resolveContainerPath } from './resolve-path.ts';
import type { ServiceFiles } from './service-files.ts';

const MAX_ACCOUNT_FILE_BYTES = 1024 * 1024;

const NUMERIC_HINT = 'Use numeric IDs, as in `--chown 1000:1000`.';

/** The place in a service at which an upload is written. */
export interface UploadTarget {
  files: ServiceFiles;
  /** The path of the upload's root. */
  path: ByteString;
  exists: boolean;
  mount: ServiceMount;
  /** The replicated volume that contains the path. Only such a volume gets a snapshot. */
  volume: string | undefined;
  ownership: Ownership;
  /** Set if the path is an existing data file. */
  dataFile: DataFileFormat | undefined;
}

/** @throws CoveyError `not-found`, `conflict`, or `refused` if the destination cannot be written */
export async function findUploadTarget(
  archives: ContainerArchives,
  files: ServiceFiles,
  request: UploadRequest,
  signal: AbortSignal,
): Promise<UploadTarget> {
  const { name, record } = files.app;
  if (record.importing)
    throw new CoveyError('refused', `${name} is being imported, and the import would overwrite the files.`, {
      hint: 'Run the same `covey app import` again to finish the import first.',
    });
  const destination = await resolveContainerPath(files, request.path, { followsLastLink: true });
  const path = chooseCopyTarget(
    { name: toByteString(request.sourceName), isDirectory: request.sourceIsDirectory },
    { path: destination.path, kind: destination.file?.kind, mustBeDirectory: demandsDirectory(request.path) },
  );
  const mount = mountContaining(files.mounts, path);
  if (!mount.isWritable)
    throw new CoveyError('refused', `${quotePath(path)} is read-only in service ${files.service}.`, {
      hint: `Copy to a writable volume, or change the file in the app's source and deploy it.`,
    });
  const existing = await files.inspect(path);
  const dataFile = existing?.kind === 'FILE' ? dataFileFormatAt(files.app, mount, path) : undefined;
  if (dataFile === 'sqlite' && !isAppStopped(record))
    throw new CoveyError(
      'refused',
      `Cannot replace the database ${quotePath(path)} while ${name} is running.`,
      {
        hint: `Run \`covey stop ${name}\`, copy the file, then run \`covey start ${name}\`.`,
      },
    );
  if (mount.target === path && existing?.kind !== 'DIRECTORY' && dataFile === undefined)
    throw new CoveyError('refused', `Cannot replace ${quotePath(path)}, because the file is a mount point.`, {
      hint: `Change the file in the app's source, secrets or variables instead.`,
    });

  async function chooseOwnership(): Promise<Ownership> {
    if (request.preserveOwners) return 'preserve';
    if (request.owner !== '')
      return { fixed: await resolveOwnerOption(archives, files, request.owner, signal) };
    const nearest =
      existing && existing.kind !== 'SYMLINK' ? existing : await files.inspect(posix.dirname(path));
    return { inherit: nearest ?? { uid: 0, gid: 0 } };
  }

  const volume = record.volumes.find((each) => each === mount.volume);
  return {
    files,
    path,
    exists: existing !== undefined,
    mount,
    volume,
    dataFile,
    ownership: await chooseOwnership(),
  };
}

/**
 * Passes on the entries if all of them are in the target's mount. Files below another mount would
 * be hidden by it, or be written without a snapshot.
 * @throws CoveyError `refused`
 */
export async function* withinOneMount(
  entries: AsyncIterable<TreeEntry>,
  { files, path }: UploadTarget,
): AsyncGenerator<TreeEntry, void> {
  const nested = mountsBelow(files.mounts, path);
  for await (const entry of entries) {
    const other = nested.find(({ target }) => isPathWithin(target, appendPath(path, entry.path)));
    if (other)
      throw new CoveyError(
        'refused',
        `The copy includes ${quotePath(other.target)}, which is a separate mount in service ${files.service}.`,
        { hint: 'No file was changed. Copy that path with a separate command.' },
      );
    yield entry;
  }
}

/** Returns the warning for a target outside the replicated volumes. */
export function unprotectedTargetWarning({ path, mount, files }: UploadTarget): string {
  const release = 'It stays on this node, and a deploy discards it if it is in the release directory.';
  const consequence = {
    image: 'The next deploy, restart or move may discard the files.',
    volume: 'The files stay on this node, so a move or a failover loses them.',
    bind: `It is mounted from the node. ${release}`,
    memory: '',
  }[mount.kind];
  return `${quotePath(path)} is not in a replicated volume of ${files.app.name}, so no snapshot protects it. ${consequence}`;
}

export function unprotectedFilesError({ path }: UploadTarget, count: number): CoveyError {
  const existing = count === 1 ? '1 existing file' : `${count} existing files`;
  return new CoveyError(
    'refused',
    `The copy would replace ${existing} at ${quotePath(path)}, which no snapshot can protect. No file was changed.`,
    {
      hint: 'Download the existing files with `covey cp APP:SERVICE:PATH DIR` if you need them, then use `--force` to replace them.',
    },
  );
}

const isId = (text: string | undefined): boolean => /^\d+$/.test(text ?? '') && Number(text) <= MAX_OWNER_ID;

/**
 * Resolves `USER` or `USER:GROUP` with the container's /etc/passwd and /etc/group. Without a group,
 * a user name selects its primary group, and a numeric ID selects the group with the same number.
 * @throws CoveyError `not-found`, or `refused` if a name is used and the service has no container
 */
async function resolveOwnerOption(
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
