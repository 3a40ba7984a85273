import { startObjectHash, type UploadObject } from '../../../workflows/git-objects.ts';
import { readSourceFile, type SourceEntry, sourceChangedError } from './read-source.ts';

/** Returns the blob of a file. Reading the blob fails if the file has changed since. */
export async function hashSourceFile(
  root: string,
  entry: SourceEntry,
  signal: AbortSignal,
): Promise<UploadObject> {
  const hash = startObjectHash('blob', entry.stats.size);
  for await (const chunk of readSourceFile(root, entry)) {
    signal.throwIfAborted();
    hash.update(chunk);
  }
  const id = hash.digest('hex');
  return {
    id,
    type: 'blob',
    content: { path: entry.path, size: entry.stats.size, read: () => readUnchanged(root, entry, id) },
  };
}

async function* readUnchanged(root: string, entry: SourceEntry, id: string): AsyncGenerator<Buffer> {
  const hash = startObjectHash('blob', entry.stats.size);
  for await (const chunk of readSourceFile(root, entry)) {
    hash.update(chunk);
    yield chunk;
  }
  if (hash.digest('hex') !== id) throw sourceChangedError(entry.path);
}
