import { isIP, type Socket } from 'node:net';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { type ChannelCredentials, type ChannelOptions, Client, credentials } from '@grpc/grpc-js';
import { CoveyError } from '../lib/errors.ts';
import { CLIENT_WINDOW_BYTES } from './flow-control.ts';
import { certificateIdentity, secureContextOf, type TlsKeys } from './tls.ts';

/** A peer's address. Its certificate must have the name `name`, or else be valid for `host`. */
export interface PeerTarget {
  host: string;
  port: number;
  name?: string;
}

/** Connection timeouts and intervals, in milliseconds. */
export interface DialTimes {
  /**
   * The timeout for the TCP connection, which the remote kernel accepts even if its peer is busy.
   */
  connect: number;
  /** The timeout from the TCP connection to the peer's first HTTP/2 frame. The peer may be busy. */
  greeting: number;
  /** The interval between pings. `keepaliveTimeout` limits the wait for each response. */
  keepalive: number;
  keepaliveTimeout: number;
  /** The default timeout of a unary call, once the connection is established. */
  call: number;
}

/**
 * A connection must outlast a pause of 20 s. TCP doubles its delay before each retransmission, so a ping
 * that was lost in the pause can take twice as long.
 */
export const PING_TIMEOUT_MS = 45_000;

/**
 * 3 s is ample on a private network. A peer that vanishes without a FIN is noticed within 55 s, so a
 * caller that needs to know sooner sets a limit or probes the node.
 */
export const DEFAULT_DIAL_TIMES: DialTimes = {
  connect: 3_000,
  greeting: 15_000,
  keepalive: 10_000,
  keepaliveTimeout: PING_TIMEOUT_MS,
  call: 10_000,
};

/** gRPC's default of 4 MiB is too small for `covey debug render` with a few thousand apps. */
const MAX_RESPONSE_BYTES = 256 * 1024 * 1024;

/** Returns `host:port`, with brackets around an IPv6 address. */
export function formatPeerTarget(target: PeerTarget): string {
  return isIP(target.host) === 6 ? `[${target.host}]:${target.port}` : `${target.host}:${target.port}`;
}

/** The default gRPC port of a peer. */
export const DEFAULT_PEER_PORT = 7700;

/** Parses `host`, `host:port`, `[IPv6]` or `[IPv6]:port`. The default port is 7700. */
export function parsePeerTarget(text: string): PeerTarget {
  const match = /^(?:\[(?<v6>[0-9A-Fa-f:.]+)\]|(?<host>[^\s:[\]/]+))(?::(?<port>\d{1,5}))?$/.exec(text);
  const host = match?.groups?.v6 ?? match?.groups?.host;
  const port = Number(match?.groups?.port ?? DEFAULT_PEER_PORT);
  if (host === undefined || port < 1 || port > 65535) {
    throw new CoveyError('invalid', `"${text}" is not a valid peer address.`, {
      hint: 'Use HOST:PORT, or [ADDRESS]:PORT for IPv6.',
    });
  }
  return { host, port };
}

export type GrpcChannel = Client & {
  /** Returns how long to wait for the channel to connect. It grows once TCP has connected. */
  connectTimeoutMs(): number;
};

/** Returns a new channel to a peer, not yet connected. Without `tls` it is plaintext. */
export function dialPeer(target: PeerTarget, tls: TlsKeys | undefined, times: DialTimes): GrpcChannel {
  const options: ChannelOptions = {
    'grpc.keepalive_time_ms': times.keepalive,
    'grpc.keepalive_timeout_ms': times.keepaliveTimeout,
    'grpc.keepalive_permit_without_calls': 1,
    'grpc.max_receive_message_length': MAX_RESPONSE_BYTES,
    'grpc-node.flow_control_window': CLIENT_WINDOW_BYTES,
    // A stuck connection must not be shared with the channel that replaces this one.
    'grpc.use_local_subchannel_pool': 1,
    // Peers connect directly, so ignore proxies from the environment and DNS TXT records.
    'grpc.enable_http_proxy': 0,
    'grpc.service_config_disable_resolution': 1,
    'grpc.initial_reconnect_backoff_ms': 200,
    'grpc.max_reconnect_backoff_ms': 2_000,
  };
  if (tls !== undefined) {
    // SNI does not allow an IP address. `checkPeerCertificate` checks the real name or address.
    const servername = target.name ?? (isIP(target.host) === 0 ? target.host : 'covey');
    options['grpc.ssl_target_name_override'] = servername;
  }
  const channelCredentials = credentialsFor(target, tls);
  const pendingSockets = trackPendingSockets(channelCredentials);
  const client = new Client(formatPeerTarget(target), channelCredentials, options);
  const close = client.close.bind(client);
  const currentTimeoutMs = () =>
    Math.max(times.connect, ...pendingSockets().map(({ connectMs }) => connectMs + times.greeting));
  let timeoutAtClose: number | undefined;
  return Object.assign<Client, Pick<GrpcChannel, 'connectTimeoutMs' | 'close'>>(client, {
    connectTimeoutMs: () => timeoutAtClose ?? currentTimeoutMs(),
    close: () => {
      timeoutAtClose ??= currentTimeoutMs();
      close();
      for (const { socket } of pendingSockets()) socket.destroy();
    },
  });
}

function credentialsFor(target: PeerTarget, tls: TlsKeys | undefined): ChannelCredentials {
  if (tls === undefined) return credentials.createInsecure();
  const context = secureContextOf(tls);
  return credentials.createFromSecureContext(context, {
    checkServerIdentity: (_servername, certificate) => checkPeerCertificate(target, certificate),
  });
}

/** Returns an error unless the certificate has the peer role and belongs to the target node. */
export function checkPeerCertificate(target: PeerTarget, certificate: PeerCertificate): Error | undefined {
  const subject = certificateIdentity(certificate);
  if (subject?.role !== 'peer') {
    return new Error(`the certificate of ${formatPeerTarget(target)} is not a node certificate`);
  }
  if (target.name === undefined) return checkServerIdentity(target.host, certificate);
  if (subject.name === target.name) return undefined;
  return new Error(
    `the certificate of ${formatPeerTarget(target)} is for the node "${subject.name}", not "${target.name}"`,
  );
}

/** A connection that the remote kernel has accepted. */
interface AcceptedSocket {
  socket: Socket;
  /** How long the TCP handshake took. */
  connectMs: number;
  isPending(): boolean;
}

/**
 * Returns a function that lists the TCP connections on which the peer has not responded yet.
 * grpc-js waits forever for the TLS handshake and the server's first frame (grpc-node#2785), and
 * leaks the socket if the channel is closed in the meantime.
 */
function trackPendingSockets(inner: ChannelCredentials): () => AcceptedSocket[] {
  const all = new Set<AcceptedSocket>();
  const create = inner._createSecureConnector.bind(inner);
  inner._createSecureConnector = (...parameters) => {
    const connector = create(...parameters);
    let startedAt = 0;
    return {
      // grpc-js calls this before each TCP connection.
      waitForReady: () => {
        startedAt = Date.now();
        return connector.waitForReady();
      },
      connect: async (socket: Socket) => {
        const accepted: AcceptedSocket = { socket, connectMs: Date.now() - startedAt, isPending: () => true };
        all.add(accepted);
        socket.once('close', () => all.delete(accepted));
        const connected = await connector.connect(socket);
        accepted.isPending = () => connected.socket.bytesRead === 0;
        return connected;
      },
      getCallCredentials: () => connector.getCallCredentials(),
      destroy: () => connector.destroy(),
    };
  };
  return () => [...all].filter(({ isPending }) => isPending());
}
