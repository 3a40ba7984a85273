import { access } from 'node:fs/promises';
import path from 'node:path';
import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { readJson } from '../lib/json.ts';
import { type Entry, orNone } from '../volumes/look.ts';
import type { Repository } from './place.ts';
import { isStoreFull, resticFailureOf } from './restic-errors.ts';
import { createLockWaiter, type LockOptions, mayRetryRead, retryRead } from './restic-locks.ts';
import { createResticProcess } from './restic-process.ts';
import { createStoreFiles } from './store-files.ts';

export type { Repository };

/** What stores ask for besides the repository's own password, by restic's names. */
export const CREDENTIALS = [
  'AWS_ACCESS_KEY_ID',
  'AWS_SECRET_ACCESS_KEY',
  'AWS_SESSION_TOKEN',
  'AWS_DEFAULT_REGION',
  'RESTIC_REST_USERNAME',
  'RESTIC_REST_PASSWORD',
  'RESTIC_CACERT',
] as const;

/** One of restic's snapshots. */
export interface Kept {
  id: string;
  /** Of what is in it, in unix milliseconds, to the second. */
  at: number;
  host: string;
  tags: string[];
  paths: string[];
  /** Of all files in it; undefined where this restic did not note it. */
  bytes?: number | undefined;
}

export interface ResticOptions {
  signal: AbortSignal;
  report?: (percent: number, detail: string) => void;
}

export interface Restic {
  /** Whether there is a repository that the password opens. Errors: as `resticError`. */
  exists(repository: Repository, signal: AbortSignal): Promise<boolean>;
  create(repository: Repository, signal: AbortSignal): Promise<void>;
  /** Those with a tag, or all, oldest first. */
  list(repository: Repository, signal: AbortSignal, tag?: string): Promise<Kept[]>;
  /**
   * Sends `paths` of `folder`. What an earlier try has sent is not sent again. Errors: also
   * `failed` where a file could not be read; then nothing is kept. Waits up to two hours for a
   * prune, unless `lockWaitMs` is set.
   */
  save(
    repository: Repository,
    what: {
      folder: string;
      paths: readonly string[];
      host: string;
      tags: readonly string[];
      /** In unix milliseconds. */
      at: number;
      /** Whole paths that are left out, in which `*`, `?` and `**` stand for others. */
      exclude?: readonly string[];
      /** The snapshot by which unchanged files are told. */
      parent?: string | undefined;
      /** KiB a second; 0: as fast as it goes. */
      limit: number;
    },
    options: LockOptions & {
      /** A user waits for it: backend errors are retried for a few seconds only. */
      isProbe?: boolean;
    },
  ): Promise<{ id: string; bytes: number; sent: number }>;
  /** What all of its files take when they are back, in bytes. */
  size(repository: Repository, id: string, signal: AbortSignal): Promise<number>;
  /**
   * Puts what lies below `include` in the snapshot into the same place below `into`. Also works if
   * the store is full, read-only or locked.
   */
  load(
    repository: Repository,
    what: { id: string; include: readonly string[]; into: string },
    options: ResticOptions,
  ): Promise<void>;
  /**
   * What is at a path of a snapshot: of a folder its entries, of a file its bytes. Errors:
   * `not-found`, and `refused` for what is neither.
   */
  look(
    repository: Repository,
    what: { id: string; path: string },
    signal: AbortSignal,
  ): AsyncIterable<Entry | Buffer>;
  /**
   * Removes snapshots, also from a full store. Their data stays until `prune`. Errors: also
   * `locked`, and `denied` for an append-only store.
   */
  forget(
    repository: Repository,
    ids: readonly string[],
    signal: AbortSignal,
    lockWaitMs?: number,
  ): Promise<void>;
  /**
   * Deletes the data that no snapshot uses, including that of interrupted backups. `limit` is the
   * upload rate for repacked data, as in `save`. Errors: also `locked`.
   */
  prune(repository: Repository, what: { limit: number }, options: LockOptions): Promise<void>;
  /**
   * Verifies the structure of the repository and a random sample of its data. It takes no lock, so
   * backups continue. Errors: also `failed` if the repository is damaged.
   */
  check(repository: Repository, signal: AbortSignal): Promise<void>;
}

const QUERY_TIMEOUT_MS = 60_000;

/** For a command that may go through all of the repository. */
const SCAN_TIMEOUT_MS = 24 * 3_600_000;

const TRANSFER_TIMEOUT_MS = 7 * SCAN_TIMEOUT_MS;

const BACKUP_LOCK_WAIT_MS = 2 * 3_600_000;

/** A user waits for the first contact with a store, so it fails after a few seconds. */
const PROBE = { timeoutMs: 2 * QUERY_TIMEOUT_MS, maxRetries: 3 };

/** How much data a check downloads. */
const CHECK_SAMPLE = '500M';

/** On a full store, each prune frees the space that the next one needs for repacking. */
const REPACK_STEPS = ['20M', '200M', '2G'];

const listed = z.array(
  z.object({
    id: z.string(),
    time: z.string(),
    hostname: z.string(),
    tags: z.array(z.string()).nullish(),
    paths: z.array(z.string()),
    summary: z.object({ total_bytes_processed: z.number() }).optional(),
  }),
);

const sized = z.object({ total_size: z.number() });

const TYPES: Readonly<Record<string, Entry['kind']>> = { file: 'file', dir: 'folder', symlink: 'link' };

const node = z.object({
  name: z.string(),
  type: z.string(),
  path: z.string(),
  size: z.number().default(0),
  mtime: z.string(),
});

const progress = z.object({
  message_type: z.literal('status'),
  percent_done: z.number(),
  total_bytes: z.number().default(0),
  bytes_done: z.number().default(0),
});

