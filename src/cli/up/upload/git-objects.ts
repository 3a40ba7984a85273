import { createHash, type Hash } from 'node:crypto';
import { pipeline, Readable } from 'node:stream';
import { createDeflate, deflateSync } from 'node:zlib';
import { formatUploadCommit } from '../../../app/settings/upload-commit.ts';
import { type BytePath, lastSegment } from './byte-path.ts';
import { readSourceFile, type SourceEntry, sourceChangedError } from './read-source.ts';

/** The numbers of the object types in a pack. */
const PACK_TYPES = { commit: 1, tree: 2, blob: 3 } as const;
type ObjectType = keyof typeof PACK_TYPES;

/** The size of the messages in which a pack is sent. Larger files are compressed as a stream. */
const PACK_CHUNK_BYTES = 256 * 1024;

/** A git object. The content of a file is not held in memory, but read again for the pack. */
export interface UploadObject {
  id: string;
  type: ObjectType;
  content: Buffer | SourceEntry;
}

export interface TreeLeaf {
  path: BytePath;
  mode: '100644' | '100755' | '120000';
  blob: UploadObject;
}

const startHash = (type: ObjectType, size: number): Hash => createHash('sha1').update(`${type} ${size}\0`);

export const objectOf = (type: ObjectType, content: Buffer): UploadObject => ({
  id: startHash(type, content.length).update(content).digest('hex'),
  type,
  content,
});

export async function hashSourceFile(
  root: string,
  entry: SourceEntry,
  signal: AbortSignal,
): Promise<UploadObject> {
  const hash = startHash('blob', entry.stats.size);
  for await (const chunk of readSourceFile(root, entry)) {
    signal.throwIfAborted();
    hash.update(chunk);
  }
  return { id: hash.digest('hex'), type: 'blob', content: entry };
}

/** Returns the ID of the parentless commit of these files, and each of its objects once. */
export function commitOfLeaves(leaves: readonly TreeLeaf[]): { commit: string; objects: UploadObject[] } {
  const objects = new Map(leaves.map(({ blob }) => [blob.id, blob]));
  const add = (object: UploadObject): string => {
    objects.set(object.id, object);
    return object.id;
  };
  /** @param offset the length of the directory's path, with its trailing slash */
  const addTree = (below: readonly TreeLeaf[], offset: number): string => {
    // Git sorts a directory as if its name ended with a slash.
    const byName = Map.groupBy(below, ({ path }) =>
      path.slice(offset, path.indexOf('/', offset) + 1 || undefined),
    );
    const entries = [...byName]
      .sort(([one], [other]) => (one < other ? -1 : 1))
      .flatMap(([name, group]) => {
        const [leaf] = group;
        const [header, id] =
          leaf && !name.endsWith('/')
            ? [`${leaf.mode} ${lastSegment(leaf.path)}\0`, leaf.blob.id]
            : [`40000 ${name.slice(0, -1)}\0`, addTree(group, offset + name.length)];
        return [Buffer.from(header, 'latin1'), Buffer.from(id, 'hex')];
      });
    return add(objectOf('tree', Buffer.concat(entries)));
  };
  const commit = add(objectOf('commit', Buffer.from(formatUploadCommit(addTree(leaves, 0)))));
  return { commit, objects: [...objects.values()] };
}

/**
 * Streams a git pack of version 2 without deltas.
 * @throws CoveyError if a file is unreadable, or has changed since it was hashed
 */
export async function* packObjects(root: string, objects: readonly UploadObject[]): AsyncGenerator<Buffer> {
  const header = Buffer.from('PACK\0\0\0\x02\0\0\0\0', 'latin1');
  header.writeUInt32BE(objects.length, 8);
  const checksum = createHash('sha1').update(header);
  let pending: Buffer[] = [header];
  let pendingBytes = header.length;
  for (const object of objects) {
    for await (const piece of packEntry(root, object)) {
      checksum.update(piece);
      pending.push(piece);
      pendingBytes += piece.length;
      if (pendingBytes < PACK_CHUNK_BYTES) continue;
      yield Buffer.concat(pending);
      [pending, pendingBytes] = [[], 0];
    }
  }
  yield Buffer.concat([...pending, checksum.digest()]);
}

async function* packEntry(root: string, { id, type, content }: UploadObject): AsyncGenerator<Buffer> {
  const size = Buffer.isBuffer(content) ? content.length : content.stats.size;
  yield packEntryHeader(type, size);
  const chunks = Buffer.isBuffer(content) ? [content] : readUnchanged(root, content, id);
  if (size <= PACK_CHUNK_BYTES) {
    const all: Buffer[] = [];
    for await (const chunk of chunks) all.push(chunk);
    yield deflateSync(Buffer.concat(all));
    return;
  }
  // The pipeline destroys its last stream with any error, so the iteration throws it.
  yield* pipeline(Readable.from(chunks), createDeflate(), () => undefined);
}

async function* readUnchanged(root: string, entry: SourceEntry, id: string): AsyncGenerator<Buffer> {
  const hash = startHash('blob', entry.stats.size);
  for await (const chunk of readSourceFile(root, entry)) {
    hash.update(chunk);
    yield chunk;
  }
  if (hash.digest('hex') !== id) throw sourceChangedError(entry.path);
}

/** The type and four bits of the size, then seven bits per byte. A high bit announces more. */
function packEntryHeader(type: ObjectType, size: number): Buffer {
  const bytes = [(PACK_TYPES[type] << 4) | (size & 0x0f)];
  for (let rest = size >>> 4; rest > 0; rest >>>= 7) bytes.push(rest & 0x7f);
  return Buffer.from(bytes.map((byte, index) => (index < bytes.length - 1 ? byte | 0x80 : byte)));
}
