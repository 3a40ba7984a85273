import { Readable } from 'node:stream';
import type Docker from 'dockerode';
import { createBriefCache } from '../lib/brief-cache.ts';
import { abortError, CoveyError } from '../lib/errors.ts';
import { memoizeByObject } from '../lib/memoize.ts';
import { joinSentences } from '../lib/output-block.ts';
import { toleratesStalls } from '../lib/stalls.ts';
import { startTimeout } from '../lib/timeout.ts';
import { unlessAborted } from '../lib/unless-aborted.ts';
import type { AddressPool } from './address-pools.ts';

export type DockerRequest<T> = (abortSignal: AbortSignal) => Promise<T>;

export interface DockerCallOptions {
  signal?: AbortSignal | undefined;
}

/**
 * Runs one Docker request with a signal and a timeout. `action` describes it in error messages. In an
 * operation, the default timeout is extended while Docker is only slow. An explicit one is not.
 */
export type RunDockerRequest = <T>(
  action: string,
  options: DockerCallOptions | undefined,
  work: DockerRequest<T>,
  timeoutMs?: number,
) => Promise<T>;

/** How long an operation waits for one request while Docker responds to others. */
const SLOW_REQUEST_LIMIT_MS = 10 * 60_000;

interface RequestLimits {
  socket: string;
  signal: AbortSignal | undefined;
  timeoutMs: number;
  /**
   * Returns whether Docker responds at all. Within `tolerateStalls`, the timeout then starts again.
   * Omit it if the timeout is a rule, as for a command in a container.
   */
  isAlive?: (() => Promise<boolean>) | undefined;
}

/** Runs a request with a timeout and translates its errors. `cause` retains the `statusCode`. */
export async function callDocker<T>(
  action: string,
  { socket, signal, timeoutMs, isAlive }: RequestLimits,
  work: DockerRequest<T>,
): Promise<T> {
  if (signal?.aborted) throw abortError(signal, `The Docker request to ${action}`);
  const deadline = new AbortController();
  let allowedMs = timeoutMs;
  let isFinished = false;
  async function onTimeout(): Promise<void> {
    const mayExtend = allowedMs < SLOW_REQUEST_LIMIT_MS && toleratesStalls() && (await isAlive?.());
    if (isFinished) return;
    if (!mayExtend) return deadline.abort();
    allowedMs += timeoutMs;
    stopTimer = startTimeout(timeoutMs, onTimeout);
  }
  let stopTimer = startTimeout(timeoutMs, onTimeout);
  try {
    return await work(signal ? AbortSignal.any([signal, deadline.signal]) : deadline.signal);
  } catch (error) {
    if (signal?.aborted) throw abortError(signal, `The Docker request to ${action}`);
    if (deadline.signal.aborted)
      throw new CoveyError('timeout', `Docker did not ${action} within ${allowedMs / 1000} s.`, {
        hint: "The server may be overloaded, or its disk may be slow. Check the node's load, then try again.",
      });
    throw dockerError(action, socket, error);
  } finally {
    isFinished = true;
    stopTimer();
  }
}

/**
 * Applies the signal to a streaming request only until the stream starts. dockerode would apply it
 * for the lifetime of the stream.
 */
export async function abortableUntilStarted<T>(
  abortSignal: AbortSignal,
  request: DockerRequest<T>,
): Promise<T> {
  const controller = new AbortController();
  const forward = () => controller.abort(abortSignal.reason);
  abortSignal.addEventListener('abort', forward, { once: true });
  try {
    return await request(controller.signal);
  } finally {
    abortSignal.removeEventListener('abort', forward);
  }
}

interface Info {
  DefaultAddressPools?: AddressPool[] | null;
  DockerRootDir: string;
  Driver: string;
  DriverStatus: [string, string][];
  LoggingDriver: string;
  RegistryConfig?: {
    Mirrors?: string[] | null;
    IndexConfigs?: Record<string, { Secure: boolean }> | null;
    InsecureRegistryCIDRs?: string[] | null;
  } | null;
  Runtimes?: Record<string, unknown>;
  ServerVersion: string;
  Swarm?: { LocalNodeState?: string };
}

