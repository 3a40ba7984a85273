import { Command } from 'commander';
import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import type { AppsReply__Output as AppsReply } from '../../generated/covey/v1/AppsReply.ts';
import type { BalancedNode__Output as BalancedNode } from '../../generated/covey/v1/BalancedNode.ts';
import type { Member__Output as Member } from '../../generated/covey/v1/Member.ts';
import { formatSize } from '../../lib/bytes.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { formatDeployTime, formatTable, formatUtcTime } from '../output.ts';

export function appsCommand(): Command {
  return new Command('list')
    .description('list the apps with their nodes, state and URLs')
    .addHelpText('after', '\nExamples:\n  covey app list\n  covey app list --json | jq -r ".apps[].name"')
    .action(async (_: object, command: Command) => {
      await callAndPrint(command, clusterMethods.Apps, {}, appsText);
    });
}

export function appsText({ apps: all }: AppsReply): string {
  const hasNodesColumn = all.some(({ balanced }) => balanced.length > 0);
  const hasOwnerColumn = all.some(({ owner }) => owner !== '');
  const hasFollowsColumn = all.some(({ following }) => following !== null);
  const rows = all.map((app) => [
    app.name,
    ...(hasOwnerColumn ? [app.owner || '-'] : []),
    app.master,
    slaveCell(app),
    ...(hasNodesColumn ? [nodesCell(app.balanced)] : []),
    app.error === '' ? stateCell(app) : `error: ${app.error}`,
    formatDeployTime(app.deployDate),
    ...(hasFollowsColumn ? [followCell(app)] : []),
    app.urls.join(' '),
  ]);
  const [owner, nodes] = [hasOwnerColumn ? ['OWNER'] : [], hasNodesColumn ? ['NODES'] : []];
  const titles = [
    'MASTER',
    'SLAVE',
    ...nodes,
    'STATE',
    'DEPLOYED',
    ...(hasFollowsColumn ? ['FOLLOWS'] : []),
    'URLS',
  ];
  return formatTable(['APP', ...owner, ...titles], rows, 'No apps.');
}

const stateCell = (app: App): string =>
  `${appStateText(app)}${app.trial?.until ? ` until ${formatUtcTime(app.trial.until)}` : ''}`;

/**
 * Returns a text such as `live`, `maintenance`, `down, maintenance`, `stopped`, `importing` or
 * `live, worker stopped`.
 */
export function appStateText({ state, maintenance, stopped, importing }: App): string {
  const isLive = state === '' || state === 'live';
  return [
    ...(isLive && maintenance ? [] : [importing ? 'importing' : state || 'live']),
    ...(maintenance ? ['maintenance'] : []),
    ...(stopped?.services.length ? [`${stopped.services.join(' ')} stopped`] : []),
  ].join(', ');
}

/** Notes if the slave is missing some of the app's data, because not all of it is replicated. */
function slaveCell({ slave, volumes, unreplicated }: App): string {
  if (slave === '' || unreplicated.length === 0) return slave || '-';
  return `${slave} (${volumes.length === 0 ? 'no data' : 'not all data'})`;
}

/**
 * Returns `yes`, `d75f3884f7 waiting` or `d75f3884f7 failed`, or `failed` if git is unreachable.
 */
function followCell({ following }: App): string {
  if (following === null) return '-';
  const { commit, why, failed } = following;
  return why === '' ? 'yes' : `${commit.slice(0, 10)} ${failed ? 'failed' : 'waiting'}`.trim();
}

/** Returns a text such as `up`, `unreachable`, `down: web is exited` or `up: db is the leader`. */
export function balancedNodeStateText({ state, faults, members }: BalancedNode): string {
  if (state === 'unknown') return 'unreachable';
  const details = [...faults, ...members.map((member) => `${member.service} ${memberRoleText(member)}`)];
  return details.length === 0 ? state : `${state}: ${details.join(', ')}`;
}

/**
 * Returns `running (healthy, restarted 2 times)`, `exited (completed)` for a finished task, or
 * `stopped` after `covey stop`.
 */
export function containerStateText(container: {
  state: string;
  health: string;
  completed: boolean;
  stopped?: boolean;
  restarts?: number;
}): string {
  if (container.stopped) return 'stopped';
  const { state, health, completed, restarts = 0 } = container;
  const details = [
    completed ? 'completed' : health,
    restarts > 0 ? `restarted ${restarts} times` : '',
  ].filter((text) => text !== '');
  return details.length === 0 ? state : `${state} (${details.join(', ')})`;
}

function memberRoleText({ role, lagBytes }: Member): string {
  if (role === 'leader') return 'is the leader';
  return lagBytes > 0 ? `is ${formatSize(lagBytes)} behind` : 'is a follower';
}

/** Lists all nodes of an app in one cell, such as `node1, node3 (down)`. */
function nodesCell(balanced: readonly BalancedNode[]): string {
  const labels = balanced.map(({ node, state, members }) => {
    if (state === 'up') return members.some(({ role }) => role === 'leader') ? `${node} (leader)` : node;
    return `${node} (${state === 'unknown' ? 'unreachable' : state})`;
  });
  return labels.join(', ') || '-';
}
