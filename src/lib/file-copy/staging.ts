import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { type FileHandle, lstat, mkdir, mkdtemp, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { CoveyError } from '../errors.ts';
import { hasCode, ifExists } from '../files.ts';
import { appendPath, type ByteString, COPY_CHUNK_BYTES, type TreeEntry, type TreeItem } from './entries.ts';
import { createEntryValidator, invalidEntryError } from './entry-rules.ts';
import { describeFileError } from './file-errors.ts';
import { readFileContents } from './read-tree.ts';

/** The start of the name of every temporary file and directory of a copy. */
export const TEMPORARY_COPY_PREFIX = '.covey-cp-';

/**
 * A complete, validated tree in a private directory, which is deleted on disposal. The entries are
 * listed in a file, and contents are stored under the hash of their path. No received name or link
 * therefore reaches the file system, and memory does not grow with the tree.
 */
export interface StagedTree extends AsyncDisposable {
  readonly directory: string;
  /** The number of entries that are not directories. */
  readonly files: number;
  readonly bytes: number;
  entries(): AsyncGenerator<TreeEntry, void>;
  /** Returns the path of the file that stores a regular file's contents. */
  contentsPath(entry: Pick<TreeEntry, 'path'>): string;
}

interface StagingOptions {
  /** The directory in which to create the private directory. */
  parent: string;
  /** The root's path in error messages. */
  shownAs: ByteString;
  /** Is called with each valid entry. It may throw, or return false for an entry without contents. */
  accepts: (entry: TreeEntry) => boolean;
}

const MANIFEST = 'entries.jsonl';

/**
 * Receives an untrusted tree. After an error, nothing remains on disk.
 * @throws CoveyError `invalid`, `refused` if the disk is full, and the errors of `items`
 */
export async function stageTree(
  items: AsyncIterable<TreeItem>,
  options: StagingOptions,
): Promise<StagedTree> {
  const directory = await mkdtemp(join(options.parent, TEMPORARY_COPY_PREFIX)).catch((thrown: unknown) => {
    throw describeFileError(thrown, 'write', options.shownAs);
  });
  const remove = () => rm(directory, { recursive: true, force: true });
  try {
    return {
      ...(await receiveItems(items, directory, options)),
      directory,
      entries: () => readManifest(join(directory, MANIFEST)),
      contentsPath: ({ path }) => storedPathOf(directory, path),
      [Symbol.asyncDispose]: remove,
    };
  } catch (thrown) {
    await remove();
    throw thrown;
  }
}

const storedPathOf = (directory: string, path: ByteString): string =>
  join(directory, createHash('sha256').update(path, 'latin1').digest('hex'));

/** A file whose contents are arriving. */
interface IncomingFile {
  handle: FileHandle;
  size: number;
  received: number;
}

async function receiveItems(
  items: AsyncIterable<TreeItem>,
  directory: string,
  { shownAs, accepts }: StagingOptions,
): Promise<{ files: number; bytes: number }> {
  const validate = createEntryValidator();
  const totals = { files: 0, bytes: 0 };
  let path: ByteString | undefined;
  let incoming: IncomingFile | undefined;

  async function finishFile(): Promise<void> {
    if (incoming === undefined) return;
    const { size, received } = incoming;
    await using handle = incoming.handle;
    incoming = undefined;
    if (received < size) throw invalidEntryError(path ?? '', 'its contents are incomplete');
    await handle.truncate(size); // the file may end with a hole
  }

  try {
    await using manifest = await open(join(directory, MANIFEST), 'ax');
    for await (const item of items) {
      if (Buffer.isBuffer(item)) {
        if (incoming === undefined || incoming.received + item.length > incoming.size)
          throw invalidEntryError(path ?? '', 'its contents exceed its size');
        await writeChunk(incoming, item);
        continue;
      }
      await finishFile();
      path = item.path;
      validate(item);
      if (!accepts(item)) continue;
      incoming = await createStoredFile(directory, item);
      await manifest.appendFile(`${JSON.stringify({ ...item, mode: safeModeOf(item) })}\n`);
      if (item.kind !== 'DIRECTORY') totals.files++;
      totals.bytes += item.size;
    }
    await finishFile();
  } catch (thrown) {
    await incoming?.handle.close();
    throw describeFileError(thrown, 'write', appendPath(shownAs, path ?? ''));
  }
  if (path === undefined) throw new CoveyError('invalid', 'The copy contains no entries.');
  return totals;
}

/** Removes setuid and setgid, except for the setgid bit of a directory, which grants nothing. */
const safeModeOf = ({ kind, mode }: TreeEntry): number => mode & (kind === 'DIRECTORY' ? 0o3777 : 0o777);

/** Other kinds than files get an empty directory, so that a path cannot occur twice. */
async function createStoredFile(directory: string, entry: TreeEntry): Promise<IncomingFile | undefined> {
  const { path, kind, size, linkTarget } = entry;
  if (kind === 'HARD_LINK' && !(await ifExists(lstat(storedPathOf(directory, linkTarget))))?.isFile())
    throw invalidEntryError(path, 'a hard link must refer to an earlier regular file of the copy');
  const stored = storedPathOf(directory, path);
  try {
    if (kind === 'FILE') return { handle: await open(stored, 'wx', 0o600), size, received: 0 };
    await mkdir(stored);
    return undefined;
  } catch (thrown) {
    throw hasCode(thrown, 'EEXIST') ? invalidEntryError(path, 'it occurs twice') : thrown;
  }
}

const ZEROS = Buffer.alloc(COPY_CHUNK_BYTES);

/** Leaves a hole for a chunk of zeros, so that a sparse file stays sparse. */
async function writeChunk(file: IncomingFile, chunk: Buffer): Promise<void> {
  const start = file.received;
  file.received += chunk.length;
  if (chunk.equals(ZEROS)) return;
  for (let offset = 0; offset < chunk.length;)
    offset += (await file.handle.write(chunk, offset, chunk.length - offset, start + offset)).bytesWritten;
}

async function* readManifest(path: string): AsyncGenerator<TreeEntry, void> {
  let rest = '';
  for await (const text of createReadStream(path, 'utf8')) {
    const lines = `${rest}${text}`.split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) yield JSON.parse(line) as TreeEntry;
  }
}

/** Streams entries of a staged tree with their contents. */
export async function* readStagedTree(
  tree: StagedTree,
  entries: AsyncIterable<TreeEntry> | Iterable<TreeEntry> = tree.entries(),
): AsyncGenerator<TreeItem, void> {
  for await (const entry of entries) {
    yield entry;
    if (entry.size === 0) continue;
    await using handle = await open(tree.contentsPath(entry));
    yield* readFileContents(handle, entry.size, entry.path);
  }
}
