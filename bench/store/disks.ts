import { mkdir, mkdtemp, readFile, rmdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../../lab/run.ts';
import type { Cleanup } from '../routes/cleanup.ts';

export const DISK_TITLES = {
  docker: 'Docker volume',
  dup: 'Default store',
  single: 'Single metadata',
  direct: 'Single metadata, direct I/O',
  ext4: 'ext4 in a file',
} as const;

export type DiskKind = keyof typeof DISK_TITLES;

/** A location for volumes. All kinds are on the host's disk that contains Docker's volumes. */
export interface BenchDisk {
  kind: DiskKind;
  /** The file that contains the file system. It is undefined for Docker's own volumes. */
  image: string | undefined;
  /** Creates a volume, and returns its directory on the host. */
  createVolume(): Promise<string>;
  /** Creates a snapshot of each volume, and returns a function that deletes them. Only a store has snapshots. */
  snapshot(): Promise<() => Promise<void>>;
  /** Writes all cached data to the host's disk, and returns the bytes that this disk has written since the boot. */
  flush(): Promise<number>;
}

const IMAGE_SIZE = '4G';
const SECTOR_BYTES = 512;
const SECTORS_WRITTEN_FIELD = 6;
/** The options of node/install.sh for a fully allocated file. */
const MOUNT_OPTIONS = 'loop,noatime,nosuid,nodev,nodiscard';

async function createDockerVolume(cleanup: Cleanup): Promise<string> {
  const name = await run(['docker', 'volume', 'create']);
  cleanup.add(() => run(['docker', 'volume', 'rm', name]));
  return run(['docker', 'volume', 'inspect', '--format', '{{.Mountpoint}}', name]);
}

function mkfsCommand(kind: DiskKind): string[] {
  // A lazy initialization would write during the measurements.
  if (kind === 'ext4') return ['mkfs.ext4', '-q', '-E', 'lazy_itable_init=0,lazy_journal_init=0'];
  return ['mkfs.btrfs', '-q', '--metadata', kind === 'dup' ? 'dup' : 'single'];
}

/** Creates a file system in a fully allocated file, and returns its mount point. */
async function mountImage(kind: DiskKind, image: string, cleanup: Cleanup): Promise<string> {
  await run(['truncate', '--size', IMAGE_SIZE, image]);
  await run([...mkfsCommand(kind), image]);
  await run(['fallocate', '--length', IMAGE_SIZE, image]);
  const mount = await mkdtemp(join(tmpdir(), 'covey-bench-store-'));
  cleanup.add(() => rmdir(mount));
  await run(['mount', '-o', MOUNT_OPTIONS, image, mount]);
  cleanup.add(() => run(['umount', mount]));
  if (kind === 'direct')
    await run(['losetup', '--direct-io=on', await run(['findmnt', '-no', 'SOURCE', mount])]);
  return mount;
}

export async function createBenchDisk(kind: DiskKind, cleanup: Cleanup): Promise<BenchDisk> {
  const onHost = await createDockerVolume(cleanup);
  const device = (await run(['findmnt', '-fno', 'MAJ:MIN', '--target', onHost])).trim();
  const image = kind === 'docker' ? undefined : join(onHost, 'image');
  const mount = image === undefined ? undefined : await mountImage(kind, image, cleanup);
  const subvolumes: string[] = [];
  let lastNumber = 0;

  return {
    kind,
    image,
    async createVolume() {
      if (mount === undefined) return createDockerVolume(cleanup);
      const volume = join(mount, `volume${++lastNumber}`);
      if (kind === 'ext4') await mkdir(volume);
      else {
        await run(['btrfs', 'subvolume', 'create', volume]);
        subvolumes.push(volume);
      }
      return volume;
    },
    async snapshot() {
      const suffix = `@${++lastNumber}`;
      for (const each of subvolumes) await run(['btrfs', 'subvolume', 'snapshot', '-r', each, each + suffix]);
      return async () => {
        for (const each of subvolumes) await run(['btrfs', 'subvolume', 'delete', each + suffix]);
      };
    },
    async flush() {
      await run(['sync', '--file-system', ...(mount === undefined ? [] : [mount]), onHost]);
      const counters = (await readFile(`/sys/dev/block/${device}/stat`, 'utf8')).trim().split(/\s+/);
      return Number(counters[SECTORS_WRITTEN_FIELD]) * SECTOR_BYTES;
    },
  };
}
