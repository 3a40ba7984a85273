import { access, constants, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { clusterCredentialDirs } from '../../../config/live-settings.ts';
import { hasCode, ifExists, readIfExists } from '../../../lib/files.ts';
import { readTls } from '../../../rpc/tls.ts';
import { BTRFS_MAGIC } from '../../../volumes/btrfs.ts';
import { canReceiveIncrements, listStagingDirectories } from '../../../volumes/transfer/staging.ts';
import { tlsPathsOf } from '../../certificates/index.ts';
import type { CertificateSource, GitSource } from '../checks/certificates.ts';
import type { BackingFile, HostDisk, StoreSource } from '../checks/disks.ts';
import { readStoreMount } from './accounts.ts';
import type { NodeCheckDeps } from './deps.ts';

/** A staging directory that is older than this belongs to an interrupted transfer. */
const STALE_STAGING_AGE_MS = 24 * 60 * 60_000;

export function createStoreSource({
  store: { root, snapshots, blockingLeftovers },
}: Pick<NodeCheckDeps, 'store'>): StoreSource {
  return {
    root,
    filesystem: async () => {
      const found = await ifExists(statfs(root));
      if (found === undefined) return undefined;
      const { type, bsize, blocks, bavail } = found;
      return { btrfs: type === BTRFS_MAGIC, size: bsize * blocks, free: bsize * bavail };
    },
    writable: async () => {
      try {
        await access(root, constants.W_OK);
        return true;
      } catch (thrown) {
        if (hasCode(thrown, 'EROFS', 'EACCES')) return false;
        throw thrown;
      }
    },
    backingFile: () => readBackingFile(root),
    supportsIncremental: () => canReceiveIncrements({ root }),
    blockingLeftovers,
    leftovers: async () => {
      const staged = await listStagingDirectories({ root });
      const times = await Promise.all(staged.map((directory) => ifExists(stat(directory))));
      const old = staged.filter(
        (_, index) => (times[index]?.mtimeMs ?? Number.NaN) < Date.now() - STALE_STAGING_AGE_MS,
      );
      // Buttervolume received snapshots in place, so one that is still writable is incomplete.
      const incomplete = (await snapshots()).filter(
        ({ kind, subvolume }) => kind === 'plain' && !subvolume.readonly,
      );
      return [...old, ...incomplete.map(({ subvolume }) => subvolume.path)];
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
  const found = await ifExists(stat(join(hostRoot, path)));
  return found && { path, size: found.size, allocated: found.blocks * BLOCK_BYTES };
}

/** Docker's data directory. The peer mounts it in order to send images to other nodes. */
const DOCKER_DATA_DIR = '/var/lib/docker';

/** Returns each disk of the host once, named after the first of the directories that is on it. */
export async function listHostDisks({
  config: { state, deploy },
}: Pick<NodeCheckDeps, 'config'>): Promise<HostDisk[]> {
  const disks = new Map<number, HostDisk>();
  for (const directory of [state, deploy, DOCKER_DATA_DIR]) {
    const found = await ifExists(stat(directory));
    if (found === undefined || disks.has(found.dev)) continue;
    const { bsize, blocks, bavail, files, ffree } = await statfs(directory);
    disks.set(found.dev, {
      directory,
      size: bsize * blocks,
      free: bsize * bavail,
      files,
      freeFiles: ffree,
    });
  }
  return [...disks.values()];
}

export function createCertificateSource({
  config,
  tls,
}: Pick<NodeCheckDeps, 'config' | 'tls'>): CertificateSource | undefined {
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
      (await read()).certificates.map(({ file, certificate: { validFromDate, validToDate } }) => ({
        file,
        from: validFromDate,
        to: validToDate,
      })),
    keyMode: async () => (await stat(paths.key)).mode & 0o777,
    running: () => tls.cert,
  };
}

export function createGitSource({ config }: Pick<NodeCheckDeps, 'config'>): GitSource {
  const directory = config.git.ssh;
  const directories = [directory, clusterCredentialDirs(config).ssh];
  return {
    directory,
    keyMode: async () => {
      const found = (await Promise.all(directories.map((each) => ifExists(stat(join(each, 'id')))))).find(
        Boolean,
      );
      return found === undefined ? undefined : found.mode & 0o777;
    },
    knownHosts: async () =>
      (await Promise.all(directories.map((each) => readIfExists(join(each, 'known_hosts'))))).find((text) =>
        text?.trim(),
      ),
  };
}
