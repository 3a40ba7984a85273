// Reads the new lines of a log file that Docker rotates.
import type { Stats } from 'node:fs';
import { type FileHandle, open, readdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ifExists } from '../../lib/files.ts';

/** How far a log has been archived. */
export interface LogCursor {
  /** Identifies a file across renames. Inodes alone are reused. */
  file: string;
  offset: number;
}

interface LogChunk {
  /** Complete lines. */
  text: string;
  /** The position after them. */
  cursor: LogCursor;
  /** Files may have been deleted before they were read. */
  followsGap: boolean;
}

export interface FileFollower extends AsyncDisposable {
  /** Opens the log if it exists and is not open yet. */
  open(): Promise<void>;
  /** Returns the bytes that are not read yet, Infinity after a rotation, or undefined if there is no such log. */
  pendingBytes(): Promise<number | undefined>;
  /** Yields what the log had at the call. A chunk is yielded again later if the consumer throws. */
  read(): AsyncGenerator<LogChunk>;
}

/** The peer's event loop processes one chunk at a time. */
const CHUNK_BYTES = 4 * 1024 * 1024;

const idOf = ({ ino, birthtimeMs }: Stats): string => `${ino}-${Math.round(birthtimeMs)}`;

const isRotated = (name: string): boolean => /\.log\.\d+$/.test(name);

/** The current file stays open, so its last lines can still be read after it was deleted with its container. */
export function followLogFile(path: string, start?: LogCursor): FileFollower {
  let cursor = start;
  let held: { id: string; handle: FileHandle } | undefined;

  /** Opens the files, oldest first. Names change during a rotation, so only the handles are reliable. */
  async function openAll(stack: AsyncDisposableStack) {
    const names = ((await ifExists(readdir(dirname(path)))) ?? []).filter(isRotated);
    const files = new Map<string, { id: string; handle: FileHandle; stats: Stats }>();
    const add = async (handle: FileHandle | undefined) => {
      const stats = await handle?.stat();
      if (handle && stats) files.set(idOf(stats), { id: idOf(stats), handle, stats });
    };
    for (const each of [...names.map((name) => join(dirname(path), name)), path])
      await add(stack.use(await ifExists(open(each))));
    const listed = [...files.keys()];
    await add(held?.handle);
    const sorted = [...files.values()].toSorted(
      (a, b) => a.stats.birthtimeMs - b.stats.birthtimeMs || a.stats.mtimeMs - b.stats.mtimeMs,
    );
    return { files: sorted, listed };
  }

  async function holdCurrent(): Promise<void> {
    const handle = await ifExists(open(path));
    if (handle === undefined) return;
    await held?.handle.close();
    held = { id: idOf(await handle.stat()), handle };
  }

  async function holdAny(): Promise<void> {
    if (held === undefined) await holdCurrent();
  }

  return {
    open: holdAny,
    async pendingBytes() {
      await holdAny();
      const stats = await ifExists(stat(path));
      if (stats === undefined) return held && Number.POSITIVE_INFINITY;
      if (idOf(stats) !== (cursor?.file ?? held?.id)) return Number.POSITIVE_INFINITY;
      return Math.abs(stats.size - (cursor?.offset ?? 0));
    },
    async *read() {
      await using stack = new AsyncDisposableStack();
      const { files, listed } = await openAll(stack);
      const first = files.findIndex(({ id }) => id === cursor?.file);
      const next = files.slice(Math.max(0, first));
      // A writer deletes a file only after further rotations, and then possibly the following ones too.
      let followsGap = listed.length > (cursor ? 1 : 2) && !listed.includes(cursor?.file ?? '');
      for (const { id, handle, stats } of next) {
        const isContinued = id === cursor?.file;
        let offset = cursor && isContinued && cursor.offset <= stats.size ? cursor.offset : 0;
        do {
          const buffer = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, stats.size - offset));
          const { bytesRead } = await handle.read(buffer, 0, buffer.length, offset);
          // A power cut can leave a long run of zeros without a line break.
          const end =
            buffer.subarray(0, bytesRead).lastIndexOf('\n') + 1 ||
            (bytesRead === CHUNK_BYTES ? bytesRead : 0);
          if (end === 0 && id === cursor?.file) break;
          offset += end;
          const after = { file: id, offset };
          yield {
            text: buffer.toString('utf8', 0, end),
            cursor: after,
            followsGap: followsGap && !isContinued,
          };
          cursor = after;
          followsGap &&= isContinued;
        } while (offset < stats.size);
      }
      if (held?.id !== cursor?.file) await holdCurrent();
    },
    async [Symbol.asyncDispose]() {
      await held?.handle.close();
      held = undefined;
    },
  };
}
