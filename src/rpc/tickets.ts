import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { abortError } from '../lib/command.ts';

/** An expected connection. The ticket's holder may open it once. */
interface IssuedTicket {
  ticket: string;
  /**
   * Resolves to the socket, which has been read only up to the end of the ticket line. The receiver
   * owns it, and must respond with `OK` and a newline. Errors: the signal's reason.
   */
  socket: Promise<Socket>;
}

export type IssueConnectionTicket = (signal: AbortSignal) => IssuedTicket;

/** How long a new connection may take to send a ticket or start TLS. */
const HANDSHAKE_TIMEOUT_MS = 10_000;

const TICKET_PREFIX = 'CONNECT ';
const TICKET_LINE = /^CONNECT ([0-9a-f]{64})\n$/;
const TICKET_LINE_BYTES = TICKET_PREFIX.length + 64 + 1;

/**
 * Routes the connections of a port. One that starts with a ticket goes to the code that issued the
 * ticket, and any other goes to `onTls` with its data intact. A connection that sends nothing or an
 * unknown ticket is closed and reported to `onRejected`.
 */
export function createTicketRouter(
  onTls: (socket: Socket) => void,
  onRejected: (why: string, from: string | undefined) => void,
): {
  accept: (socket: Socket) => void;
  issueTicket: IssueConnectionTicket;
} {
  const receivers = new Map<string, (socket: Socket) => void>();

  function accept(socket: Socket): void {
    const from = socket.remoteAddress;
    let head = Buffer.alloc(0);
    const reject = (why: string) => {
      onRejected(why, from);
      socket.destroy();
    };
    const timer = setTimeout(
      () => reject(`no handshake received within ${HANDSHAKE_TIMEOUT_MS / 1000} s`),
      HANDSHAKE_TIMEOUT_MS,
    );
    const ignore = () => undefined; // An error closes the socket, and it has no owner yet to notify.
    const onReadable = () => {
      const more: Buffer | null = socket.read();
      if (more === null) return;
      head = Buffer.concat([head, more]);
      const headText = head.toString('latin1');
      const mayBeTicket = TICKET_PREFIX.startsWith(headText.slice(0, TICKET_PREFIX.length));
      if (mayBeTicket && head.length < TICKET_LINE_BYTES) return;
      clearTimeout(timer);
      socket.off('readable', onReadable);
      const receiver = mayBeTicket ? receivers.get(TICKET_LINE.exec(headText)?.[1] ?? '') : onTls;
      if (!receiver) return reject('unknown ticket');
      socket.off('error', ignore);
      if (!mayBeTicket) socket.unshift(head);
      receiver(socket);
    };
    socket
      .on('error', ignore)
      .on('readable', onReadable)
      .once('close', () => clearTimeout(timer));
  }

  /**
   * A ticket has no timeout and is valid until the signal aborts. Before the other node connects,
   * it may wait minutes for its disk while it determines how to send a large volume.
   */
  function issueTicket(signal: AbortSignal): IssuedTicket {
    const ticket = randomBytes(32).toString('hex');
    const { promise, resolve, reject } = Promise.withResolvers<Socket>();
    const onAbort = () => reject(abortError(signal, 'Waiting for a connection'));
    signal.addEventListener('abort', onAbort, { once: true });
    if (signal.aborted) onAbort();
    receivers.set(ticket, resolve);
    const socket = promise.finally(() => {
      receivers.delete(ticket);
      signal.removeEventListener('abort', onAbort);
    });
    // Avoids an unhandled rejection. Code that awaits the socket still gets the error.
    socket.catch(() => undefined);
    return { ticket, socket };
  }

  return { accept, issueTicket };
}
