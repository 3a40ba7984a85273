import { Readable } from 'node:stream';
import { runCommand } from '../../../lib/command.ts';
import { RSYNC_SENDER_ARGUMENTS } from '../../../lib/rsync.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import { usesCopyOnWrite } from '../../../volumes/transfer/copy-on-write.ts';
import type { TransferLink } from '../../../volumes/transfer/link.ts';
import { exchangeWithRsync } from './rsync-exchange.ts';

export interface LiveFilesRequest {
  app: string;
  operation: string;
  volumes: readonly string[];
  /** The new snapshots must be later than this date, in microseconds. */
  after: number;
  /** Runs after the last file was sent. If it throws, the receiver discards everything. */
  confirm(): Promise<void>;
}

/** The date in a snapshot's name is only close to the time of its state. */
const SNAPSHOT_DATE_MARGIN_S = 60;

/** The size of a data frame is limited. */
const LIST_CHUNK_BYTES = 64 * 1024;

/**
 * Sends the files of live volumes that nothing writes to, without writing to the store. Returns the
 * snapshot set that the receiver has created, by volume. The function owns the link.
 * Errors: those of the link and of the receiver, and `failed` if any file is unreadable.
 */
export async function sendLiveFiles(
  link: TransferLink,
  store: Pick<VolumeStore, 'volumePath'>,
  { app, operation, volumes, after, confirm }: LiveFilesRequest,
): Promise<Record<string, string>> {
  try {
    const described = await Promise.all(
      volumes.map(async (volume) => ({
        volume,
        copyOnWrite: await usesCopyOnWrite(store.volumePath(volume), link.signal),
      })),
    );
    link.send({ kind: 'files', version: 1, app, operation, volumes: described, after });
    for (const volume of volumes) await sendVolumeFiles(link, store.volumePath(volume));
    await confirm();
    link.send({ kind: 'settled' });
    const { snapshots } = await link.receive('published');
    await link.close();
    return snapshots;
  } catch (thrown) {
    throw await link.fail(thrown);
  }
}

async function sendVolumeFiles(link: TransferLink, directory: string): Promise<void> {
  const { since } = await link.receive('compare');
  const changed = since === null ? Buffer.alloc(0) : await listChangedFiles(directory, since, link.signal);
  await link.sendAll(Readable.from(chunksOf(changed)), () => undefined);
  link.send({ kind: 'end', bytes: changed.length });
  const sender = ['rsync', ...RSYNC_SENDER_ARGUMENTS, '--devices', '.', `${directory}/`] as const;
  await exchangeWithRsync(link, sender, { waitsForOther: true });
}

/** rsync alone would miss a file that has changed but still has its size and its mtime. */
async function listChangedFiles(directory: string, since: number, signal: AbortSignal): Promise<Buffer> {
  const seconds = Math.floor(since / 1_000_000) - SNAPSHOT_DATE_MARGIN_S;
  const args = [directory, '-type', 'f', '-newerct', `@${seconds}`, '-printf', '%P\\0'];
  return Buffer.from((await runCommand('find', args, { signal, encoding: 'latin1' })).stdout, 'latin1');
}

function* chunksOf(bytes: Buffer): Generator<Buffer> {
  for (let at = 0; at < bytes.length; at += LIST_CHUNK_BYTES) yield bytes.subarray(at, at + LIST_CHUNK_BYTES);
}
