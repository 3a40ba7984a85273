import { isWildcardHost } from '../wildcards.ts';
import { balancedBackend, balanceSections } from './balance.ts';
import { clientTableSection } from './client-table.ts';
import { compareCodeUnits, nodeBackend, type RoutedApp, type RoutedSwarm } from './domains.ts';
import {
  haproxyPreamble,
  httpInFrontend,
  httpsInFrontend,
  nodeSections,
  relayFrontends,
  swarmSections,
} from './frame.ts';
import { type HaproxyHold, type HoldGateState, heldPortSections, holdSections } from './hold.ts';
import { type HaproxyLink, linkSections } from './links.ts';
import { tunnelSections } from './node-tls.ts';
import { formatHaproxyHost, type HaproxyParts, renderHaproxyParts } from './parts.ts';
import { createPortAccess, portTunnelRules } from './port-access.ts';
import { type AppPorts, isProtectedPort, isPublishedBackend } from './port-scope.ts';
import {
  guardedChannelSections,
  portChannelSections,
  relaySectionsOf,
  tunneledServers,
} from './port-tunnels.ts';
import { publishedSourceLines } from './published-ports.ts';
import { rerouteSections } from './reroute.ts';
import type { HaproxyDefinition } from './sections.ts';
import { type HaproxySettings, haproxyDefaults } from './settings.ts';
import { entryNodesOf } from './shared-hosts.ts';

/** The input for an app's part of haproxy.cfg. It is stored in `good-parts.json`. */
export interface HaproxyApp extends RoutedApp, HaproxyHold, AppPorts {
  /** The address of the master, from the record. */
  readonly ip: string;
  /**
   * In maintenance mode, the app's HAPROXY sections are omitted but its domains are still routed.
   */
  readonly maintenance: boolean;
  /**
   * Whether requests for its sites on this node are held or forwarded instead of reaching its
   * containers.
   */
  readonly isAside?: boolean;
  /**
   * The seconds by which its requests and connections are held longer than the settings specify.
   */
  readonly longer?: number;
  /**
   * The hold state of new connections to its own ports. They can be held on another node than its
   * requests.
   */
  readonly ports?: HoldGateState;
  /** The links of other apps that lead to this one. They are held like its ports. */
  readonly links?: readonly HaproxyLink[];
  /** After a rename: backend -> the former app and backend name, which determine its exit. */
  readonly exitKeys?: Readonly<Record<string, string>>;
  /**
   * The number of containers of each service on this node, its master, by the container name in the
   * record. Default: one each.
   */
  readonly replicas?: Readonly<Record<string, number>>;
  /**
   * The containers that run on several nodes and are reached through a port on each of those nodes.
   */
  readonly spread?: {
    readonly containers: readonly string[];
    readonly nodes: readonly { readonly name: string; readonly address: string }[];
  };
}

export interface HaproxySwarm extends RoutedSwarm {
  /** True if `maintenance/<key>` exists. It has the same effect as for an app. */
  readonly maintenance?: boolean;
  readonly haproxy?: HaproxyDefinition;
}

export interface HaproxyInput {
  /** The node being rendered. */
  readonly node: string;
  /**
   * All nodes that can be a master, including `node`. Failed nodes are included, so that a failure
   * causes no reload.
   */
  readonly members: readonly { readonly name: string; readonly address: string }[];
  readonly apps: readonly HaproxyApp[];
  readonly swarm?: readonly HaproxySwarm[];
  readonly settings?: HaproxySettings;
  /**
   * Renders one app's part for this node. Default: `renderHaproxyApp`. A caller can pass a cached
   * version.
   */
  readonly part?: (app: HaproxyApp) => HaproxyParts;
}

/**
 * Renders haproxy.cfg for one node. Domains are in the map (`renderDomainMap`), so adding or moving
 * one needs no reload. The exception is the TLS hosts of an app on several nodes, which have their
 * own backends, the hosts that apps on different nodes share, and the cluster's first wildcard.
 * @throws CoveyError `invalid` for a name that HAProxy does not accept
 */
