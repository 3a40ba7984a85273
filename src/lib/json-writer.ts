import { open } from 'node:fs/promises';
import { replaceFile } from './files.ts';
import { haveSameItems } from './incremental.ts';

const ITEMS_PER_BLOCK = 64;

/** Consecutive items of an array, with their JSON. */
interface Block {
  items: readonly unknown[];
  json: Buffer;
}

/**
 * Returns a function that writes the successive versions of an object with large arrays to a file,
 * as atomically as `writeIfChanged`. It encodes only the blocks of an array in which an item is not
 * the same object as in the last version, so the items must not change. Nothing else may write the
 * file, and calls must not overlap.
 */
export function createJsonWriter(path: string): (value: object) => Promise<void> {
  let blocksByField = new Map<string, Block[]>();
  let written: readonly Buffer[] = [];

  function encode(value: object): Buffer[] {
    const previous = blocksByField;
    blocksByField = new Map();
    const fields = Object.entries(value).filter(([, content]) => content !== undefined);
    const chunks = fields.flatMap(([field, content], at) => {
      const name = `${at === 0 ? '' : ','}${JSON.stringify(field)}:`;
      if (!Array.isArray(content)) return [Buffer.from(name + JSON.stringify(content))];
      const blocks = encodeBlocks(content, previous.get(field) ?? []);
      blocksByField.set(field, blocks);
      return [Buffer.from(`${name}[`), ...blocks.map(({ json }) => json), Buffer.from(']')];
    });
    return [Buffer.from('{'), ...chunks, Buffer.from('}')];
  }

  return async (value) => {
    const chunks = encode(value);
    const isWritten = (chunk: Buffer, at: number) => chunk === written[at] || written[at]?.equals(chunk);
    if (chunks.length === written.length && chunks.every(isWritten)) return;
    await replaceFile(path, (temporary) => writeChunks(temporary, chunks));
    written = chunks;
  };
}

function encodeBlocks(all: readonly unknown[], previous: readonly Block[]): Block[] {
  return Array.from({ length: Math.ceil(all.length / ITEMS_PER_BLOCK) }, (_, at) => {
    const items = all.slice(at * ITEMS_PER_BLOCK, (at + 1) * ITEMS_PER_BLOCK);
    const cached = previous[at];
    if (cached && haveSameItems(cached.items, items)) return cached;
    return { items, json: Buffer.from(`${at === 0 ? '' : ','}${JSON.stringify(items).slice(1, -1)}`) };
  });
}

async function writeChunks(path: string, chunks: readonly Buffer[]): Promise<void> {
  const file = await open(path, 'w');
  try {
    const { bytesWritten } = await file.writev(chunks);
    // `writev` reports no error if it has written a part, for example before the disk was full.
    if (bytesWritten < chunks.reduce((sum, { length }) => sum + length, 0))
      await file.writeFile(Buffer.concat(chunks).subarray(bytesWritten));
    await file.sync();
  } finally {
    await file.close();
  }
}
