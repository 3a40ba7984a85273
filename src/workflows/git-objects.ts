import { createHash, type Hash } from 'node:crypto';
import { pipeline, Readable } from 'node:stream';
import { createDeflate, deflateSync } from 'node:zlib';
import { formatUploadCommit } from '../app/settings/upload-commit.ts';

/** The numbers of the object types in a pack. */
const PACK_TYPES = { commit: 1, tree: 2, blob: 3 } as const;
type ObjectType = keyof typeof PACK_TYPES;

/** The size of the messages in which a pack is sent. Larger files are compressed as a stream. */
const PACK_CHUNK_BYTES = 256 * 1024;

/** A git object. The content of a file is not held in memory, but read again for the pack. */
export interface UploadObject {
  id: string;
  type: ObjectType;
  content: Buffer | { path: string; size: number; read(): AsyncIterable<Buffer> };
}

export interface TreeLeaf {
  /** The bytes of the path, each as one Latin-1 character. */
  path: string;
  mode: '100644' | '100755' | '120000';
  blob: UploadObject;
}

export const startObjectHash = (type: ObjectType, size: number): Hash =>
  createHash('sha1').update(`${type} ${size}\0`);

export const objectOf = (type: ObjectType, content: Buffer): UploadObject => ({
  id: startObjectHash(type, content.length).update(content).digest('hex'),
  type,
  content,
});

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
            ? [`${leaf.mode} ${name}\0`, leaf.blob.id]
            : [`40000 ${name.slice(0, -1)}\0`, addTree(group, offset + name.length)];
        return [Buffer.from(header, 'latin1'), Buffer.from(id, 'hex')];
      });
    return add(objectOf('tree', Buffer.concat(entries)));
  };
  const commit = add(objectOf('commit', Buffer.from(formatUploadCommit(addTree(leaves, 0)))));
  return { commit, objects: [...objects.values()] };
}

/** Streams a pack of the objects that are not `stored`, or nothing if the commit itself is. */
export async function* packMissingObjects(
  { commit, objects }: { commit: string; objects: readonly UploadObject[] },
  stored: ReadonlySet<string>,
): AsyncGenerator<Buffer> {
  if (!stored.has(commit)) yield* packObjects(objects.filter(({ id }) => !stored.has(id)));
}

/**
 * Streams a git pack of version 2 without deltas.
 * @throws CoveyError if a file is unreadable, or has changed since it was hashed
 */
async function* packObjects(objects: readonly UploadObject[]): AsyncGenerator<Buffer> {
  const header = Buffer.from('PACK\0\0\0\x02\0\0\0\0', 'latin1');
  header.writeUInt32BE(objects.length, 8);
  const checksum = createHash('sha1').update(header);
  let pending: Buffer[] = [header];
  let pendingBytes = header.length;
  for (const object of objects) {
    for await (const piece of packEntry(object)) {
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

async function* packEntry({ type, content }: UploadObject): AsyncGenerator<Buffer> {
  const size = Buffer.isBuffer(content) ? content.length : content.size;
  yield packEntryHeader(type, size);
  const chunks = Buffer.isBuffer(content) ? [content] : content.read();
  if (size <= PACK_CHUNK_BYTES) {
    const all: Buffer[] = [];
    for await (const chunk of chunks) all.push(chunk);
    yield deflateSync(Buffer.concat(all));
    return;
  }
  // The pipeline destroys its last stream with any error, so the iteration throws it.
  yield* pipeline(Readable.from(chunks), createDeflate(), () => undefined);
}

/** The type and four bits of the size, then seven bits per byte. A high bit announces more. */
function packEntryHeader(type: ObjectType, size: number): Buffer {
  const bytes = [(PACK_TYPES[type] << 4) | (size & 0x0f)];
  for (let rest = size >>> 4; rest > 0; rest >>>= 7) bytes.push(rest & 0x7f);
  return Buffer.from(bytes.map((byte, index) => (index < bytes.length - 1 ? byte | 0x80 : byte)));
}
