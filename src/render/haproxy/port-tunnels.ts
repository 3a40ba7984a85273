import { createHash } from 'node:crypto';
import {
  encryptsTo,
  FORCE_HTTP1,
  plainChannelServerOptions,
  portChannelBackend,
  tunnelServerOptions,
} from './node-tls.ts';
import { formatHaproxyHost, formatHaproxySection, type HaproxySection } from './parts.ts';
import { portRelaySections, relayedServerLine } from './port-relays.ts';
import { type AppPorts, isProtectedPort, isPublishedBackend } from './port-scope.ts';
import { backendName, type HaproxyBackend, isBuiltInFrontend, serverOptionWords } from './sections.ts';
import type { HaproxySettings } from './settings.ts';

/** The server options that mean the same in an encrypted connection. */
const FLAGS = 'check|check-ssl|check-send-proxy|backup|enabled|stick|non-stick|send-proxy|send-proxy-v2';
const VALUED =
  'addr|port|inter|fastinter|downinter|rise|fall|check-sni|verify|ca-file|on-marked-down|on-marked-up|' +
  'weight|slowstart|maxconn|minconn|maxqueue|max-reuse|pool-low-conn|pool-max-conn|pool-purge-delay|' +
  'proto|source|tcp-ut|resolvers|resolve-prefer|init-addr';
const onlyOptions = (valued: string) => new RegExp(`^(?:(?:${FLAGS}) |(?:${valued}) [^ #"']+ )*$`);

/** A checked server is rendered twice, so it cannot have the options that must be unique. */
const SUPPORTED = { checked: onlyOptions(VALUED), unchecked: onlyOptions(`${VALUED}|id|guid|cookie`) };

interface NodeAddress {
  readonly name: string;
  readonly address: string;
}

/** The parts of an app that determine its tunnels. */
export interface TunneledApp extends AppPorts {
  readonly master: string;
  readonly ip: string;
  readonly spread?: { readonly containers: readonly string[]; readonly nodes: readonly NodeAddress[] };
}

/** How the connections of one backend reach `peer_port` on another node. */
interface Tunnel {
  /** The channel that leads to that port and nowhere else. */
  readonly channel: string;
  /** For a multi-node service, the channel that continues to another node if the port is closed. */
  readonly redispatchChannel: string | undefined;
  /** The option with which the app asks for a PROXY header, or an empty string. */
  readonly sendProxy: string;
  readonly isChecked: boolean;
  readonly hasProto: boolean;
}

/** Returns undefined if the server options need a direct connection, as the app's own `ssl` does. */
function tunnelOf(
  app: TunneledApp,
  key: string,
  backend: HaproxyBackend,
  { ports }: HaproxySettings,
): Tunnel | undefined {
  const { options = [], peer_port: port, ct = '' } = backend;
  const words = serverOptionWords(backend);
  const isChecked = isBuiltInFrontend(key) || words.includes('check');
  if (!SUPPORTED[isChecked ? 'checked' : 'unchecked'].test([...words, ''].join(' '))) return undefined;
  if (isChecked && options.some((line) => /^\s*use-server\s/.test(line))) return undefined;
  const sendProxy = ['send-proxy-v2', 'send-proxy'].find((option) => words.includes(option)) ?? '';
  const builtIn = new Map([
    [ports.peerHttp, 'http'],
    [ports.peerHttps, 'https'],
  ]).get(port ?? 0);
  const channel = builtIn ?? `port-${port}${sendProxy && `-${sendProxy}`}`;
  const id = createHash('sha256')
    .update(backendName(key, backend, false))
    .digest()
    .toString('hex', 0, 6);
  const redispatchChannel = !builtIn && app.spread?.containers.includes(ct) ? `${channel}-${id}` : undefined;
  return { channel, redispatchChannel, sendProxy, isChecked, hasProto: words.includes('proto') };
}

