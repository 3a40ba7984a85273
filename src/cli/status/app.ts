import { Command } from 'commander';
import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import type { AppLink__Output as AppLink } from '../../generated/covey/v1/AppLink.ts';
import type { AppReply__Output as AppReply } from '../../generated/covey/v1/AppReply.ts';
import type { LockHolder__Output as LockHolder } from '../../generated/covey/v1/LockHolder.ts';
import type { PastOperation__Output as PastOperation } from '../../generated/covey/v1/PastOperation.ts';
import { formatSize } from '../../lib/bytes.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { nodeRoleText } from '../../lib/failover-texts.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { updateScheduleText } from '../../lib/update-schedule-text.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { releasesTable } from '../apps/releases.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import { appOrDefault, OPTIONAL_APP_HELP } from '../names/optional-app.ts';
import { resolveAppName } from '../names/resolve.ts';
import { formatDeployTime, formatTable, formatUtcTime, print, printJson, sanitizeLine } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';
import { protectionsText } from '../up/site-access.ts';
import { volumesText } from '../volumes/volumes.ts';
import { appStateText, balancedNodeStateText, containerStateText } from './apps.ts';
import { describePastOperation, describePastOutcome } from './history.ts';
import { problemsText } from './problems.ts';

export function appCommand(): Command {
  return new Command('show')
    .description("show an app's settings, containers, volumes, releases and problems")
    .argument('[app]', OPTIONAL_APP_HELP)
    .addHelpText('after', '\nExample:\n  covey app show shop')
    .action(async (typed: string | undefined, _: object, command: Command) => {
      const name = await appOrDefault(typed, command);
      await withPeer(command, async (session) => {
        const { connection, signal, json } = session;
        const app = await resolveAppName(name, session, { prefix: 'any' });
        const reply = await connection.call(clusterMethods.App, { app }, { signal });
        if (json) printJson(reply);
        else print(appText(reply, await loadSettingsFields(reply.app, session)));
        if (reply.problems.length > 0) process.exitCode = EXIT_PROBLEMS;
      });
    });
}

export function appText(reply: AppReply, settings: readonly AppField[] = []): string {
  const { app: record, containers, volumes, releases, releasesKnown, quarantines } = reply;
  const rows = containers.map(({ node, service, name, state, health, completed, stopped }) => [
    node,
    service,
    name,
    containerStateText({ state, health, completed, stopped }),
  ]);
  const balanced = (record?.balanced ?? []).map((each) => [
    each.node,
    each.services.join(' '),
    balancedNodeStateText(each),
  ]);
  const quarantineRows = quarantines.map(({ node, part, error }) => [node, part, error]);
  return [
    ...(record === null ? [] : [recordText(record, reply, settings)]),
    ...(balanced.length === 0 ? [] : [formatTable(['NODE', 'RUNS', 'STATE'], balanced, '')]),
    formatTable(['NODE', 'SERVICE', 'CONTAINER', 'STATE'], rows, 'No containers.'),
    ...(quarantineRows.length === 0 ? [] : [formatTable(['NODE', 'REFUSED', 'ERROR'], quarantineRows, '')]),
    // Volumes and releases are unknown if the record is unreadable.
    ...(record?.error === '' ? [volumesText(volumes), releasesTable(releases, releasesKnown)] : []),
    problemsText(reply),
  ].join('\n\n');
}

/** Returns the non-empty fields of the record, with the app's current and last operation. */
function recordText(
  record: App,
  { nodes, lock, lastOperation, outdated }: AppReply,
  settings: readonly AppField[],
): string {
  const fields = [
    ...sourceFields(record),
    ['auto-deploy', followText(record)],
    ['updates', record.updates ? updateScheduleText(record.updates) : ''],
    ['owner', record.owner],
    ['limits', limitsText(record)],
    ...nodes.map(({ name, role, reachable }) => [
      nodeRoleText(role),
      reachable ? name : `${name} (unreachable)`,
    ]),
    ['local data', unreplicatedText(record)],
    ['state', record.error !== '' ? 'error' : appStateText(record)],
    ['stopped', stopText(record)],
    ['deployed', formatDeployTime(record.deployDate)],
    ['deploy id', record.deployId],
    ['outdated', outdated.map(outdatedImageText).join(', ')],
    ['generation', String(record.generation)],
    ['sites', record.urls.join(' ')],
    ['protected', protectionsText(record.protections)],
    ['links', record.links.map(linkText).join(', ')],
    ['used by', record.linkedFrom.map(({ app, service, port }) => `${app} (${service}:${port})`).join(', ')],
    ...settings,
    ['locked', lock === null ? '' : lockText(lock)],
    ['last', lastOperation === null ? '' : operationText(lastOperation)],
  ];
  const lines = fields
    .filter(([, value]) => value !== '')
    .map(([title = '', value = '']) => `  ${`${title} `.padEnd(12)}${sanitizeLine(value)}`);
  return [sanitizeLine(record.name), ...lines].join('\n');
}

