import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { listApps, loadAppSettings } from '../names/resolve.ts';
import type { CliSession } from '../session.ts';
import { isSameDirectory } from './origin/compare-origins.ts';
import { readLocalOrigin } from './origin/local-origin.ts';
import { storedOriginsOf } from './origin/other-project.ts';
import { findSourceDirectory, hasComposeFile } from './project-directory.ts';
import { sourceHistoryOf } from './pushed-source.ts';
import { defaultAppName, openSource } from './source.ts';
import { candidateApps } from './target.ts';

/**
 * Returns the apps that `covey up` has deployed from the current directory. If there are none, the
 * directory may be another clone, so it returns the app that `covey up` would replace.
 */
export async function findDirectoryApps(session: CliSession): Promise<App[]> {
  const { signal } = session;
  const { root } = await findSourceDirectory(undefined, {});
  const local = await readLocalOrigin(root, signal);
  // The peer's container does not see the user's directory.
  if (local.directory === '') return [];
  const apps = await listApps(session);
  const name = await nameOfDirectory(signal);
  const candidates = name === undefined ? [] : candidateApps(name, await sourceHistoryOf(root, signal), apps);
  const named = candidates.length === 1 ? candidates[0] : undefined;
  const inspect = async (app: App) => {
    const settings = await loadVisibleSettings(app, session);
    const isFromHere = storedOriginsOf(settings).some((origin) => isSameDirectory(local, origin));
    return { app, hasSettings: settings?.hasSettings, isFromHere };
  };
  const first = named && (await inspect(named));
  if (first?.isFromHere) return [first.app];
  const others = await Promise.all(
    apps.filter((app) => app !== named && !app.trial && app.source === 'upload').map(inspect),
  );
  const deployed = others.filter(({ isFromHere }) => isFromHere).map(({ app }) => app);
  if (deployed.length > 0) return deployed;
  return first?.hasSettings && (await hasComposeFile(root)) ? [first.app] : [];
}

/** Returns the name that `covey up` derives in the current directory, or undefined if it fails to. */
export async function nameOfDirectory(signal: AbortSignal): Promise<string | undefined> {
  try {
    return defaultAppName(await openSource(undefined, {}, signal));
  } catch {
    signal.throwIfAborted();
    return undefined; // the app may have been deployed with `--name`
  }
}

/** Returns undefined if the caller may not read the app, or if it has just been destroyed. */
async function loadVisibleSettings({ name }: App, session: CliSession) {
  try {
    return await loadAppSettings(name, session);
  } catch (thrown) {
    if (!['denied', 'not-found'].includes(asCoveyError(thrown).code)) throw thrown;
    return undefined;
  }
}
