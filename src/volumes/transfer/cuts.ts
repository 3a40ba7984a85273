import type { Extent } from './estimate.ts';

/**
 * The end of a part of a volume. The part contains all files with a lower inode number, and the
 * first `mib` MiB of the file `inode`, or all of it if `mib` is null. `btrfs send` also works in
 * inode order, and BTRFS gives new files higher numbers, so a newer snapshot can continue from the
 * same point.
 */
export interface CutPoint {
  inode: number;
  mib: number | null;
}

/** A possible cut point, with the number of bytes that are sent up to it. */
interface CandidateCut {
  bytes: number;
  cut: CutPoint;
}

export interface CutFinder {
  add(extent: Extent): void;
  /**
   * Call this after the last extent. Returns the number of bytes to send and the cut points. There
   * are none if the total is too small.
   */
  end(): { total: number; cuts: CutPoint[] };
}

const MIB = 1024 * 1024;

/** The largest part is this share of the total, which limits the cost of a late interruption. */
const MAX_PART_SHARE = 1 / 8;

/**
 * A file is not split if its preallocated space exceeds this share of its data. In a file that
 * grows from part to part, `btrfs send` transmits preallocated space as zeros.
 */
const MAX_PREALLOCATED_SHARE = 1 / 16;

/**
 * Determines where to split a volume that is about to be sent.
 * @param minPartBytes the size of the smallest part
 * @param since the data that the other node already has: the volume up to that cut point, as it was
 * at that generation
 */
export function createCutFinder(
  minPartBytes: number,
  since: { cut: CutPoint; generation: number } | null,
): CutFinder {
  const candidates: CandidateCut[] = [];
  let total = 0;
  /** The current file, followed by the possible cut points in it and its byte counts. */
  let inode = 0;
  let inside: CandidateCut[] = [];
  let data = 0;
  let preallocated = 0;

  const isFarEnough = () => total - ((inside.at(-1) ?? candidates.at(-1))?.bytes ?? 0) >= minPartBytes;

  function endFile(): void {
    if (preallocated <= data * MAX_PREALLOCATED_SHARE)
      candidates.push(...inside.filter(({ bytes }) => bytes < total));
    inside = [];
    if (isFarEnough() && !partContains(since?.cut, inode, 0))
      candidates.push({ bytes: total, cut: { inode, mib: null } });
    data = 0;
    preallocated = 0;
  }

  return {
    add: (extent) => {
      if (extent.inode !== inode) endFile();
      inode = extent.inode;
      const { offset, length, kind, generation } = extent;
      if (kind === 'kept') preallocated += length;
      if (kind !== 'data') return;
      data += length;
      const isAlreadySent = partContains(since?.cut, inode, offset + length);
      if (isAlreadySent && generation <= (since?.generation ?? 0)) return;
      total += length;
      if (!isAlreadySent && isFarEnough())
        inside.push({ bytes: total, cut: { inode, mib: Math.ceil((offset + length) / MIB) } });
    },
    end: () => {
      endFile();
      return { total, cuts: chooseCuts(candidates, total, minPartBytes) };
    },
  };
}

/**
 * Whether a part that ends at `cut` contains the file up to offset `end`, or all of it if `end` is
 * 0.
 */
function partContains(cut: CutPoint | undefined, inode: number, end: number): boolean {
  if (cut === undefined || inode > cut.inode) return false;
  return inode < cut.inode || cut.mib === null || (end > 0 && end <= cut.mib * MIB);
}

/**
 * Makes each part twice as large as the previous one, up to the maximum. An interrupted transfer
 * then preserves about half of what it sent, and there are few parts. Each part costs a scan of all
 * files.
 */
function chooseCuts(candidates: readonly CandidateCut[], total: number, minPartBytes: number): CutPoint[] {
  const maxPartBytes = Math.max(minPartBytes, total * MAX_PART_SHARE);
  const cuts: CutPoint[] = [];
  let done = 0;
  let size = minPartBytes;
  for (const { bytes, cut } of candidates) {
    if (total - bytes < minPartBytes) break;
    if (bytes - done < size) continue;
    cuts.push(cut);
    done = bytes;
    size = Math.min(2 * size, maxPartBytes);
  }
  return cuts;
}
