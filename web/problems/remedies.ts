import type { StatusReason } from '../../src/cluster/status-reasons.ts';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import type { Problem__Output as Problem } from '../../src/generated/covey/v1/Problem.ts';
import { appLinkOf, appLinksAt, isLoggedProblem, LOGGED_PROBLEMS, linkTo } from '../../src/lib/ui-links.ts';
import type { SnapshotSelection } from '../data/delete-snapshots.tsx';
import { isMasterLost, isNodeReachable } from '../facts.ts';
import { formatRecentTime } from '../format.ts';
import { t } from '../i18n.ts';
import type { UiAction } from '../operations/actions.ts';

/** The checks of `covey node doctor` that fail if a node's disk is full. */
const DISK_CHECKS = ['store space', 'host disk'];

/** Returns the action that can fix a problem, or undefined if the web UI has none. */
export function remedyOf(
  problem: Pick<Problem, 'reason' | 'app' | 'node' | 'subject'>,
  { apps, nodes }: { apps: readonly App[]; nodes: readonly Node[] },
): UiAction | undefined {
  // A newer peer may send other reasons. They get no action.
  const reason = problem.reason as StatusReason;
  if (reason === 'check-failed' && DISK_CHECKS.includes(problem.subject))
    return { kind: 'drain', node: problem.node };
  if (reason === 'node-cordoned') return { kind: 'uncordon', node: problem.node };
  const app = apps.find(({ name }) => name === problem.app);
  if (app === undefined) return undefined;
  switch (reason) {
    case 'master-down':
    case 'master-not-member': {
      const isSlaveAlive = nodes.some(({ name, state }) => name === app.slave && state === 'alive');
      return isMasterLost(app, nodes) && isSlaveAlive ? { kind: 'move', app, isLost: true } : undefined;
    }
    case 'slave-lost':
    case 'failover-no-slave':
      return app.slave ? undefined : addReplicaAction(app, nodes);
    case 'app-not-running':
    case 'service-down':
    case 'container-failing':
      return { kind: 'redeploy', app };
    case 'branch-unreadable':
    case 'commit-not-deployed':
      return { kind: 'again', app };
    case 'backup-failing':
    case 'backup-late':
    case 'backup-not-scheduled':
    case 'verification-failed':
      return { kind: 'back-up', app };
    default:
      return undefined;
  }
}

const SNAPSHOT_REASONS: readonly string[] = [
  'diverged-data',
  'removed-data',
  'rolled-back-data',
  'undone-data',
  'discarded-writes',
  'mismatched-data',
] satisfies StatusReason[];

/** Returns the snapshots whose deletion clears a notice, or undefined if it is not about a safety snapshot. */
export function snapshotsOfNotice({
  reason,
  app,
  volume,
  subject,
}: Pick<Problem, 'reason' | 'app' | 'volume' | 'subject'>): SnapshotSelection | undefined {
  if (!SNAPSHOT_REASONS.includes(reason)) return undefined;
  // The other snapshots of a destroyed app never expire, and no page lists them.
  return reason === 'removed-data' && !app ? { volume } : { snapshots: [subject] };
}

/** Returns the action that adds a replica on the usable node with the fewest replicas, if there is one. */
export function addReplicaAction(app: App, nodes: readonly Node[]): UiAction | undefined {
  const [best] = nodes
    .filter((node) => isNodeReachable(node) && !node.witness && !node.cordon && node.name !== app.master)
    .filter(({ name }) => app.allowedNodes.length === 0 || app.allowedNodes.includes(name))
    .sort((a, b) => a.slaves - b.slaves);
  return best && { kind: 'replica', app, on: best.name };
}

/** The tabs that help with the problems of an app, by the reason or else the kind of the problem. */
const HELPFUL_TABS = [
  { keys: ['site-exposed', 'certificate', 'route'], tab: 'domains', title: t('Show the domains') },
  { keys: ['automation-denied'], tab: 'settings', title: t('Show the settings') },
  { keys: ['store-filled', 'disk-limit-exceeded'], tab: 'data', title: t('Show the data') },
  { keys: ['replication-heavy'], tab: 'requests', title: t('Show the requests') },
  { keys: LOGGED_PROBLEMS, tab: 'logs', title: t('Show the logs') },
  { keys: ['replica', 'volume', 'snapshot'], tab: 'data', title: t('Show the data') },
];

/** Returns the page that has more information about a problem, if there is one. */
export function pageOfProblem({
  kind,
  reason,
  app,
  node,
}: Pick<Problem, 'kind' | 'reason' | 'app' | 'node'>): { title: string; href: string } | undefined {
  const helpful = HELPFUL_TABS.find(({ keys }) => keys.includes(reason) || keys.includes(kind));
  if (app) return helpful && { title: helpful.title, href: appLinkOf(app, helpful.tab) };
  return node ? { title: t('Show the node'), href: linkTo('nodes', node) } : undefined;
}

/** Returns the links to the output and the requests of an app at the start of a problem that they may explain. */
export function pagesAtStartOf(
  { kind, reason, app }: Pick<Problem, 'kind' | 'reason' | 'app'>,
  since: number,
) {
  if (!isLoggedProblem({ kind, reason }) || since === 0) return [];
  const [time, links] = [formatRecentTime(since), appLinksAt(app, `${since}`)];
  return [
    { title: t('Logs at {}', time), href: links.logs },
    { title: t('Requests at {}', time), href: links.requests },
  ];
}