export function renderHaproxy(input: HaproxyInput): string {
  const settings = input.settings ?? haproxyDefaults;
  const { part = (app: HaproxyApp) => renderHaproxyApp(app, input.node, settings) } = input;
  const apps = input.apps
    .toSorted((a, b) => compareCodeUnits(a.name, b.name))
    .filter((app) => affectsHaproxyConfig(app, part(app)));
  const members = input.members.toSorted((a, b) => compareCodeUnits(a.name, b.name));
  const accessContext = { node: input.node, members, settings };
  const withPortAccess = createPortAccess(apps, accessContext);
  const parts = [
    ...apps.map((app) => withPortAccess(app, part(app))),
    ...(input.swarm ?? [])
      .toSorted((a, b) => compareCodeUnits(a.key, b.key))
      .map((key) => renderHaproxySwarm(key, settings)),
  ].filter(hasContent);
  const self = members.find(({ name }) => name === input.node) ?? { name: input.node, address: '127.0.0.1' };
  const guarded = apps.flatMap((app) => guardedChannelSections(app, self, settings));
  const channels = [...parts.flatMap((each) => each.channels ?? []), ...guarded];
  const plainChannels = {
    links: apps.some(({ links }) => links),
    ports: guarded.length > 0,
    nodes: members.map(({ address }) => address),
  };
  const otherNodes = members.map(({ name }) => name).filter((name) => name !== input.node);
  const hasWildcards = [...apps, ...(input.swarm ?? [])].some(({ domains }) => domains.some(isWildcardHost));
  const balanced = [...apps, ...entryNodesOf(apps).values()]
    .filter(({ balance }) => balance)
    .toSorted((a, b) => compareCodeUnits(a.name, b.name));
  return [
    haproxyPreamble(settings),
    httpInFrontend(
      settings,
      input.node,
      parts.flatMap((part) => part.httpRules),
      balanced.length > 0,
      hasWildcards,
    ),
    httpsInFrontend(
      settings,
      input.node,
      parts.flatMap((part) => part.httpsRules),
      balanced,
      hasWildcards,
      plainChannels,
    ),
    clientTableSection(),
    ...(apps.some(({ sharedHosts }) => sharedHosts) ? relayFrontends(settings) : []),
    ...tunnelSections(settings, portTunnelRules(apps, accessContext), plainChannels),
    ...new Map(channels.map(({ name, text }) => [name, text])).values(),
    ...members.flatMap((member) => nodeSections(member, input.node, settings)),
    ...rerouteSections(otherNodes, settings),
    ...balanced.flatMap((app) => balanceSections(app, members, input.node, settings)),
    ...((input.swarm ?? []).some(({ domains }) => domains.length > 0) ? swarmSections() : []),
    ...parts.flatMap((part) => part.sections.map(({ text }) => text)),
  ].join('\n');
}

/** Returns false if `renderHaproxy` ignores the app. Most apps have only domains, which are in the map. */
export const affectsHaproxyConfig = (app: HaproxyApp, parts: HaproxyParts): boolean =>
  hasContent(parts) || Boolean(app.balance ?? app.sharedHosts) || app.domains.some(isWildcardHost);

const hasContent = ({ httpRules, httpsRules, sections, channels = [] }: HaproxyParts): boolean =>
  httpRules.length + httpsRules.length + sections.length + channels.length > 0;

/**
 * Renders one app's part of a node's haproxy.cfg. In maintenance mode, that is only its hold
 * sections. Throws like `renderHaproxyParts`.
 */
export function renderHaproxyApp(
  app: HaproxyApp,
  node: string,
  baseSettings: HaproxySettings = haproxyDefaults,
): HaproxyParts {
  const { hold } = baseSettings;
  const settings = app.longer
    ? { ...baseSettings, hold: { ...hold, seconds: hold.seconds + app.longer } }
    : baseSettings;
  nodeBackend(app.leadsTo ?? app.master);
  if (app.balance) balancedBackend(app.name);
  for (const each of app.balance?.nodes ?? []) nodeBackend(each);
  const { name, ports } = app;
  const own = renderHaproxyParts({
    definition: app.maintenance ? {} : (app.haproxy ?? {}),
    swarm: false,
    server: app.master,
    ipv6: settings.ipv6,
    target: ({ ct, port, peer_port }) =>
      app.master === node ? `${ct}:${port}` : `${formatHaproxyHost(app.ip, app.name)}:${peer_port}`,
    replicas: ({ ct = '' }) => app.replicas?.[ct] ?? 1,
    nodeTargets: ({ ct = '', peer_port }) =>
      app.spread?.containers.includes(ct)
        ? app.spread.nodes.map((each) => [
            each.name,
            `${formatHaproxyHost(each.address, each.name)}:${peer_port}`,
          ])
        : [],
    source: (key, backend) =>
      isPublishedBackend(app, key, backend)
        ? publishedSourceLines(
            { isMaster: app.master === node, isProtected: isProtectedPort(app, backend.peer_port ?? 0) },
            settings,
          )
        : undefined,
    tunnel: (server) => tunneledServers(app, server, node, settings),
    ...(ports && {
      port: (backend) =>
        heldPortSections(backend, { app: name, ports, exitKey: app.exitKeys?.[backend.name] }, settings),
    }),
  });
  const channels = portChannelSections(app, !app.maintenance && ports !== 'closed', settings);
  const parts = channels.length > 0 ? { ...own, channels } : own;
  const holds =
    app.waits === undefined && app.passesTo === undefined ? [] : holdSections(name, app, settings);
  const relays = app.maintenance ? [] : relaySectionsOf(app, node, settings);
  return {
    ...parts,
    sections: [...parts.sections, ...relays, ...linkSections(app, node, settings), ...holds],
  };
}

/** Renders one swarm key's part of haproxy.cfg. Throws like `renderHaproxyParts`. */
export function renderHaproxySwarm(
  { haproxy, maintenance = false }: HaproxySwarm,
  { ipv6 }: HaproxySettings = haproxyDefaults,
): HaproxyParts {
  return renderHaproxyParts({
    definition: maintenance ? {} : (haproxy ?? {}),
    swarm: true,
    server: 'swarm_service',
    ipv6,
    target: ({ ct, port }) => `${ct}:${port}`,
  });
}
