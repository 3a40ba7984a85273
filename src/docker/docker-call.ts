import { Readable } from 'node:stream';
import type Docker from 'dockerode';
import { abortError } from '../lib/command.ts';
import { CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';

export type DockerCall<T> = (abortSignal: AbortSignal) => Promise<T>;

export interface CallOptions {
  signal?: AbortSignal | undefined;
}

/** One call: what it is about, for messages, its signal, and its deadline in milliseconds. */
export type Call = <T>(
  what: string,
  options: CallOptions | undefined,
  work: DockerCall<T>,
  timeoutMs?: number,
) => Promise<T>;

/** Runs a call under its deadline and translates its errors; `cause` keeps the `statusCode`. */
export async function callDocker<T>(
  what: string,
  { socket, signal, timeoutMs }: { socket: string; signal: AbortSignal | undefined; timeoutMs: number },
  work: DockerCall<T>,
): Promise<T> {
  if (signal?.aborted) throw abortError(signal, `The Docker request to ${what}`);
  const deadline = AbortSignal.timeout(timeoutMs);
  try {
    return await work(signal ? AbortSignal.any([signal, deadline]) : deadline);
  } catch (error) {
    if (signal?.aborted) throw abortError(signal, `The Docker request to ${what}`);
    if (deadline.aborted)
      throw new CoveyError('timeout', `Docker did not ${what} within ${timeoutMs / 1000} s.`);
    throw dockerError(what, socket, error);
  }
}

/** Ends a streamed request by its signal only until it begins; dockerode would tie all of it. */
export async function untilBegun<T>(abortSignal: AbortSignal, request: DockerCall<T>): Promise<T> {
  const begun = new AbortController();
  const forward = () => begun.abort(abortSignal.reason);
  abortSignal.addEventListener('abort', forward, { once: true });
  try {
    return await request(begun.signal);
  } finally {
    abortSignal.removeEventListener('abort', forward);
  }
}

interface Info {
  DockerRootDir: string;
  Driver: string;
  DriverStatus: [string, string][];
  LoggingDriver: string;
  Runtimes?: Record<string, unknown>;
  Swarm?: { LocalNodeState?: string };
}

/** What Docker says of itself: the library's types know neither the signal nor all of it. */
export const infoOf = (docker: Docker, abortSignal: AbortSignal): Promise<Info> =>
  (docker as unknown as { info(options: object): Promise<Info> }).info({ abortSignal });

const CODES: Record<number, 'invalid' | 'not-found' | 'conflict'> = {
  400: 'invalid',
  404: 'not-found',
  409: 'conflict',
};

export function dockerError(what: string, socket: string, thrown: unknown): CoveyError {
  if (thrown instanceof CoveyError) return thrown;
  const error = thrown as {
    statusCode?: number;
    code?: string;
    message?: string;
    json?: { message?: string };
  };
  if (error.statusCode === undefined) {
    const unreachable = ['ECONNREFUSED', 'ENOENT', 'EACCES', 'ECONNRESET', 'EPIPE'].includes(
      error.code ?? '',
    );
    if (!unreachable)
      return new CoveyError('failed', joinSentences([`Docker could not ${what}: ${error.message}`]), {
        cause: thrown,
      });
    return new CoveyError('unavailable', `Cannot connect to Docker on ${socket} (${error.code}).`, {
      cause: thrown,
      hint: 'Check that Docker Engine is running and that its socket is mounted.',
    });
  }
  const said = error.json?.message ?? error.message ?? `status ${error.statusCode}`;
  return new CoveyError(
    CODES[error.statusCode] ?? 'failed',
    joinSentences([`Docker could not ${what}: ${said}`]),
    {
      cause: thrown,
    },
  );
}

/** For calls that ask something to be gone or stopped: that it is so already is fine. */
export async function gone(work: Promise<unknown>, statuses: readonly number[] = [404]): Promise<void> {
  try {
    await work;
  } catch (error) {
    const status =
      error instanceof CoveyError
        ? (error.cause as { statusCode?: number } | undefined)?.statusCode
        : undefined;
    if (status === undefined || !statuses.includes(status)) throw error;
  }
}

export type StreamName = 'stdout' | 'stderr';

/** A stream of what is made of Docker's, which waits while nobody reads. `end`: for its errors. */
export function collected<T>(stream: Readable): {
  items: Readable;
  push: (item: T) => void;
  end: (error?: Error) => void;
} {
  const items = new Readable({ objectMode: true, read: () => void stream.resume() });
  // Whoever reads is told; where nobody does yet, or any more, it would end the peer.
  items.on('error', () => undefined);
  // After the others' listeners, so that what they hold comes first.
  stream.on('end', () => setImmediate(() => items.push(null)));
  return {
    items,
    push: (item) => {
      if (!items.push(item)) stream.pause();
    },
    end: (error) => {
      if (error) items.destroy(error);
      else items.push(null);
    },
  };
}

/** Takes Docker's frames out of a stream without a terminal, each as it is whole. */
export function takeFrames(
  docker: Docker,
  stream: Readable,
  take: (name: StreamName, frame: Buffer) => void,
): void {
  const sink = (name: StreamName) =>
    ({ write: (frame: Buffer) => take(name, frame) }) as unknown as NodeJS.WritableStream;
  docker.modem.demuxStream(stream, sink('stdout'), sink('stderr'));
}
