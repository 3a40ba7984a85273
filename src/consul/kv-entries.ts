import { z } from 'zod';

/** A key and its UTF-8 value. The indexes increase with every write to the cluster. */
export interface KvEntry {
  key: string;
  value: string;
  modifyIndex: number;
  createIndex: number;
  /** The session that holds the key as a lock. */
  session?: string;
}

/** An entry as Consul's API returns it. */
export const kvItemSchema = z.object({
  Key: z.string(),
  Value: z.string().nullish(),
  ModifyIndex: z.number(),
  CreateIndex: z.number(),
  Session: z.string().optional(),
});

export const kvItemsSchema = z.array(kvItemSchema);

export type KvItem = z.output<typeof kvItemSchema>;

/** Converts an item whose value the `consul` package has already decoded. */
export function toKvEntry(item: KvItem): KvEntry {
  return {
    key: item.Key,
    value: item.Value ?? '',
    modifyIndex: item.ModifyIndex,
    createIndex: item.CreateIndex,
    ...(item.Session === undefined ? {} : { session: item.Session }),
  };
}

/** Converts an item whose value is in base64. */
export function decodeKvItem(item: KvItem): KvEntry {
  return toKvEntry({ ...item, Value: Buffer.from(item.Value ?? '', 'base64').toString() });
}

/** The text between two items. It cannot occur in a JSON string, where quotes are escaped. */
const ITEM_BOUNDARY = Buffer.from('},{"LockIndex":');

const COMMA = 0x2c;

/** A part of a response, with the entries in it. It normally contains one. */
interface Segment {
  /** In bytes, without the comma that follows. */
  length: number;
  entries: readonly KvEntry[];
}

/** The number of segments that the parser first tries to reuse with one comparison. */
const SEGMENTS_PER_RUN = 32;

/**
 * Returns a parser for the successive JSON responses to a recursive read. Consul sends all entries
 * after each change, so the parser reuses an entry if its bytes equal those in the previous
 * response. It does not rely on indexes, which repeat after a restore. A response with another
 * layout, such as indented JSON, is parsed in full. The parser throws if a response is malformed.
 */
export function createKvListParser(): (body: Buffer) => KvEntry[] {
  let previous: { items: Buffer; segments: readonly Segment[] } = { items: Buffer.alloc(0), segments: [] };
  return (body) => {
    const isCompact =
      body.toString('latin1', 0, 2) === '[{' && body.toString('latin1', body.length - 2) === '}]';
    if (!isCompact) return parseItems(body.toString());
    const items = body.subarray(1, -1);
    const segments: Segment[] = [];
    const all: KvEntry[] = [];
    let start = 0;
    /** The next segment of the previous response. A wrong guess only causes more parsing. */
    const old = { at: 0, start: 0 };

    function reuse(count: number): readonly Segment[] | undefined {
      const run = previous.segments.slice(old.at, old.at + count);
      const length = run.reduce((sum, segment) => sum + segment.length + 1, -1);
      const end = start + length;
      if (run.length === 0 || end > items.length) return undefined;
      // Equal bytes are complete items, so a comma or the end of the list follows them.
      if (end < items.length && items[end] !== COMMA) return undefined;
      return items.compare(previous.items, old.start, old.start + length, start, end) === 0 ? run : undefined;
    }

    function parseNext(): Segment {
      const boundary = items.indexOf(ITEM_BOUNDARY, start);
      const end = boundary === -1 ? items.length : boundary + 1;
      return { length: end - start, entries: parseItems(`[${items.toString('utf8', start, end)}]`) };
    }

    /** Skips the previous response's segments up to this one, in Consul's order of keys. */
    function skipTo(segment: Segment): void {
      for (let next = previous.segments[old.at]; next; next = previous.segments[old.at]) {
        if (next !== segment && !isAtOrBefore(next.entries[0], segment.entries[0])) return;
        old.at += 1;
        old.start += next.length + 1;
        if (next === segment) return;
      }
    }

    while (start < items.length)
      for (const segment of reuse(SEGMENTS_PER_RUN) ?? reuse(1) ?? [parseNext()]) {
        skipTo(segment);
        segments.push(segment);
        for (const entry of segment.entries) all.push(entry);
        start += segment.length + 1;
      }
    previous = { items, segments };
    return all;
  };
}

function parseItems(json: string): KvEntry[] {
  return kvItemsSchema.parse(JSON.parse(json) ?? []).map(decodeKvItem);
}

function isAtOrBefore(one: KvEntry | undefined, other: KvEntry | undefined): boolean {
  return one !== undefined && other !== undefined && one.key <= other.key;
}
