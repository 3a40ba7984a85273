import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { abortError } from '../lib/command.ts';

/** A connection that was announced: who knows the ticket may open it, once. */
interface Invitation {
  ticket: string;
  /**
   * It, with nothing read behind the line with the ticket. It is its taker's, who answers `OK` and
   * a newline. Errors: the signal's reason.
   */
  socket: Promise<Socket>;
}

export type Invite = (signal: AbortSignal) => Invitation;

/** In milliseconds: how long a connection may take to say what it is. */
const LIMIT = 10_000;

const BEGINNING = 'CONNECT ';
const LINE = /^CONNECT ([0-9a-f]{64})\n$/;
const LENGTH = BEGINNING.length + 64 + 1;

/**
 * Tells the connections of a port apart: one that begins with a ticket goes to who has announced
 * it, any other to `onTls`, untouched. What says nothing, or a wrong ticket, is cut, and
 * `onRefused` told why.
 */
export function openDoor(
  onTls: (socket: Socket) => void,
  onRefused: (why: string, from: string | undefined) => void,
): {
  greet: (socket: Socket) => void;
  invite: Invite;
} {
  const guests = new Map<string, (socket: Socket) => void>();

  function greet(socket: Socket): void {
    const from = socket.remoteAddress;
    let head = Buffer.alloc(0);
    const refuse = (why: string) => {
      onRefused(why, from);
      socket.destroy();
    };
    const limit = setTimeout(() => refuse(`no handshake received within ${LIMIT / 1000} s`), LIMIT);
    const ignore = () => undefined; // it is closed then, and was nobody's yet
    const look = () => {
      const more: Buffer | null = socket.read();
      if (more === null) return;
      head = Buffer.concat([head, more]);
      const words = head.toString('latin1');
      const mayBeLine = BEGINNING.startsWith(words.slice(0, BEGINNING.length));
      if (mayBeLine && head.length < LENGTH) return;
      clearTimeout(limit);
      socket.off('readable', look);
      const take = mayBeLine ? guests.get(LINE.exec(words)?.[1] ?? '') : onTls;
      if (!take) return refuse('unknown ticket');
      socket.off('error', ignore);
      if (!mayBeLine) socket.unshift(head);
      take(socket);
    };
    socket
      .on('error', ignore)
      .on('readable', look)
      .once('close', () => clearTimeout(limit));
  }

  /**
   * Good until the signal aborts: before it comes, the other node may have to wait for its disk for
   * minutes, to see how a big volume is to go.
   */
  function invite(signal: AbortSignal): Invitation {
    const ticket = randomBytes(32).toString('hex');
    const { promise, resolve, reject } = Promise.withResolvers<Socket>();
    const onAbort = () => reject(abortError(signal, 'Waiting for a connection'));
    signal.addEventListener('abort', onAbort, { once: true });
    if (signal.aborted) onAbort();
    guests.set(ticket, resolve);
    const socket = promise.finally(() => {
      guests.delete(ticket);
      signal.removeEventListener('abort', onAbort);
    });
    socket.catch(() => undefined); // thrown to who awaits it
    return { ticket, socket };
  }

  return { greet, invite };
}
