import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { BACKUP_STORE_TIMEOUT_MS } from '../backups/timeout.ts';
import type { CliSession } from '../session.ts';
import { isFullName, matchName, matchPrefix, type NamedApp, type PrefixRule } from './match.ts';

/** Returns the full names of apps that `covey app list` may not list. */
type AppSource = (session: CliSession) => Promise<readonly string[]>;

/** How a command resolves the app name that the user typed. */
export interface AppLookup {
  /** `any` for read-only commands. Default: `word`. */
  readonly prefix?: PrefixRule;
  /** An app from here is chosen over a deployed app only if the user typed its full name. */
  readonly fallback?: AppSource;
  /** Always searched, so a name that matches both here and a deployed app is ambiguous. */
  readonly include?: AppSource;
}

/** The largest limit that the History call accepts. */
const HISTORY_LIMIT = 1_000;

const MAX_SUGGESTIONS = 10;

/** Returns the apps of the most recent operations, which include recently destroyed apps. */
export const appsInHistory: AppSource = async ({ connection, signal }) => {
  const { operations } = await connection.call(clusterMethods.History, { limit: HISTORY_LIMIT }, { signal });
  // A failed operation may have a name that no app ever had, which must not hide a short name.
  return operations.filter(({ app, outcome }) => isFullName(app) || outcome === 'done').map(({ app }) => app);
};

export const appsInBackups: AppSource = async ({ connection, signal }) => {
  const limits = { signal, deadline: BACKUP_STORE_TIMEOUT_MS };
  const { backups } = await connection.call(clusterMethods.Backups, {}, limits);
  return backups.map(({ app }) => app);
};

/**
 * Returns the full name of the app that `typed` refers to. A name that resembles no app is returned
 * unchanged, so that the peer reports whether it exists.
 * @throws CoveyError `not-found` with the candidates, if the name is ambiguous or incomplete
 */
export async function resolveAppName(
  typed: string,
  session: CliSession,
  { prefix = 'word', fallback, include }: AppLookup = {},
): Promise<string> {
  // A full name needs no lookup. The peer may not list an app that was deployed a moment ago.
  if (typed === '' || isFullName(typed)) return typed;
  let deployed: App[];
  try {
    deployed = await listApps(session);
  } catch {
    return typed; // the command's own call reports why the peer fails
  }
  const load = async (source: AppSource | undefined): Promise<NamedApp[]> => {
    const names = new Set(await source?.(session));
    for (const { name } of deployed) names.delete(name);
    return [...names].map((name) => ({ name }));
  };
  const apps = [...deployed, ...(await load(include))];
  // A name that `covey up` gave an app takes precedence over the short name of any other app.
  const hasExactName = (all: readonly NamedApp[]) => all.some(({ name }) => name === typed);
  if (hasExactName(apps)) return typed;
  const removed = await load(fallback);
  if (hasExactName(removed)) return typed;
  const match =
    onlyMatch(typed, matchName(typed, apps)) ??
    onlyMatch(typed, matchName(typed, removed)) ??
    onlyMatch(typed, matchPrefix(typed, apps, prefix));
  if (match !== undefined) return match;
  if (apps.some(({ name }) => name.includes(typed))) throw unknownApp(typed, apps);
  return typed;
}

/**
 * Returns the deployed app that `typed` refers to.
 * @throws CoveyError `not-found` with the candidates, or `invalid` if the record is unreadable
 */
export async function findDeployedApp(
  typed: string,
  session: CliSession,
  prefix: PrefixRule = 'word',
): Promise<App> {
  const apps = await listApps(session);
  const name = onlyMatch(typed, matchName(typed, apps)) ?? onlyMatch(typed, matchPrefix(typed, apps, prefix));
  const match = apps.find((app) => app.name === name);
  if (match === undefined) throw unknownApp(typed, apps);
  if (match.error === '') return match;
  // The reason why the app's record is unreadable.
  throw new CoveyError('invalid', match.error, { hint: `Correct the key \`app/${match.name}\` in Consul.` });
}

export async function listApps({ connection, signal }: CliSession): Promise<App[]> {
  return (await connection.call(clusterMethods.Apps, {}, { signal })).apps;
}

export const loadAppSettings = (app: string, { connection, signal }: CliSession) =>
  connection.call(clusterMethods.Settings, { app }, { signal });

/** Returns undefined if there is no match. @throws CoveyError `not-found` if there are several */
function onlyMatch(typed: string, matches: readonly string[]): string | undefined {
  if (matches.length <= 1) return matches[0];
  const candidates = matches.map((name) => `\`${name}\``).join(', ');
  throw new CoveyError('not-found', `The name "${typed}" matches more than one app.`, {
    hint: `Use one of these names: ${candidates}.`,
  });
}

function unknownApp(typed: string, apps: readonly NamedApp[]): CoveyError {
  const names = apps.map(({ name }) => name);
  const similar = names.filter((name) => name.includes(typed));
  const suggestions = similar.length > 0 ? similar : names;
  const isListed = suggestions.length > 0 && suggestions.length <= MAX_SUGGESTIONS;
  return new CoveyError('not-found', `There is no app ${typed}.`, {
    hint: isListed
      ? `Check the name against these apps: ${suggestions.join(', ')}.`
      : 'Run `covey app list` to list the apps.',
  });
}
