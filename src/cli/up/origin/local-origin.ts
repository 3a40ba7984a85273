import { createHash } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { hostname } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { normaliseRepo } from '../../../app/identity.ts';
import { originText, type UploadOrigin } from '../../../app/settings/upload-origin.ts';
import { isInPeerImage } from '../../../config/cli-environment.ts';
import { loadNodeMount } from '../../../config/node-mount.ts';
import { pathExists } from '../../../lib/files.ts';
import { queryGit } from '../query-git.ts';
import type { PreparedUpload } from '../upload/prepare-upload.ts';
import { readSourceText } from '../upload/read-source.ts';

/** Reduces a URL to its host and path, which are the same for HTTPS and SSH. */
export const comparableRepository = (repo: string): string =>
  normaliseRepo(repo)
    .replace(/^[\w+]+:\/\//, '')
    .replace(/^[^/]*@/, '')
    .replace(/[?#].*/, '')
    .replace(/:(\d+\/)?/, '/')
    .toLowerCase();

/** Describes the directory that is about to be uploaded. It writes nothing, and needs no git. */
export async function readLocalOrigin(
  root: string,
  signal: AbortSignal,
  upload?: Pick<PreparedUpload, 'digest' | 'executables'>,
): Promise<UploadOrigin> {
  const { ino, birthtimeNs } = await stat(root, { bigint: true });
  const machine = loadNodeMount()?.machineId ?? (await readSourceText('/etc', 'machine-id')) ?? '';
  return {
    host: originText(hostname()),
    machine: digestOf(machine.trim()),
    directory: originText(pathOnMachine(root)),
    // Without a creation time, a new directory may get the inode of a deleted one.
    inode: birthtimeNs > 0 ? digestOf(`${ino} ${birthtimeNs}`) : '',
    ...(await readRepository(root, signal)),
    files: upload?.digest ?? '',
    executables: upload?.executables,
  };
}

/** Whether the directory's repository contains a commit. */
export const hasCommit = async (root: string, commit: string, signal: AbortSignal): Promise<boolean> =>
  /^[0-9a-f]{40,64}$/.test(commit) && (await queryGit(root, ['cat-file', '-t', commit], signal)) === 'commit';

const digestOf = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 16);

/** On a node, the CLI runs in a container, in which directories of the same name have one path. */
function pathOnMachine(root: string): string {
  const mount = loadNodeMount();
  if (mount) return join(mount.source, relative(mount.target, root));
  return isInPeerImage() ? '' : root;
}

async function readRepository(
  root: string,
  signal: AbortSignal,
): Promise<Pick<UploadOrigin, 'remote' | 'prefix' | 'first' | 'head'>> {
  let top = root;
  while (!(await pathExists(join(top, '.git')))) {
    if (top === dirname(top)) return { remote: '', prefix: '', first: '', head: '' };
    top = dirname(top);
  }
  const [configured, firsts, head] = await Promise.all([
    queryGit(root, ['config', '--local', '--get', 'remote.origin.url'], signal),
    queryGit(root, ['rev-list', '--first-parent', '--max-parents=0', 'HEAD', '--'], signal),
    queryGit(root, ['rev-parse', '--quiet', '--verify', 'HEAD'], signal),
  ]);
  // A CI job's container often has no git, or runs as a user who does not own the checkout.
  const config = configured === '' ? await readSourceText(top, '.git/config') : undefined;
  const url = /^\[remote "[^"]*"\][^[]*?^\s*url\s*=\s*(\S+)/m.exec(config ?? '')?.[1] ?? configured;
  return {
    remote: originText(url && comparableRepository(url)),
    prefix: originText(relative(top, root) || '.'),
    first: firsts.split('\n')[0] ?? '',
    head,
  };
}
