import { createHash } from 'node:crypto';
import { mkdir, readdir, rm, rmdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { ifExists, readIfExists, writeNewFile } from '../../../lib/files.ts';
import { readJson } from '../../../lib/json.ts';
import { createKeyedLock } from '../../../volumes/keyed-lock.ts';
import {
  isStillCurrent,
  mergeSavedLogs,
  SAVED_LOG_LIMITS,
  type SavedLog,
  savedLogSchema,
  surplusLogs,
} from './saved-log.ts';

/** A saved log with its ID, which is the same on all nodes that took part in the operation. */
type StoredLog = SavedLog & { id: string };

/** The saved logs on this node: one file `APP/ID.json` for each, which only root can read. */
export interface SavedLogStore {
  list(app: string): Promise<StoredLog[]>;
  /**
   * Adds containers to a saved log, and deletes the app's logs that exceed the limits.
   * @param existingIds the app's containers before the removal
   */
  add(app: string, log: SavedLog, existingIds: ReadonlySet<string>): Promise<void>;
  /** Deletes the logs that are too old, and the oldest ones if the node has too many. */
  sweep(appExists: (app: string) => boolean, now: number): Promise<void>;
}

const idOf = ({ operation, release, failed }: SavedLog): string =>
  createHash('sha256')
    .update(JSON.stringify([operation, release, failed]))
    .digest('hex')
    .slice(0, 16);

export function openSavedLogStore(root: string): SavedLogStore {
  const lock = createKeyedLock();
  const exclusively = <T>(work: () => Promise<T>) => lock(root, work);
  // The encoding keeps any name inside the root, including "..".
  const directoryOf = (app: string) => join(root, encodeURIComponent(app).replace(/^\./, '%2E'));
  const pathOf = (app: string, id: string) => join(directoryOf(app), `${id}.json`);
  const namesIn = async (directory: string) => (await ifExists(readdir(directory))) ?? [];

  /** Skips a damaged file, which `sweep` deletes when it is old enough. */
  async function list(app: string): Promise<StoredLog[]> {
    const logs: StoredLog[] = [];
    for (const name of await namesIn(directoryOf(app))) {
      const [, id] = /^([0-9a-f]+)\.json$/.exec(name) ?? [];
      if (id === undefined) continue;
      const log = readJson((await readIfExists(pathOf(app, id))) ?? '', savedLogSchema);
      if (log) logs.push({ ...log, id });
    }
    return logs;
  }

  async function add(app: string, log: SavedLog, existingIds: ReadonlySet<string>): Promise<void> {
    const id = idOf(log);
    const stored = await list(app);
    const earlier = stored.find((each) => each.id === id && each.owner === log.owner);
    await mkdir(directoryOf(app), { recursive: true, mode: 0o700 });
    const text = JSON.stringify(mergeSavedLogs(earlier, log));
    await writeNewFile(pathOf(app, id), text, { mode: 0o600, overwrite: true });
    const others = stored.filter((each) => each.id !== id);
    const redundant = others.filter(
      (each) => each.operation !== log.operation && isStillCurrent(each, existingIds),
    );
    const counted = [...others.filter((each) => !redundant.includes(each)), { ...log, id }];
    for (const each of [...redundant, ...surplusLogs(counted)])
      await rm(pathOf(app, each.id), { force: true });
  }

  async function sweep(appExists: (app: string) => boolean, now: number): Promise<void> {
    const { maxAgeMs, maxAgeWithoutAppMs, nodeBytes } = SAVED_LOG_LIMITS;
    const directories = await namesIn(root);
    const files: { path: string; size: number; expiresAt: number }[] = [];
    for (const directory of directories) {
      const lifetimeMs = appExists(decodeURIComponent(directory)) ? maxAgeMs : maxAgeWithoutAppMs;
      for (const name of await namesIn(join(root, directory))) {
        const path = join(root, directory, name);
        const { size, mtimeMs } = await stat(path);
        files.push({ path, size, expiresAt: mtimeMs + lifetimeMs });
      }
    }
    let bytes = 0;
    for (const { path, size, expiresAt } of files.sort((one, other) => other.expiresAt - one.expiresAt)) {
      bytes += size;
      if (expiresAt <= now || bytes > nodeBytes) await rm(path, { force: true });
    }
    for (const directory of directories.map((name) => join(root, name)))
      if ((await namesIn(directory)).length === 0) await ifExists(rmdir(directory));
  }

  return {
    list,
    add: (...args) => exclusively(() => add(...args)),
    sweep: (...args) => exclusively(() => sweep(...args)),
  };
}
