import { once } from 'node:events';
import { watch } from 'node:fs';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { pipeline, Transform, type Writable } from 'node:stream';
import { runCommand } from '../../lib/command.ts';
import { btrfsIoctl } from '../btrfs-ioctl.ts';

/** The lengths of the header of a `btrfs send` stream, and of the header of each command in it. */
const STREAM_HEADER_BYTES = 17;
const COMMAND_HEADER_BYTES = 10;

/**
 * Whether the root directory of a subvolume uses copy-on-write, which only `chattr +C` disables.
 */
export async function usesCopyOnWrite(subvolume: string, signal: AbortSignal | undefined): Promise<boolean> {
  return (await btrfsIoctl('nocow', subvolume, [], signal)).includes(false);
}

/** Disables copy-on-write. This affects all files only if the subvolume is still empty. */
export async function disableCopyOnWrite(subvolume: string, signal: AbortSignal | undefined): Promise<void> {
  await runCommand('chattr', ['+C', subvolume], { signal });
}

/**
 * Wraps the input of `btrfs receive` to disable copy-on-write for a full copy. A send stream does
 * not carry that attribute, and it must be set before a file is written. The wrapper therefore
 * pauses after the first command, which creates the subvolume in the empty `directory`, until the
 * attribute is set.
 */
export function withoutCopyOnWrite(directory: string, receive: Writable, signal: AbortSignal): Writable {
  let head: Buffer | null = Buffer.alloc(0);
  const holding = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      if (head === null) return done(null, chunk);
      head = Buffer.concat([head, chunk]);
      const end = firstCommandEnd(head);
      if (end === undefined) return done();
      const [first, rest] = [head.subarray(0, end), head.subarray(end)];
      head = null;
      const watcher = watch(directory);
      const created = once(watcher, 'change', { signal });
      this.push(first);
      created
        .then(() => readdir(directory))
        .then(([name = '']) => disableCopyOnWrite(path.join(directory, name), signal))
        .finally(() => watcher.close())
        .then(() => done(null, rest), done);
    },
  });
  pipeline(holding, receive, () => undefined); // the exit of `btrfs receive` reports any error
  return holding;
}

/**
 * Returns the end offset of the first command, which creates the subvolume, or undefined if `head`
 * does not contain all of it yet.
 */
export function firstCommandEnd(head: Buffer): number | undefined {
  const start = STREAM_HEADER_BYTES + COMMAND_HEADER_BYTES;
  if (head.length < start) return undefined;
  const end = start + head.readUInt32LE(STREAM_HEADER_BYTES);
  return head.length < end ? undefined : end;
}
