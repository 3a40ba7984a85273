import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { aptInstall } from '../../lab/host/apt.ts';
import { run } from '../../src/lib/command.ts';

/** A BTRFS filesystem of its own for one test file. */
export interface BtrfsMount {
  /** Its root, mounted. */
  path: string;
  /** Unmounts it and leaves nothing behind. */
  dispose(): Promise<void>;
}

/**
 * Makes a sparse image file and mounts it; needs root, and installs on Debian what is missing of
 * what volumes are kept and sent with.
 */
export async function makeBtrfs(size = '512M'): Promise<BtrfsMount> {
  await ensurePrograms();
  const folder = await mkdtemp(path.join(tmpdir(), 'covey-btrfs-'));
  const image = path.join(folder, 'image');
  const mount = path.join(folder, 'mnt');
  await mkdir(mount);
  await run('truncate', ['-s', size, image]);
  await run('mkfs.btrfs', ['-q', image]);
  await run('mount', ['-o', 'loop', image, mount]);
  return {
    path: mount,
    async dispose() {
      await run('umount', [mount]);
      await rm(folder, { recursive: true });
    },
  };
}

export async function ensurePrograms(): Promise<void> {
  const needed = { 'btrfs-progs': 'mkfs.btrfs', 'libnet-ssleay-perl': 'perl', zstd: 'zstd' };
  const asked = { 'mkfs.btrfs': ['--version'], perl: ['-MNet::SSLeay', '-e', '1'], zstd: ['--version'] };
  const missing: string[] = [];
  for (const [name, program] of Object.entries(needed)) {
    const isThere = await run(program, asked[program as keyof typeof asked]).then(
      () => true,
      () => false, // it is installed below
    );
    if (!isThere) missing.push(name);
  }
  if (missing.length > 0) await aptInstall(missing);
}
