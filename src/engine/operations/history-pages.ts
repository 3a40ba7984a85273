// Stores the entries that no longer fit into a history's key, which every peer watches. Each history has one
// compressed page per month. It lists its pages by name, so they follow a rename and never reach another app.
import { randomUUID } from 'node:crypto';
import { gunzipSync, gzipSync } from 'node:zlib';
import {
  formatOperations,
  isCron,
  isPassive,
  type PastOperation,
  parseOperations,
  type StoredHistory,
} from '../../app/history.ts';
import { HISTORY_PAGE_PREFIX } from '../../app/keys.ts';
import type { Kv, KvEntry } from '../../consul/kv.ts';
import { updateKey } from '../../consul/update-key.ts';
import { CoveyError, unlessInvalid } from '../../lib/errors.ts';

/** The current month and the twelve before it. */
const MAX_PAGES = 13;
const MAX_PAGE_BYTES = 64 * 1024;
const MAX_UNPACKED_BYTES = 32 * 1024 * 1024;

/** Returns the month in UTC, such as `2027-01`. The name of a page starts with it. */
export const monthOf = (time: number): string => new Date(time).toISOString().slice(0, 7);

export const pageKey = (page: string): string => `${HISTORY_PAGE_PREFIX}${page}`;

const formatPage = (entries: readonly PastOperation[]): string =>
  gzipSync(formatOperations(entries)).toString('base64');

/** @throws CoveyError `invalid` */
export function parsePage({ key, value }: Pick<KvEntry, 'key' | 'value'>): PastOperation[] {
  let text: string;
  try {
    text = gunzipSync(Buffer.from(value, 'base64'), { maxOutputLength: MAX_UNPACKED_BYTES }).toString();
  } catch (cause) {
    throw new CoveyError('invalid', `Cannot unpack the history in the Consul key ${key}.`, { cause });
  }
  return parseOperations(key, text);
}

export const entryIdOf = ({ id, operation, ended }: PastOperation): string => `${id} ${operation} ${ended}`;

/** A full page drops refused calls first, and changes last. */
const importanceOf = (entry: PastOperation): number =>
  entry.light && entry.error?.code === 'denied' ? 0 : isPassive(entry) ? 1 : entry.light ? 2 : 3;

function formatWithinLimit(entries: readonly PastOperation[]): string {
  const value = formatPage(entries);
  if (value.length <= MAX_PAGE_BYTES) return value;
  const least = Math.min(...entries.map(importanceOf));
  const spare = entries.filter((each) => importanceOf(each) === least);
  const dropped = new Set(spare.slice(0, Math.ceil(entries.length / 50)));
  return formatWithinLimit(entries.filter((each) => !dropped.has(each)));
}

/**
 * Adds the entries that `next` no longer has to the pages, and returns the names of all pages. The runs of
 * cron jobs are not retained, because one job can have 40,000 in a month. Errors: those of `Kv`.
 */
export async function archiveEntries(
  kv: Pick<Kv, 'get' | 'transaction'>,
  { operations, pages }: StoredHistory,
  next: readonly PastOperation[],
  signal: AbortSignal,
): Promise<string[]> {
  // A retry replaces the attempt that failed.
  const isListed = ({ id, operation, ended, outcome }: PastOperation) =>
    next.some(
      (each) =>
        each.id === id && each.operation === operation && (each.ended === ended || outcome !== 'done'),
    );
  const evicted = operations.filter((each) => !isListed(each) && !isCron(each.operation));
  const names = [...pages];
  for (const [month, entries] of Map.groupBy(evicted, ({ ended }) => monthOf(ended))) {
    const page = names.find((name) => name.startsWith(month)) ?? `${month}-${randomUUID()}`;
    if (!names.includes(page)) names.push(page);
    const withEntries = (found: KvEntry | undefined) => {
      const all = [...((found && unlessInvalid(() => parsePage(found))) ?? []), ...entries];
      return formatWithinLimit([...new Map(all.map((each) => [entryIdOf(each), each])).values()]);
    };
    await updateKey(kv, pageKey(page), withEntries, { signal });
  }
  const expired = names.sort().splice(0, names.length - MAX_PAGES);
  await removePages(kv, expired, signal);
  return names;
}

export async function removePages(
  kv: Pick<Kv, 'transaction'>,
  pages: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  if (pages.length > 0)
    await kv.transaction(
      pages.map((page) => ({ op: 'delete', key: pageKey(page) })),
      signal,
    );
}
