import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { createGzip } from 'node:zlib';
import { pack } from 'tar-stream';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { writeNewFile } from '../../lib/files.ts';

/**
 * Writes the files into a new archive that only the user can read, and returns its path.
 * @throws CoveyError `conflict` if the file exists, and `failed` if it cannot be written
 */
export async function writeReportArchive(
  directory: string,
  createdAt: Date,
  files: ReadonlyMap<string, string>,
): Promise<string> {
  const name = `covey-report-${createdAt.toISOString().slice(0, 19).replaceAll(':', '')}Z`;
  const tar = pack();
  const compressed = buffer(tar.pipe(createGzip()));
  for (const [path, text] of files)
    tar.entry({ name: `${name}/${path}`, mode: 0o600, mtime: createdAt }, text);
  tar.finalize();
  const archive = join(directory, `${name}.tar.gz`);
  try {
    await writeNewFile(archive, await compressed, { mode: 0o600, overwrite: false });
  } catch (cause) {
    const { code, message } = asCoveyError(cause);
    const hint =
      code === 'conflict'
        ? 'Run `covey debug report` again. The name of the file contains the time.'
        : 'Run `covey debug report` in a directory that you can write to.';
    throw new CoveyError(code, message, { cause, hint });
  }
  return archive;
}
