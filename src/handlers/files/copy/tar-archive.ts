import { isUtf8 } from 'node:buffer';
import { on } from 'node:events';
import type { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import tar from 'tar-stream';
import { CoveyError } from '../../../lib/errors.ts';
import {
  appendPath,
  type ByteString,
  byteStringToBuffer,
  byteStringToText,
  pathNames,
  quotePath,
  type TreeEntry,
  type TreeEntryKind,
  type TreeItem,
  toByteString,
} from '../../../lib/file-copy/entries.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { unlessAborted } from '../../../lib/unless-aborted.ts';

/** The library has no type for the extended header. */
type TarHeader = tar.Header & { pax?: Record<string, string> | null };

const TAR_TYPES = { FILE: 'file', DIRECTORY: 'directory', SYMLINK: 'symlink', HARD_LINK: 'link' } as const;

const KINDS_BY_TAR_TYPE = new Map<unknown, TreeEntryKind>(
  Object.entries(TAR_TYPES).map(([kind, type]) => [type, kind as TreeEntryKind]),
);

const notUtf8Error = (path: ByteString): CoveyError =>
  new CoveyError('refused', `The name ${quotePath(path)} is not valid UTF-8.`, {
    hint: 'Rename the file. Such names can be copied only to and from replicated volumes.',
  });

/** Converts a path for Docker, which accepts only text. @throws CoveyError `refused` */
export function toDockerPath(path: ByteString): string {
  if (isUtf8(byteStringToBuffer(path))) return byteStringToText(path);
  throw notUtf8Error(path);
}

/** Converts an archive from Docker, whose first entry is the requested path, to a tree. */
export async function* tarToTree(archive: Readable): AsyncGenerator<TreeItem, void> {
  const extract = tar.extract();
  const failure = new AbortController();
  const fail = (cause: Error) =>
    failure.abort(
      new CoveyError('failed', joinSentences([`Cannot read the archive from Docker: ${cause.message}`]), {
        cause,
        hint: 'A file may have changed during the copy. Run the command again.',
      }),
    );
  extract.on('error', fail);
  const entries = on(extract, 'entry', { close: ['finish'] });
  archive.on('error', fail).pipe(extract);
  let rootDepth: number | undefined;
  try {
    for await (const event of untilAborted(entries, failure.signal)) {
      const [header, contents, next] = event as [TarHeader, AsyncIterable<Buffer>, () => void];
      rootDepth ??= namesInArchive(header.name).length;
      yield entryOfHeader(header, rootDepth);
      yield* untilAborted(contents, failure.signal);
      next();
    }
  } finally {
    archive.destroy();
  }
}

/** The library's streams never finish if their source fails. */
async function* untilAborted<T>(items: AsyncIterable<T>, signal: AbortSignal): AsyncGenerator<T, void> {
  const iterator = items[Symbol.asyncIterator]();
  for (;;) {
    const next = await unlessAborted(iterator.next(), signal);
    if (next.done) return;
    yield next.value;
  }
}

function namesInArchive(path: string): ByteString[] {
  if (path.includes('\ufffd')) throw notUtf8Error(toByteString(path));
  return pathNames(toByteString(path)).filter((name) => name !== '.');
}

function entryOfHeader(header: TarHeader, rootDepth: number): TreeEntry {
  const { name, type, mode, size, mtime, pax } = header;
  const kind = KINDS_BY_TAR_TYPE.get(type) ?? 'SPECIAL';
  const relativePath = (path: string) => namesInArchive(path).slice(rootDepth).join('/');
  const linkName = header.linkname ?? '';
  return {
    path: relativePath(name),
    kind,
    mode: mode & 0o7777,
    uid: Number(pax?.uid ?? header.uid),
    gid: Number(pax?.gid ?? header.gid),
    size: kind === 'FILE' ? size : 0,
    modifiedAt: mtime.getTime(),
    linkTarget: kind === 'HARD_LINK' ? relativePath(linkName) : toByteString(linkName),
  };
}

const BLOCK_BYTES = 512;
const END_BYTES = 2 * BLOCK_BYTES;

/**
 * Converts entries to an archive for Docker. Their paths are relative to `base` in the archive.
 * @param base the root's name, or an empty string to extract the entries into an existing root
 */
export async function* treeToTar(
  items: AsyncIterable<TreeItem>,
  base: ByteString,
): AsyncGenerator<Buffer, void> {
  let padding = 0;
  for await (const item of items) {
    if (Buffer.isBuffer(item)) {
      yield item;
    } else {
      yield Buffer.concat([Buffer.alloc(padding), await encodeHeader(item, base)]);
      padding = (BLOCK_BYTES - (item.size % BLOCK_BYTES)) % BLOCK_BYTES;
    }
  }
  yield Buffer.alloc(padding + END_BYTES);
}

async function encodeHeader(entry: TreeEntry, base: ByteString): Promise<Buffer> {
  const { kind, mode, size, uid, gid, modifiedAt, linkTarget } = entry;
  if (kind === 'SPECIAL') throw new CoveyError('internal', 'A special file cannot be sent to Docker.');
  const header = {
    name: toDockerPath(appendPath(base, entry.path)),
    type: TAR_TYPES[kind],
    mode,
    linkname: toDockerPath(kind === 'HARD_LINK' ? appendPath(base, linkTarget) : linkTarget),
    // These take precedence over the plain header, in which the library cuts off an ID above 262143.
    pax: { size: `${size}`, uid: `${uid}`, gid: `${gid}`, mtime: `${Math.floor(modifiedAt / 1000)}` },
  };
  // The library writes only complete archives, so this one has an empty file, and its end is dropped.
  const pack = tar.pack();
  pack.entry(header, '');
  pack.finalize();
  const archive = await buffer(pack as AsyncIterable<Buffer>);
  return archive.subarray(0, -END_BYTES);
}
