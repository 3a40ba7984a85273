import { formatHaproxyHost, formatHaproxySection, UNLIMITED_MAXCONN } from './parts.ts';
import { frontendFor } from './sections.ts';
import type { HaproxySettings } from './settings.ts';

// All encrypted traffic between nodes goes to the HTTPS port for nodes: a PROXY header, followed by
// mutual TLS. The ALPN name `covey-CHANNEL` selects the listener that terminates TLS. It cannot be
// changed in transit without breaking the handshake.

type Scheme = 'http' | 'https';

/** The IDs of the listeners for other nodes. HAProxy numbers the remaining ones from 1. */
export const NODE_PORT_LISTENER_ID = 2;
export const NODE_TLS_LISTENER_ID = 100;
const IS_NODE_PORT = `{ so_id ${NODE_PORT_LISTENER_ID} }`;

const ALPN_PREFIX = 'covey-';
const IS_TUNNEL = `{ var(txn.alpn) -m beg ${ALPN_PREFIX} }`;

/** The PROXY protocol field that passes the channel of an app's port to its listener. */
const CHANNEL_TLV = 0xe6;

/** The names of the files next to the domain map. No app's configuration may refer to them. */
export const NODE_TLS_FILES = { ca: 'node-ca.pem', keyPair: 'node-key-pair.pem' };

function tlsOptions({ paths }: HaproxySettings): string {
  const directory = paths.domainMap.replace(/[^/]*$/, '');
  const files = `crt ${directory}${NODE_TLS_FILES.keyPair} ca-file ${directory}${NODE_TLS_FILES.ca}`;
  return `ssl ${files} verify required ssl-min-ver TLSv1.3 curves X25519`;
}

/** Returns whether this node encrypts its connections to another one. */
export const encryptsTo = ({ nodeTls }: HaproxySettings, node: string): boolean =>
  nodeTls?.nodes.some(({ name }) => name === node) ?? false;

/** Returns the options of a server that is a channel of another node. */
export const tunnelServerOptions = (node: string, channel: string, settings: HaproxySettings): string =>
  `send-proxy-v2 ${tlsOptions(settings)} verifyhost ${node} alpn ${ALPN_PREFIX}${channel}`;

/** A server option in HTTP mode. Without it, HAProxy replaces the ALPN name for a WebSocket. */
export const FORCE_HTTP1 = 'proto h1';

/** Returns the address and options of a server that is a built-in frontend of another node. */
export function nodeServer(
  { name, address }: { name: string; address: string },
  scheme: Scheme,
  settings: HaproxySettings,
): string {
  const { peerHttp, peerHttps } = settings.ports;
  const host = formatHaproxyHost(address, name);
  if (!encryptsTo(settings, name))
    return `${host}:${scheme === 'http' ? peerHttp : peerHttps} ${nodeServerOptions(settings)}`;
  const server = `${host}:${peerHttps} ${tunnelServerOptions(name, scheme, settings)}`;
  return scheme === 'http' ? `${server} ${FORCE_HTTP1}` : server;
}

/** Returns the options that send a server's health checks to a node's HTTP frontend. */
export const nodeCheckOptions = (node: string, settings: HaproxySettings): string =>
  encryptsTo(settings, node)
    ? `check-send-proxy check-ssl check-alpn ${ALPN_PREFIX}http`
    : `port ${settings.ports.peerHttp} check-send-proxy`;

const tunnelSocket = ({ paths }: HaproxySettings, kind: Scheme | 'port'): string =>
  `unix@${paths.run}/tunnel-${kind}.sock`;

/** Returns a frontend's TLS listener. The CA also signs operators' certificates, with another OU. */
const tlsListener = (settings: HaproxySettings, kind: Scheme | 'port'): string[] => [
  `bind ${tunnelSocket(settings, kind)} mode 600 accept-proxy id ${NODE_TLS_LISTENER_ID} ${tlsOptions(settings)} no-alpn`,
  `tcp-request session reject if { so_id ${NODE_TLS_LISTENER_ID} } !{ ssl_c_s_dn(OU) -m str peer }`,
];

/**
 * Returns the lines of the built-in HTTP frontend that authenticate other nodes. Unencrypted health
 * checks cannot send the secret. They reveal only whether an app's site is up.
 * @param isHealthCheck an HAProxy condition
 */
