import type { App__Output as App } from '../src/generated/covey/v1/App.ts';
import type { ContainerStatus__Output as Container } from '../src/generated/covey/v1/ContainerStatus.ts';
import type { Node__Output as Node } from '../src/generated/covey/v1/Node.ts';
import type { ServiceUse__Output as ServiceUse } from '../src/generated/covey/v1/ServiceUse.ts';
import type { StatusReply__Output as Status } from '../src/generated/covey/v1/StatusReply.ts';
import type { VolumeStatus__Output as Volume } from '../src/generated/covey/v1/VolumeStatus.ts';
import { formatRelativeTime, formatSize, formatTime } from './format.ts';
import { t, translateTerm } from './i18n.ts';

/**
 * The containers and volumes that the nodes report, indexed by app because each render makes
 * thousands of lookups.
 */
export interface AppFacts {
  containers: ReadonlyMap<string, readonly Container[]>;
  volumes: ReadonlyMap<string, readonly Volume[]>;
}

export const indexAppFacts = ({ nodes }: Status): AppFacts => ({
  // The last report of an unreachable node is stale.
  containers: Map.groupBy(
    nodes.flatMap(({ reachable, containers }) => (reachable ? containers : [])),
    ({ app }) => app,
  ),
  volumes: Map.groupBy(
    nodes.flatMap(({ volumes }) => volumes),
    ({ app }) => app,
  ),
});

/** Returns whether the app's master is not alive, in which case the app can fail over. */
export const isMasterLost = ({ master }: App, nodes: readonly Node[]): boolean =>
  !nodes.some(({ name, state }) => name === master && state === 'alive');

/** Returns a short label for the state of an app, and whether that state is a fault. */
export function describeAppState(app: App, facts: AppFacts): { word: string; isWrong: boolean } {
  if (app.error !== '') return { word: t('invalid record'), isWrong: true };
  if (app.importing) return { word: t('importing'), isWrong: false };
  if (app.state === 'stopped') return { word: t('stopped'), isWrong: false };
  if (app.state === 'unknown') return { word: t('unknown'), isWrong: true };
  const containers = facts.containers.get(app.name) ?? [];
  const down = containers.filter((each) => each.down || (each.health === 'unhealthy' && !each.completed));
  if (down.length > 0)
    return { word: t('{} down', [...new Set(down.map(({ service }) => service))].join(', ')), isWrong: true };
  if (app.state === 'down') return { word: t('not running'), isWrong: true };
  if (app.state === 'degraded') return { word: t('degraded'), isWrong: true };
  if (app.maintenance) return { word: t('in maintenance'), isWrong: false };
  if (app.stopped) return { word: t('{} stopped', app.stopped.services.join(', ')), isWrong: false };
  if (containers.length === 0) return { word: t('not running'), isWrong: true };
  const isStarting = containers.some(({ health }) => health === 'starting');
  return { word: isStarting ? translateTerm('starting') : t('running'), isWrong: false };
}

/** Describes the role of a member of a database cluster, including a follower's lag. */
export function describeMember({ role, lagBytes }: { role: string; lagBytes: number }): string {
  if (role === 'leader') return t('leader');
  return lagBytes > 0 ? t('follower, {} behind', formatSize(lagBytes)) : t('follower');
}

/** Describes the age of the app's replica on its slave. The oldest volume determines the age. */
export function describeReplica(app: App, { volumes }: AppFacts): string {
  const replicated = (volumes.get(app.name) ?? []).filter(({ replicatedTo }) => replicatedTo === app.slave);
  if (replicated.length === 0) return t('ready for failover');
  const oldest = Math.min(...replicated.map(({ replicatedAt }) => replicatedAt));
  return oldest === 0 ? t('no replica yet') : t('replicated {}', formatRelativeTime(oldest));
}

/** Returns a map key for a service on a node. */
export const serviceKeyOf = ({ node, service }: { node: string; service: string }): string =>
  `${node} ${service}`;

/**
 * Returns the CPU usage of each service between two samples, in percent of one core. Omits a
 * service that is new or whose containers restarted.
 */
export function computeCpuPercent(
  before: readonly ServiceUse[],
  after: readonly ServiceUse[],
): Map<string, number> {
  const previousByKey = new Map(before.map((each) => [serviceKeyOf(each), each]));
  return new Map(
    after.flatMap((each) => {
      const previous = previousByKey.get(serviceKeyOf(each));
      if (!previous || each.at <= previous.at || each.cpuMs < previous.cpuMs) return [];
      return [
        [serviceKeyOf(each), Math.round(((each.cpuMs - previous.cpuMs) / (each.at - previous.at)) * 100)],
      ];
    }),
  );
}

/** The time that one value of a 24-hour series covers. */
const INTERVAL_MS = 10 * 60_000;

/**
 * Returns a function that formats the start time of the value at an index. `since` is the start
 * time of the last value.
 */
export const createTimeLabels =
  (since: number, count: number) =>
  (at: number): string =>
    at >= count - 1 ? t('now') : formatTime(since - (count - 1 - at) * INTERVAL_MS);

/** A rate is computed over at least this time, because it would fluctuate over a shorter one. */
const MIN_RATE_WINDOW_MS = 60_000;

/**
 * Converts request counts to requests per second. The last count belongs to the current, incomplete
 * interval.
 */
export const toRequestRates = (requests: readonly number[], since: number, now: number): number[] =>
  requests.map((count, at) => {
    const isLast = at === requests.length - 1;
    const durationMs = isLast
      ? Math.min(INTERVAL_MS, Math.max(MIN_RATE_WINDOW_MS, now - since))
      : INTERVAL_MS;
    return count < 0 ? count : (count / durationMs) * 1_000;
  });
