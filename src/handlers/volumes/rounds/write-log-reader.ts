import { once } from 'node:events';
import { watch } from 'node:fs';
import { type FileHandle, mkdir, open, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { ifExists } from '../../../lib/files.ts';
import { sleep } from '../../../lib/sleep.ts';
import { WRITE_LOG_ENTRY } from '../../../proxy/caddy/write-log.ts';

/** Under load, the peer wakes up this often, and not for each request. */
const READ_INTERVAL_MS = 100;

/**
 * Follows Caddy's write log until the signal aborts, and reports the `holdId` of each app that has new
 * lines. The existing lines count too, because the peer may have been down.
 */
export async function followWriteLog(
  path: string,
  onWrite: (id: string) => void,
  signal: AbortSignal,
): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  let file: FileHandle | undefined;
  let partialLine = '';

  /** Reads from where the last call has stopped. */
  async function readRest(handle: FileHandle, ids: Set<string>): Promise<void> {
    const text = partialLine + (await handle.readFile('utf8'));
    const end = text.lastIndexOf('\n') + 1;
    partialLine = text.slice(end);
    for (const [, id = ''] of text.slice(0, end).matchAll(WRITE_LOG_ENTRY)) ids.add(id);
  }

  async function readNewIds(): Promise<Set<string>> {
    const ids = new Set<string>();
    const isReplaced = file !== undefined && (await ifExists(stat(path)))?.ino !== (await file.stat()).ino;
    if (file && isReplaced) {
      await readRest(file, ids);
      await file.close();
      file = undefined;
    }
    file ??= await ifExists(open(path));
    if (file) await readRest(file, ids);
    return ids;
  }

  try {
    while (!signal.aborted) {
      const watcher = watch(dirname(path));
      const stop = new AbortController();
      // The watch starts before the read, so that no line falls between them.
      const changed = once(watcher, 'change', { signal: AbortSignal.any([signal, stop.signal]) });
      // If the read finds lines, nothing awaits this promise, and `stop` rejects it. Otherwise, the
      // `await` below throws the error of the watch.
      changed.catch(() => undefined);
      let ids: Set<string>;
      try {
        ids = await readNewIds();
        if (ids.size === 0) await changed;
      } finally {
        stop.abort();
        watcher.close();
      }
      for (const id of ids) onWrite(id);
      if (ids.size > 0) await sleep(READ_INTERVAL_MS, signal); // the delay is intended
    }
  } catch (thrown) {
    if (!signal.aborted) throw thrown;
  } finally {
    await file?.close();
  }
}