export function httpNodeAuthentication(settings: HaproxySettings, isHealthCheck: string): string[] {
  const { nodeTls } = settings;
  if (nodeTls?.isRequired)
    return [
      // At this stage, the PROXY header has not replaced the source address yet.
      `tcp-request connection set-var(sess.is_local) bool(1) if ${IS_NODE_PORT} { src 127.0.0.1 }`,
      ...tlsListener(settings, 'http'),
      `http-request reject if ${IS_NODE_PORT} !{ var(sess.is_local) -m found } or ${IS_NODE_PORT} !${isHealthCheck}`,
    ];
  return [
    ...(nodeTls ? tlsListener(settings, 'http') : []),
    ...requireNodeSecret(settings, 'http-request reject', IS_NODE_PORT, `!${isHealthCheck}`),
  ];
}

/** Returns the first rules of the built-in HTTPS frontend, which authenticate other nodes. */
export function httpsNodeAuthentication(settings: HaproxySettings, plainRules: readonly string[]): string[] {
  const { nodeTls } = settings;
  if (nodeTls === undefined)
    return [...requireNodeSecret(settings, 'tcp-request session reject', IS_NODE_PORT), ...plainRules];
  return [
    ...tlsListener(settings, 'https'),
    ...plainRules,
    `tcp-request content set-var(txn.alpn) req.ssl_alpn if ${IS_NODE_PORT} { req.ssl_alpn -m found }`,
    `tcp-request content accept if ${IS_TUNNEL}`,
    ...(nodeTls.isRequired
      ? [`tcp-request content reject if ${IS_NODE_PORT}`]
      : requireNodeSecret(settings, 'tcp-request content reject', IS_NODE_PORT)),
  ];
}

/** Returns the first `use_backend` line of the built-in HTTPS frontend. It leads to a TLS listener. */
export const tunnelBackendRules = ({ nodeTls }: HaproxySettings): string[] =>
  nodeTls ? [`use_backend tunnel-%[var(txn.alpn),field(2,-)] if ${IS_TUNNEL}`] : [];

/** Returns the backend that receives the decrypted connections of a channel that starts with `port-`. */
export const portChannelBackend = (channel: string): string => `decrypted-${channel}`;

export const linkChannel = (id: string): string => `port-link-${id}`;

/** The PROXY protocol field with the ID of a link, in a connection that is not encrypted. */
const LINK_TLV = 0xe7;

/** Returns the options of a link's server on a node to which this one cannot encrypt. */
export const plainLinkServerOptions = (id: string, settings: HaproxySettings): string =>
  `${nodeServerOptions(settings)} set-proxy-v2-tlv-fmt(${LINK_TLV}) ${id}`;

/** Returns the options of a server that is the channel of a port, on a node to which this one cannot encrypt. */
export const plainChannelServerOptions = (channel: string, settings: HaproxySettings): string =>
  `${nodeServerOptions(settings)} set-proxy-v2-tlv-fmt(${CHANNEL_TLV}) ${channel}`;

const PLAIN_PORT_BACKEND = 'plain-port';

/** The kinds of channels that other nodes may open to this one without encryption. */
export interface PlainChannels {
  readonly links?: boolean;
  /** Published and protected ports. */
  readonly ports?: boolean;
  /** The addresses of all nodes. */
  readonly nodes?: readonly string[];
}

/**
 * Returns the rules of the built-in HTTPS frontend that accept channels without encryption, while the node
 * accepts any such traffic. They come before the rules that wait for data, because a server may speak first.
 */
export function plainChannelRules(
  { nodeTls, proof }: HaproxySettings,
  { links, ports, nodes = [] }: PlainChannels,
): { before: string[]; rules: string[] } {
  if (nodeTls?.isRequired) return { before: [], rules: [] };
  const kinds = [
    ...(links ? [['link', LINK_TLV, portChannelBackend(linkChannel('%[var(sess.link)]'))] as const] : []),
    ...(ports ? [['channel', CHANNEL_TLV, PLAIN_PORT_BACKEND] as const] : []),
  ].map(([name, field, backend]) => ({ name, field, backend, isSet: `{ var(sess.${name}) -m found }` }));
  // Without the secret, anyone could claim the address of a client that a port admits.
  const isNodeRequired = ports && !proof?.isRequired;
  return {
    before: [
      ...(isNodeRequired ? nodes : []).map(
        (address) =>
          `tcp-request connection set-var(sess.is_node) bool(1) if ${IS_NODE_PORT} { src ${address} }`,
      ),
      ...kinds.flatMap(({ name, field, isSet }) => [
        `tcp-request session set-var(sess.${name}) fc_pp_tlv(${field}) if ${IS_NODE_PORT}`,
        ...requireNodeSecret({ proof }, 'tcp-request session reject', isSet),
      ]),
      ...(isNodeRequired
        ? ['tcp-request session reject if { var(sess.channel) -m found } !{ var(sess.is_node) -m found }']
        : []),
      ...kinds.map(({ isSet }) => `tcp-request content accept if ${isSet}`),
    ],
    rules: kinds.map(({ backend, isSet }) => `use_backend ${backend} if ${isSet}`),
  };
}

