import { fileURLToPath } from 'node:url';
import { z } from 'zod';
import { backgroundEnvironment, runCommand } from '../lib/command.ts';
import { CoveyError } from '../lib/errors.ts';
import { showSubvolume } from './btrfs.ts';

/**
 * A summary of a snapshot's files whose size does not depend on their number. It covers names, types,
 * modes, owners, contents, link targets, link counts, device numbers, ACLs and extended attributes. It
 * omits times, inode numbers and the layout on the disk. Paths are in hex, and long ones are shortened.
 */
export const snapshotDigestSchema = z.object({
  /** The first path that the disk cannot return. The rest of the digest is then incomplete. */
  unreadable: z.string().optional(),
  files: z.number(),
  /** The space that the files would use without compression. */
  bytes: z.number(),
  /** The entries, grouped by the start of the hash of their path. `path` is that of any member. */
  buckets: z.record(z.string(), z.object({ digest: z.string(), count: z.number(), path: z.string() })),
});

export type SnapshotDigest = z.output<typeof snapshotDigestSchema>;

export interface DigestOptions {
  /** The key of a bucket, to divide only that one further. */
  prefix?: string | undefined;
  signal: AbortSignal;
  onProgress?: ((readBytes: number) => void) | undefined;
}

const PROGRAM = fileURLToPath(new URL('./digest.pl', import.meta.url));

/** The numbers of `llistxattr`, `lgetxattr` and `fadvise64`. */
const SYSCALLS: Partial<Record<NodeJS.Architecture, string[]>> = {
  x64: ['195', '192', '221'],
  arm64: ['12', '9', '223'],
};

/** The idle class of I/O is not used, because a starved reader could block others inside BTRFS. */
const LOW_PRIORITY = ['-n', '19', 'ionice', '--ignore', '-c', '2', '-n', '7'];

/**
 * Reads a snapshot in a process with low priority. Errors: `not-found` if it does not exist or is
 * deleted meanwhile, `invalid`, `refused`, and those of `runCommand`.
 */
export async function digestSnapshot(
  snapshotPath: string,
  { prefix = '', signal, onProgress }: DigestOptions,
): Promise<SnapshotDigest> {
  if (!/^[0-9a-f]{0,32}$/.test(prefix))
    throw new CoveyError('invalid', `${JSON.stringify(prefix)} is not the prefix of a hash.`);
  const syscalls = SYSCALLS[process.arch];
  if (syscalls === undefined)
    throw new CoveyError('refused', `Cannot compare snapshots on the CPU architecture ${process.arch}.`);
  await showSubvolume(snapshotPath, { signal });
  let result = '';
  try {
    await runCommand('nice', [...LOW_PRIORITY, 'perl', PROGRAM, snapshotPath, prefix, ...syscalls], {
      signal,
      timeoutMs: 0,
      env: backgroundEnvironment,
      label: `Reading ${snapshotPath}`,
      onLine: (line) => {
        if (line.startsWith('{')) result = line;
        else if (/^\d+$/.test(line)) onProgress?.(Number(line));
      },
    });
  } finally {
    // The files of a deleted snapshot disappear or become unreadable, which is not damage.
    if (!signal.aborted) await showSubvolume(snapshotPath, { signal });
  }
  return snapshotDigestSchema.parse(JSON.parse(result));
}

/** Returns the key of a bucket that differs, or undefined if the digests are equal. */
export function findDifferingBucket(one: SnapshotDigest, other: SnapshotDigest): string | undefined {
  return Object.keys({ ...one.buckets, ...other.buckets }).find(
    (key) => one.buckets[key]?.digest !== other.buckets[key]?.digest,
  );
}

/**
 * Returns one path in which two digests differ, in hex. Returns undefined if they do not.
 * @param digestsOf returns both digests for a prefix. Each call reads about 1/256 as much as the last.
 */
export async function findDifferingPath(
  [one, other]: readonly [SnapshotDigest, SnapshotDigest],
  digestsOf: (prefix: string) => Promise<readonly [SnapshotDigest, SnapshotDigest]>,
): Promise<string | undefined> {
  const key = findDifferingBucket(one, other);
  if (key === undefined) return undefined;
  const [first, second] = [one.buckets[key], other.buckets[key]];
  if (!first || !second) return (first ?? second)?.path;
  if (first.count === 1 && second.count === 1) return first.path;
  return findDifferingPath(await digestsOf(key), digestsOf);
}

/** Formats a path of a digest for a message. */
export const formatDigestPath = (hex: string): string =>
  JSON.stringify(
    Buffer.from(hex, 'hex')
      .toString()
      .replace(/^[.][/]/, ''),
  );
