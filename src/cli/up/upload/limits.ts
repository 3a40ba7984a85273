import { MAX_UPLOAD_BYTES } from '../../../app/settings/upload-commit.ts';
import { formatSize } from '../../../lib/bytes.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { type BytePath, displayPath, isWithin } from './byte-path.ts';
import type { SourceEntry } from './read-source.ts';

export interface UploadLimits {
  bytes: number;
  /** The number of files, links and directories. */
  entries: number;
}

export const UPLOAD_LIMITS: UploadLimits = { bytes: MAX_UPLOAD_BYTES, entries: 100_000 };

const LISTED_PATHS = 5;

/** A directory is reported by its largest child if that has at least this share of it. */
const DOMINANT_SHARE = 0.9;

type Weight = (entry: SourceEntry) => number;

export const bytesOfEntry: Weight = ({ stats }) => (stats.isFile() ? stats.size : 0);

const formatFiles = (count: number): string =>
  `${count.toLocaleString('en-US')} ${count === 1 ? 'file' : 'files'}`;

/**
 * Returns the error for entries that exceed a limit.
 * @param isComplete false if the scan stopped early, so that the amounts are lower bounds
 */
export function uploadTooLargeError(
  entries: readonly SourceEntry[],
  limits: UploadLimits,
  isComplete: boolean,
): CoveyError {
  const isTooHeavy = sumOf(entries, bytesOfEntry) > limits.bytes;
  const weigh: Weight = isTooHeavy ? bytesOfEntry : () => 1;
  const format = isTooHeavy ? formatSize : formatFiles;
  const largest = childrenByWeight(entries, '', weigh)
    .slice(0, LISTED_PATHS)
    .map((child) => dominantDescendant(entries, child, weigh))
    .map(([path, weight]) => `${displayPath(path)} (${format(weight)})`);
  const total = `${isComplete ? '' : 'at least '}${format(sumOf(entries, weigh))}`;
  const limit = format(isTooHeavy ? limits.bytes : limits.entries);
  return new CoveyError(
    'refused',
    `The directory is too large to upload: it has ${total}, and the limit is ${limit}. The largest paths are ${largest.join(', ')}.`,
    { hint: 'List the paths that the app does not need in .coveyignore, or move them out of the directory.' },
  );
}

const sumOf = (entries: readonly SourceEntry[], weigh: Weight): number =>
  entries.reduce((sum, entry) => sum + weigh(entry), 0);

type WeighedPath = [path: BytePath, weight: number];

function childrenByWeight(
  entries: readonly SourceEntry[],
  directory: BytePath,
  weigh: Weight,
): WeighedPath[] {
  const below = entries.filter(({ path }) => path !== directory && isWithin(path, directory));
  const byChild = Map.groupBy(below, ({ path }) => {
    const end = path.indexOf('/', directory.length + 1);
    return end === -1 ? path : path.slice(0, end);
  });
  return [...byChild]
    .map(([child, group]): WeighedPath => [child, sumOf(group, weigh)])
    .sort(([, one], [, other]) => other - one);
}

function dominantDescendant(
  entries: readonly SourceEntry[],
  parent: WeighedPath,
  weigh: Weight,
): WeighedPath {
  const [largest] = childrenByWeight(entries, parent[0], weigh);
  const isDominant = largest !== undefined && largest[1] >= parent[1] * DOMINANT_SHARE;
  return isDominant ? dominantDescendant(entries, largest, weigh) : parent;
}
