import type { Problem } from '../lib/problem.ts';
import { shellQuote } from '../lib/shell-quote.ts';
import { createWarning } from '../lib/warnings.ts';
import type { AppNodes } from './candidates.ts';

/**
 * An app with the Docker resources through which it can depend on other apps. These exist on one
 * node only. Each is identified by its kind and name, such as "network backend".
 */
export interface SharingApp extends AppNodes {
  name: string;
  /** The resources outside the app that it uses. */
  uses?: readonly string[] | undefined;
  /** The resources that the app creates. */
  provides?: readonly string[] | undefined;
  /** The other nodes on which it runs services. */
  additionalNodes?: readonly string[] | undefined;
}

export const resourceKey = ({ kind, name }: { kind: string; name: string }): string => `${kind} ${name}`;

/** Returns the first resource of `provider` that `user` uses. */
const providedTo = (user: SharingApp, provider: SharingApp): string | undefined =>
  user.uses?.find((resource) => provider.provides?.includes(resource));

export const dependsOn = (user: SharingApp, provider: SharingApp): boolean =>
  providedTo(user, provider) !== undefined;

/** Returns a resource that requires both apps to be on one node, or undefined if there is none. */
const sharedResourceOf = (one: SharingApp, other: SharingApp): string | undefined =>
  providedTo(one, other) ??
  providedTo(other, one) ??
  one.uses?.find((resource) => other.uses?.includes(resource));

/** Returns the sets of apps that share resources, directly or through each other. Each has several apps. */
export function sharingGroups<App extends SharingApp>(apps: readonly App[]): App[][] {
  const used = new Set(apps.flatMap(({ uses = [] }) => uses));
  const left = new Set(
    apps.filter(({ uses = [], provides = [] }) => uses.length > 0 || provides.some((each) => used.has(each))),
  );
  const groups: App[][] = [];
  for (const first of left) {
    const group = [first];
    left.delete(first);
    for (const member of group)
      for (const other of left) if (sharedResourceOf(member, other) && left.delete(other)) group.push(other);
    if (group.length > 1) groups.push(group);
  }
  return groups;
}

/** Returns the other apps that belong on the same nodes as the named app. */
export function companionsOf<App extends SharingApp>(name: string, apps: readonly App[]): App[] {
  const group = sharingGroups(apps).find((members) => members.some((each) => each.name === name));
  return group?.filter((each) => each.name !== name) ?? [];
}

/** Orders apps so that each can start: it follows the apps whose resources it uses. */
export function providersFirst<App extends SharingApp>(apps: readonly App[]): App[] {
  const visited = new Set<App>();
  const visit = (app: App): App[] => {
    if (visited.has(app)) return [];
    visited.add(app);
    return [...apps.filter((other) => dependsOn(app, other)).flatMap(visit), app];
  };
  return apps.flatMap(visit);
}

const nodesOf = ({ master, additionalNodes = [] }: SharingApp): string[] => [master, ...additionalNodes];

const runOnSameNode = (one: SharingApp, other: SharingApp): boolean =>
  nodesOf(one).some((node) => nodesOf(other).includes(node));

/** Another app, and a resource that an app shares with it. */
export interface Partner<App extends SharingApp = SharingApp> {
  other: App;
  resource: string;
}

function partnersOf<App extends SharingApp>(app: SharingApp, apps: readonly App[]): Partner<App>[] {
  return apps.flatMap((other) => {
    const resource = other.name === app.name ? undefined : sharedResourceOf(app, other);
    return resource === undefined ? [] : [{ other, resource }];
  });
}

/**
 * Returns the apps that `app` cannot reach, or that cannot reach it. A name may exist on several
 * nodes, so an app that has the provider of a resource on its own node needs no other.
 */
export function separatedPartnersOf<App extends SharingApp>(
  app: SharingApp,
  apps: readonly App[],
): Partner<App>[] {
  const all = [app, ...apps.filter(({ name }) => name !== app.name)];
  const isServed = (each: SharingApp, resource: string) =>
    all.some((provider) => provider.provides?.includes(resource) && runOnSameNode(provider, each));
  return partnersOf(app, apps).filter(
    ({ other, resource }) =>
      !runOnSameNode(app, other) && !(isServed(app, resource) && isServed(other, resource)),
  );
}

/** Returns the apps on the same master that would fail over to another node than `app`. */
export const divergingPartnersOf = (app: SharingApp, apps: readonly SharingApp[]): Partner[] =>
  partnersOf(app, apps).filter(
    ({ other }) => other.master === app.master && app.slave && other.slave && other.slave !== app.slave,
  );

/** Returns the command that gives an app these nodes. An app without a slave stays without one. */
export function joinCommand(app: SharingApp, { master, slave }: AppNodes): string {
  const slaveFlag = app.slave && slave ? ` --replica ${slave}` : '';
  return `covey move ${shellQuote(app.name)} --to ${master}${slaveFlag} --same-commit`;
}

/**
 * Warns about the apps from which an operation separates `app`, now or in a failover.
 * @param app with its nodes after the operation
 * @param before its current nodes, or undefined for a new app
 */
export function separationWarnings(
  app: SharingApp,
  before: AppNodes | undefined,
  apps: readonly SharingApp[],
  live: readonly string[],
): Problem[] {
  const liveNodesOf = ({ master, slave }: AppNodes) => ({ master, slave: live.includes(slave) ? slave : '' });
  // If the operation changes the nodes, the other app follows. Otherwise the app itself is misplaced.
  const commandFor = (other: SharingApp, role: keyof AppNodes) =>
    (before && before[role] !== app[role]) || !live.includes(other[role])
      ? joinCommand(other, liveNodesOf(app))
      : joinCommand(app, liveNodesOf(other));
  const fixFor = (other: SharingApp) => {
    if (live.includes(other.master))
      return `To reunite them, run \`${commandFor(other, 'master')}\` afterwards.`;
    if (other.slave !== app.master)
      return `When ${other.name} runs again, run \`${commandFor(other, 'master')}\`.`;
    return `Unless ${other.name} fails over automatically, run \`covey failover now ${shellQuote(other.name)}\`.`;
  };
  const isMoving = before !== undefined && before.master !== app.master;
  return [
    ...separatedPartnersOf(app, apps).map(({ other, resource }) =>
      createWarning('apps-separated', {
        node: app.master,
        subject: other.name,
        message: `${app.name} on ${app.master} and ${other.name} on ${other.master} cannot share the ${resource}, because it does not span nodes.`,
        fix: `${fixFor(other)}${linkAdvice(resource)}`,
      }),
    ),
    ...divergingPartnersOf(app, apps).map(({ other, resource }) =>
      createWarning('failover-separates', {
        node: app.slave,
        subject: other.name,
        message: `${app.name} shares the ${resource} with ${other.name}, but they would fail over to different nodes: ${app.slave} and ${other.slave}.`,
        fix: `To give them the same replica, run \`${isMoving && live.includes(other.slave) ? joinCommand(app, other) : commandFor(other, 'slave')}\` afterwards.${linkAdvice(resource)}`,
      }),
    ),
  ];
}

/** Returns a sentence to append to the advice about a shared resource, or an empty string if it is no network. */
export const linkAdvice = (resource: string): string =>
  resource.startsWith('network ')
    ? ' Unlike a network, a link works between nodes: `covey app link APP TARGET PORT`.'
    : '';
