import { access, constants } from 'node:fs/promises';
import { asCoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import type { Problem } from '../../../lib/problem.ts';
import { pathOnDisk } from './byte-path.ts';
import { scanUpload } from './prepare-upload.ts';
import type { UploadPaths } from './project-needs.ts';
import { sourceReadError } from './read-source.ts';
import { copiedEnvFileWarnings, uploadWarnings } from './upload-warnings.ts';

/** Returns the first reason why a directory cannot be uploaded, or else its warnings. It hashes no file. */
export async function checkUpload(
  directory: string,
  paths: UploadPaths,
  signal: AbortSignal,
): Promise<{ problems: string[]; warnings: Problem[] }> {
  try {
    const { root, scan, leftOut, needs } = await scanUpload(directory, paths, signal);
    for (const { path } of scan.entries.filter(({ stats }) => stats.isFile())) {
      signal.throwIfAborted();
      await access(pathOnDisk(root, path), constants.R_OK).catch((thrown) => {
        throw sourceReadError(path, thrown);
      });
    }
    const warnings = [...uploadWarnings(scan, leftOut), ...copiedEnvFileWarnings(needs, paths.envFiles)];
    return { problems: [], warnings };
  } catch (thrown) {
    const { code, message, hint } = asCoveyError(thrown);
    if (code !== 'invalid' && code !== 'refused') throw thrown;
    return { problems: [hint === undefined ? message : joinSentences([message, hint])], warnings: [] };
  }
}
