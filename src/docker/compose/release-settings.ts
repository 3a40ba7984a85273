import { rm } from 'node:fs/promises';
import { posix } from 'node:path';
import { type ReleaseSettings, releaseSettingsSchema } from '../../app/settings/settings.ts';
import { readIfExists, writeIfChanged } from '../../lib/files.ts';

/** The file is inside `.git`, where no commit can create one. */
const SETTINGS_FILE = '.git/covey-settings.json';

/** Stores the settings with which a release directory's compose model is loaded from now on. */
export async function writeReleaseSettings(dir: string, settings: ReleaseSettings): Promise<void> {
  await writeIfChanged(posix.join(dir, SETTINGS_FILE), `${JSON.stringify(settings)}\n`, { sync: true });
}

/** Makes a copy of a release load like one without settings, from its pinned file alone. */
export const removeReleaseSettings = (dir: string): Promise<void> =>
  rm(posix.join(dir, SETTINGS_FILE), { force: true });

/** Returns the settings of a release directory, or undefined if its app has none. */
export async function readReleaseSettings(dir: string): Promise<ReleaseSettings | undefined> {
  const text = await readIfExists(posix.join(dir, SETTINGS_FILE));
  return text === undefined ? undefined : releaseSettingsSchema.parse(JSON.parse(text));
}
