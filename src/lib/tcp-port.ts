import { connect, type Socket } from 'node:net';

/** `untested` means that this machine has no route to the address, as on a network without IPv6. */
export type TcpPortState = 'open' | 'refused' | 'timeout' | 'untested';

/** Has a socket if the port is open. The caller must destroy it. */
export interface TcpConnection {
  state: TcpPortState;
  socket?: Socket;
}

/** Allows for one lost packet. */
const CONNECT_TIMEOUT_MS = 3_000;

/** A firewall that rejects a connection with an ICMP message causes EHOSTUNREACH or EACCES. */
const REFUSAL_CODES: readonly unknown[] = ['ECONNREFUSED', 'ECONNRESET', 'EHOSTUNREACH', 'EACCES'];

/** Opens a TCP connection. Never throws. */
export function connectToPort(host: string, port: number, signal: AbortSignal): Promise<TcpConnection> {
  const { promise, resolve } = Promise.withResolvers<TcpConnection>();
  const socket = connect({ host, port, signal, timeout: CONNECT_TIMEOUT_MS });
  socket.once('connect', () => resolve({ state: 'open', socket: socket.setTimeout(0) }));
  socket.once('timeout', () => {
    socket.destroy();
    resolve({ state: 'timeout' });
  });
  socket.on('error', ({ code }: NodeJS.ErrnoException) =>
    resolve({ state: REFUSAL_CODES.includes(code) ? 'refused' : 'untested' }),
  );
  return promise;
}
