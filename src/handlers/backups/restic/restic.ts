import { access } from 'node:fs/promises';
import path from 'node:path';
import { z } from 'zod';
import { formatSize } from '../../../lib/bytes.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { readJson } from '../../../lib/json.ts';
import type { VolumeEntry } from '../../../volumes/read-path.ts';
import type { ResticRepository } from './repository.ts';
import { isBackupStoreFull, resticFailureOf } from './restic-errors.ts';
import {
  createResticLockWaiter,
  mayRetryResticRead,
  type ResticLockOptions,
  retryResticRead,
} from './restic-locks.ts';
import { createResticProcess, type ResticProcessDeps } from './restic-process.ts';
import { createRepositoryFiles } from './store-files.ts';

export type { ResticRepository as Repository };

/**
 * The environment variables that storage backends need in addition to the repository's password.
 */
export const BACKUP_STORE_CREDENTIALS = [
  'AWS_ACCESS_KEY_ID',
  'AWS_SECRET_ACCESS_KEY',
  'AWS_SESSION_TOKEN',
  'AWS_DEFAULT_REGION',
  'RESTIC_REST_USERNAME',
  'RESTIC_REST_PASSWORD',
  'RESTIC_CACERT',
] as const;

/** A snapshot in a restic repository. */
export interface ResticSnapshot {
  id: string;
  /** The time of its data, in unix milliseconds, with a precision of one second. */
  at: number;
  host: string;
  tags: string[];
  paths: string[];
  /** The total size of its files, or undefined if the restic that created it did not record one. */
  bytes?: number | undefined;
}

export type ResticOptions = Pick<ResticLockOptions, 'signal' | 'report'>;

export interface Restic {
  /** Whether a repository exists that the password opens. Errors: those of `resticError`. */
  exists(repository: ResticRepository, signal: AbortSignal): Promise<boolean>;
  create(repository: ResticRepository, signal: AbortSignal): Promise<void>;
  /** Returns the snapshots that have `tag`, or all snapshots, oldest first. */
  list(repository: ResticRepository, signal: AbortSignal, tag?: string): Promise<ResticSnapshot[]>;
  /**
   * Uploads the `paths` in `directory`. Data from an earlier attempt is not uploaded
   * again. Waits up to two hours for a prune, unless `lockWaitMs` is set.
   * Errors: also `failed` if a file could not be read. The snapshot is then discarded.
   */
  save(
    repository: ResticRepository,
    input: {
      directory: string;
      paths: readonly string[];
      host: string;
      tags: readonly string[];
      /** In unix milliseconds. */
      at: number;
      /** Full paths to exclude. They may contain the wildcards `*`, `?` and `**`. */
      exclude?: readonly string[];
      /** The snapshot that restic compares with to detect unchanged files. */
      parent?: string | undefined;
      /** The maximum upload rate in KiB per second, or 0 for no limit. */
      limit: number;
    },
    options: ResticLockOptions & {
      /** Set if a user is waiting: backend errors are then retried for only a few seconds. */
      isProbe?: boolean;
    },
  ): Promise<{ id: string; bytes: number; sent: number }>;
  /** Returns the size of all files in the snapshot once they are restored, in bytes. */
  size(repository: ResticRepository, id: string, signal: AbortSignal): Promise<number>;
  /**
   * Restores the `include` paths of a snapshot to the same paths under `into`. Also works if the
   * store is full, read-only or locked.
   */
  load(
    repository: ResticRepository,
    input: {
      id: string;
      include: readonly string[];
      into: string;
      /** Deletes the files inside the `include` paths that the snapshot does not have. */
      deletesOthers?: boolean;
    },
    options: ResticOptions & { isBackground?: boolean },
  ): Promise<void>;
  /**
   * Yields the entries of a directory, or the bytes of a file, in a snapshot. Errors: `not-found`,
   * and `refused` for any other file type.
   */
  readPath(
    repository: ResticRepository,
    input: { id: string; path: string },
    signal: AbortSignal,
  ): AsyncIterable<VolumeEntry | Buffer>;
  /**
   * Removes snapshots, also from a full store. Their data stays until `prune`. Errors: also
   * `locked`, and `denied` for an append-only store.
   */
  forget(
    repository: ResticRepository,
    ids: readonly string[],
    signal: AbortSignal,
    lockWaitMs?: number,
  ): Promise<void>;
  /**
   * Deletes the data that no snapshot uses, including that of interrupted backups. `limit` is the
   * upload rate for repacked data, as in `save`. Errors: also `locked`.
   */
  prune(repository: ResticRepository, input: { limit: number }, options: ResticLockOptions): Promise<void>;
  /**
   * Verifies the structure of the repository and a random sample of its data. It takes no lock, so
   * backups continue. Errors: also `failed` if the repository is damaged.
   */
  check(repository: ResticRepository, signal: AbortSignal): Promise<void>;
}