const summary = z.object({
  message_type: z.literal('summary'),
  snapshot_id: z.string(),
  total_bytes_processed: z.number(),
  data_added: z.number(),
});

/**
 * Restic 0.18, as in Debian 13. Nothing secret is in its arguments.
 * @param place for its cache and what it is about to send: a folder on a disk with room
 * @param ssh how ssh is called for `sftp:`, without the host
 * @param isClockWrong while it returns true, no lock is removed
 */
export function createRestic({
  place,
  ssh,
  isClockWrong = () => false,
}: {
  place: string;
  ssh: () => Promise<string>;
  isClockWrong?: () => boolean;
}): Restic {
  const restic = createResticProcess({ place, ssh });
  const files = createStoreFiles({ place, ssh });
  const withLock = createLockWaiter(restic, isClockWrong);

  const read = (repository: Repository, args: readonly string[], signal: AbortSignal, timeoutMs: number) =>
    retryRead(() => restic.run(repository, [...args, '--no-lock'], { signal, timeoutMs }));

  /** The bytes of a file, as they come. A retry skips those that were already yielded. */
  async function* dump(
    repository: Repository,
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
        if (!mayRetryRead(thrown, attempt)) throw thrown;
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
      if (!isStoreFull(thrown) || !(await files.removeSnapshots(repository, ids, signal))) throw thrown;
    }
    // Restic exits with 0 even if the store rejected every deletion.
    const left = await read(repository, ['list', 'snapshots'], signal, 4 * QUERY_TIMEOUT_MS);
    if (!ids.some((id) => left.includes(id))) return;
    throw new CoveyError('denied', `The backup store ${repository.url} does not allow deleting backups.`, {
      hint: 'If the store is append-only, turn retention off with `covey backup-store --keep off`.',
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
        (thrown) => (isStoreFull(thrown) ? false : Promise.reject(thrown)),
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

  /** The lock keeps a prune away. If it cannot be had, the restore is more important. */
  async function restore(repository: Repository, args: readonly string[], signal: AbortSignal) {
    try {
      await restic.run(repository, args, { signal, timeoutMs: TRANSFER_TIMEOUT_MS, failOnLockError: true });
    } catch (thrown) {
      if (!resticFailureOf(thrown)?.isAboutLock) throw thrown;
      await read(repository, args, signal, TRANSFER_TIMEOUT_MS);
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
      const found = listed.parse(JSON.parse(stdout) ?? []);
      return found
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

    save: async (repository, what, options) => {
      const { signal, report, lockWaitMs = BACKUP_LOCK_WAIT_MS } = options;
      const { folder, paths, exclude = [], host, tags, at, parent, limit } = what;
      // Restic passes over what is not there.
      for (const each of paths) await access(path.join(folder, each));
      let done: z.output<typeof summary> | undefined;
      const onLine = (line: string) => {
        done ??= readJson(line, summary);
        const data = readJson(line, progress);
        if (data) report?.(Math.floor(data.percent_done * 100), `${mega(data.bytes_done)} MB read`);
      };
      const args = [
        ...['--json', '--host', host, '--time', dateOf(at)],
        ...tags.flatMap((tag) => ['--tag', tag]),
        ...exclude.flatMap((path) => ['--exclude', path]),
        ...(parent === undefined ? [] : ['--parent', parent]),
        ...uploadLimit(limit),
        ...['--', ...paths],
      ];
      // 3: it has kept what it could read.
      const limits = options.isProbe ? PROBE : { timeoutMs: TRANSFER_TIMEOUT_MS };
      const settings = { ...limits, cwd: folder, signal, onLine, accept: [3] };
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
      return sized.parse(JSON.parse(stdout)).total_size;
    },

    load: async (repository, { id, include, into }, { signal }) => {
      const only = include.flatMap((each) => ['--include', each]);
      const args = ['restore', id, '--quiet', '--sparse', '--target', into, ...only];
      await restore(repository, args, signal).catch((thrown) => {
        // Apart from the lock, a restore only writes to this node.
        const kind = resticFailureOf(thrown)?.kind;
        if (kind !== 'full' && kind !== 'local-full') throw thrown;
        throw new CoveyError('refused', `There is not enough free space in ${into} to restore the backup.`, {
          cause: thrown,
          hint: 'Free space in the volume store (docs/guides/disk-space.md), or choose another node.',
        });
      });
    },

    async *look(repository, what, signal) {
      const args = ['ls', '--json', what.id, what.path];
      const stdout = await read(repository, args, signal, 4 * QUERY_TIMEOUT_MS);
      const all = stdout.split('\n').flatMap((line) => readJson(line, node) ?? []);
      const own = all.find((each) => each.path === what.path);
      if (own === undefined)
        throw new CoveyError('not-found', `The backup does not contain ${what.path}.`, {
          hint: 'List the parent directory to check the name.',
        });
      if (own.type === 'file') return yield* orNone(dump(repository, what, signal));
      if (own.type !== 'dir')
        throw new CoveyError('refused', `${what.path} is neither a file nor a directory.`, {
          hint: 'Symbolic links are not followed. Use the path of the target instead.',
        });
      for (const each of all) {
        if (path.posix.dirname(each.path) !== what.path || each === own) continue;
        const { name, type, size, mtime } = each;
        yield { name, kind: TYPES[type] ?? 'other', size, modifiedAt: Date.parse(mtime) };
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

const mega = (bytes: number): string => (bytes / 1_000_000).toFixed(0);

const dateOf = (at: number): string => new Date(at).toISOString().slice(0, 19).replace('T', ' ');

const uploadLimit = (limit: number): string[] => (limit > 0 ? ['--limit-upload', `${limit}`] : []);
