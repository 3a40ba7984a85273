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

/** A range of bytes in a response, with the entries in it. It normally contains one. */
interface Segment {
  start: number;
  end: number;
  entries: readonly KvEntry[];
}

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
    let next = 0;
    for (let start = 0; start < items.length; ) {
      const boundary = items.indexOf(ITEM_BOUNDARY, start);
      const end = boundary === -1 ? items.length : boundary + 1;
      const old = previous.segments[next];
      const isSame = old !== undefined && items.compare(previous.items, old.start, old.end, start, end) === 0;
      const entries = isSame ? old.entries : parseItems(`[${items.toString('utf8', start, end)}]`);
      // Consul sorts by key. A wrong guess of the next segment only causes more parsing.
      while (isAtOrBefore(previous.segments[next]?.entries[0], entries[0])) next += 1;
      segments.push({ start, end, entries });
      for (const entry of entries) all.push(entry);
      start = end + 1;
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