const QUERY_TIMEOUT_MS = 60_000;

/** For a command that may read the entire repository. */
const SCAN_TIMEOUT_MS = 24 * 3_600_000;

const TRANSFER_TIMEOUT_MS = 7 * SCAN_TIMEOUT_MS;

const BACKUP_LOCK_WAIT_MS = 2 * 3_600_000;

/** A user waits for the first contact with a store, so it fails after a few seconds. */
const PROBE = { timeoutMs: 2 * QUERY_TIMEOUT_MS, maxRetries: 3 };

/** How much data a check downloads. */
const CHECK_SAMPLE = '500M';

/** On a full store, each prune frees the space that the next one needs for repacking. */
const REPACK_STEPS = ['20M', '200M', '2G'];

const snapshotsSchema = z.array(
  z.object({
    id: z.string(),
    time: z.string(),
    hostname: z.string(),
    tags: z.array(z.string()).nullish(),
    paths: z.array(z.string()),
    summary: z.object({ total_bytes_processed: z.number() }).optional(),
  }),
);

const statsSchema = z.object({ total_size: z.number() });

const ENTRY_KINDS: Readonly<Record<string, VolumeEntry['kind']>> = {
  file: 'file',
  dir: 'directory',
  symlink: 'link',
};

const nodeSchema = z.object({
  name: z.string(),
  type: z.string(),
  path: z.string(),
  size: z.number().default(0),
  mtime: z.string(),
});

const progressSchema = z.object({
  message_type: z.literal('status'),
  percent_done: z.number(),
  total_bytes: z.number().default(0),
  bytes_done: z.number().default(0),
});

const summarySchema = z.object({
  message_type: z.literal('summary'),
  snapshot_id: z.string(),
  total_bytes_processed: z.number(),
  data_added: z.number(),
});

/**
 * Creates the driver for restic 0.18, the version in Debian 13. No secret is passed as an argument.
 * @param isClockWrong while it returns true, no lock is removed
 */
