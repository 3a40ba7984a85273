import { realpath } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { openDirectory, type TreeRoot } from '../../lib/file-copy/directory.ts';
import { type ByteString, toByteString } from '../../lib/file-copy/entries.ts';

/** Opens the directory that contains a local path. Links are followed, except for the last name. */
export async function openLocalRoot(path: string): Promise<TreeRoot & AsyncDisposable> {
  const parent = await openDirectory(await realpath(dirname(path), 'buffer'));
  const name: ByteString = toByteString(basename(path) || '.');
  return { parent, name, [Symbol.asyncDispose]: () => parent[Symbol.asyncDispose]() };
}
