import type { App__Output as App } from '../src/generated/covey/v1/App.ts';
import type { ContainerStatus__Output as Container } from '../src/generated/covey/v1/ContainerStatus.ts';
import type { Node__Output as Node } from '../src/generated/covey/v1/Node.ts';
import type { ServiceUse__Output as ServiceUse } from '../src/generated/covey/v1/ServiceUse.ts';
import type { StatusReply__Output as Status } from '../src/generated/covey/v1/StatusReply.ts';
import type { VolumeStatus__Output as Volume } from '../src/generated/covey/v1/VolumeStatus.ts';
import { t, word } from './say.ts';
import { ago, clock, size } from './words.ts';

/** What all nodes tell of their apps, by app: thousands are looked up for each picture. */
export interface Facts {
  containers: ReadonlyMap<string, readonly Container[]>;
  volumes: ReadonlyMap<string, readonly Volume[]>;
}

export const factsOf = ({ nodes }: Status): Facts => ({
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

/** Its node is away: another one may take over. */
export const isLost = ({ master }: App, nodes: readonly Node[]): boolean =>
  !nodes.some(({ name, state }) => name === master && state === 'alive');

/** How an app is, in a word or two. */
export function stateOf(app: App, facts: Facts): { word: string; isWrong: boolean } {
  if (app.error !== '') return { word: t('invalid record'), isWrong: true };
  if (app.state === 'unknown') return { word: t('unknown'), isWrong: true };
  const containers = facts.containers.get(app.name) ?? [];
  const down = containers.filter((each) => each.down || (each.health === 'unhealthy' && !each.completed));
  if (down.length > 0)
    return { word: t('{} down', [...new Set(down.map(({ service }) => service))].join(', ')), isWrong: true };
  if (app.state === 'down') return { word: t('not running'), isWrong: true };
  if (app.state === 'degraded') return { word: t('degraded'), isWrong: true };
  if (app.maintenance) return { word: t('in maintenance'), isWrong: false };
  if (containers.length === 0) return { word: t('not running'), isWrong: true };
  const isStarting = containers.some(({ health }) => health === 'starting');
  return { word: isStarting ? word('starting') : t('running'), isWrong: false };
}

/** What the member of a database on several nodes does. */
export function doing({ role, lagBytes }: { role: string; lagBytes: number }): string {
  if (role === 'leader') return t('leader');
  return lagBytes > 0 ? t('follower, {} behind', size(lagBytes)) : t('follower');
}

/** How old the copy of an app's data is that its slave has: its oldest volume counts. */
export function replicaOf(app: App, { volumes }: Facts): string {
  const copied = (volumes.get(app.name) ?? []).filter(({ replicatedTo }) => replicatedTo === app.slave);
  if (copied.length === 0) return t('ready for failover');
  const oldest = Math.min(...copied.map(({ replicatedAt }) => replicatedAt));
  return oldest === 0 ? t('no replica yet') : t('replicated {}', ago(oldest));
}

/** Names a service on a node. */
export const keyOf = ({ node, service }: { node: string; service: string }): string => `${node} ${service}`;

/** Between two looks, as far as the same containers have run. */
export function cpuOf(before: readonly ServiceUse[], after: readonly ServiceUse[]): Map<string, number> {
  const were = new Map(before.map((each) => [keyOf(each), each]));
  return new Map(
    after.flatMap((each) => {
      const was = were.get(keyOf(each));
      if (!was || each.at <= was.at || each.cpuMs < was.cpuMs) return [];
      return [[keyOf(each), Math.round(((each.cpuMs - was.cpuMs) / (each.at - was.at)) * 100)]];
    }),
  );
}

/** Milliseconds that a number of a day is of. */
const SPAN = 10 * 60_000;

/** When the time of a number began, where that of the last one did so at `since`. */
export const timesOf =
  (since: number, count: number) =>
  (at: number): string =>
    at >= count - 1 ? t('now') : clock(since - (count - 1 - at) * SPAN);

/** A rate of less time than this would jump, in milliseconds. */
const LEAST = 60_000;

/** Requests a second, of which the last number is of a time that goes on. */
export const ratesOf = (requests: readonly number[], since: number, now: number): number[] =>
  requests.map((count, at) => {
    const isLast = at === requests.length - 1;
    const lasted = isLast ? Math.min(SPAN, Math.max(LEAST, now - since)) : SPAN;
    return count < 0 ? count : (count / lasted) * 1_000;
  });
