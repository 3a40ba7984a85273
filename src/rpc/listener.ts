import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createServer as createTlsServer, type TLSSocket } from 'node:tls';
import { CoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import type { Caller } from './handler.ts';
import { type Invite, openDoor } from './invitations.ts';
import { identity, keysOf, type TlsMaterial } from './tls.ts';

/**
 * Takes a connection over; it is ours no more. By `invite` its other end may open further ones, of
 * which this process reads nothing.
 */
export type RawProtocol = (socket: TLSSocket, caller: Caller, invite: Invite) => void;

/** A failed handshake from one address is logged again after so many milliseconds. */
const SAY_AGAIN = 60_000;

/** Of how many addresses that is remembered. */
const MOST_TOLD = 1_000;

/** Says what came from an address, and is silent about that address for a minute then. */
export type Warn = (message: string, fields: object, from: string | undefined) => void;

export function warnSeldom(logger: Logger): Warn {
  const told = new Map<string, number>();
  return (message, fields, from = '') => {
    // A peer with a wrong certificate comes again each second.
    if (Date.now() - (told.get(from) ?? 0) < SAY_AGAIN) return;
    if (told.size >= MOST_TOLD) told.clear();
    told.set(from, Date.now());
    logger.warn({ ...fields, from }, message);
  };
}

export interface Listener {
  port: number;
  /** Takes no more connections; those taken over live on. */
  close(): void;
}

/**
 * Listens on one port for gRPC and for other protocols, told apart by ALPN, with the same
 * certificates. Over TLS a client needs a certificate of the cluster's CA; while `takesTokens` says
 * so, one that has none gets to `onGrpc` and `onBrowser` too. Without `tls` all is gRPC in
 * plaintext.
 * @throws CoveyError `failed` when the port can't be had.
 */
export async function listen(options: {
  host: string | undefined;
  port: number;
  tls: TlsMaterial | undefined;
  logger: Logger;
  warn?: Warn;
  onGrpc: (socket: Socket) => void;
  /** Takes who speaks HTTP/1.1, also where he offers HTTP/2 beside it: no program for gRPC does. */
  onBrowser?: ((socket: TLSSocket) => void) | undefined;
  protocols: Record<string, RawProtocol>;
  takesTokens?: (() => boolean) | undefined;
}): Promise<Listener> {
  const { host, port, tls, logger, onGrpc, onBrowser, protocols } = options;
  const { warn = warnSeldom(logger), takesTokens = () => false } = options;

  const spoken = [...(onBrowser ? ['http/1.1'] : []), 'h2', ...Object.keys(protocols)];

  /** Takes the connections of the port, which are plain still. */
  function takeTls(material: TlsMaterial): (socket: Socket) => void {
    const serverFor = (rejectUnauthorized: boolean) => {
      const server = createTlsServer({
        ...keysOf(material),
        requestCert: true,
        rejectUnauthorized,
        ALPNCallback: ({ protocols: offered }) => spoken.find((each) => offered.includes(each)),
        handshakeTimeout: 10_000,
      });
      server.on('tlsClientError', (error: Error, socket: TLSSocket) =>
        warn('A TLS handshake failed', { err: error }, socket.remoteAddress),
      );
      server.on('secureConnection', (socket) => dispatch(socket, invite));
      material.onChange?.(() => server.setSecureContext(keysOf(material)));
      return server;
    };
    const [strict, open] = [serverFor(true), serverFor(false)];
    const { greet, invite } = openDoor(
      (socket) => (takesTokens() ? open : strict).emit('connection', socket),
      (why, from) => warn('Rejected a connection', { why }, from),
    );
    return greet;
  }

  function dispatch(socket: TLSSocket, invite: Invite): void {
    const { alpnProtocol } = socket;
    const take = typeof alpnProtocol === 'string' ? protocols[alpnProtocol] : undefined;
    const caller = identity(socket.getPeerCertificate());
    // Who has a token shows none, and gRPC hears of him. A wrong one is refused in any case.
    const isWrong = !socket.authorized && socket.getPeerX509Certificate() !== undefined;
    if (alpnProtocol === 'h2' && !isWrong) {
      onGrpc(socket);
    } else if ((alpnProtocol === 'http/1.1' || !alpnProtocol) && onBrowser && !isWrong) {
      onBrowser(socket);
    } else if (take !== undefined && caller !== undefined && !isWrong) {
      take(socket, caller, invite);
    } else {
      const why = isWrong
        ? String(socket.authorizationError)
        : `no client certificate for ${alpnProtocol || 'this connection'}`;
      warn('Rejected a connection', { why }, socket.remoteAddress);
      socket.destroy();
    }
  }

  const server = createServer({ noDelay: true }, tls === undefined ? onGrpc : takeTls(tls));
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
