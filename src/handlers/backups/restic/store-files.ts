import { randomBytes } from 'node:crypto';
import { glob, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { runCommand } from '../../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { ifExists, withTemporaryDirectory } from '../../../lib/files.ts';
import { type ResticRepository, sftpTarget } from './repository.ts';
import { type ResticProcessDeps, redactRepositorySecrets } from './restic-process.ts';

/**
 * Direct access to the files of a repository, for a store that is completely full. Restic deletes
 * nothing before it has written a lock, and no data before it has written a new index.
 */
export interface RepositoryFiles {
  /**
   * Deletes the files of snapshots, which is all that `restic forget` does. Returns false for S3,
   * which is not supported.
   */
  removeSnapshots(
    repository: ResticRepository,
    ids: readonly string[],
    signal: AbortSignal,
  ): Promise<boolean>;
  /** Reserves the space that a prune needs, in a directory or over SFTP. Errors: `unavailable`. */
  reserve(repository: ResticRepository, signal: AbortSignal): Promise<void>;
  /** Frees that space. */
  release(repository: ResticRepository, signal: AbortSignal): Promise<void>;
}

/** Restic ignores other files in the root of a repository. */
const RESERVE_FILE = 'covey-reserve';

const MIB = 1024 * 1024;

const UPLOAD_TIMEOUT_MS = 3_600_000;

/** Quotes a word for an sftp batch file or a curl config file. */
const quote = (word: string): string => `"${word.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`;

/** Random, so that a compressing file system allocates all of it. */
function* randomMebibytes(bytes: number): Generator<Buffer> {
  for (let written = 0; written < bytes; written += MIB) yield randomBytes(MIB);
}

export function createRepositoryFiles({ workDir, ssh }: ResticProcessDeps): RepositoryFiles {
  /** Runs sftp commands in the repository. A command that starts with `-` may fail. */
  async function sftp({ url }: ResticRepository, commands: readonly string[], signal: AbortSignal) {
    const { host, port, path } = sftpTarget(url);
    const [, ...options] = (await ssh()).split(' ');
    const args = [...options, ...(port === undefined ? [] : ['-P', port]), '-b', '-', host];
    const input = `${[`cd ${quote(path)}`, ...commands].join('\n')}\n`;
    return (await runCommand('sftp', args, { input, signal, label: 'sftp', timeoutMs: UPLOAD_TIMEOUT_MS }))
      .stdout;
  }

  async function removeByRest(repository: ResticRepository, names: readonly string[], signal: AbortSignal) {
    const { RESTIC_REST_USERNAME: user, RESTIC_REST_PASSWORD: password = '' } = repository.credentials;
    const { RESTIC_CACERT: ca } = repository.credentials;
    const base = repository.url.slice('rest:'.length).replace(/\/$/, '');
    const config = [
      ...(user ? [`user = ${quote(`${user}:${password}`)}`] : []),
      ...(ca ? [`cacert = ${quote(ca)}`] : []),
      ...names.map((name) => `url = ${quote(`${base}/${name}`)}`),
    ];
    const args = ['--silent', '--show-error', '--globoff', '--request', 'DELETE', '--config', '-'];
    const redact = (message: string) => redactRepositorySecrets(repository, message);
    await runCommand('curl', args, { input: config.join('\n'), signal, label: 'curl', redact });
  }

  /** Returns false if the backend is not supported. The caller verifies that the files are gone. */
  async function remove(repository: ResticRepository, names: readonly string[], signal: AbortSignal) {
    const { url } = repository;
    const commands = names.map((name) => `-rm ${name}`);
    if (url.startsWith('/')) for (const name of names) await rm(join(url, name), { force: true });
    else if (url.startsWith('sftp:')) await sftp(repository, commands, signal);
    else if (url.startsWith('rest:')) await removeByRest(repository, names, signal);
    else return false;
    return true;
  }

  /** A prune may rewrite the complete index, of which restic's cache has a copy. */
  async function reserveBytes(): Promise<number> {
    let indexBytes = 0;
    for await (const file of glob('cache/*/index/*/*', { cwd: workDir }))
      indexBytes += (await ifExists(stat(join(workDir, file))))?.size ?? 0;
    // A power of two, so that a growing index rarely causes another upload.
    return MIB * 2 ** Math.ceil(Math.log2(Math.max(1, (2 * indexBytes) / MIB)));
  }

  async function reserveBySftp(repository: ResticRepository, bytes: number, signal: AbortSignal) {
    const listing = await sftp(repository, [`-ls -ln ${RESERVE_FILE}`], signal);
    const [, present = 0] = /^-\S+\s+\S+\s+\S+\s+\S+\s+(\d+)\s/m.exec(listing) ?? [];
    if (Number(present) >= bytes) return;
    return await withTemporaryDirectory(join(workDir, 'tmp', 'reserve-'), async (directory) => {
      const file = join(directory, RESERVE_FILE);
      await writeFile(file, randomMebibytes(bytes), { signal });
      await sftp(repository, [`put ${quote(file)} ${RESERVE_FILE}`], signal);
    });
  }

  async function reserveInDirectory({ url }: ResticRepository, bytes: number, signal: AbortSignal) {
    const file = join(url, RESERVE_FILE);
    if (((await ifExists(stat(file)))?.size ?? 0) >= bytes) return;
    await writeFile(file, randomMebibytes(bytes), { signal, flush: true });
  }

  const hasReserve = ({ url }: ResticRepository) => url.startsWith('/') || url.startsWith('sftp:');

  return {
    removeSnapshots: (repository, ids, signal) => {
      const names = ids.filter((id) => /^[0-9a-f]{64}$/.test(id)).map((id) => `snapshots/${id}`);
      return remove(repository, names, signal);
    },

    reserve: async (repository, signal) => {
      if (!hasReserve(repository)) return;
      const write = repository.url.startsWith('/') ? reserveInDirectory : reserveBySftp;
      try {
        await write(repository, await reserveBytes(), signal);
      } catch (thrown) {
        signal.throwIfAborted();
        throw new CoveyError(
          'unavailable',
          `Cannot reserve space for pruning in the backup store ${repository.url}: ${asCoveyError(thrown).message}`,
          {
            cause: thrown,
            hint: 'The store may be full: see docs/guides/backup-store.md, "A full store".',
          },
        );
      }
    },

    release: async (repository, signal) => {
      if (hasReserve(repository)) await remove(repository, [RESERVE_FILE], signal);
    },
  };
}
