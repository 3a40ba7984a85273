import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createServer as createTlsServer, type TLSSocket } from 'node:tls';
import { CoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import { BULK_PROTOCOL } from './bulk/wire.ts';
import type { Caller } from './handler.ts';
import { certificateIdentity, type TlsMaterial, tlsOptionsOf } from './tls.ts';

/** Takes ownership of a connection. */
export type RawProtocol = (socket: TLSSocket, caller: Caller) => void;

/** Warnings about the same address are logged at most once in this interval. */
const WARN_INTERVAL_MS = 60_000;

const MAX_TRACKED_ADDRESSES = 1_000;

/** Logs a warning about an address, and suppresses further ones about it for a minute. */
export type WarnAboutClient = (message: string, fields: object, from: string | undefined) => void;

export function createThrottledWarn(logger: Logger): WarnAboutClient {
  const lastWarnedAt = new Map<string, number>();
  return (message, fields, from = '') => {
    // A peer with an invalid certificate reconnects every second.
    if (Date.now() - (lastWarnedAt.get(from) ?? 0) < WARN_INTERVAL_MS) return;
    if (lastWarnedAt.size >= MAX_TRACKED_ADDRESSES) lastWarnedAt.clear();
    lastWarnedAt.set(from, Date.now());
    logger.warn({ ...fields, from }, message);
  };
}

const HANDSHAKE_TIMEOUT_MS = 10_000;

/**
 * Calls `onData` once the client has sent data, which stays unread. A port check sends nothing, and
 * must not be logged as a failed handshake. Exported for its test.
 */
export function awaitFirstBytes(socket: Socket, warn: WarnAboutClient, onData: () => void): void {
  const timer = setTimeout(() => {
    const why = `no handshake received within ${HANDSHAKE_TIMEOUT_MS / 1000} s`;
    warn('Rejected a connection', { why }, socket.remoteAddress);
    socket.destroy();
  }, HANDSHAKE_TIMEOUT_MS);
  socket.on('error', () => undefined); // An error closes the socket, which has no owner to notify yet.
  socket.once('close', () => clearTimeout(timer));
  socket.once('readable', () => {
    clearTimeout(timer);
    if (socket.readableLength > 0) onData();
    else socket.destroy();
  });
}

export interface PeerPortListener {
  port: number;
  /** Stops accepting connections. Established ones stay open. */
  close(): void;
}

/**
 * Listens on one port for gRPC and other protocols, which share the certificates and are selected
 * by ALPN. A TLS client needs a certificate from the cluster's CA. While `acceptsTokens` returns
 * true, a client without a certificate can reach `onGrpc`, `onBulkStream` and `onBrowser` too.
 * Without `tls`, all connections are plaintext gRPC.
 * @throws CoveyError `failed` if the port cannot be bound
 */
export async function listenOnPeerPort(options: {
  host: string | undefined;
  port: number;
  tls: TlsMaterial | undefined;
  logger: Logger;
  warn?: WarnAboutClient;
  onGrpc: (socket: Socket) => void;
  /**
   * Receives clients that offer HTTP/1.1, even if they also offer HTTP/2. No gRPC client does that.
   */
  onBrowser?: ((socket: TLSSocket) => void) | undefined;
  /** Receives the bulk streams, which their gRPC call authenticates. */
  onBulkStream?: (socket: TLSSocket) => void;
  protocols: Record<string, RawProtocol>;
  acceptsTokens?: (() => boolean) | undefined;
}): Promise<PeerPortListener> {
  const { host, port, tls, logger, onGrpc, onBrowser, onBulkStream, protocols } = options;
  const { warn = createThrottledWarn(logger), acceptsTokens = () => false } = options;

  const supportedProtocols = [
    ...(onBrowser ? ['http/1.1'] : []),
    'h2',
    ...(onBulkStream ? [BULK_PROTOCOL] : []),
    ...Object.keys(protocols),
  ];

  /** Returns the handler for the port's TCP connections, before their TLS handshake. */
  function createTlsAcceptor(material: TlsMaterial): (socket: Socket) => void {
    const serverFor = (rejectUnauthorized: boolean) => {
      const server = createTlsServer({
        ...tlsOptionsOf(material),
        requestCert: true,
        rejectUnauthorized,
        ALPNCallback: ({ protocols: offered }) => supportedProtocols.find((each) => offered.includes(each)),
        handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
      });
      server.on('tlsClientError', (error: Error, socket: TLSSocket) => {
        warn('A TLS handshake failed', { err: error }, socket.remoteAddress);
        socket.destroy(); // Node.js leaves the socket open after a handshake timeout.
      });
      server.on('secureConnection', dispatch);
      material.onChange?.(() => server.setSecureContext(tlsOptionsOf(material)));
      return server;
    };
    const [strict, open] = [serverFor(true), serverFor(false)];
    return (socket) =>
      awaitFirstBytes(socket, warn, () => (acceptsTokens() ? open : strict).emit('connection', socket));
  }

  function dispatch(socket: TLSSocket): void {
    const { alpnProtocol } = socket;
    const handleProtocol = typeof alpnProtocol === 'string' ? protocols[alpnProtocol] : undefined;
    const caller = certificateIdentity(socket.getPeerCertificate());
    // A client with a token has no certificate, and is authenticated later. An invalid certificate
    // is always rejected.
    const hasInvalidCertificate = !socket.authorized && socket.getPeerX509Certificate() !== undefined;
    if (alpnProtocol === 'h2' && !hasInvalidCertificate) {
      onGrpc(socket);
    } else if (alpnProtocol === BULK_PROTOCOL && onBulkStream && !hasInvalidCertificate) {
      onBulkStream(socket);
    } else if ((alpnProtocol === 'http/1.1' || !alpnProtocol) && onBrowser && !hasInvalidCertificate) {
      onBrowser(socket);
    } else if (handleProtocol !== undefined && caller !== undefined && !hasInvalidCertificate) {
      handleProtocol(socket, caller);
    } else {
      const why = hasInvalidCertificate
        ? String(socket.authorizationError)
        : `no client certificate for ${alpnProtocol || 'this connection'}`;
      warn('Rejected a connection', { why }, socket.remoteAddress);
      socket.destroy();
    }
  }

  const server = createServer({ noDelay: true }, tls === undefined ? onGrpc : createTlsAcceptor(tls));
  const where = `${host ?? 'all addresses'}, port ${port}`;
  try {
    server.listen({ port, ...(host === undefined ? {} : { host }) });
    await once(server, 'listening');
  } catch (cause) {
    throw new CoveyError('failed', `Cannot listen on ${where}: ${String(cause)}.`, {
      cause,
      hint: 'Check that no other program uses the port and that the address belongs to this machine.',
    });
  }
  server.on('error', (error) => logger.error({ err: error }, `The listener on ${where} failed`));
  return {
    port: (server.address() as AddressInfo).port,
    close: () => {
      server.close();
    },
  };
}