export function createRestic({
  workDir,
  ssh,
  isClockWrong = () => false,
}: ResticProcessDeps & { isClockWrong?: () => boolean }): Restic {
  const restic = createResticProcess({ workDir, ssh });
  const files = createRepositoryFiles({ workDir, ssh });
  const withLock = createResticLockWaiter(restic, isClockWrong);

  const read = (
    repository: ResticRepository,
    args: readonly string[],
    signal: AbortSignal,
    timeoutMs: number,
  ) => retryResticRead(() => restic.run(repository, [...args, '--no-lock'], { signal, timeoutMs }));

  /** Streams the bytes of a file. A retry skips those that were already yielded. */
  async function* dump(
    repository: ResticRepository,
    { id, path: file }: { id: string; path: string },
    signal: AbortSignal,
  ): AsyncGenerator<Buffer> {
    const options = { signal, timeoutMs: TRANSFER_TIMEOUT_MS };
    let yielded = 0;
    for (let attempt = 1; ; attempt += 1) {
      let offset = 0;
      try {
        for await (const chunk of restic.stream(repository, ['dump', '--no-lock', id, file], options)) {
          const fresh = chunk.subarray(Math.max(0, yielded - offset));
          offset += chunk.length;
          yielded += fresh.length;
          if (fresh.length > 0) yield fresh;
        }
        return;
      } catch (thrown) {
        if (!mayRetryResticRead(thrown, attempt)) throw thrown;
      }
    }
  }

  const forget: Restic['forget'] = async (repository, ids, signal, lockWaitMs = 0) => {
    if (ids.length === 0) return;
    try {
      await withLock(repository, { signal, lockWaitMs }, (flags) =>
        restic.run(repository, ['forget', ...flags, ...ids], { signal, timeoutMs: SCAN_TIMEOUT_MS }),
      );
    } catch (thrown) {
      if (!isBackupStoreFull(thrown) || !(await files.removeSnapshots(repository, ids, signal))) throw thrown;
    }
    // Restic exits with 0 even if the store rejected every deletion.
    const remaining = await read(repository, ['list', 'snapshots'], signal, 4 * QUERY_TIMEOUT_MS);
    if (!ids.some((id) => remaining.includes(id))) return;
    throw new CoveyError('denied', `The backup store ${repository.url} does not allow deleting backups.`, {
      hint: 'If the store is append-only, turn retention off with `covey backup store --keep off`.',
    });
  };

  const prune: Restic['prune'] = async (repository, { limit }, options) => {
    const { signal } = options;
    const run = (...args: string[]) =>
      withLock(repository, options, (flags) =>
        restic.run(repository, ['prune', '--quiet', ...uploadLimit(limit), ...flags, ...args], {
          signal,
          timeoutMs: TRANSFER_TIMEOUT_MS,
        }),
      );
    const fits = (...args: string[]) =>
      run(...args).then(
        () => true,
        (thrown) => (isBackupStoreFull(thrown) ? false : Promise.reject(thrown)),
      );
    if (!(await fits())) {
      await files.release(repository, signal);
      await run('--max-repack-size', '0');
      for (const size of REPACK_STEPS) {
        if (await fits('--max-repack-size', size)) continue;
        await run('--max-repack-size', '0'); // deletes the packs that the failed step uploaded
        break;
      }
    }
    await files.reserve(repository, signal);
  };

  /** Restores with a lock, which prevents a concurrent prune, or without one if locking fails. */
  async function restore(
    repository: ResticRepository,
    args: readonly string[],
    signal: AbortSignal,
    isBackground: boolean,
  ) {
    const options = { signal, timeoutMs: TRANSFER_TIMEOUT_MS, isBackground };
    try {
      await restic.run(repository, args, { ...options, failOnLockError: true });
    } catch (thrown) {
      if (!resticFailureOf(thrown)?.isLockError) throw thrown;
      await retryResticRead(() => restic.run(repository, [...args, '--no-lock'], options));
    }
  }

  return {
    exists: async (repository, signal) => {
      try {
        await restic.run(repository, ['cat', 'config', '--no-lock', '--no-cache'], { ...PROBE, signal });
        return true;
      } catch (thrown) {
        if (resticFailureOf(thrown)?.kind === 'no-repository') return false;
        throw thrown;
      }
    },

    create: async (repository, signal) => {
      await restic.run(repository, ['init'], { signal, timeoutMs: QUERY_TIMEOUT_MS });
      await files.reserve(repository, signal);
    },

    list: async (repository, signal, tag) => {
      const args = ['snapshots', '--json', ...(tag === undefined ? [] : ['--tag', tag])];
      const stdout = await read(repository, args, signal, 4 * QUERY_TIMEOUT_MS);
      const snapshots = snapshotsSchema.parse(JSON.parse(stdout) ?? []);
      return snapshots
        .map(({ id, time, hostname: host, tags, paths, summary }) => ({
          id,
          at: Date.parse(time),
          host,
          tags: tags ?? [],
          paths,
          bytes: summary?.total_bytes_processed,
        }))
        .toSorted((a, b) => a.at - b.at);
    },

    save: async (repository, input, options) => {
      const { signal, report, lockWaitMs = BACKUP_LOCK_WAIT_MS } = options;
      const { directory, paths, exclude = [], host, tags, at, parent, limit } = input;
      // Restic would skip a missing path instead of failing.
      for (const each of paths) await access(path.join(directory, each));
      let done: z.output<typeof summarySchema> | undefined;
      const onLine = (line: string) => {
        done ??= readJson(line, summarySchema);
        const data = readJson(line, progressSchema);
        if (data) report?.(`${formatSize(data.bytes_done)} read`, Math.floor(data.percent_done * 100));
      };
      const args = [
        ...['--json', '--host', host, '--time', formatResticTime(at)],
        ...tags.flatMap((tag) => ['--tag', tag]),
        ...exclude.flatMap((path) => ['--exclude', path]),
        ...(parent === undefined ? [] : ['--parent', parent]),
        ...uploadLimit(limit),
        ...['--', ...paths],
      ];
      // Exit code 3 means that restic saved a snapshot without the files that it could not read.
      const limits = options.isProbe ? PROBE : { timeoutMs: TRANSFER_TIMEOUT_MS };
      const settings = { ...limits, cwd: directory, signal, onLine, accept: [3] };
      const exitCode = await withLock(repository, { ...options, lockWaitMs }, (flags) =>
        restic.follow(repository, ['backup', ...flags, ...args], settings),
      );
      if (done === undefined)
        throw new CoveyError(
          'failed',
          `restic did not report the ID of the backup that it saved to ${repository.url}.`,
        );
      const { snapshot_id: id, total_bytes_processed: bytes, data_added: sent } = done;
      if (exitCode === 0) return { id, bytes, sent };
      await forget(repository, [id], signal, lockWaitMs);
      throw new CoveyError('failed', 'Some files could not be read, so the backup was discarded.', {
        hint: 'Check the disk of this node: run `dmesg`, and run `btrfs scrub start` on the volume store.',
      });
    },

    size: async (repository, id, signal) => {
      const args = ['stats', '--json', '--mode', 'restore-size', id];
      const stdout = await read(repository, args, signal, SCAN_TIMEOUT_MS);
      return statsSchema.parse(JSON.parse(stdout)).total_size;
    },

    load: async (repository, { id, include, into, deletesOthers }, { signal, isBackground = false }) => {
      const includeFlags = include.flatMap((each) => ['--include', each]);
      const args = ['restore', id, '--quiet', '--sparse', '--target', into, ...includeFlags];
      if (deletesOthers) args.push('--delete');
      await restore(repository, args, signal, isBackground).catch((thrown) => {
        // Apart from the lock, a restore only writes to this node.
        const kind = resticFailureOf(thrown)?.kind;
        if (kind !== 'full' && kind !== 'local-full') throw thrown;
        throw new CoveyError('refused', `There is not enough free space in ${into} to restore the backup.`, {
          cause: thrown,
          hint: 'Free space in the volume store (docs/guides/disk-space.md), or choose another node.',
        });
      });
    },

    async *readPath(repository, input, signal) {
      const args = ['ls', '--json', input.id, input.path];
      const stdout = await read(repository, args, signal, 4 * QUERY_TIMEOUT_MS);
      const nodes = stdout.split('\n').flatMap((line) => readJson(line, nodeSchema) ?? []);
      const target = nodes.find((each) => each.path === input.path);
      if (target === undefined)
        throw new CoveyError('not-found', `The backup does not contain ${input.path}.`, {
          hint: 'List the parent directory to check the name.',
        });
      // An empty chunk distinguishes an empty file from an empty directory.
      if (target.type === 'file' && !target.size) yield Buffer.alloc(0);
      if (target.type === 'file') return yield* dump(repository, input, signal);
      if (target.type !== 'dir')
        throw new CoveyError('refused', `${input.path} is neither a file nor a directory.`, {
          hint: 'Symbolic links are not followed. Use the path of the target instead.',
        });
      for (const each of nodes) {
        if (path.posix.dirname(each.path) !== input.path || each === target) continue;
        const { name, type, size, mtime } = each;
        yield { name, kind: ENTRY_KINDS[type] ?? 'other', size, modifiedAt: Date.parse(mtime) };
      }
    },

    forget,
    prune,

    check: async (repository, signal) => {
      const args = ['check', '--quiet', '--read-data-subset', CHECK_SAMPLE];
      await read(repository, args, signal, SCAN_TIMEOUT_MS);
    },
  };
}

const formatResticTime = (at: number): string => new Date(at).toISOString().slice(0, 19).replace('T', ' ');

const uploadLimit = (limit: number): string[] => (limit > 0 ? ['--limit-upload', `${limit}`] : []);
