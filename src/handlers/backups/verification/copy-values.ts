import { readFile, rm, symlink } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { AppRecord } from '../../../app/record.ts';
import { COPY_PROJECT } from '../../../docker/compose/isolated-copy.ts';
import { serializeModel } from '../../../docker/compose/model.ts';
import { PINNED_FILE } from '../../../docker/compose/pinned.ts';
import { writeCoveyEnvLines } from '../../../docker/compose/release-files.ts';
import { removeReleaseSettings } from '../../../docker/compose/release-settings.ts';
import { type RevealedRelease, revealValues } from '../../../docker/compose/settings/concealed.ts';
import { valueDirectoryOf } from '../../../docker/compose/settings/value-files.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { ifExists } from '../../../lib/files.ts';
import type { WriteSecret } from '../../secrets/secret-files.ts';
import { parseVariableSet, secretNameOfVersion } from '../../secrets/variable-versions.ts';

/**
 * Decrypts the pinned file of an app with settings, with the variables in the same backup.
 * Errors: `failed` if the backup does not contain them, `invalid`.
 */
export async function revealBackedUpValues(
  app: string,
  { settings }: Pick<AppRecord, 'settings'>,
  pinned: unknown,
  backupDir: string,
): Promise<RevealedRelease> {
  const version = settings?.variables?.version;
  if (version === undefined) return revealValues(pinned, undefined);
  const value = await ifExists(readFile(join(backupDir, 'secrets', secretNameOfVersion(version))));
  if (value === undefined)
    throw new CoveyError('failed', `The backup of ${app} does not contain the app's variables.`, {
      hint: `Run \`covey backup ${app}\`, and check its warnings.`,
    });
  return revealValues(pinned, parseVariableSet(app, value));
}

/**
 * Writes the model of a test restore and its value files to memory. The pinned file of the restored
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
