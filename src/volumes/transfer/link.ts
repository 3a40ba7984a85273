import type { Duplex, Readable, Writable } from 'node:stream';
import { abortError, asCoveyError, CoveyError } from '../../lib/errors.ts';
import { sleep } from '../../lib/sleep.ts';
import { countTransferredBytes } from '../../lib/transfer-gc.ts';
import { createWatched } from '../../lib/watched.ts';
import { decompressChunk } from './compression.ts';
import { createFrameParser, messageFrame, pingFrame } from './frames.ts';
import {
  fromTransferErrorMessage,
  parseTransferMessage,
  type TransferMessage,
  toTransferErrorMessage,
} from './messages.ts';
import { createRateLimiter, type RateLimiter } from './rate-limiter.ts';
import { sendFrames } from './send-frames.ts';

type MessageOf<K extends TransferMessage['kind']> = Extract<TransferMessage, { kind: K }>;

/** A transfer session between two peers over one stream. The link owns the stream. */
export interface TransferLink {
  /**
   * Aborts with a CoveyError if the session fails: the other side sent an error, the connection was
   * lost or timed out, or the caller aborted.
   */
  readonly signal: AbortSignal;
  send(message: Exclude<TransferMessage, { kind: 'error' }>): void;
  /**
   * Returns the next message, which must be of this kind. Data that arrives before it is written to
   * `into`, with backpressure. Errors: the signal's reason.
   */
  receive<K extends TransferMessage['kind']>(kind: K, into?: Writable): Promise<MessageOf<K>>;
  /**
   * Sends all of `source` as data, as fast as the other side and the rate limit allow. With `canCompress`,
   * the data is compressed whenever that is faster. Errors: the signal's reason, and those of the source.
   */
  sendAll(source: Readable, onBytes: (bytes: number) => void, canCompress?: boolean): Promise<void>;
  /** Returns the number of data bytes received, after decompression. */
  received(): number;
  /** Closes the link after the last message. Never rejects. */
  close(): Promise<void>;
  /**
   * Closes the link and sends the error to the other side, unless that side has already sent one.
   * Never rejects. Returns the error, for the caller to throw.
   */
  fail(thrown: unknown): Promise<CoveyError>;
}

/** The timeouts of a link, in milliseconds. */
export interface LinkTimeouts {
  /**
   * How long the other side may send nothing. A peer pings six times in this period, so slow work
   * never causes a timeout.
   */
  idle: number;
  /** How long to wait for the other side to read the last message. */
  linger: number;
}

const defaultTimes: LinkTimeouts = { idle: 30_000, linger: 3_000 };

/**
 * How many bytes may be buffered for the disk, to bridge a stall. The socket uses Node's small
 * default instead, because its buffer is copied into one piece before it is encrypted. With a 1 MiB
 * socket buffer, the measured memory use was 126 MiB instead of 73 MiB.
 */
const SINK_BUFFER_BYTES = 1024 * 1024;