function outdatedImageText({ service, image, waitsUntil }: AppReply['outdated'][number]): string {
  return `${image} (${service}${waitsUntil ? `, too young until ${formatUtcTime(waitsUntil, '?')}` : ''})`;
}

/** Example: `as alice, except during 08:00-18:00 UTC. Commit d75f3884f7 is waiting: REASON.` */
function followText({ following }: App): string {
  if (following === null) return '';
  const { by, notBetween, commit, why, failed, trials, reportError } = following;
  const status =
    commit === '' ? 'Cannot deploy now' : `Commit ${commit.slice(0, 10)} ${failed ? 'failed' : 'is waiting'}`;
  const previews = trials && `, with merge request previews for ${trials}`;
  const settings = `as ${by}${notBetween && `, except during ${notBetween}`}${previews}`;
  const notes = [
    ...(why ? [`${status}: ${why}`] : []),
    ...(reportError ? [`The git server did not accept a commit status: ${reportError}`] : []),
  ];
  return notes.length === 0 ? settings : joinSentences([settings, ...notes]);
}

/** Example: `by alice at 2026-03-01T09:00:00Z`. */
function stopText({ stopped, importing }: App): string {
  if (importing) return `until the import from ${importing} has finished`;
  return stopped ? `by ${stopped.by} at ${formatUtcTime(stopped.at, '?')}` : '';
}

function limitsText({ cpus, memoryBytes }: App): string {
  return memoryBytes === 0
    ? ''
    : `${cpus} ${cpus === 1 ? 'CPU' : 'CPUs'}, ${formatSize(memoryBytes)} of memory`;
}

function unreplicatedText({ unreplicated }: App): string {
  return unreplicated.length === 0
    ? ''
    : `${unreplicated.join(' ')} (not replicated, and not moved with the app)`;
}

/** Example: `deploy by alice, coordinated by node2 since 2026-03-01T09:00:00Z`. */
function lockText({ operation, node, by, since }: LockHolder): string {
  if (operation === '') return 'by a client that is not a peer; inspect the key under `lock/` in Consul';
  return `${operation}${by === '' ? '' : ` by ${by}`}, coordinated by ${node} since ${formatUtcTime(since, '?')}`;
}

/** Example: `move by alice, done at 2026-03-01T09:00:00Z`. */
function operationText(last: PastOperation): string {
  return `${describePastOperation(last)} by ${last.by || '?'}, ${describePastOutcome(last)} at ${formatUtcTime(last.ended, '?')}`;
}

/** A line of `covey app show`. It is omitted if the value is empty. */
type AppField = readonly [title: string, value: string];

/** The call needs Consul, and `covey app show` is also used while Consul is down. */
const SETTINGS_TIMEOUT_MS = 3_000;

/** If an app has a source, its repository and branch only identify it. */
function sourceFields({ source, repo, branch }: App): AppField[] {
  if (source) return [['source', source === 'upload' ? 'an uploaded directory' : source]];
  return [
    ['repository', repo],
    ['branch', branch],
  ];
}

/** The settings that have lines above, which also show their state and need no call to Consul. */
const LISTED_KEYS = ['source', 'branch', 'protect', 'links', 'master', 'replica', 'update', 'follow'];

async function loadSettingsFields(app: App | null, { connection, signal }: CliSession): Promise<AppField[]> {
  if (app === null || app.error !== '') return [];
  try {
    const limits = { signal, deadline: SETTINGS_TIMEOUT_MS };
    const { apps } = await connection.call(clusterMethods.Describe, { app: app.name }, limits);
    const rows = apps.flatMap((each) => each.rows).filter(({ key }) => !LISTED_KEYS.includes(key));
    return rows.map(({ key, items }) => [key, items.join(', ')]);
  } catch (thrown) {
    signal.throwIfAborted();
    // An app without a source has few settings to show.
    return app.source ? [['settings', `unknown: ${asCoveyError(thrown).message}`]] : [];
  }
}

function linkText({ host, port, target, isTargetGone }: AppLink): string {
  return `${host}:${port} (${isTargetGone ? 'its target is gone' : target})`;
}