/** Whether a channel's server cannot carry both the backend's traffic and its health checks. */
export const connectsDirectly = (
  app: TunneledApp,
  key: string,
  backend: HaproxyBackend,
  settings: HaproxySettings,
): boolean => tunnelOf(app, key, backend, settings)?.isChecked ?? true;

const tunnelAddress = ({ name, address }: NodeAddress, { ports }: HaproxySettings): string =>
  `${formatHaproxyHost(address, name)}:${ports.peerHttps}`;

/** The source address with which a channel connects to a protected port. Containers cannot use it. */
export const ADMITTED_SOURCE = '127.88.99.1';

/** Returns why the master needs to receive a backend's connections through a channel, if it does. */
function guardOf(app: TunneledApp, key: string, backend: HaproxyBackend) {
  const { peer_port: port = 0, ct = '' } = backend;
  if (app.spread?.containers.includes(ct)) return undefined;
  // Rules that HAPROXY adds to the frontend expect other nodes to connect over TCP.
  if (isPublishedBackend(app, key, backend) && !app.haproxy?.[key]?.frontend?.options) return 'published';
  return isProtectedPort(app, port) ? 'protected' : undefined;
}

const backendsOf = ({ haproxy = {} }: TunneledApp) =>
  Object.entries(haproxy).flatMap(([key, { backends }]) => backends.map((backend) => ({ key, backend })));

/** Whether this node forwards a backend's connections to the master through a channel, even without TLS. */
const needsChannel = (
  app: TunneledApp,
  key: string,
  backend: HaproxyBackend,
  node: string,
  { olderNodes }: HaproxySettings,
) => app.master !== node && !olderNodes?.includes(app.master) && guardOf(app, key, backend) !== undefined;

const channelServerOptions = (node: string, channel: string, settings: HaproxySettings): string =>
  encryptsTo(settings, node)
    ? tunnelServerOptions(node, channel, settings)
    : plainChannelServerOptions(channel, settings);

/**
 * Returns the lines that replace a backend's server line if it leads to another node. A server with
 * health checks stays without traffic, because the checks may use another port and their own TLS.
 * @param self the node being rendered
 */
export function tunneledServers(
  app: TunneledApp,
  { key, backend, mode, line }: { key: string; backend: HaproxyBackend; mode: string; line: string },
  self: string,
  settings: HaproxySettings,
): string[] {
  const [, name = '', , ...options] = line.split(' ');
  const isGuarded = needsChannel(app, key, backend, self, settings);
  const direct = () => (isGuarded ? relayedServerLine(app, backend, settings) : line);
  const tunnel = (isGuarded || encryptsTo(settings, name)) && tunnelOf(app, key, backend, settings);
  if (!tunnel) return [direct()];
  const node = app.spread?.nodes.find((each) => each.name === name) ?? { name, address: app.ip };
  const ownMode = backend.options?.flatMap((option) => /^\s*mode\s+(\w+)/.exec(option)?.[1] ?? []).at(-1);
  const server = [
    tunnelAddress(node, settings),
    ...options,
    channelServerOptions(name, tunnel.redispatchChannel ?? tunnel.channel, settings),
    ...((ownMode ?? mode) === 'http' && !tunnel.hasProto ? [FORCE_HTTP1] : []),
  ].join(' ');
  return tunnel.isChecked
    ? [`${direct()} weight 0`, `server ${name}:tls ${server} no-check track ${name}`]
    : [`server ${name} ${server}`];
}

/** Renders the relays to which `tunneledServers` leads. */
export function relaySectionsOf(app: TunneledApp, self: string, settings: HaproxySettings): HaproxySection[] {
  const ports = backendsOf(app)
    .filter(
      ({ key, backend }) =>
        needsChannel(app, key, backend, self, settings) && connectsDirectly(app, key, backend, settings),
    )
    .map(({ backend }) => backend.peer_port ?? 0);
  return [...new Set(ports)].flatMap((port) => {
    const address = tunnelAddress({ name: app.master, address: app.ip }, settings);
    const server = `${address} ${channelServerOptions(app.master, `port-${port}`, settings)}`;
    return portRelaySections(app, port, server, settings);
  });
}