/** Returns the condition that matches the channels of a `peer_port`, in the listener for the ports of apps. */
export const isPortChannel = (port: number): string =>
  `{ fc_pp_tlv(${CHANNEL_TLV}) -m str port-${port} port-${port}-send-proxy port-${port}-send-proxy-v2 }`;

/**
 * Renders the backends that lead to the TLS listeners, and the frontend for the ports of apps.
 * @param portRules further lines of that frontend
 */
export function tunnelSections(
  settings: HaproxySettings,
  portRules: readonly string[],
  { ports: hasPlainPorts }: PlainChannels,
): string[] {
  const { nodeTls, paths } = settings;
  if (nodeTls === undefined && !hasPlainPorts) return [];
  const backend = (name: string, server: string, options = '') =>
    formatHaproxySection(`backend ${name}`, ['mode tcp', `server ${server} send-proxy-v2 ${options}`]);
  const tlsBackend = (kind: Scheme | 'port', options = '') =>
    backend(`tunnel-${kind}`, `tls ${tunnelSocket(settings, kind)}`, options);
  const sendChannel = (sample: string) => `set-proxy-v2-tlv-fmt(${CHANNEL_TLV}) %[${sample}]`;
  const plainSocket = `unix@${paths.run}/${PLAIN_PORT_BACKEND}.sock`;
  return [
    ...(nodeTls
      ? [
          tlsBackend('http'),
          tlsBackend('https'),
          tlsBackend('port', sendChannel(`var(txn.alpn),bytes(${ALPN_PREFIX.length})`)),
        ]
      : []),
    ...(hasPlainPorts
      ? [backend(PLAIN_PORT_BACKEND, `plain ${plainSocket}`, sendChannel('var(sess.channel)'))]
      : []),
    formatHaproxySection(`frontend ${frontendFor('tunnel-port')}`, [
      // A renewal changes this line, which causes a reload.
      ...(nodeTls ? [`description certificate ${nodeTls.digest}`] : []),
      'mode tcp',
      UNLIMITED_MAXCONN,
      ...(nodeTls ? tlsListener(settings, 'port') : []),
      ...(hasPlainPorts ? [`bind ${plainSocket} mode 600 accept-proxy`] : []),
      ...portRules,
      `use_backend ${portChannelBackend(`%[fc_pp_tlv(${CHANNEL_TLV})]`)}`,
    ]),
  ];
}

/**
 * The type of the PROXY protocol field that carries the secret. It is in the range for custom use.
 */
const TLV_TYPE = 0xe5;

/**
 * Returns the options of a server that is another node. They send the client's address, and the
 * secret that makes the other node trust it.
 */
const nodeServerOptions = ({ proof }: Pick<HaproxySettings, 'proof'>): string =>
  `send-proxy-v2${proof ? ` set-proxy-v2-tlv-fmt(${TLV_TYPE}) ${proof.secret}` : ''}`;

/**
 * Returns the rule that rejects connections to a node port without the secret, because they could
 * claim any client address. The rule is safe only inside `formatHaproxySection`, which rewrites the
 * fetch (`tlv.ts`).
 * @param isFromNode the condition that matches connections to the port for nodes
 * @param extraCondition a further condition for rejection, which exempts some traffic
 */
const requireNodeSecret = (
  { proof }: Pick<HaproxySettings, 'proof'>,
  action: string,
  isFromNode: string,
  extraCondition = '',
): string[] =>
  proof?.isRequired
    ? [
        `${action} if ${isFromNode} !{ fc_pp_tlv(${TLV_TYPE}) -m str ${proof.secret} } ${extraCondition}`.trim(),
      ]
    : [];
