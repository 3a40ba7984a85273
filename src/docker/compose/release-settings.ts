import { rm } from 'node:fs/promises';
import { posix } from 'node:path';
import { withoutUrlCredentials } from '../../access/repositories.ts';
import { type AppModel, appModelOf } from '../../app/model.ts';
import {
  RELEASE_SETTINGS_FILE,
  type ReleaseSettings,
  releaseSettingsSchema,
} from '../../app/settings/settings.ts';
import { readIfExists, writeIfChanged } from '../../lib/files.ts';

/**
 * Stores the settings with which a release directory's compose model is loaded from now on. A
 * container may mount the file, so the URL of a git source loses its credentials.
 */
export async function writeReleaseSettings(dir: string, release: ReleaseSettings): Promise<void> {
  const { source } = release.settings;
  const settings = {
    ...release.settings,
    ...(source?.kind === 'git' && { source: { ...source, repo: withoutUrlCredentials(source.repo) } }),
  };
  const text = `${JSON.stringify({ ...release, settings })}\n`;
  await writeIfChanged(posix.join(dir, RELEASE_SETTINGS_FILE), text, { sync: true });
}

/** Makes a copy of a release load like one without settings, from its pinned file alone. */
export const removeReleaseSettings = (dir: string): Promise<void> =>
  rm(posix.join(dir, RELEASE_SETTINGS_FILE), { force: true });

/** Returns the settings of a release directory, or undefined if its app has none. */
export async function readReleaseSettings(dir: string): Promise<ReleaseSettings | undefined> {
  const text = await readIfExists(posix.join(dir, RELEASE_SETTINGS_FILE));
  return text === undefined ? undefined : releaseSettingsSchema.parse(JSON.parse(text));
}

/** Returns the model of the app to which a release directory belongs. */
export const readReleaseModel = async (dir: string): Promise<AppModel> =>
  appModelOf({ settings: await readReleaseSettings(dir) });