/** Calls `docker info`. The library's types lack the signal and some of the fields. */
export const fetchDockerInfo = (docker: Docker, abortSignal: AbortSignal): Promise<Info> =>
  (docker as unknown as { info(options: object): Promise<Info> }).info({ abortSignal });

const SETTINGS_LIFETIME_MS = 10_000;

const recentInfoOf = memoizeByObject((_: Docker) =>
  createBriefCache<Promise<Info> | undefined>(1, SETTINGS_LIFETIME_MS),
);

/**
 * Like `fetchDockerInfo`, for the settings that only a reload of Docker changes. The result may be a
 * few seconds old, because Docker starts several programs for each call.
 */
export function fetchDockerSettings(docker: Docker, abortSignal: AbortSignal): Promise<Omit<Info, 'Swarm'>> {
  const cache = recentInfoOf(docker);
  let info = cache.get('');
  if (info === undefined) {
    // Other callers share the request, so this caller's signal must not abort it.
    info = fetchDockerInfo(docker, AbortSignal.timeout(SLOW_REQUEST_LIMIT_MS));
    cache.set('', info);
    info.catch(() => cache.set('', undefined)); // Each caller gets the error below.
  }
  return unlessAborted(info, abortSignal);
}

/** Sends a request that the library's own methods cannot express. */
export const dialDocker = <T>(docker: Docker, request: Parameters<Docker['modem']['dial']>[0]): Promise<T> =>
  new Promise((resolve, reject) => {
    docker.modem.dial(request, (error, result) => (error ? reject(error) : resolve(result as T)));
  });

const ERROR_CODE_BY_STATUS: Record<number, 'invalid' | 'not-found' | 'conflict'> = {
  400: 'invalid',
  404: 'not-found',
  409: 'conflict',
};

export function dockerError(action: string, socket: string, thrown: unknown): CoveyError {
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
      return new CoveyError('failed', joinSentences([`Docker could not ${action}: ${error.message}`]), {
        cause: thrown,
      });
    return new CoveyError('unavailable', `Cannot connect to Docker on ${socket} (${error.code}).`, {
      cause: thrown,
      hint: 'Check that Docker Engine is running and that its socket is mounted.',
    });
  }
  const reason = error.json?.message ?? error.message ?? `status ${error.statusCode}`;
  return new CoveyError(
    ERROR_CODE_BY_STATUS[error.statusCode] ?? 'failed',
    joinSentences([`Docker could not ${action}: ${reason}`]),
    {
      cause: thrown,
    },
  );
}

/**
 * Awaits a request and ignores the HTTP statuses that mean that its goal is already reached, such
 * as 404 for a removal.
 */
export async function ignoreDockerStatus(
  work: Promise<unknown>,
  statuses: readonly number[] = [404],
): Promise<void> {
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

/**
 * Creates an object stream for items parsed from a Docker stream. The Docker stream is paused while
 * the items are not being read. Call `end` to pass on its errors.
 */
export function createItemStream<T>(stream: Readable): {
  items: Readable;
  push: (item: T) => void;
  end: (error?: Error) => void;
} {
  const items = new Readable({ objectMode: true, read: () => void stream.resume() });
  // A reader receives the error. Without a reader, the unhandled error would crash the peer.
  items.on('error', () => undefined);
  // Run after the other `end` listeners, so that the data that they have buffered comes first.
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

/**
 * Demultiplexes the stream of a container without a terminal, and passes on each complete frame.
 */
export function demuxFrames(
  docker: Docker,
  stream: Readable,
  onFrame: (name: StreamName, frame: Buffer) => void,
): void {
  const sink = (name: StreamName) =>
    ({ write: (frame: Buffer) => onFrame(name, frame) }) as unknown as NodeJS.WritableStream;
  docker.modem.demuxStream(stream, sink('stdout'), sink('stderr'));
}
