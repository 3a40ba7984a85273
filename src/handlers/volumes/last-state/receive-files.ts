import { lstat, realpath, utimes } from 'node:fs/promises';
import path from 'node:path';
import { type Duplex, Writable } from 'node:stream';
import { runCommand } from '../../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { hasCode } from '../../../lib/files.ts';
import type { Logger } from '../../../lib/logger.ts';
import { RSYNC_RECEIVER_OPTIONS, relayedRsyncClient } from '../../../lib/rsync.ts';
import { createSubvolume, snapshotSubvolume } from '../../../volumes/btrfs.ts';
import { createFreeSpaceCheck, repeatCheck } from '../../../volumes/free-space.ts';
import { assertVolumeName } from '../../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import { disableCopyOnWrite } from '../../../volumes/transfer/copy-on-write.ts';
import type { VolumeGuard } from '../../../volumes/transfer/guard.ts';
import { createTransferLink, type TransferLink } from '../../../volumes/transfer/link.ts';
import { assertVolumeSender, type VolumeReceiverDeps } from '../../../volumes/transfer/receive.ts';
import { openSnapshotStaging } from '../../../volumes/transfer/staging.ts';
import { exchangeWithRsync } from './rsync-exchange.ts';

interface LiveFilesReceiverDeps extends Pick<VolumeReceiverDeps, 'admit'> {
  store: VolumeStore;
  guard: Pick<VolumeGuard, 'transfer'>;
  logger: Logger;
}

/** An mtime that no file is likely to have, in seconds. */
const INVALID_MTIME_S = 86_413;

/**
 * Returns the stream handler that updates clones of the newest replicas from a master's live volumes,
 * and publishes them as one snapshot set. After an error, the store is unchanged.
 */
export function createLiveFilesReceiver(deps: LiveFilesReceiverDeps) {
  const { store, admit, logger } = deps;
  return async (socket: Duplex, caller: { name: string; role: string }, signal: AbortSignal) => {
    const link = createTransferLink(socket, { other: caller.name, signal });
    try {
      assertVolumeSender(caller);
      const { app, operation, volumes, after } = await link.receive('files');
      const checkAdmission = async () => {
        for (const { volume } of volumes)
          await admit({ app, fence: null, operation, volume, from: caller.name });
      };
      await checkAdmission();
      await using staging = await openSnapshotStaging(store, logger);
      const clones = new Map<string, string>();
      for (const { volume, copyOnWrite } of volumes) {
        assertVolumeName(volume);
        const clone = path.join(staging.directory, volume);
        const since = await cloneNewest(deps, { volume, copyOnWrite, clone }, link.signal);
        await invalidateFiles(clone, await receiveChangedPaths(link, since), link.signal);
        await receiveFiles(link, volume, clone);
        clones.set(volume, clone);
      }
      await link.receive('settled');
      await checkAdmission();
      const snapshots = await store.snapshotSetFrom(clones, { after, signal: link.signal });
      link.send({ kind: 'published', snapshots });
      await link.close();
      return { snapshots };
    } catch (thrown) {
      throw await link.fail(thrown);
    }
  };
}

/** Returns the date of the cloned snapshot, or null if there is none and the clone is empty. */
function cloneNewest(
  { store, guard }: LiveFilesReceiverDeps,
  { volume, copyOnWrite, clone }: { volume: string; copyOnWrite: boolean; clone: string },
  signal: AbortSignal,
): Promise<number | null> {
  return guard.transfer(volume, async () => {
    const newest = await store.newest(volume);
    if (newest) await snapshotSubvolume(newest.subvolume.path, clone, { readonly: false, signal });
    else await createSubvolume(clone, { signal });
    if (!copyOnWrite) await disableCopyOnWrite(clone, signal);
    return newest?.at ?? null;
  });
}

/** Returns the paths as Latin-1, because they may contain any bytes. */
async function receiveChangedPaths(link: TransferLink, since: number | null): Promise<string[]> {
  let list = '';
  const collector = new Writable({
    write(chunk: Buffer, _encoding, done) {
      list += chunk.toString('latin1');
      done();
    },
  });
  link.send({ kind: 'compare', since });
  await link.receive('end', collector);
  return list.split('\0').slice(0, -1);
}

/**
 * Makes rsync compare the contents of the changed files. Hard links are removed, because an
 * update in place would also change the other names, which may no longer be links on the master.
 */
async function invalidateFiles(clone: string, changed: string[], signal: AbortSignal): Promise<void> {
  // The last name of a file stays, because it is then no longer shared.
  await runCommand('find', [clone, '!', '-type', 'd', '-links', '+1', '-delete'], { signal });
  const root = await realpath(clone, 'buffer');
  for (const name of changed) {
    signal.throwIfAborted();
    const file = Buffer.concat([root, Buffer.from(`/${name}`, 'latin1')]);
    if (await isFileWithoutLinks(file)) await utimes(file, new Date(), INVALID_MTIME_S);
  }
}

/** A directory on the master may still be a symbolic link here, which can point out of the clone. */
async function isFileWithoutLinks(file: Buffer): Promise<boolean> {
  try {
    return (await realpath(file, 'buffer')).equals(file) && (await lstat(file)).isFile();
  } catch (thrown) {
    if (hasCode(thrown, 'ENOENT', 'ENOTDIR', 'ELOOP')) return false;
    throw thrown;
  }
}

async function receiveFiles(link: TransferLink, volume: string, clone: string): Promise<void> {
  const options = [...RSYNC_RECEIVER_OPTIONS, '--devices', '--sparse', '--modify-window=-1'];
  const full = new CoveyError('refused', `Cannot receive volume ${volume}: the volume store is full.`, {
    hint: 'Free up space in the volume store, or enlarge it. See docs/guides/disk-space.md.',
  });
  const stop = new AbortController();
  const checking = repeatCheck(createFreeSpaceCheck(clone, full), stop.signal).catch((thrown: unknown) =>
    stop.abort(asCoveyError(thrown)),
  );
  try {
    await exchangeWithRsync(link, relayedRsyncClient(options, `${clone}/`), { signal: stop.signal });
  } finally {
    stop.abort();
    await checking;
  }
}
