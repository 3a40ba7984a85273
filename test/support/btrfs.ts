import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { aptInstall } from '../../lab/host/apt.ts';
import { runCommand } from '../../src/lib/command.ts';

/** A temporary BTRFS file system for one test file. */
export interface BtrfsMount {
  /** The mount point. */
  path: string;
  /** Makes all writes to the disk fail. The next commit or fsync turns the file system read-only. */
  failWrites(): Promise<void>;
  /** Ends `failWrites`, and mounts the file system again. */
  repair(): Promise<void>;
  /** Unmounts the file system and deletes its image file. */
  dispose(): Promise<void>;
}

/** Creates a BTRFS file system in a sparse image file and mounts it. Requires root. */
export async function makeBtrfs(size = '512M'): Promise<BtrfsMount> {
  await ensureVolumePrograms();
  const directory = await mkdtemp(path.join(tmpdir(), 'covey-btrfs-'));
  const image = path.join(directory, 'image');
  const mount = path.join(directory, 'mnt');
  await mkdir(mount);
  await runCommand('truncate', ['-s', size, image]);
  await runCommand('mkfs.btrfs', ['-q', image]);
  await runCommand('mount', ['-o', 'loop', image, mount]);
  return {
    path: mount,
    async failWrites() {
      await runCommand('chattr', ['+i', image]);
    },
    async repair() {
      await runCommand('chattr', ['-i', image]);
      await runCommand('umount', [mount]);
      await runCommand('mount', ['-o', 'loop', image, mount]);
    },
    async dispose() {
      await runCommand('umount', [mount]);
      await rm(directory, { recursive: true });
    },
  };
}

/** Installs btrfs-progs if it is missing. */
export async function ensureVolumePrograms(): Promise<void> {
  await runCommand('mkfs.btrfs', ['--version']).catch(() => aptInstall(['btrfs-progs']));
}
