import { randomUUID } from 'node:crypto';
import { access, link, mkdir, open, readFile, realpath, rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { CoveyError } from './errors.ts';

/** What was asked of a path; undefined where nothing is there. */
export async function ifThere<T>(asked: Promise<T>): Promise<T | undefined> {
  try {
    return await asked;
  } catch (thrown) {
    if (hasCode(thrown, 'ENOENT')) return undefined;
    throw thrown;
  }
}

export async function exists(target: string): Promise<boolean> {
  try {
    await access(target);
    return true;
  } catch (thrown) {
    if (hasCode(thrown, 'ENOENT') || hasCode(thrown, 'ENOTDIR')) return false;
    throw thrown;
  }
}

/** The text of a file; undefined: there is none. Errors: `failed`, naming the file. */
export async function readIfThere(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, 'utf8');
  } catch (cause) {
    if (hasCode(cause, 'ENOENT')) return undefined;
    throw new CoveyError('failed', `Cannot read ${path}: ${String(cause)}.`, { cause });
  }
}

/**
 * Writes a file by temp + rename, making its folder, unless it has that text. True if it was
 * written. After a power cut it is as before or as now, never empty or torn.
 * @param sync it is as now: the rename is on the disk too when this ends
 */
export async function writeIfChanged(
  path: string,
  text: string,
  { sync = false }: { sync?: boolean } = {},
): Promise<boolean> {
  if ((await readIfThere(path)) === text) return false;
  const temporary = join(dirname(path), `.${basename(path)}.${randomUUID()}`);
  try {
    await mkdir(dirname(path), { recursive: true });
    // A filesystem may write out the rename long before the text.
    await writeFile(temporary, text, { flush: true });
    await rename(temporary, path);
    if (sync) await syncFolder(dirname(path));
  } catch (cause) {
    await rm(temporary, { force: true }).catch(() => undefined); // that it could not be written tells more
    throw new CoveyError('failed', `Cannot write ${path}: ${String(cause)}.`, { cause });
  }
  return true;
}

/**
 * Writes a file whole or not at all. Errors: `conflict` for one that exists, unless `overwrite` is
 * set; two writers at once can't both succeed.
 */
export async function writeNew(
  path: string,
  text: string,
  { mode, overwrite }: { mode: number; overwrite: boolean },
): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  const temporary = join(dirname(path), `.${basename(path)}.${randomUUID()}`);
  try {
    await writeFile(temporary, text, { flag: 'wx', mode, flush: true });
    // A link fails where the name is taken, a rename would silently replace it.
    if (overwrite) await rename(temporary, path);
    else await link(temporary, path);
  } catch (cause) {
    if (hasCode(cause, 'EEXIST')) {
      throw new CoveyError('conflict', `${path} already exists.`, {
        cause,
        hint: 'Use `--force` to overwrite it.',
      });
    }
    throw new CoveyError('failed', `Cannot write ${path}: ${String(cause)}.`, { cause });
  } finally {
    await rm(temporary, { force: true }).catch(() => undefined); // in nobody's way, and may not hide what else went wrong
  }
}

/** Brings the names in a folder to the disk: a rename is in the folder, not in the file. */
export async function syncFolder(path: string): Promise<void> {
  const folder = await open(path);
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}

/** Full paths of what is mounted at a path or below it, as this process sees it. */
export async function mountPoints(target: string): Promise<string[]> {
  const real = await ifThere(realpath(target));
  if (real === undefined) return [];
  const mounts = await readMounts();
  return mounts.map(({ point }) => point).filter((point) => point === real || point.startsWith(`${real}/`));
}

/** All that is mounted: where, and which folder of its filesystem; the later covers the earlier. */
export async function readMounts(): Promise<{ point: string; root: string }[]> {
  const listed = await readIfThere('/proc/self/mountinfo'); // only Linux has it, and only there a peer runs
  return (listed ?? '').split('\n').flatMap((line) => {
    const [, , , root, point] = line.split(' ').map(unescapeMount);
    return root === undefined || point === undefined ? [] : [{ point, root }];
  });
}

function unescapeMount(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
}

/** Whether it is an error of the system with that code, such as `ENOENT`. */
export function hasCode(thrown: unknown, code: string): boolean {
  return thrown instanceof Error && 'code' in thrown && thrown.code === code;
}
