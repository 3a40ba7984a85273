import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import type { Metadata } from '@grpc/grpc-js';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import {
  ACCEPTED,
  KEEPALIVE_DELAY_MS,
  readBulkMessages,
  TICKET_BYTES,
  TICKET_HEADER,
  writeBulkMessages,
} from './wire.ts';

/** How long a stream waits for its call. The client is already connected for that call. */
const CLAIM_TIMEOUT_MS = 5_000;

/** A waiting stream is not authenticated yet. Further ones are closed, and their calls use gRPC. */
export const MAX_WAITING_STREAMS = 64;

/**
 * A caller that cancels or exits closes both of its connections. This delay lets the call end as
 * cancelled, even if its stream closes first.
 */
const CANCELLATION_GRACE_MS = 1_000;

/** The server's side of a call's bulk stream. Disposing it closes the stream. */
interface AcceptedBulkStream extends Disposable {
  /** Aborts with the call's signal, or with `unavailable` if the stream is lost. */
  signal: AbortSignal;
  /** Yields the requests. Errors: the signal's reason, and `invalid`. */
  read<Message>(decode: (bytes: Buffer) => Message): AsyncIterable<Message>;
  /** Sends all responses. Errors: the signal's reason, and those of `messages`. */
  write<Message>(messages: AsyncIterable<Message>, encode: (message: Message) => Buffer): Promise<void>;
}

/** The bulk streams whose gRPC call has not arrived yet. Nothing is read from them. */
export interface WaitingBulkStreams {
  /** Sends a ticket on a new connection, and takes ownership of it. */
  add(socket: Socket): void;
  /**
   * Returns the stream whose ticket an authenticated call presents, if it is waiting. A ticket works
   * once. The stream is closed when `signal` aborts.
   */
  claim(metadata: Metadata, signal: AbortSignal): AcceptedBulkStream | undefined;
  closeAll(): void;
}

export function createWaitingBulkStreams(): WaitingBulkStreams {
  const waiting = new Map<string, { socket: Socket; timer: NodeJS.Timeout }>();

  function remove(ticket: string): Socket | undefined {
    const stream = waiting.get(ticket);
    waiting.delete(ticket);
    clearTimeout(stream?.timer);
    return stream?.socket;
  }

  return {
    add(socket) {
      socket.on('error', () => undefined); // An error closes the socket, which is handled instead.
      if (waiting.size >= MAX_WAITING_STREAMS) return void socket.destroy();
      const ticket = randomBytes(TICKET_BYTES / 2).toString('hex');
      const timer = setTimeout(() => remove(ticket)?.destroy(), CLAIM_TIMEOUT_MS);
      waiting.set(ticket, { socket, timer });
      socket.once('close', () => remove(ticket));
      socket.write(ticket);
    },
    claim(metadata, signal) {
      const socket = remove(String(metadata.get(TICKET_HEADER)[0]));
      return socket && acceptBulkStream(socket, signal);
    },
    closeAll() {
      for (const ticket of waiting.keys()) remove(ticket)?.destroy();
    },
  };
}

function acceptBulkStream(socket: Socket, callSignal: AbortSignal): AcceptedBulkStream {
  const lost = new AbortController();
  const signal = AbortSignal.any([callSignal, lost.signal]);
  let graceTimer: NodeJS.Timeout | undefined;
  const onClose = () => {
    graceTimer = setTimeout(() => lost.abort(bulkStreamLostError()), CANCELLATION_GRACE_MS);
  };
  const close = () => void socket.destroy();
  socket.once('close', onClose).setKeepAlive(true, KEEPALIVE_DELAY_MS).write(ACCEPTED);
  signal.addEventListener('abort', close, { once: true });

  /** Waits until the reason for an incomplete stream is known, and throws it. */
  async function fail(): Promise<never> {
    close();
    if (!signal.aborted) await once(signal, 'abort');
    throw asCoveyError(signal.reason);
  }

  return {
    signal,
    async *read(decode) {
      if (!(yield* readBulkMessages(socket, decode))) await fail();
    },
    async write(messages, encode) {
      if (!(await writeBulkMessages(socket, messages, encode))) await fail();
    },
    [Symbol.dispose]() {
      socket.off('close', onClose);
      clearTimeout(graceTimer);
      signal.removeEventListener('abort', close);
      close();
    },
  };
}

const bulkStreamLostError = () =>
  new CoveyError('unavailable', 'The connection that carried the data was lost.', {
    hint: 'Run the command again.',
  });
