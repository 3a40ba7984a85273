// Restricts an app's own ports to some client addresses.
//
// The node that accepts a client checks its address. The master's frontend then sees only a node, so it
// admits the nodes that connect to it directly. With TLS between the nodes, that is only the master itself.
import { resolveClientAddresses } from '../client-addresses.ts';
import { sourceAcl } from './frame.ts';
import { parseBindPorts } from './line.ts';
import { isPortChannel } from './node-tls.ts';
import { formatHaproxyHost, type HaproxyParts } from './parts.ts';
import { connectsDirectly, type TunneledApp } from './port-tunnels.ts';
import {
  backendName,
  frontendBinds,
  frontendName,
  type HaproxyBackend,
  type HaproxyDefinition,
  type HaproxyEntry,
  type HaproxyFrontend,
} from './sections.ts';
import type { HaproxySettings } from './settings.ts';

/** Admits only some clients to a port. `from` has addresses, networks and names of address lists. */
export interface PortRule {
  readonly port: number;
  readonly from: readonly string[];
}

export interface PortAccessApp extends TunneledApp {
  readonly name: string;
  readonly portRules?: readonly PortRule[] | undefined;
}

export interface PortAccessContext {
  /** The node being rendered. */
  readonly node: string;
  readonly members: readonly { readonly name: string; readonly address: string }[];
  readonly settings: HaproxySettings;
}

type PortRange = readonly [first: number, last: number];

/** Returns the ports on which an entry's own frontend listens. */
export const boundPortRanges = ({
  frontend,
}: {
  frontend?: Partial<HaproxyFrontend> | undefined;
}): PortRange[] =>
  frontendBinds(frontend ?? {}).flatMap((bind) => {
    const ranges = parseBindPorts(bind);
    return typeof ranges === 'string' ? [] : ranges;
  });

const listensOn = (entry: HaproxyEntry, port: number): boolean =>
  boundPortRanges(entry).some(([first, last]) => first <= port && port <= last);

/** The parts of an app's HAPROXY that a rule for one port affects. */
export interface PortScope {
  /** The port, followed by the `peer_port`s through which other nodes forward its clients. */
  readonly ports: readonly number[];
  readonly backends: readonly { readonly key: string; readonly backend: HaproxyBackend }[];
}

/** Returns undefined if none of the app's frontends listens on the port. */
export function portScopeOf(definition: HaproxyDefinition, port: number): PortScope | undefined {
  const all = Object.entries(definition)
    .filter(([, entry]) => listensOn(entry, port))
    .flatMap(([key, { backends }]) => backends.map((backend) => ({ key, backend })));
  if (all.length === 0) return undefined;
  // A frontend with several ports usually has a backend for each. Otherwise any backend may serve the port.
  const own = all.filter(({ backend }) => backend.peer_port === port);
  const backends = own.length > 0 ? own : all;
  const peerPorts = backends.flatMap(({ backend }) => backend.peer_port ?? []);
  return { ports: [...new Set([port, ...peerPorts])], backends };
}

/** Whether other nodes connect to the scope's ports themselves, although the nodes use TLS. */
export const hasDirectNodeConnections = (
  app: TunneledApp,
  { backends }: PortScope,
  settings: HaproxySettings,
): boolean => backends.some(({ key, backend }) => connectsDirectly(app, key, backend, settings));

const scopedRulesOf = ({ portRules = [], haproxy = {} }: PortAccessApp): (PortRule & PortScope)[] =>
  portRules.flatMap((rule) => {
    const scope = portScopeOf(haproxy, rule.port);
    return scope ? [{ ...rule, ...scope }] : [];
  });

/** Defines an ACL that matches no client if there are no networks. */
const aclOf = (name: string, networks: readonly string[]): string[] =>
  networks.length === 0 ? [`acl ${name} always_false`] : sourceAcl(name, networks);

const clientAcl = ({ port, from }: PortRule, { addressLists }: HaproxySettings): string[] =>
  aclOf(`covey-from-${port}`, resolveClientAddresses(from, addressLists));

function addressesOf(members: PortAccessContext['members']): string[] {
  for (const { name, address } of members) formatHaproxyHost(address, name); // validates the address
  return members.map(({ address }) => address);
}

