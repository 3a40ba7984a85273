import { readFile } from 'node:fs/promises';
import { runCommand } from '../../lib/command.ts';

/**
 * The versions of the `btrfs send` stream. Version 2 uses larger writes, and carries data that is
 * compressed on disk as it is. Neither end decompresses that data, and the stream is smaller.
 */
export type StreamVersion = 1 | 2;

/**
 * Contains the highest stream version that the kernel can write. Kernels before 5.16 do not have
 * this file, and write version 1.
 */
const KERNEL_VERSION_FILE = '/sys/fs/btrfs/features/send_stream_version';

let cached: Promise<StreamVersion> | undefined;

/**
 * Returns the newest version that both this node's kernel and its btrfs-progs can send. The result
 * is cached.
 */
export function newestSendStreamVersion(): Promise<StreamVersion> {
  cached ??= findNewestToSend().catch((error: unknown) => {
    cached = undefined;
    throw error;
  });
  return cached;
}

async function findNewestToSend(): Promise<StreamVersion> {
  const kernel = await readFile(KERNEL_VERSION_FILE, 'utf8').catch(() => '1');
  return Number(kernel) >= 2 ? newestInProgs('send', '--compressed-data') : 1;
}

/**
 * Returns the newest version that this node's btrfs-progs can receive, regardless of the kernel.
 */
export function newestReceiveStreamVersion(): Promise<StreamVersion> {
  return newestInProgs('receive', '--force-decompress');
}

/** Detects support for version 2 by an option that was introduced with it, in btrfs-progs 5.19. */
async function newestInProgs(command: 'send' | 'receive', option: string): Promise<StreamVersion> {
  const { stdout, stderr } = await runCommand('btrfs', [command, '--help'], { accept: [0, 1] });
  return `${stdout}${stderr}`.includes(option) ? 2 : 1;
}
