import type { App__Output as App } from '../src/generated/covey/v1/App.ts';
import type { AppRisk__Output as AppRisk } from '../src/generated/covey/v1/AppRisk.ts';
import type { ContainerStatus__Output as Container } from '../src/generated/covey/v1/ContainerStatus.ts';
import type { Node__Output as Node } from '../src/generated/covey/v1/Node.ts';
import type { StatusReply__Output as Status } from '../src/generated/covey/v1/StatusReply.ts';
import { formatSize } from './format.ts';
import { t } from './i18n.ts';
import type { Tone } from './ui/tone.ts';

/**
 * The containers and the failover risks in the status, indexed by app because each render makes
 * thousands of lookups.
 */
export interface AppFacts {
  containers: ReadonlyMap<string, readonly Container[]>;
  risks: ReadonlyMap<string, AppRisk>;
}

export const indexAppFacts = ({ nodes, risks }: Status): AppFacts => ({
  // The last report of an unreachable node is stale.
  containers: Map.groupBy(
    nodes.flatMap(({ reachable, containers }) => (reachable ? containers : [])),
    ({ app }) => app,
  ),
  risks: new Map(risks.map((risk) => [risk.app, risk])),
});

/** Returns whether the app's master is not alive, in which case the app can fail over. */
export const isMasterLost = ({ master }: App, nodes: readonly Node[]): boolean =>
  !nodes.some(({ name, state }) => name === master && state === 'alive');

export const isNodeReachable = ({ state, silent }: Node): boolean => state === 'alive' && !silent;

/** The text and the color of a status badge. */
export interface StatusLabel {
  word: string;
  tone: Tone;
}

export function describeNodeState(node: Node): StatusLabel {
  if (node.state !== 'alive') return { word: t('Unreachable'), tone: 'bad' };
  if (node.silent) return { word: t('Peer unreachable'), tone: 'bad' };
  if (node.cordon) return { word: node.cordon === 'drained' ? t('Drained') : t('Cordoned'), tone: 'warn' };
  return node.unhealthy ? { word: t('Unhealthy'), tone: 'warn' } : { word: t('Healthy'), tone: 'ok' };
}

export function describeAppState(app: App, facts: AppFacts): StatusLabel {
  if (app.error !== '') return { word: t('Invalid record'), tone: 'bad' };
  if (app.importing) return { word: t('Importing'), tone: 'busy' };
  if (app.state === 'stopped') return { word: t('Stopped'), tone: 'neutral' };
  if (app.state === 'unknown') return { word: t('Unknown'), tone: 'bad' };
  const containers = facts.containers.get(app.name) ?? [];
  const down = containers.filter((each) => each.down || (each.health === 'unhealthy' && !each.completed));
  if (down.length > 0)
    return { word: t('{} down', [...new Set(down.map(({ service }) => service))].join(', ')), tone: 'bad' };
  if (app.state === 'down') return { word: t('Not running'), tone: 'bad' };
  if (app.state === 'degraded') return { word: t('Degraded'), tone: 'bad' };
  if (app.maintenance) return { word: t('Maintenance'), tone: 'warn' };
  if (app.stopped) return { word: t('{} stopped', app.stopped.services.join(', ')), tone: 'neutral' };
  if (containers.length === 0) return { word: t('Not running'), tone: 'bad' };
  const isStarting = containers.some(({ health }) => health === 'starting');
  return isStarting ? { word: t('Starting'), tone: 'busy' } : { word: t('Healthy'), tone: 'ok' };
}

/** Describes the role of a member of a database cluster, including a follower's lag. */
export function describeMember({ role, lagBytes }: { role: string; lagBytes: number }): string {
  if (role === 'leader') return t('leader');
  return lagBytes > 0 ? t('follower, {} behind', formatSize(lagBytes)) : t('follower');
}