function frontendRules(
  app: PortAccessApp,
  rule: PortRule & PortScope,
  { node, members, settings }: PortAccessContext,
): string[] {
  const { port, ports } = rule;
  // A container's connection to another node has its own node's address, so admit as few nodes as possible.
  const admitsOtherNodes = !settings.nodeTls?.isRequired || hasDirectNodeConnections(app, rule, settings);
  const nodes = members.filter(({ name }) => admitsOtherNodes || name === node);
  const isClient = `{ var(sess.covey_client_${port}) -m found }`;
  return [
    ...clientAcl(rule, settings),
    ...aclOf(`covey-node-${port}`, addressesOf(nodes)),
    ...aclOf(`covey-balancer-${port}`, settings.proxyProtocol),
    // Connection rules see the sender of a PROXY header, and session rules the address in it.
    `tcp-request connection set-var(sess.covey_client_${port}) bool(1) if { dst_port ${ports.join(' ')} } !covey-node-${port}`,
    `tcp-request connection reject if ${isClient} !covey-from-${port} !covey-balancer-${port}`,
    `tcp-request session reject if ${isClient} !covey-from-${port}`,
  ];
}

/**
 * Returns a function that adds the rules to an app's rendered parts, before the app's own lines. It also
 * closes the backends whose `peer_port` is a protected port of another app. Their clients would
 * otherwise arrive at that port with a node's address.
 * @param apps all apps that have ports
 */
export function createPortAccess(
  apps: readonly PortAccessApp[],
  context: PortAccessContext,
): (app: PortAccessApp, parts: HaproxyParts) => HaproxyParts {
  const protectedPorts = new Set(apps.flatMap(scopedRulesOf).flatMap(({ ports }) => ports));
  return (app, parts) => {
    if (protectedPorts.size === 0) return parts;
    const entries = Object.entries(app.haproxy ?? {});
    const added = new Map<string, string[]>();
    for (const [key, entry] of entries) {
      const rules = scopedRulesOf(app).filter(({ ports }) => ports.some((port) => listensOn(entry, port)));
      const lines = rules.flatMap((rule) => frontendRules(app, rule, context));
      added.set(`frontend ${frontendName(key, false)}`, lines);
      for (const backend of entry.backends) {
        const { peer_port: port = 0, ct = '' } = backend;
        const usesPeerPort = app.master !== context.node || app.spread?.containers.includes(ct);
        const isForeign = protectedPorts.has(port) && !entries.some(([, own]) => listensOn(own, port));
        const leadsToOtherApp = isForeign && apps.some((other) => isBoundBy(other, port));
        if (usesPeerPort && leadsToOtherApp)
          added.set(`backend ${backendName(key, backend, false)}`, ['tcp-request content reject']);
      }
    }
    const sections = parts.sections.map((section) => {
      const lines = added.get(`${section.kind} ${section.name}`) ?? [];
      const text = section.text.replace('\n', () => ['', ...lines].join('\n    ').concat('\n'));
      return { ...section, text };
    });
    return { ...parts, sections };
  };
}

const isBoundBy = ({ haproxy = {} }: PortAccessApp, port: number): boolean =>
  Object.values(haproxy).some((entry) => listensOn(entry, port));

/**
 * Returns the rules for the listener that decrypts forwarded connections. They check the client again,
 * because the node that accepted it may have an outdated configuration while its peer is down.
 */
export function portTunnelRules(
  apps: readonly PortAccessApp[],
  { members, settings }: PortAccessContext,
): string[] {
  const rules = apps.flatMap((app) =>
    scopedRulesOf(app).flatMap((rule) => [
      ...clientAcl(rule, settings),
      ...rule.ports.map((port) => {
        // Several ports can share a `peer_port`. `dst_port` is the one that the client has connected to.
        const isRestricted = `{ dst_port ${rule.ports.join(' ')} }`;
        return `tcp-request session reject if ${isPortChannel(port)} ${isRestricted} !covey-from-${rule.port} !covey-node`;
      }),
    ]),
  );
  // During a move, the old master forwards the connections that it has received from other nodes.
  return rules.length === 0 ? [] : [...aclOf('covey-node', addressesOf(members)), ...rules];
}
