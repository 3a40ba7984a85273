// Keeps received snapshots out of the space that this node's own apps need.
import { formatSize } from '../../lib/bytes.ts';
import { MINUTE_MS } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { syncFilesystem } from '../btrfs.ts';
import { readStoreSpace, reserveBytesOf } from '../free-space.ts';

/**
 * A stream may use this much of the reserve. Small apps then stay replicated, and so does the deletion
 * of a large file, which is how the space comes back.
 */
const ALLOWANCE = { share: 0.001, minBytes: 256 * 1024 };

/** A longer stream, of up to this share of the free space, may still consist only of deletions. */
const MAX_DELETION_SHARE = 0.05;

/** Unless space is freed, a refused volume gets only the allowance for this long. */
const REFUSAL_MS = 10 * MINUTE_MS;

/** Checks one stream, given the bytes that it has delivered. Errors: `refused`. */
type CheckStream = (receivedBytes: number) => Promise<void>;

/** Returns a function that starts the checks of a stream for a volume. */
export function createReceiveSpace(
  root: string,
  { readSpace, sync } = { readSpace: readStoreSpace, sync: (path: string) => syncFilesystem(path) },
): (volume: string) => Promise<CheckStream> {
  /** The free space at the start of each volume's last refused stream. */
  const refusals = new Map<string, { free: number; until: number }>();
  return async (volume) => {
    // The space of deleted files is free only after a commit.
    if (refusals.has(volume)) await sync(root);
    const start = await readSpace(root);
    const reserve = reserveBytesOf(start);
    for (const [name, { until }] of refusals) if (until < performance.now()) refusals.delete(name);
    // A retry would otherwise write everything again, only to delete it at the same point.
    const isRepeated = start.free < (refusals.get(volume)?.free ?? Number.NEGATIVE_INFINITY) + reserve;
    const allowance = Math.max(ALLOWANCE.minBytes, start.free * ALLOWANCE.share);
    return async (receivedBytes) => {
      if (receivedBytes <= allowance) return;
      // BTRFS subtracts data from the free space only when it writes it out.
      const free = Math.min((await readSpace(root)).free, start.free - receivedBytes);
      if (free >= reserve && !isRepeated) return;
      if (receivedBytes < start.free * MAX_DELETION_SHARE) {
        await sync(root);
        if (start.free - (await readSpace(root)).free <= allowance) return;
      }
      if (!isRepeated) refusals.set(volume, { free: start.free, until: performance.now() + REFUSAL_MS });
      throw new CoveyError(
        'refused',
        `The volume store is full: the changes of volume ${volume} do not fit, because ${formatSize(reserve)} stay free for the apps on this node.`,
        { hint: 'Delete files in the volume, or make space on this node. See docs/guides/disk-space.md.' },
      );
    };
  };
}
