import type { Command } from 'commander';
import { isInPeerImage } from '../../config/cli-environment.ts';
import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import { CoveyError } from '../../lib/errors.ts';
import { APP_HELP } from '../options.ts';
import { sanitizeLine, writeError } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';
import { matchName, matchPrefix } from './match.ts';
import { listApps } from './resolve.ts';

export const OPTIONAL_APP_HELP = `${APP_HELP} (default: the app of this directory)`;

/** Imported on demand: the app validator is as large as the rest of the CLI. */
const findDirectoryApps = async (session: CliSession): Promise<App[]> =>
  (await import('../up/directory-app.ts')).findDirectoryApps(session);

/**
 * Returns the name that the user typed, or else the name of the current directory's app.
 * @throws CommanderError unless the directory has exactly one app
 */
export async function appOrDefault(typed: string | undefined, command: Command): Promise<string> {
  if (typed !== undefined) return typed;
  return await withPeer(command, async (session) => {
    const apps = await findDirectoryApps(session);
    const [app] = apps;
    if (app === undefined) {
      const cause = isInPeerImage()
        ? "covey's container does not see this directory"
        : '`covey up` has deployed none from this directory';
      return command.error(`error: No app was named, and ${cause}. Run \`covey app list\` to see the apps.`);
    }
    if (apps.length === 1) return announce(app, session);
    const names = sanitizeLine(apps.map(({ name }) => name).join(', '));
    return command.error(`error: Several apps were deployed from this directory: ${names}. Name one.`);
  }).catch((thrown: unknown) => {
    // No cluster is selected, or its certificates are missing.
    if (thrown instanceof CoveyError && thrown.code === 'not-found')
      command.error(`error: No app was named. ${thrown.message}`);
    throw thrown;
  });
}

/** Returns the current directory's app if `word` is one of its services and refers to no app. */
export async function findAppOfService(word: string, session: CliSession): Promise<string | undefined> {
  const apps = await listApps(session);
  if (matchName(word, apps).length > 0 || matchPrefix(word, apps, 'any').length > 0) return undefined;
  const [app, ...others] = await findDirectoryApps(session);
  return app?.services.includes(word) && others.length === 0 ? announce(app, session) : undefined;
}

async function announce({ name }: App, { json, shorten }: CliSession): Promise<string> {
  if (process.stderr.isTTY && !json)
    writeError(`${sanitizeLine(await shorten(`Using the app ${name} of this directory.`))}\n`);
  return name;
}
