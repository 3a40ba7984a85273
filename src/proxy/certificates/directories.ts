import { chown, mkdir, mkdtemp, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { CoveyError } from '../../lib/errors.ts';
import { hasCode, ifExists } from '../../lib/files.ts';

/** New directories are prepared here, on the same file system but where Caddy does not read. */
const STAGING = '.covey';

/**
 * The entries of an exchange directory: the new directory until it is installed, the old one once
 * it has been moved out, and a file with the target path. If both directories exist, the exchange
 * was interrupted.
 */
const NEW = 'new';
const OLD = 'old';
const TARGET_FILE = 'place';

/** The retries if the target reappears between two renames. Caddy recreates it at most once. */
const MAX_RETRIES = 5;

/**
 * Directory operations on Caddy's storage. All errors are CoveyErrors that name the path and
 * contain no file content.
 */
export interface CaddyDirectories {
  /**
   * Whether the root directory exists or can be created. Caddy creates it when it first stores
   * something.
   */
  isAccessible(): Promise<boolean>;
  /** Returns the names of the subdirectories, or none if the directory is missing. */
  list(...path: string[]): Promise<string[]>;
  /** Returns the text of a file, or undefined if it is missing. */
  read(...path: string[]): Promise<string | undefined>;
  /**
   * Replaces a directory with one that contains these files (name -> text). Caddy never sees a mix
   * of old and new files.
   */
  put(path: readonly string[], files: Readonly<Record<string, string>>): Promise<void>;
  remove(...path: string[]): Promise<void>;
  /** Restores the directories that a killed peer had moved out, and removes its other leftovers. */
  sweep(): Promise<void>;
}

/** @param move replaces `rename` in tests */
export function createCaddyDirectories(root: string, move = rename): CaddyDirectories {
  const at = (path: readonly string[]) => join(root, ...path);

  async function withPathInError<T>(
    action: string,
    path: readonly string[],
    work: () => Promise<T>,
  ): Promise<T> {
    try {
      return await work();
    } catch (cause) {
      throw new CoveyError('failed', `Cannot ${action} ${at(path)}: ${String(cause)}.`, { cause });
    }
  }

  /**
   * Returns the owner of the storage. Creates the root directory, which a new node does not have
   * yet.
   */
  async function ownerOf(): Promise<{ uid: number; gid: number }> {
    const parent = await stat(dirname(root));
    try {
      await mkdir(root, { mode: 0o700 });
      await chown(root, parent.uid, parent.gid);
      return parent;
    } catch (thrown) {
      if (!hasCode(thrown, 'EEXIST')) throw thrown;
      return stat(root);
    }
  }

  /** Creates each directory of the path as Caddy does: owned by Caddy's user, with mode 0700. */
  async function makeDirectories(
    path: readonly string[],
    owner: { uid: number; gid: number },
  ): Promise<void> {
    for (let depth = 1; depth <= path.length; depth++) {
      const directory = at(path.slice(0, depth));
      try {
        await mkdir(directory, { mode: 0o700 });
        await chown(directory, owner.uid, owner.gid);
      } catch (thrown) {
        if (!hasCode(thrown, 'EEXIST')) throw thrown;
      }
    }
  }

  /**
   * Moves an entry of `exchange` to the target. An existing target is first moved into `exchange`,
   * because no call swaps two directories.
   */
  async function moveIntoTarget(exchange: string, staged: string, target: string): Promise<void> {
    for (let left = MAX_RETRIES; ; left--) {
      try {
        return await move(join(exchange, staged), target);
      } catch (thrown) {
        if (left === 0 || !hasCode(thrown, 'ENOTEMPTY', 'EEXIST')) throw thrown;
        const isFirst = !(await exists(join(exchange, OLD)));
        // If the old directory was already moved out, Caddy has created this one in the meantime.
        await move(target, isFirst ? join(exchange, OLD) : await mkdtemp(join(exchange, 'further-')));
      }
    }
  }

  /**
   * Restores the old directory of an interrupted exchange, replacing anything that Caddy has
   * created since.
   */
  async function restoreOld(exchange: string): Promise<void> {
    if (!(await exists(join(exchange, NEW))) || !(await exists(join(exchange, OLD)))) return;
    const path = (await readFile(join(exchange, TARGET_FILE), 'utf8')).split('/');
    await makeDirectories(path.slice(0, -1), await ownerOf());
    await moveIntoTarget(exchange, OLD, at(path));
  }

  return {
    isAccessible: () =>
      stat(dirname(root)).then(
        (found) => found.isDirectory(),
        () => false, // not mounted, or otherwise unusable
      ),
    list: async (...path) => {
      try {
        const entries = await readdir(at(path), { withFileTypes: true });
        return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
      } catch (cause) {
        if (hasCode(cause, 'ENOENT')) return [];
        throw new CoveyError('failed', `Cannot read ${at(path)}: ${String(cause)}.`, { cause });
      }
    },
    read: async (...path) => {
      try {
        return await readFile(at(path), 'utf8');
      } catch (cause) {
        if (hasCode(cause, 'ENOENT')) return undefined;
        throw new CoveyError('failed', `Cannot read ${at(path)}: ${String(cause)}.`, { cause });
      }
    },
    put: (path, files) =>
      withPathInError('write', path, async () => {
        const owner = await ownerOf();
        await makeDirectories([STAGING], owner);
        const exchange = await mkdtemp(join(root, STAGING, 'put-'));
        const staged = join(exchange, NEW);
        try {
          await writeFile(join(exchange, TARGET_FILE), path.join('/'), { flush: true });
          await mkdir(staged, { mode: 0o700 });
          for (const [name, text] of Object.entries(files)) {
            await writeFile(join(staged, name), text, { mode: 0o600, flag: 'wx', flush: true });
            await chown(join(staged, name), owner.uid, owner.gid);
          }
          await chown(staged, owner.uid, owner.gid);
          await makeDirectories(path.slice(0, -1), owner);
          await moveIntoTarget(exchange, NEW, at(path));
        } catch (thrown) {
          // If this fails too, the next `sweep` restores the directory.
          await restoreOld(exchange);
          await rm(exchange, { recursive: true });
          throw thrown;
        }
        await rm(exchange, { recursive: true });
      }),
    remove: (...path) =>
      withPathInError('remove', path, () => rm(at(path), { recursive: true, force: true })),
    sweep: () =>
      withPathInError('clean up', [STAGING], async () => {
        for (const name of (await exists(at([STAGING]))) ? await readdir(at([STAGING])) : [])
          await restoreOld(at([STAGING, name]));
        await rm(at([STAGING]), { recursive: true, force: true });
      }),
  };
}

const exists = async (path: string): Promise<boolean> => (await ifExists(stat(path))) !== undefined;
