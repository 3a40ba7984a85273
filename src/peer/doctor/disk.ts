import { access, constants, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { Engine } from '../../docker/engine.ts';
import type { CertificateSource, GitSource } from '../../doctor/certificates.ts';
import type { BackingFile, Disk, StoreSource } from '../../doctor/disks.ts';
import { hasCode, ifThere, readIfThere } from '../../lib/files.ts';
import { readTls } from '../../rpc/tls.ts';
import { BTRFS_MAGIC } from '../../volumes/btrfs.ts';
import { findsParents, stagingFolders } from '../../volumes/transfer/staging.ts';
import { tlsPathsOf } from '../certificates/renewal.ts';
import { readStoreMount } from './accounts.ts';
import type { ExaminerDeps } from './deps.ts';

/** What has been in a transfer's folder for longer, in milliseconds, was cut off. */
const CUT_OFF = 24 * 60 * 60_000;

export function store({ store: { root, snapshots, troubles } }: Pick<ExaminerDeps, 'store'>): StoreSource {
  return {
    root,
    filesystem: async () => {
      const found = await ifThere(statfs(root));
      if (found === undefined) return undefined;
      const { type, bsize, blocks, bavail } = found;
      return { btrfs: type === BTRFS_MAGIC, size: bsize * blocks, free: bsize * bavail };
    },
    writable: async () => {
      try {
        await access(root, constants.W_OK);
        return true;
      } catch (thrown) {
        if (hasCode(thrown, 'EROFS') || hasCode(thrown, 'EACCES')) return false;
        throw thrown;
      }
    },
    backingFile: () => readBackingFile(root),
    takesIncrements: () => findsParents({ root }),
    troubles,
    leftovers: async () => {
      const staged = await stagingFolders({ root });
      const times = await Promise.all(staged.map((folder) => ifThere(stat(folder))));
      const old = staged.filter((_, index) => (times[index]?.mtimeMs ?? Number.NaN) < Date.now() - CUT_OFF);
      // Buttervolume received in the place of the snapshot: what is not frozen yet never was whole.
      const open = (await snapshots()).filter(
        ({ kind, subvolume }) => kind === 'plain' && !subvolume.readonly,
      );
      return [...old, ...open.map(({ subvolume }) => subvolume.path)];
    },
  };
}

/** docker-compose.yml mounts the host's /var/lib below this directory. */
const HOST_ROOT = '/run/host';

/** The unit of `Stats.blocks`. */
const BLOCK_BYTES = 512;

/** Returns undefined unless the store is in a file that is visible below `hostRoot`. */
export async function readBackingFile(root: string, hostRoot = HOST_ROOT): Promise<BackingFile | undefined> {
  const path = (await readStoreMount(root))?.file;
  if (path === undefined) return undefined;
  const found = await ifThere(stat(join(hostRoot, path)));
  return found && { path, size: found.size, allocated: found.blocks * BLOCK_BYTES };
}

/** Docker's images lie here; the peer sees it for other nodes to take them. */
const DOCKER = '/var/lib/docker';

/** Each disk of the host once, by the first folder on it. */
export async function hostDisks({
  config: { state, deploy },
}: Pick<ExaminerDeps, 'config'>): Promise<Disk[]> {
  const disks = new Map<number, Disk>();
  for (const folder of [state, deploy, DOCKER]) {
    const found = await ifThere(stat(folder));
    if (found === undefined || disks.has(found.dev)) continue;
    const { bsize, blocks, bavail, files, ffree } = await statfs(folder);
    disks.set(found.dev, {
      folder,
      size: bsize * blocks,
      free: bsize * bavail,
      files,
      freeFiles: ffree,
    });
  }
  return [...disks.values()];
}

export function certificates({
  config,
  tls,
}: Pick<ExaminerDeps, 'config' | 'tls'>): CertificateSource | undefined {
  if (tls === undefined) return undefined;
  const { node, address } = config;
  const paths = tlsPathsOf(config);
  const read = () => readTls(paths, { role: 'peer', name: node });
  return {
    node,
    address,
    keyFile: paths.key,
    load: async () => (await read()).material.cert,
    validity: async () =>
      (await read()).dated.map(({ file, certificate: { validFromDate, validToDate } }) => ({
        file,
        from: validFromDate,
        to: validToDate,
      })),
    keyMode: async () => (await stat(paths.key)).mode & 0o777,
    running: () => tls.cert,
  };
}

export function git({ config }: Pick<ExaminerDeps, 'config'>): GitSource {
  const folder = config.git.ssh;
  return {
    folder,
    keyMode: async () => {
      const found = await ifThere(stat(join(folder, 'id')));
      return found === undefined ? undefined : found.mode & 0o777;
    },
    knownHosts: () => readIfThere(join(folder, 'known_hosts')),
  };
}

/** The disk on which Docker keeps images and containers; sizes in bytes. */
export interface DockerDisk {
  root: string;
  size: number;
  /** For programs of anybody. */
  available: number;
  /** For Docker, which is root's. */
  free: number;
  /** How many files there may still be; undefined where the filesystem has no limit. */
  files: number | undefined;
}

export async function dockerDisk(engine: Pick<Engine, 'storage'>, signal?: AbortSignal): Promise<DockerDisk> {
  const { root } = await engine.storage({ signal });
  // Else the peer runs in a container, whose own files are on Docker's disk.
  const isHere = await access(root).then(
    () => true,
    () => false,
  );
  const { blocks, bavail, bfree, bsize, files, ffree } = await statfs(isHere ? root : '/');
  return {
    root,
    size: blocks * bsize,
    available: bavail * bsize,
    free: bfree * bsize,
    files: files === 0 ? undefined : ffree,
  };
}
