// The entries of the setting `block`: `CLIENT`, or `CLIENT until TIME`.

export interface Block {
  /** An address, a network, or the name of an address list. */
  client: string;
  /** In Unix milliseconds. It is Infinity for a block without an end, and NaN for an invalid time. */
  until: number;
}

export function splitBlock(entry: string): Block {
  const [client = '', ...rest] = entry.trim().split(/\s+/);
  const time = /^until (\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d)?(?:Z|[+-]\d\d:\d\d))$/.exec(rest.join(' '))?.[1];
  return { client, until: rest.length === 0 ? Number.POSITIVE_INFINITY : Date.parse(time ?? '') };
}

export const formatBlock = ({ client, until }: Block): string =>
  Number.isFinite(until) ? `${client} until ${new Date(until).toISOString().slice(0, 19)}Z` : client;

/** Returns the entries of the cluster's setting, which has one on each line. */
export const blockLinesOf = (text: string): string[] =>
  text
    .split(/[\n,]/)
    .map((line) => line.trim())
    .filter(Boolean);

/** Returns the entries with the changes, each of which replaces its client's block. Those that have ended are dropped. */
export function withBlocks(entries: readonly string[], changes: readonly string[], now: number): string[] {
  const byClient = new Map([...entries, ...changes].map(splitBlock).map((block) => [block.client, block]));
  return [...byClient.values()].filter(({ until }) => until > now).map(formatBlock);
}
