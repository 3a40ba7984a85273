import { mkdir, mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { aptInstall } from '../../lab/host/apt.ts';
import { root } from '../../lab/settings.ts';
import { runCommand } from '../../src/lib/command.ts';
import { sleep } from '../../src/lib/sleep.ts';

const MOUNT_ATTEMPTS = 100;
const MOUNT_RETRY_MS = 200;
const MOUNT_FAILURE_STATUS = 32;

/** A temporary BTRFS file system for one test file. */
export interface BtrfsMount {
  /** The mount point. */
  path: string;
  /** Makes all writes to the disk fail. The next commit or fsync turns the file system read-only. */
  failWrites(): Promise<void>;
  /** Ends `failWrites`, and mounts the file system again. */
  repair(): Promise<void>;
  /** Discards the data that has not reached the disk, and mounts the file system again. */
  cutPower(): Promise<void>;
  /** Unmounts the file system and deletes its image file. */
  dispose(): Promise<void>;
}

/**
 * Creates a BTRFS file system in a sparse image file and mounts it. Requires root.
 * @param format options for `mkfs.btrfs`
 */
export async function makeBtrfs(
  size = '512M',
  parent = tmpdir(),
  format: readonly string[] = [],
): Promise<BtrfsMount> {
  await ensureVolumePrograms();
  const directory = await mkdtemp(path.join(parent, 'covey-btrfs-'));
  const image = path.join(directory, 'image');
  const mount = path.join(directory, 'mnt');
  await mkdir(mount);
  await runCommand('truncate', ['-s', size, image]);
  await runCommand('mkfs.btrfs', ['-q', ...format, image]);
  await runCommand('mount', ['-o', 'loop', image, mount]);
  let isFailing = false;

  async function remount(): Promise<void> {
    await runCommand('umount', [mount]);
    // Another test's mount namespace may keep the failed file system alive for a moment.
    for (let attempt = 1; ; attempt++) {
      const accept = attempt < MOUNT_ATTEMPTS ? [0, MOUNT_FAILURE_STATUS] : [0];
      if ((await runCommand('mount', ['-o', 'loop', image, mount], { accept })).exitCode === 0) return;
      await sleep(MOUNT_RETRY_MS);
    }
  }

  return {
    path: mount,
    async failWrites() {
      isFailing = true;
      await runCommand('chattr', ['+i', image]);
    },
    async repair() {
      await runCommand('chattr', ['-i', image]);
      await remount();
    },
    async cutPower() {
      await runCommand('sh', [path.join(root, 'lab/images/machine/disconnect-disk.sh'), image]);
      await remount();
    },
    async dispose() {
      if (isFailing) await runCommand('chattr', ['-i', image]);
      await runCommand('umount', [mount]);
      await rm(directory, { recursive: true });
    },
  };
}

/** Runs `work` while all writes to the mounted file system hang. */
export async function whileWritesHang<T>(mount: string, work: () => Promise<T>): Promise<T> {
  await runCommand('fsfreeze', ['--freeze', mount]);
  try {
    return await work();
  } finally {
    await runCommand('fsfreeze', ['--unfreeze', mount]);
  }
}

/** Sets a subvolume's flags with BTRFS_IOC_SUBVOL_SETFLAGS. Unlike `btrfs property`, it retains the received UUID. */
export const SET_FLAGS_SCRIPT =
  'open my $dir, "<", $ARGV[0] or die $!; ioctl($dir, 0x4008941a, my $flags = pack "Q", $ARGV[1]) or die $!';

/** Changes a replica without a trace in its metadata, as a faulty `btrfs receive` would have. */
export async function tamperWith(replica: string, change: () => Promise<unknown>): Promise<void> {
  await runCommand('perl', ['-e', SET_FLAGS_SCRIPT, replica, '0']);
  await change();
  await runCommand('perl', ['-e', SET_FLAGS_SCRIPT, replica, '2']);
}

/** Overwrites a text on the device of a file system from `makeBtrfs`, so that its checksum fails. */
export async function corruptOnDevice(mount: string, text: string): Promise<void> {
  await runCommand('sync', ['--file-system', mount]);
  const image = path.join(path.dirname(mount), 'image');
  const { stdout } = await runCommand('grep', ['-obaF', text, image], { env: { LC_ALL: 'C' } });
  await using file = await open(image, 'r+');
  for (const match of stdout.split('\n').filter(Boolean)) await file.write('#', Number.parseInt(match, 10));
}

/** Installs btrfs-progs if it is missing. */
export async function ensureVolumePrograms(): Promise<void> {
  await runCommand('mkfs.btrfs', ['--version']).catch(() => aptInstall(['btrfs-progs']));
}
