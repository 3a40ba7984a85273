import { once } from 'node:events';
import { watch } from 'node:fs';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { pipeline, Transform, type Writable } from 'node:stream';
import { run } from '../../lib/command.ts';
import { firstCommandEnd } from './stream-head.ts';

/**
 * Whether what is written in the root folder of a subvolume is copied on write: all is, unless
 * `chattr +C` said otherwise.
 */
export async function isCopiedOnWrite(subvolume: string, signal: AbortSignal | undefined): Promise<boolean> {
  const { stdout } = await run('lsattr', ['-d', subvolume], { signal });
  return !stdout.slice(0, stdout.indexOf(' ')).includes('C');
}

/** Only an empty folder passes it on to all its files. */
export async function endCopyOnWrite(subvolume: string, signal: AbortSignal | undefined): Promise<void> {
  await run('chattr', ['+C', subvolume], { signal });
}

/**
 * `btrfs send` does not tell that a volume is not copied on write, and a file has to be so from the
 * start. So this holds the stream of a full copy back behind its first command, which makes the
 * subvolume in the empty `folder`, until that is set.
 */
export function withoutCopyOnWrite(folder: string, receive: Writable, signal: AbortSignal): Writable {
  let head: Buffer | null = Buffer.alloc(0);
  const holding = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      if (head === null) return done(null, chunk);
      head = Buffer.concat([head, chunk]);
      const end = firstCommandEnd(head);
      if (end === undefined) return done();
      const [first, rest] = [head.subarray(0, end), head.subarray(end)];
      head = null;
      const watcher = watch(folder);
      const made = once(watcher, 'change', { signal });
      this.push(first);
      made
        .then(() => readdir(folder))
        .then(([name = '']) => endCopyOnWrite(path.join(folder, name), signal))
        .finally(() => watcher.close())
        .then(() => done(null, rest), done);
    },
  });
  pipeline(holding, receive, () => undefined); // how `btrfs receive` ends says it
  return holding;
}
