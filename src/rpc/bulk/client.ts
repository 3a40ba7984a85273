import type { Socket } from 'node:net';
import type { Metadata } from '@grpc/grpc-js';
import { CoveyError } from '../../lib/errors.ts';
import type { DialTimes, PeerTarget } from '../dial.ts';
import { openPeerStream } from '../streams.ts';
import type { TlsKeys } from '../tls.ts';
import {
  ACCEPTED,
  BULK_PROTOCOL,
  KEEPALIVE_DELAY_MS,
  readBulkMessages,
  readExactly,
  TICKET_BYTES,
  TICKET_HEADER,
} from './wire.ts';

/** The client's side of a bulk stream, for one call. Disposing it closes the stream. */
export interface OfferedBulkStream extends Disposable {
  socket: Socket;
  /** The call's metadata, with the ticket. */
  metadata: Metadata;
  /** Resolves to false if the server closes the stream instead of using it. */
  isAccepted: Promise<boolean>;
}

/**
 * Opens a bulk stream, which closes when `signal` aborts. Returns undefined if that is impossible,
 * for example without TLS or through a gRPC proxy.
 */
export async function offerBulkStream(
  target: PeerTarget,
  options: {
    tls: TlsKeys | undefined;
    times: DialTimes;
    metadata: Metadata;
    signal: AbortSignal | undefined;
  },
): Promise<OfferedBulkStream | undefined> {
  const { times, signal } = options;
  // The call then sends its messages through gRPC, and reports an error if that fails too.
  const socket = await openPeerStream(target, { ...options, protocol: BULK_PROTOCOL }).catch(() => undefined);
  if (socket === undefined) return undefined;
  const close = () => {
    signal?.removeEventListener('abort', close);
    socket.destroy();
  };
  signal?.addEventListener('abort', close);
  const timer = setTimeout(close, times.greeting);
  const ticket = (await readExactly(socket, TICKET_BYTES))?.toString('latin1');
  clearTimeout(timer);
  if (ticket === undefined || !/^[0-9a-f]+$/.test(ticket)) return void close();
  socket.setKeepAlive(true, KEEPALIVE_DELAY_MS);
  const metadata = options.metadata.clone();
  metadata.set(TICKET_HEADER, ticket);
  const isAccepted = readExactly(socket, ACCEPTED.length).then((bytes) => bytes !== undefined);
  return { socket, metadata, isAccepted, [Symbol.dispose]: close };
}

/**
 * Yields the responses of a call from its bulk stream, or from `call` if the server
 * has not accepted the stream. Errors: those of `call`, and `unavailable` if the stream is lost.
 */
export async function* readBulkResponses<Response>(
  { socket, isAccepted }: OfferedBulkStream,
  call: AsyncIterable<Response>,
  { decode, where }: { decode: (bytes: Buffer) => Response; where: string },
): AsyncGenerator<Response, void, undefined> {
  const responses = call[Symbol.asyncIterator]();
  const first = responses.next();
  // Nothing follows on the stream after a gRPC message or an error, which is thrown below.
  const close = () => socket.destroy();
  first.then(({ done }) => done || close(), close);
  const isComplete = !(await isAccepted) || (yield* readBulkMessages(socket, decode));
  for (let next = await first; !next.done; next = await responses.next()) yield next.value;
  if (!isComplete)
    throw new CoveyError('unavailable', `The connection to ${where} was lost during a transfer.`);
}
