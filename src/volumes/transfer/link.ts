import type { Duplex, Readable, Writable } from 'node:stream';
import { abortError } from '../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { sleep } from '../../lib/sleep.ts';
import { createWatched } from '../../lib/watched.ts';
import { frameParser, messageFrame, pingFrame } from './frames.ts';
import { errorMessage, type Message, readError, readMessage } from './messages.ts';
import { sendFrames } from './outlet.ts';
import { unpack } from './packing.ts';
import { createRateLimiter, type RateLimiter } from './rate-limiter.ts';

type MessageOf<K extends Message['kind']> = Extract<Message, { kind: K }>;

/** A conversation between two peers over one stream, which it owns. */
export interface Link {
  /**
   * Aborts, with a CoveyError, when it is over before its time: the other side said an error, the
   * connection was lost or silent for too long, or the caller gave up.
   */
  readonly signal: AbortSignal;
  readonly times: LinkTimes;
  send(message: Exclude<Message, { kind: 'error' }>): void;
  /**
   * The next message, which has to be of this kind. Data that comes before it goes into `into`, as
   * fast as that takes it; `onData` hears how many bytes. Errors: the signal's reason.
   */
  receive<K extends Message['kind']>(kind: K, into?: Writable): Promise<MessageOf<K>>;
  /**
   * Sends all of `source` as data, as fast as the other side and the pace allow; packed where that
   * is faster, if the other side has said that it unpacks (`packs`). Errors: the signal's reason,
   * the source's.
   */
  sendAll(source: Readable, onBytes: (bytes: number) => void, packs?: boolean): Promise<void>;
  /** Bytes of data that came, unpacked. */
  received(): number;
  /** Ends it after the last message. Never fails. */
  close(): Promise<void>;
  /**
   * Throws why something failed. If `error` is only that it broke off (`unavailable`), the other
   * side, or one of `others` by rejecting, gets `patience` milliseconds to say it better.
   */
  explain(error: unknown, patience: number, ...others: Promise<unknown>[]): Promise<never>;
  /**
   * Ends it with an error, which the other side is told unless it was the one to say so. Never
   * fails.
   */
  fail(error: CoveyError): Promise<void>;
}

/** Time limits, in milliseconds. */
export interface LinkTimes {
  /**
   * Longest silence of the other side. Six pings fit in, so silence is never just work that takes
   * its time.
   */
  idle: number;
  /** For the other side to take in the last words. */
  linger: number;
}

const defaultTimes: LinkTimes = { idle: 30_000, linger: 3_000 };

/**
 * Bytes that may wait for the disk, to bridge a pause of it. For the socket it is the little that
 * Node lets wait: what waits there is copied into one piece before it is encrypted (measured: 126
 * MiB of memory with 1 MiB, 73 without).
 */
const WINDOW = 1024 * 1024;

/** Speaks over `socket` with the node `other`. */
export function createLink(
  socket: Duplex,
  options: {
    other: string;
    signal?: AbortSignal | undefined;
    times?: Partial<LinkTimes> | undefined;
    /** Default: as fast as can be. */
    pace?: RateLimiter | undefined;
  },
): Link {
  const { other, pace = createRateLimiter(0) } = options;
  const times = { ...defaultTimes, ...options.times };
  const breaking = new AbortController();
  const { signal } = breaking;
  const inbox = createWatched<readonly Message[]>([]);
  let sink: Writable | undefined;
  let bytesReceived = 0;
  let heard = Date.now();
  let over = false;
  let told = false;

  function breakOff(error: CoveyError): void {
    if (!signal.aborted && !over) breaking.abort(error);
  }

  const parse = frameParser({
    onMessage: (json) => {
      const message = readMessage(json);
      if (message.kind === 'error') {
        told = true;
        breakOff(readError(message, other));
      } else {
        inbox.set([...inbox.get(), message]);
      }
    },
    onData: take,
    onPacked: (content) => take(unpack(content)),
  });

  function take(chunk: Buffer): void {
    if (!sink) throw new CoveyError('invalid', `${other} sent data that was not requested.`);
    bytesReceived += chunk.length;
    // Whose end it is, its owner knows and says better.
    if (sink.destroyed) return;
    if (!sink.write(chunk) && sink.writableLength > WINDOW) socket.pause();
  }

  socket.on('data', (bytes: Buffer) => {
    heard = Date.now();
    // After a failure what is still on its way is read and dropped, so that our last words are not
    // lost in a reset.
    if (signal.aborted || over) return;
    try {
      parse(bytes);
    } catch (thrown) {
      breakOff(asCoveyError(thrown));
    }
  });
  const lost = (why: string, cause?: unknown) =>
    breakOff(new CoveyError('unavailable', `The connection to ${other} ${why}.`, { cause }));
  socket.on('error', (error) => lost(`failed: ${error.message}`, error));
  socket.on('end', () => lost('was closed during a transfer'));
  socket.on('close', () => lost('was lost during a transfer'));

  const onCallerAbort = () => {
    if (options.signal) breakOff(abortError(options.signal, `The transfer with ${other}`));
  };
  options.signal?.addEventListener('abort', onCallerAbort, { once: true });

  const pulse = setInterval(() => {
    if (socket.isPaused()) heard = Date.now();
    const silence = Date.now() - heard;
    if (silence > times.idle) {
      breakOff(
        new CoveyError(
          'timeout',
          `The transfer timed out: ${other} sent nothing for ${(silence / 1000).toFixed(1)} s.`,
          {
            hint: 'Check that both nodes are up and can reach each other, then try again.',
          },
        ),
      );
    } else if (!signal.aborted && !socket.writableNeedDrain) {
      socket.write(pingFrame());
    }
  }, times.idle / 6);

  async function finish(lastWords: Buffer | undefined): Promise<void> {
    over = true;
    clearInterval(pulse);
    options.signal?.removeEventListener('abort', onCallerAbort);
    sink = undefined;
    if (!socket.destroyed) {
      const gone = new Promise((resolve) => socket.once('close', resolve));
      const patience = new AbortController();
      socket.resume();
      if (lastWords) socket.end(lastWords);
      else socket.end();
      await Promise.race([gone, sleep(times.linger, patience.signal)]);
      patience.abort();
    }
    socket.destroy();
  }

  if (options.signal?.aborted) onCallerAbort();

  async function explain(error: unknown, patience: number, ...others: Promise<unknown>[]): Promise<never> {
    if (asCoveyError(error).code === 'unavailable') {
      await Promise.race([sleep(patience, signal), ...others]);
    }
    throw signal.aborted ? asCoveyError(signal.reason) : error;
  }

  return {
    signal,
    times,
    explain,
    received: () => bytesReceived,

    send(message) {
      if (!signal.aborted && !over) socket.write(messageFrame(message));
    },

    async receive<K extends Message['kind']>(kind: K, into?: Writable): Promise<MessageOf<K>> {
      const resume = () => socket.resume();
      sink = into;
      into?.on('drain', resume).on('close', resume).on('error', resume);
      const message = await inbox.until(([first]) => first, signal).finally(() => into?.off('drain', resume));
      signal.throwIfAborted(); // it may have come together with an error
      sink = undefined;
      inbox.set(inbox.get().slice(1));
      if (message.kind === kind) return message as MessageOf<K>;
      throw new CoveyError(
        'invalid',
        `${other} sent the transfer message "${message.kind}" instead of "${kind}".`,
      );
    },

    sendAll: (source, onBytes, packs = false) => sendFrames(socket, source, { signal, pace, packs, onBytes }),

    close: () => finish(undefined),
    fail: (error) => finish(told ? undefined : messageFrame(errorMessage(error))),
  };
}
