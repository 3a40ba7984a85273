import { constants, type FileHandle, lstat, open, readdir } from 'node:fs/promises';
import { posix } from 'node:path';
import type { SourceFile } from '../../../app/settings/context.ts';
import { mayBeDatabase } from '../../../app/settings/data/classify.ts';
import type { DataFileFormat } from '../../../app/settings/settings.ts';
import { mapInBatches } from '../../../lib/batches.ts';
import { hasCode } from '../../../lib/files.ts';

/** A deploy recognizes a database beyond these limits when it would replace it. */
const MAX_DEPTH = 5;
const MAX_FILES = 10_000;

/** Dependencies and build output can have databases, which must stay part of the code. */
const GENERATED_DIRECTORY = new RegExp(
  `^(${`[.]git node_modules bower_components vendor [.]?venv site-packages [.]bundle deps [.]npm [.]yarn
    [.]pnpm-store [.]gradle [.]m2 [.]cargo [.]composer .*[.]egg-info __pycache__ caches? [.]cache [.].*[_-]cache
    templates_c [.]turbo [.]vite [.]angular _build obj staticfiles coverage [.]next [.]nuxt [.]svelte-kit [.]astro
    pids sessions flask_session dist build target [.]output [.]?te?mp logs?`
    .split(/\s+/)
    .join('|')})$`,
);

/** The signatures of SQLite, Redis, DuckDB, bbolt, LMDB and H2, with their offsets. */
const SIGNATURES: readonly { format: DataFileFormat; offset: number; bytes: string }[] = [
  { format: 'sqlite', offset: 0, bytes: 'SQLite format 3\0' },
  { format: 'other', offset: 0, bytes: 'REDIS00' },
  { format: 'other', offset: 8, bytes: 'DUCK' },
  { format: 'other', offset: 16, bytes: '\xed\xda\x0c\xed' },
  { format: 'other', offset: 16, bytes: '\xde\xc0\xef\xbe' },
  { format: 'other', offset: 0, bytes: 'H:2,block' },
];
const HEADER_BYTES = 20;

/** The upload reports a path that it cannot read. */
function ignoreUnreadable(thrown: unknown): undefined {
  if (hasCode(thrown, 'EACCES', 'ENXIO', 'ENOENT', 'ENOTDIR', 'ELOOP')) return undefined;
  throw thrown;
}

/** Returns the format of a database by its first bytes, or undefined for any other file. */
export async function readDatabaseFormat(file: string): Promise<DataFileFormat | undefined> {
  await using handle = await open(file, constants.O_RDONLY | constants.O_NONBLOCK).catch(ignoreUnreadable);
  return handle && (await handle.stat()).isFile() ? await databaseFormatOfFile(handle) : undefined;
}

/** The same for an open regular file. */
export async function databaseFormatOfFile(handle: FileHandle): Promise<DataFileFormat | undefined> {
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(HEADER_BYTES), 0, HEADER_BYTES, 0);
  const header = buffer.toString('latin1', 0, bytesRead);
  return SIGNATURES.find(({ offset, bytes }) => header.startsWith(bytes, offset))?.format;
}

/**
 * Lists the regular files in a directory, level by level, without dependencies and caches. No link
 * is followed.
 * @param named relative paths that are listed in any case, if they are regular files
 */
export async function listSourceFiles(directory: string, named: readonly string[]): Promise<SourceFile[]> {
  const paths = new Set<string>();
  let level = [''];
  for (let depth = 0; depth < MAX_DEPTH; depth++) {
    const next: string[] = [];
    for (const parent of level) {
      if (paths.size >= MAX_FILES) break;
      const entries = await readdir(posix.join(directory, parent), { withFileTypes: true }).catch(
        ignoreUnreadable,
      );
      for (const entry of (entries ?? []).sort((one, other) => (one.name < other.name ? -1 : 1))) {
        const path = posix.join(parent, entry.name);
        if (entry.isDirectory() && !GENERATED_DIRECTORY.test(entry.name)) next.push(path);
        if (entry.isFile() && paths.size < MAX_FILES) paths.add(path);
      }
    }
    level = next;
  }
  for (const path of named)
    if ((await lstat(posix.join(directory, path)).catch(ignoreUnreadable))?.isFile()) paths.add(path);
  return mapInBatches([...paths], async (path) => {
    const format = mayBeDatabase(path) ? await readDatabaseFormat(posix.join(directory, path)) : undefined;
    return { path, ...(format && { format }) };
  });
}
