import { lstat, mkdir, readdir, readFile, readlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { TreeEntry } from '../../src/lib/file-copy/entries.ts';

export function treeEntry(kind: TreeEntry['kind'], path: string, fields: Partial<TreeEntry> = {}): TreeEntry {
  return { kind, path, mode: 0o755, uid: 0, gid: 0, size: 0, modifiedAt: 0, linkTarget: '', ...fields };
}

export async function* streamOf<T>(...items: T[]): AsyncGenerator<T, void> {
  yield* items;
}

export async function writeFiles(root: string, files: Record<string, string>): Promise<void> {
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), text);
  }
}

/** Maps each path to the file's text, to "-> TARGET" for a link, or to "/" for an empty directory. */
export async function readFiles(root: string, prefix = ''): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  const names = await readdir(join(root, prefix));
  if (names.length === 0 && prefix !== '') return { [prefix]: '/' };
  for (const path of names.map((name) => join(prefix, name))) {
    const stats = await lstat(join(root, path));
    if (stats.isDirectory()) Object.assign(found, await readFiles(root, path));
    else if (stats.isSymbolicLink()) found[path] = `-> ${await readlink(join(root, path))}`;
    else found[path] = await readFile(join(root, path), 'utf8');
  }
  return found;
}
