// Gives the data file of a stored config the release's content, unless the app has edited it.
import { createHash } from 'node:crypto';
import { constants } from 'node:fs';
import { type FileHandle, lstat, open, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import type { ProjectModel, SourceReference } from '../app/compose/model.ts';
import {
  configContentsOf,
  isConfigSeed,
  UNEDITED_CONFIGS_TARGET,
} from '../app/settings/data/config-volumes.ts';
import { VOLUME_LINKS_DIRECTORY } from '../app/settings/data/file-volumes.ts';
import { configPathOf } from '../app/settings/data/mount-paths.ts';
import { CoveyError } from '../lib/errors.ts';
import { ifExists } from '../lib/files.ts';
import type { Problem } from '../lib/problem.ts';
import { createWarning } from '../lib/warnings.ts';
import type { Compose } from './compose/compose.ts';
import { readPinnedModel } from './compose/release-files.ts';
import { secretOwnership } from './compose/secret-files.ts';
import { dataFilesOf } from './data-file-links.ts';

/** The volume has an empty file for each content that covey has provided. Its name ends with the hash. */
const PROVIDED_PREFIX = '.provided-';

/**
 * Updates the stored configs of a pinned release before it starts. Returns a warning for each one
 * whose new content is not applied. Errors: `refused` if one is not a regular file.
 * @param loadConfig returns the release's model with its values, without escapes
 */
export async function updateStoredConfigs(
  dir: string,
  loadConfig: () => Promise<ProjectModel>,
): Promise<Problem[]> {
  const stored = dataFilesOf(await readPinnedModel(dir)).filter(({ file }) => isConfigSeed(file));
  if (stored.length === 0) return [];
  const model = await loadConfig();
  const warnings: Problem[] = [];
  for (const [key, content] of configContentsOf(model)) {
    const dataFile = stored.find(({ path }) => path === configPathOf(key));
    const reference = referenceTo(model, key);
    if (dataFile === undefined || reference === undefined) continue;
    const file = posix.join(dir, VOLUME_LINKS_DIRECTORY, dataFile.key, dataFile.path);
    if (await provideContent(file, Buffer.from(content), reference)) continue;
    warnings.push(
      createWarning('config-edited', {
        subject: dataFile.path,
        message: `${dataFile.mounts.join(', ')} was edited, so it does not get its new content, such as a changed domain or password.`,
        fix: `The container has the new content in ${posix.join(UNEDITED_CONFIGS_TARGET, key)}. Copy what you need from it into the edited file, and restart the app.`,
      }),
    );
  }
  return warnings;
}

/** Like `updateStoredConfigs`, for the release of a step. */
export const updateConfigsOfRelease = (
  compose: Pick<Compose, 'config'>,
  { folder, project }: { folder: string; project: string },
  signal: AbortSignal,
): Promise<Problem[]> => updateStoredConfigs(folder, () => compose.config(folder, project, { signal }));

const referenceTo = ({ services }: ProjectModel, key: string): SourceReference | undefined =>
  Object.values(services)
    .flatMap(({ configs }) => configs ?? [])
    .find(({ source }) => source === key);

/** Returns false if the content is new, and the file keeps an edit instead. */
async function provideContent(file: string, content: Buffer, reference: SourceReference): Promise<boolean> {
  // The data may come from a snapshot in which a link or a pipe has taken the file's place.
  await using handle = await ifExists(
    open(file, constants.O_RDWR | constants.O_NOFOLLOW | constants.O_NONBLOCK),
  );
  // A node that runs only some of the services does not have the volume.
  if (handle === undefined) return true;
  const stats = await handle.stat();
  if (!stats.isFile()) throw new CoveyError('refused', `Cannot update ${file}: it is not a regular file.`);
  const markerOf = (hash: string) => posix.join(posix.dirname(file), PROVIDED_PREFIX + hash);
  const wasProvided = async (hash: string) => (await ifExists(lstat(markerOf(hash)))) !== undefined;
  const [current, wanted] = [
    await hashOf(handle.createReadStream({ autoClose: false })),
    await hashOf([content]),
  ];
  const isNew = !(await wasProvided(wanted));
  if (isNew) await writeFile(markerOf(wanted), '', { flag: 'wx' });
  if (current === wanted) return true;
  if (stats.size > 0 && !(await wasProvided(current))) return !isNew;
  await overwrite(handle, content, reference);
  return true;
}

async function hashOf(chunks: AsyncIterable<Buffer> | Iterable<Buffer>): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of chunks) hash.update(chunk);
  return hash.digest('hex');
}

/** Writes in place, because the mounts of the file would keep showing a replaced one. */
async function overwrite(handle: FileHandle, content: Buffer, reference: SourceReference): Promise<void> {
  const { uid, gid, mode } = secretOwnership(reference);
  // Without these, the file belongs to the service's user, who can write to it.
  if (reference.uid != null) await handle.chown(uid, gid);
  if (reference.mode != null) await handle.chmod(mode & 0o777);
  await handle.truncate();
  const { bytesWritten } = await handle.write(content, 0, content.length, 0);
  if (bytesWritten < content.length) {
    // A part of the content would count as an edit.
    await handle.truncate();
    throw new CoveyError('failed', `Cannot write the config ${reference.source}: the volume store is full.`);
  }
  await handle.sync();
}
