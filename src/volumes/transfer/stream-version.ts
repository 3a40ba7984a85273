import { readFile } from 'node:fs/promises';
import { run } from '../../lib/command.ts';

/**
 * Versions of what `btrfs send` says. 2 comes in longer pieces, and brings what is compressed on
 * the disk as it lies there: neither end unpacks it, and less crosses.
 */
export type StreamVersion = 1 | 2;

/**
 * Highest version of the stream that the kernel writes; kernels before 5.16 have no such file, and
 * write 1.
 */
const KERNEL = '/sys/fs/btrfs/features/send_stream_version';

let known: Promise<StreamVersion> | undefined;

/**
 * The newest version that this node can send: its kernel writes it and its btrfs-progs can ask for
 * it. Found out once.
 */
export function newestToSend(): Promise<StreamVersion> {
  known ??= findNewestToSend().catch((error: unknown) => {
    known = undefined;
    throw error;
  });
  return known;
}

async function findNewestToSend(): Promise<StreamVersion> {
  const kernel = await readFile(KERNEL, 'utf8').catch(() => '1');
  return Number(kernel) >= 2 ? newest('send', '--compressed-data') : 1;
}

/** The newest version that this node's btrfs-progs can receive, whatever its kernel. */
export function newestToReceive(): Promise<StreamVersion> {
  return newest('receive', '--force-decompress');
}

/**
 * Which version btrfs-progs have is told by an option that came with version 2 (btrfs-progs 5.19).
 */
async function newest(command: 'send' | 'receive', option: string): Promise<StreamVersion> {
  const { stdout, stderr } = await run('btrfs', [command, '--help'], { accept: [0, 1] });
  return `${stdout}${stderr}`.includes(option) ? 2 : 1;
}
