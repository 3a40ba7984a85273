import { rm, symlink } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { VariableSet } from '../../../app/settings/variables.ts';
import { COPY_PROJECT } from '../../../docker/compose/isolated-copy.ts';
import { serializeModel } from '../../../docker/compose/model.ts';
import { PINNED_FILE } from '../../../docker/compose/pinned.ts';
import { writeCoveyEnvLines } from '../../../docker/compose/release-files.ts';
import { removeReleaseSettings } from '../../../docker/compose/release-settings.ts';
import type { RevealedRelease } from '../../../docker/compose/settings/concealed.ts';
import { valueDirectoryOf } from '../../../docker/compose/settings/value-files.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { parseVariableSet, secretNameOfVersion, type WriteSecret } from '../../secrets/index.ts';
import type { CopyContents, CopySource } from './copy.ts';

/**
 * Returns the variables of a copy's release, or undefined if it has none.
 * Errors: `failed` if the source does not contain them, `invalid`.
 */
export async function readCopyVariables(
  { app, origin, hints }: CopySource,
  { record, readSecret }: CopyContents,
): Promise<VariableSet | undefined> {
  const version = record.settings?.variables?.version;
  if (version === undefined) return undefined;
  const value = await readSecret(secretNameOfVersion(version));
  if (value === undefined)
    throw new CoveyError('failed', `${origin} does not contain the app's variables.`, {
      hint: hints.variables,
    });
  return parseVariableSet(app, value);
}

/**
 * Writes the model of a copy and its value files to memory. The pinned file of the copy's
 * release becomes a link to that model, so no value reaches the disk.
 */
export async function writeCopyWithValues(
  model: unknown,
  files: RevealedRelease['files'],
  directories: { release: string; secrets: string },
  put: WriteSecret,
): Promise<void> {
  const directory = valueDirectoryOf(directories.secrets, COPY_PROJECT);
  const modelFile = { path: PINNED_FILE, content: serializeModel(model), uid: 0, gid: 0, mode: 0o600 };
  for (const { path, content, ...ownership } of [...files, modelFile]) {
    const name = basename(path);
    await put({ ...ownership, name, path: join(directory, name) }, Buffer.from(content));
  }
  await removeReleaseSettings(directories.release);
  await rm(join(directories.release, PINNED_FILE));
  await symlink(join(directory, PINNED_FILE), join(directories.release, PINNED_FILE));
  await writeCoveyEnvLines(directories.release, COPY_PROJECT);
}