const publishedPortSocket = (port: number | undefined, { paths }: HaproxySettings): string =>
  `unix@${paths.run}/port-${port}.sock`;

/** Returns the `bind` lines at which the frontend of a published port receives clients from its channel. */
export const publishedPortBinds = (app: TunneledApp, key: string, settings: HaproxySettings): string[] =>
  (app.haproxy?.[key]?.backends ?? [])
    .filter((backend) => guardOf(app, key, backend) === 'published')
    .map(({ peer_port: port }) => `bind ${publishedPortSocket(port, settings)} mode 600 accept-proxy`);

function channelSection(channel: string, lines: readonly string[]): HaproxySection {
  const name = portChannelBackend(channel);
  return { kind: 'backend', name, text: formatHaproxySection(`backend ${name}`, ['mode tcp', ...lines]) };
}

/**
 * Renders the channels of an app's published and protected ports. They exist even without TLS, and take
 * precedence over the `portChannelSections` with the same name.
 */
export function guardedChannelSections(
  app: TunneledApp,
  self: NodeAddress,
  settings: HaproxySettings,
): HaproxySection[] {
  return backendsOf(app).flatMap(({ key, backend }) => {
    const { peer_port: port } = backend;
    const guard = guardOf(app, key, backend);
    if (guard === undefined) return [];
    if (guard === 'published')
      return channelSection(`port-${port}`, [
        `server :local ${publishedPortSocket(port, settings)} send-proxy-v2`,
      ]);
    const server = `server :local ${formatHaproxyHost(self.address, self.name)}:${port} source ${ADMITTED_SOURCE}`;
    const { channel = '', sendProxy } = tunnelOf(app, key, backend, settings) ?? {};
    return [
      channelSection(`port-${port}`, [server]),
      ...(sendProxy ? [channelSection(channel, [`${server} ${sendProxy}`])] : []),
    ];
  });
}

/**
 * Renders the backends that connect an app's decrypted traffic to `peer_port` on this node. Every
 * node has them, so they exist before the app moves. Apps with the same `peer_port` share them.
 * @param hasServers whether the app's own backends currently have their servers
 */
export function portChannelSections(
  app: TunneledApp,
  hasServers: boolean,
  settings: HaproxySettings,
): HaproxySection[] {
  const { nodeTls } = settings;
  if (nodeTls === undefined) return [];
  const sectionsOf = (key: string, backend: HaproxyBackend): HaproxySection[] => {
    const tunnel = tunnelOf(app, key, backend, settings);
    if (!tunnel?.channel.startsWith('port-')) return [];
    const { channel, redispatchChannel, sendProxy, isChecked } = tunnel;
    const direct = ({ name, address }: NodeAddress) =>
      `${formatHaproxyHost(address, name)}:${backend.peer_port} ${sendProxy}`;
    const local = `server :local ${direct(nodeTls.self)}`;
    if (redispatchChannel === undefined) return [channelSection(channel, [local])];
    // The sender's connection has succeeded, so only this node can retry it on another one.
    const others = (app.spread?.nodes ?? [])
      .filter(({ name }) => hasServers && name !== nodeTls.self.name)
      .map((node) => {
        const target = encryptsTo(settings, node.name)
          ? `${tunnelAddress(node, settings)} ${tunnelServerOptions(node.name, channel, settings)}`
          : direct(node);
        const track = isChecked ? `track ${backendName(key, backend, false)}/${node.name}` : '';
        return `server ${node.name} ${target} ${track}`;
      });
    const redispatch = [
      'use-server :local if TRUE',
      'option redispatch 1',
      'timeout connect 1s',
      'retries 5',
    ];
    return [
      channelSection(channel, [local]),
      channelSection(redispatchChannel, [...redispatch, local, ...others]),
    ];
  };
  return backendsOf(app).flatMap(({ key, backend }) => sectionsOf(key, backend));
}
