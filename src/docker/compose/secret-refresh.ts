import { randomUUID } from 'node:crypto';
import { chmod, chown, readFile, rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { ProjectModel } from '../../app/compose/model.ts';
import { ifExists } from '../../lib/files.ts';
import { tenantOfPinnedModel } from './pinned.ts';
import { readPinnedModel, writePinnedModel } from './release-files.ts';
import { requiredSecretFiles } from './release-secrets.ts';
import type { SecretFile, SecretFiles } from './secret-files.ts';
import {
  valuelessVariables,
  variableFilesOf,
  withoutVariableFiles,
  withVariableFiles,
} from './secret-variables.ts';

interface PinnedRelease {
  folder: string;
  project: string;
}

/**
 * Updates which of a pinned release's variables come from secrets. Pinning decides that by the
 * secrets that exist at the time, so a secret that was created later would reach no container.
 */
export async function refreshSecretVariables(
  secrets: Pick<SecretFiles, 'directory' | 'findStored'>,
  { folder: dir, project }: PinnedRelease,
  signal: AbortSignal,
): Promise<void> {
  const pinned = await readPinnedModel(dir);
  if (!pinned) return;
  const declared = withoutVariableFiles(pinned);
  const valueless = valuelessVariables(declared);
  if (valueless.length === 0) return;
  const consumer = { dir, project, owner: tenantOfPinnedModel(pinned) };
  const names = await secrets.findStored(consumer, valueless, signal);
  const current = variableFilesOf(pinned).map(({ name }) => name);
  if (isDeepStrictEqual(new Set(names), new Set(current))) return;
  const model = withVariableFiles(declared, { directory: secrets.directory, project, names });
  await writePinnedModel(dir, project, model);
}

/** The secrets with which a release's containers were started. They exist only in memory. */
export interface SavedSecrets {
  pinned: ProjectModel;
  files: { file: SecretFile; content: Buffer }[];
}

/** Returns undefined if the release is not pinned, or if one of its secret files is missing. */
export async function saveSecrets({ folder: dir }: PinnedRelease): Promise<SavedSecrets | undefined> {
  const pinned = await readPinnedModel(dir);
  if (!pinned) return undefined;
  const files: SavedSecrets['files'] = [];
  for (const file of requiredSecretFiles(pinned)) {
    const content = await ifExists(readFile(file.path));
    if (content) files.push({ file, content });
    else if (!file.optional) return undefined;
  }
  return { pinned, files };
}

/** Writes saved secrets back. Returns whether any of them had been replaced. */
export async function restoreSecrets(
  { folder: dir, project }: PinnedRelease,
  { pinned, files }: SavedSecrets,
): Promise<boolean> {
  let wasReplaced = !isDeepStrictEqual(await readPinnedModel(dir), pinned);
  if (wasReplaced) await writePinnedModel(dir, project, pinned);
  for (const { file, content } of files) {
    if ((await ifExists(readFile(file.path)))?.equals(content)) continue;
    wasReplaced = true;
    const temporary = join(dirname(file.path), `.${randomUUID()}`);
    await writeFile(temporary, content, { flag: 'wx', mode: 0o600 });
    await chown(temporary, file.uid, file.gid);
    await chmod(temporary, file.mode);
    await rename(temporary, file.path);
  }
  return wasReplaced;
}
