// A link starts at a socket on the client's node, to which only the client's relay connects. From there,
// it takes the same way between nodes as a published port, but no node listens on a port for it.
import { AWAIT_SERVER_LINES, type HoldGateState, heldPortSections } from './hold.ts';
import {
  encryptsTo,
  linkChannel,
  plainLinkServerOptions,
  portChannelBackend,
  tunnelServerOptions,
} from './node-tls.ts';
import { formatHaproxyHost, formatHaproxySection, type HaproxySection } from './parts.ts';
import { frontendFor } from './sections.ts';
import type { HaproxySettings } from './settings.ts';

/** A link that leads to an app. */
export interface HaproxyLink {
  readonly id: string;
  readonly port: number;
}

interface LinkedApp {
  readonly name: string;
  readonly master: string;
  readonly ip: string;
  readonly maintenance: boolean;
  readonly ports?: HoldGateState;
  readonly links?: readonly HaproxyLink[];
}

/** The user of a relay. It can open the sockets of links, and none of the node's others. */
export const LINK_RELAY_UID = 65534;

/** The limit for each link. It also ends a loop between two nodes that have different records. */
const MAX_LINK_CONNECTIONS = 2_000;

export const linkSocket = (run: string, id: string): string => `${run}/link-${id}.sock`;

/** Returns the name that the peer resolves to the containers of a link's service. */
const linkServerName = (id: string): string => `${id}.link.covey`;

/** Returns the ID in a `linkServerName`, or undefined for any other name. */
export const linkIdInServerName = (name: string): string | undefined =>
  /^([\da-f]{32})\.link\.covey$/.exec(name)?.[1];

function serverOf(
  app: LinkedApp,
  { id, port }: HaproxyLink,
  node: string,
  settings: HaproxySettings,
): string {
  const { master } = app;
  if (master === node) return `server ${master} ${linkServerName(id)}:${port}`;
  const options = encryptsTo(settings, master)
    ? tunnelServerOptions(master, linkChannel(id), settings)
    : plainLinkServerOptions(id, settings);
  return `server ${master} ${formatHaproxyHost(app.ip, app.name)}:${settings.ports.peerHttps} ${options}`;
}

/** Renders the links that lead to an app. Every node has them, so they exist before either app moves. */
export function linkSections(app: LinkedApp, node: string, settings: HaproxySettings): HaproxySection[] {
  return (app.links ?? []).flatMap((link) => {
    const name = portChannelBackend(linkChannel(link.id));
    const frontend = frontendFor(`link-${link.id}`);
    const listener = section('frontend', frontend, [
      `bind unix@${linkSocket(settings.paths.run, link.id)} mode 600 uid ${LINK_RELAY_UID} accept-proxy`,
      `default_backend ${name}`,
    ]);
    if (app.maintenance) return [listener, section('backend', name, [])];
    // The timeout includes the TLS handshake, for which a busy node needs time.
    const options = [
      `tcp-request content reject if { be_conn gt ${MAX_LINK_CONNECTIONS} }`,
      'timeout connect 10s',
    ];
    const servers = [serverOf(app, link, node, settings)];
    if (app.ports === undefined)
      return [listener, section('backend', name, [...AWAIT_SERVER_LINES, ...options, ...servers])];
    const hold = { app: app.name, ports: app.ports, exitKey: name };
    return [
      listener,
      ...heldPortSections({ name, mode: 'tcp', choice: [], options, servers }, hold, settings),
    ];
  });
}

const section = (kind: HaproxySection['kind'], name: string, lines: readonly string[]): HaproxySection => ({
  kind,
  name,
  text: formatHaproxySection(`${kind} ${name}`, ['mode tcp', ...lines]),
});

/**
 * Renders the configuration of a relay, which passes the connections to each port on to the socket of
 * its link. A reload closes all connections, and refuses none.
 */
export function renderLinkRelay(links: readonly HaproxyLink[], run: string): string {
  const listeners = links.map(({ id, port }) =>
    formatHaproxySection(`listen port-${port}`, [
      `bind :${port}`,
      `server node unix@${linkSocket(run, id)} send-proxy-v2`,
    ]),
  );
  return [
    formatHaproxySection('global', ['nbthread 1', `maxconn ${MAX_LINK_CONNECTIONS}`, 'hard-stop-after 1ms']),
    formatHaproxySection('defaults', [
      'mode tcp',
      'timeout connect 5s',
      'timeout client 24d',
      'timeout server 24d',
      'timeout client-fin 1h',
      'timeout server-fin 1h',
      // This detects a container that was removed while it had connections.
      'option clitcpka',
      'clitcpka-idle 60s',
    ]),
    ...listeners,
  ].join('\n');
}
