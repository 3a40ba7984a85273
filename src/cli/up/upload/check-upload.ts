import { access, constants } from 'node:fs/promises';
import { asCoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { pathOnDisk } from './byte-path.ts';
import { scanUpload } from './prepare-upload.ts';
import type { UploadPaths } from './project-needs.ts';
import { sourceReadError } from './read-source.ts';

/** Returns the first reason why a directory cannot be uploaded, if any. It hashes no file. */
export async function findUploadProblem(
  directory: string,
  paths: UploadPaths,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const { root, scan } = await scanUpload(directory, paths, signal);
    for (const { path } of scan.entries.filter(({ stats }) => stats.isFile())) {
      signal.throwIfAborted();
      await access(pathOnDisk(root, path), constants.R_OK).catch((thrown) => {
        throw sourceReadError(path, thrown);
      });
    }
    return undefined;
  } catch (thrown) {
    const { code, message, hint } = asCoveyError(thrown);
    if (code !== 'invalid' && code !== 'refused') throw thrown;
    return hint === undefined ? message : joinSentences([message, hint]);
  }
}
