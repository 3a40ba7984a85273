import { isIP, type Socket } from 'node:net';
import { checkServerIdentity, createSecureContext, type PeerCertificate } from 'node:tls';
import { type ChannelCredentials, type ChannelOptions, Client, credentials } from '@grpc/grpc-js';
import { CoveyError } from '../lib/errors.ts';
import { identity, type Keys, keysOf } from './tls.ts';

/** `name` is what a peer's certificate must say, by default that it is valid for `host`. */
export interface Target {
  host: string;
  port: number;
  name?: string;
}

/** Times in milliseconds. */
export interface DialTimes {
  /** Until the other machine has taken the connection, which is the work of its kernel. */
  connect: number;
  /** From then on until the first HTTP/2 frame of its peer, which may have much to do. */
  greeting: number;
  /** Between two pings on a connection, and how long an answer may take. */
  keepalive: number;
  keepaliveTimeout: number;
}

/** On a private network 3 s is long, and a peer lost without a FIN is noticed within 15 s. */
export const defaultTimes: DialTimes = {
  connect: 3_000,
  greeting: 15_000,
  keepalive: 10_000,
  keepaliveTimeout: 5_000,
};

/**
 * In bytes. gRPC's 4 MiB are less than the proxies' files of some thousand apps (`covey render`).
 */
const longestAnswer = 256 * 1024 * 1024;

/** `host:port`, with brackets around an IPv6 address. */
export function formatTarget(target: Target): string {
  return isIP(target.host) === 6 ? `[${target.host}]:${target.port}` : `${target.host}:${target.port}`;
}

/** Of gRPC, where no setting says otherwise. */
export const defaultPort = 7700;

/** `host`, `host:port`, `[IPv6]` or `[IPv6]:port`; the port is 7700 by default. */
export function parseTarget(text: string): Target {
  const match = /^(?:\[(?<v6>[0-9A-Fa-f:.]+)\]|(?<host>[^\s:[\]/]+))(?::(?<port>\d{1,5}))?$/.exec(text);
  const host = match?.groups?.v6 ?? match?.groups?.host;
  const port = Number(match?.groups?.port ?? defaultPort);
  if (host === undefined || port < 1 || port > 65535) {
    throw new CoveyError('invalid', `"${text}" is not a valid peer address.`, {
      hint: 'Use HOST:PORT, or [ADDRESS]:PORT for IPv6.',
    });
  }
  return { host, port };
}

export type Channel = Client & {
  /** How long one waits for it to stand, in milliseconds: longer once TCP does. */
  patience(): number;
};

/** A new channel to a peer, not yet connected. Without `tls` it is plaintext. */
export function dial(target: Target, tls: Keys | undefined, times: DialTimes): Channel {
  const options: ChannelOptions = {
    'grpc.keepalive_time_ms': times.keepalive,
    'grpc.keepalive_timeout_ms': times.keepaliveTimeout,
    'grpc.keepalive_permit_without_calls': 1,
    'grpc.max_receive_message_length': longestAnswer,
    // A stuck connection must not be shared with the channel that replaces this one.
    'grpc.use_local_subchannel_pool': 1,
    // Peers are neighbours: neither a proxy from the environment nor a TXT record has a say.
    'grpc.enable_http_proxy': 0,
    'grpc.service_config_disable_resolution': 1,
    'grpc.initial_reconnect_backoff_ms': 200,
    'grpc.max_reconnect_backoff_ms': 2_000,
  };
  if (tls !== undefined) {
    // The name sent as SNI, which can't be an address; the check below looks at the real one.
    const servername = target.name ?? (isIP(target.host) === 0 ? target.host : 'covey');
    options['grpc.ssl_target_name_override'] = servername;
  }
  const own = credentialsFor(target, tls);
  const silent = watchTaken(own);
  const client = new Client(formatTarget(target), own, options);
  const close = client.close.bind(client);
  const patience = () => Math.max(times.connect, ...silent().map(({ took }) => took + times.greeting));
  let last: number | undefined;
  return Object.assign(client, {
    patience: () => last ?? patience(),
    close: () => {
      last ??= patience();
      close();
      for (const { socket } of silent()) socket.destroy();
    },
  });
}

function credentialsFor(target: Target, tls: Keys | undefined): ChannelCredentials {
  if (tls === undefined) return credentials.createInsecure();
  const context = createSecureContext(keysOf(tls));
  return credentials.createFromSecureContext(context, {
    checkServerIdentity: (_servername, certificate) => checkPeer(target, certificate),
  });
}

/** The certificate must be a peer's, and name the node that we mean. */
export function checkPeer(target: Target, certificate: PeerCertificate): Error | undefined {
  const who = identity(certificate);
  if (who?.role !== 'peer') {
    return new Error(`the certificate of ${formatTarget(target)} is not a node certificate`);
  }
  if (target.name === undefined) return checkServerIdentity(target.host, certificate);
  if (who.name === target.name) return undefined;
  return new Error(
    `the certificate of ${formatTarget(target)} is for the node "${who.name}", not "${target.name}"`,
  );
}

/** A connection that the other machine has taken. */
interface Taken {
  socket: Socket;
  /** How long TCP took, in milliseconds. */
  took: number;
  isSilent(): boolean;
}

/**
 * Gives the connections that TCP has and that do not stand yet. grpc-js waits for ever for the TLS
 * handshake and the server's first frame (grpc-node#2785), and leaves the socket behind where the
 * channel is closed meanwhile.
 */
function watchTaken(inner: ChannelCredentials): () => Taken[] {
  const all = new Set<Taken>();
  const create = inner._createSecureConnector.bind(inner);
  inner._createSecureConnector = (...parameters) => {
    const connector = create(...parameters);
    let begun = 0;
    return {
      // Before each TCP connection.
      waitForReady: () => {
        begun = Date.now();
        return connector.waitForReady();
      },
      connect: async (socket: Socket) => {
        const taken: Taken = { socket, took: Date.now() - begun, isSilent: () => true };
        all.add(taken);
        socket.once('close', () => all.delete(taken));
        const connected = await connector.connect(socket);
        taken.isSilent = () => connected.socket.bytesRead === 0;
        return connected;
      },
      getCallCredentials: () => connector.getCallCredentials(),
      destroy: () => connector.destroy(),
    };
  };
  return () => [...all].filter(({ isSilent }) => isSilent());
}
