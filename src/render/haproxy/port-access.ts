// Restricts an app's own ports to some client addresses.
//
// The node that accepts a client checks its address, and forwards it through a channel of the master. The
// master checks it again, and connects to its own frontend from an address that marks it as admitted. A
// node's address admits nothing, because the node's programs and containers have it too.

import { resolveClientAddresses } from '../client-addresses.ts';
import { sourceAcl } from './frame.ts';
import { isPortChannel } from './node-tls.ts';
import { formatHaproxyHost, type HaproxyParts } from './parts.ts';
import { blockMapPathOf, portBlockRules } from './port-blocks.ts';
import { appListensOn, entryListensOn, type PortRule, type PortScope, scopedRulesOf } from './port-scope.ts';
import { ADMITTED_SOURCE, connectsDirectly, publishedPortBinds, type TunneledApp } from './port-tunnels.ts';
import { backendName, frontendName } from './sections.ts';
import type { HaproxySettings } from './settings.ts';

export interface PortAccessContext {
  /** The node being rendered. */
  readonly node: string;
  readonly members: readonly { readonly name: string; readonly address: string }[];
  readonly settings: HaproxySettings;
}

/** Defines an ACL that matches no client if there are no networks. */
const aclOf = (name: string, networks: readonly string[]): string[] =>
  networks.length === 0 ? [`acl ${name} always_false`] : sourceAcl(name, networks);

const clientAcl = ({ port, from }: PortRule, { addressLists }: HaproxySettings): string[] =>
  aclOf(`covey-from-${port}`, resolveClientAddresses(from, addressLists));

function addressesOf(members: PortAccessContext['members']): string[] {
  for (const { name, address } of members) formatHaproxyHost(address, name); // validates the address
  return members.map(({ address }) => address);
}

/** Returns the nodes of version 0.5.0 that connect to the scope's ports themselves. */
function directNodesOf(app: TunneledApp, { backends }: PortScope, { members, settings }: PortAccessContext) {
  const isDirect =
    !settings.nodeTls?.isRequired ||
    backends.some(({ key, backend }) => connectsDirectly(app, key, backend, settings));
  return isDirect ? members.filter(({ name }) => settings.olderNodes?.includes(name)) : [];
}

function frontendRules(app: TunneledApp, rule: PortRule & PortScope, context: PortAccessContext): string[] {
  const { port, ports } = rule;
  const { settings } = context;
  const isClient = `{ var(sess.covey_client_${port}) -m found }`;
  return [
    ...clientAcl(rule, settings),
    ...aclOf(`covey-node-${port}`, [ADMITTED_SOURCE, ...addressesOf(directNodesOf(app, rule, context))]),
    ...aclOf(`covey-balancer-${port}`, settings.proxyProtocol),
    // Connection rules see the sender of a PROXY header, and session rules the address in it.
    `tcp-request connection set-var(sess.covey_client_${port}) bool(1) if { dst_port ${ports.join(' ')} } !covey-node-${port}`,
    `tcp-request connection reject if ${isClient} !covey-from-${port} !covey-balancer-${port}`,
    `tcp-request session reject if ${isClient} !covey-from-${port}`,
  ];
}

/** The app's own rules on `src` see a forwarded connection as they do without protection. */
const RESTORE_NODE_ADDRESS = `tcp-request connection set-src dst if { src ${ADMITTED_SOURCE} }`;

/**
 * Returns a function that adds the rules and the blocks to an app's rendered parts, before the app's own lines, and the
 * listeners at which published ports receive the clients of other nodes. It also closes the backends whose
 * `peer_port` is a protected port of another app. Their clients would otherwise arrive there as admitted.
 * @param apps all apps that have ports
 */
export function createPortAccess(
  apps: readonly TunneledApp[],
  context: PortAccessContext,
): (app: TunneledApp & { readonly name: string }, parts: HaproxyParts) => HaproxyParts {
  const protectedPorts = new Set(apps.flatMap(scopedRulesOf).flatMap(({ ports }) => ports));
  const blockMap = blockMapPathOf(context.settings.paths.domainMap);
  return (app, parts) => {
    const added = new Map<string, string[]>();
    for (const [key, entry] of Object.entries(app.haproxy ?? {})) {
      const rules = scopedRulesOf(app).filter(({ ports }) =>
        ports.some((port) => entryListensOn(entry, port)),
      );
      added.set(`frontend ${frontendName(key, false)}`, [
        ...rules.flatMap((rule) => frontendRules(app, rule, context)),
        ...(rules.length > 0 ? [RESTORE_NODE_ADDRESS] : []),
        ...portBlockRules(app.name, blockMap),
        ...publishedPortBinds(app, key, context.settings),
      ]);
      for (const backend of entry.backends) {
        const { peer_port: port = 0, ct = '' } = backend;
        const usesPeerPort = app.master !== context.node || app.spread?.containers.includes(ct);
        const isForeign = protectedPorts.has(port) && !appListensOn(app, port);
        const leadsToOtherApp = isForeign && apps.some((other) => appListensOn(other, port));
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

/**
 * Returns the rules for the listener that receives forwarded connections. They check the client again,
 * because the node that accepted it may have an outdated configuration while its peer is down.
 */
export function portTunnelRules(
  apps: readonly TunneledApp[],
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