/** Creates a link to the node `other` over `socket`. */
export function createTransferLink(
  socket: Duplex,
  options: {
    other: string;
    signal?: AbortSignal | undefined;
    times?: Partial<LinkTimeouts> | undefined;
    /** Limits the send rate. By default, there is no limit. */
    pace?: RateLimiter | undefined;
  },
): TransferLink {
  const { other, pace = createRateLimiter(0) } = options;
  const times = { ...defaultTimes, ...options.times };
  const controller = new AbortController();
  const { signal } = controller;
  const inbox = createWatched<readonly TransferMessage[]>([]);
  let sink: Writable | undefined;
  let bytesReceived = 0;
  let lastReceivedAt = Date.now();
  let isClosed = false;
  let hasRemoteError = false;

  function abort(error: CoveyError): void {
    if (!signal.aborted && !isClosed) controller.abort(error);
  }

  const parse = createFrameParser({
    onMessage: (json) => {
      const message = parseTransferMessage(json);
      if (message.kind === 'error') {
        hasRemoteError = true;
        abort(fromTransferErrorMessage(message, other));
      } else {
        inbox.set([...inbox.get(), message]);
      }
    },
    onData: writeToSink,
    onCompressed: (content) => writeToSink(decompressChunk(content)),
  });

  function writeToSink(chunk: Buffer): void {
    if (!sink) throw new CoveyError('invalid', `${other} sent data that was not requested.`);
    bytesReceived += chunk.length;
    countTransferredBytes(chunk.length);
    // The owner of the sink reports why it was destroyed, with a better error.
    if (sink.destroyed) return;
    if (!sink.write(chunk) && sink.writableLength > SINK_BUFFER_BYTES) socket.pause();
  }

  socket.on('data', (bytes: Buffer) => {
    lastReceivedAt = Date.now();
    // After a failure, incoming bytes are still read and dropped. Unread bytes would cause a reset,
    // which could discard our last message.
    if (signal.aborted || isClosed) return;
    try {
      parse(bytes);
    } catch (thrown) {
      abort(asCoveyError(thrown));
    }
  });
  const lost = (reason: string, cause?: unknown) =>
    abort(new CoveyError('unavailable', `The connection to ${other} ${reason}.`, { cause }));
  socket.on('error', (error) => lost(`failed: ${error.message}`, error));
  socket.on('end', () => lost('was closed during a transfer'));
  socket.on('close', () => lost('was lost during a transfer'));

  const onCallerAbort = () => {
    if (options.signal) abort(abortError(options.signal, `The transfer with ${other}`));
  };
  options.signal?.addEventListener('abort', onCallerAbort, { once: true });

  const intervalMs = times.idle / 6;
  let lastBeatAt = Date.now();
  const heartbeat = setInterval(() => {
    // If this process has stalled, data may be waiting unread, so the delay is not idle time.
    const delayMs = Math.max(0, Date.now() - lastBeatAt - intervalMs);
    lastBeatAt = Date.now();
    lastReceivedAt = Math.min(lastBeatAt, lastReceivedAt + delayMs);
    if (socket.isPaused()) lastReceivedAt = Date.now();
    const idleMs = Date.now() - lastReceivedAt;
    if (idleMs > times.idle) {
      abort(
        new CoveyError(
          'timeout',
          `The transfer timed out: ${other} sent nothing for ${(idleMs / 1000).toFixed(1)} s.`,
          {
            hint: 'Check that both nodes are up and can reach each other, then try again.',
          },
        ),
      );
    } else if (!signal.aborted && !socket.writableNeedDrain) {
      socket.write(pingFrame());
    }
  }, intervalMs);

  async function finish(lastFrame: Buffer | undefined): Promise<void> {
    isClosed = true;
    clearInterval(heartbeat);
    options.signal?.removeEventListener('abort', onCallerAbort);
    sink = undefined;
    if (!socket.destroyed) {
      const closed = new Promise((resolve) => socket.once('close', resolve));
      const timer = new AbortController();
      socket.resume();
      if (lastFrame) socket.end(lastFrame);
      else socket.end();
      await Promise.race([closed, sleep(times.linger, timer.signal)]);
      timer.abort();
    }
    socket.destroy();
  }

  if (options.signal?.aborted) onCallerAbort();

  return {
    signal,
    received: () => bytesReceived,

    send(message) {
      if (!signal.aborted && !isClosed) socket.write(messageFrame(message));
    },

    async receive<K extends TransferMessage['kind']>(kind: K, into?: Writable): Promise<MessageOf<K>> {
      const resume = () => socket.resume();
      sink = into;
      into?.on('drain', resume).on('close', resume).on('error', resume);
      const message = await inbox.until(([first]) => first, signal).finally(() => into?.off('drain', resume));
      signal.throwIfAborted(); // an error may have arrived together with the message
      sink = undefined;
      inbox.set(inbox.get().slice(1));
      if (message.kind === kind) return message as MessageOf<K>;
      throw new CoveyError(
        'invalid',
        `${other} sent the transfer message "${message.kind}" instead of "${kind}".`,
      );
    },

    sendAll: (source, onBytes, canCompress = false) =>
      sendFrames(socket, source, { signal, pace, canCompress, onBytes }),

    close: () => finish(undefined),
    fail: async (thrown) => {
      const error = asCoveyError(thrown);
      await finish(hasRemoteError ? undefined : messageFrame(toTransferErrorMessage(error)));
      return error;
    },
  };
}
