import { EventEmitter } from 'node:events';
import { readFileSync } from 'node:fs';
import { Agent, type IncomingHttpHeaders } from 'node:http';
import Consul from 'consul';
import { CoveyError } from '../lib/errors.ts';
import { hasCode } from '../lib/files.ts';
import { joinSentences } from '../lib/output-block.ts';
import { retryDuringElection } from './election.ts';
import { requestConsul } from './http.ts';

/** The address and credentials of the local agent's HTTP API. */
export interface ConsulOptions {
  host: string;
  port: number;
  /** The ACL token. It is sent in a header and never appears in a message. */
  token?: string | undefined;
  /** The file to read the token from if `token` is not set. It may be missing. */
  tokenFile?: string | undefined;
}

/** Spread these into the options of a library call, to make it abortable and give it a timeout. */
export interface ConsulCallOptions {
  ctx: EventEmitter;
  timeout: number;
  token?: string;
}

/** A response. `body` is undefined if Consul responded to a read with 404. */
interface ConsulResponse {
  body: unknown;
  headers: IncomingHttpHeaders;
}

export interface ConsulClient {
  readonly raw: Consul;
  /** `host:port`, for messages. */
  readonly address: string;
  /** Returns the current ACL token, or undefined if none is configured. */
  token(): string | undefined;
  /**
   * Makes one call. The number of concurrent calls is limited, and the timeout starts when a call
   * leaves the queue.
   *
   * Errors: `unavailable` (agent unreachable, no leader, no response within `timeoutMs`), `denied`,
   * `cancelled`, `invalid` (Consul rejects the request), `not-found`. If a write fails with
   * `unavailable`, its outcome is unknown, so read the key again.
   * @param options.isBlocking marks a blocking query, which is exempt from the concurrency limit
   * @param options.urgent puts the call ahead of all queued calls that are not urgent
   */
  call(
    run: (options: ConsulCallOptions) => Promise<unknown>,
    options?: {
      signal?: AbortSignal | undefined;
      timeoutMs?: number;
      isBlocking?: boolean;
      urgent?: boolean;
    },
  ): Promise<ConsulResponse>;
  /** A PUT whose path, query or body fields the library does not support. */
  putJson(
    path: string,
    body: unknown,
    options?: { query?: Record<string, string>; signal?: AbortSignal | undefined; timeoutMs?: number },
  ): Promise<ConsulResponse>;
  /** A GET of a path that the library does not support. */
  getJson(
    path: string,
    options?: { query?: Record<string, string>; signal?: AbortSignal | undefined },
  ): Promise<unknown>;
  /** A DELETE of a path that the library does not support. */
  deletePath(
    path: string,
    options: { query: Record<string, string>; signal: AbortSignal },
  ): Promise<ConsulResponse>;
  /** Makes the running blocking queries fail with `unavailable`, so that their watches start over. */
  interruptBlockingQueries(): void;
  close(): void;
}

// A server without a leader holds a request for 7 s. Wait longer, to receive its error message.
const DEADLINE_MS = 10_000;
/**
 * Consul resets connections beyond 200 per address, and all programs of a node share one address.
 */
const MAX_CONCURRENT_CALLS = 128;

export function createConsulClient(options: ConsulOptions): ConsulClient {
  const { host, port } = options;
  const agent = new Agent({ keepAlive: true });
  const raw = new Consul({ host, port, agent });
  const address = `${host}:${port}`;
  const slots = createSemaphore(MAX_CONCURRENT_CALLS);
  const blockingQueries = new Set<() => void>();

  // The token is read for each call: ACLs can be enabled while the peer runs, and without the token
  // Consul returns empty lists instead of an error. The read is synchronous, because in the thread
  // pool a slow disk would delay lease renewals.
  const token = () => readConsulToken(options);

  const callOnce: ConsulClient['call'] = async (
    run,
    { signal, timeoutMs = DEADLINE_MS, isBlocking = false, urgent = false } = {},
  ) => {
    if (signal?.aborted) throw cancelledError(address, signal);
    const releaseSlot = isBlocking ? undefined : await acquireSlot(signal, urgent);
    let currentToken: string | undefined;
    const ctx = Object.assign(new EventEmitter(), { includeResponse: true, canceled: false });
    const cancel = () => {
      ctx.canceled = true;
      ctx.emit('cancel');
    };
    signal?.addEventListener('abort', cancel, { once: true });
    if (isBlocking) blockingQueries.add(cancel);
    try {
      currentToken = token();
      const callOptions = {
        ctx,
        timeout: timeoutMs,
        ...(currentToken !== undefined && { token: currentToken }),
      };
      const [response, body] = (await run(callOptions)) as [ConsulResponse, unknown];
      return { headers: response.headers, body };
    } catch (error) {
      if (signal?.aborted) throw cancelledError(address, signal);
      if (ctx.canceled)
        throw new CoveyError('unavailable', `Consul at ${address} has lost one of its servers.`);
      throw translateConsulError(error, address, timeoutMs, currentToken !== undefined);
    } finally {
      signal?.removeEventListener('abort', cancel);
      blockingQueries.delete(cancel);
      releaseSlot?.();
    }
  };

  const call: ConsulClient['call'] = (run, { timeoutMs = DEADLINE_MS, ...limits } = {}) =>
    retryDuringElection((remainingMs) => callOnce(run, { ...limits, timeoutMs: remainingMs }), timeoutMs);

  async function acquireSlot(signal: AbortSignal | undefined, urgent: boolean): Promise<() => void> {
    try {
      return await slots.take(signal, urgent);
    } catch (thrown) {
      throw signal ? cancelledError(address, signal) : thrown;
    }
  }

  const send = (
    method: 'GET' | 'PUT' | 'DELETE',
    path: string,
    body: unknown,
    { query, ...limits }: Parameters<ConsulClient['putJson']>[2] = {},
  ) =>
    call(
      (callOptions) =>
        requestConsul(`http://${address}/v1${path}?${new URLSearchParams(query)}`, {
          method,
          body,
          agent,
          token: callOptions.token,
          timeoutMs: callOptions.timeout,
          signal: limits.signal,
        }),
      limits,
    );

  return {
    raw,
    address,
    token,
    call,
    putJson: (path, body, options) => send('PUT', path, body, options),
    getJson: async (path, options) => (await send('GET', path, undefined, options)).body,
    deletePath: (path, options) => send('DELETE', path, undefined, options),
    interruptBlockingQueries: () => {
      for (const cancel of blockingQueries) cancel();
    },
    close: () => agent.destroy(),
  };
}

/** Returns the configured ACL token, or undefined if there is none because Consul requires none. */
export function readConsulToken({
  token,
  tokenFile,
}: Pick<ConsulOptions, 'token' | 'tokenFile'>): string | undefined {
  return token || (tokenFile && readToken(tokenFile)) || undefined;
}

function readToken(file: string): string | undefined {
  const hint = 'Run `node/install.sh` in the covey directory on the node to write the token file again.';
  let token: string;
  try {
    token = readFileSync(file, 'utf8').trim();
  } catch (cause) {
    if (hasCode(cause, 'ENOENT')) return undefined;
    throw new CoveyError('failed', `Cannot read the Consul token file ${file}: ${String(cause)}.`, {
      cause,
      hint,
    });
  }
  // Without a token, Consul would return incomplete results instead of an error.
  if (token === '') throw new CoveyError('failed', `The Consul token file ${file} is empty.`, { hint });
  return token;
}

function cancelledError(address: string, signal: AbortSignal): CoveyError {
  if (signal.reason instanceof CoveyError) return signal.reason;
  return new CoveyError('cancelled', `The request to Consul at ${address} was cancelled.`, {
    cause: signal.reason,
  });
}

/** The safe parts of a library error. The original contains the request, including the token. */
export interface ConsulErrorCause extends Error {
  code?: string | undefined;
  isTimeout?: boolean | undefined;
  status?: number | undefined;
  body?: unknown;
}

/**
 * Converts a library error to a CoveyError whose cause is a ConsulErrorCause. Exported for its
 * test.
 * @param hasToken whether the call had a token. A call without one uses the anonymous token, which
 * does not exist until the first leader with ACLs enabled creates it.
 */
export function translateConsulError(
  thrown: unknown,
  address: string,
  timeoutMs: number,
  hasToken = true,
): CoveyError {
  if (thrown instanceof CoveyError) return thrown;
  const error = thrown as Error & {
    code?: string;
    isTimeout?: boolean;
    isResponse?: boolean;
    response?: { statusCode?: number; body?: unknown };
  };
  const status = error.response?.statusCode ?? 0;
  const body = error.response?.body;
  const cause: ConsulErrorCause = Object.assign(new Error(error.message), {
    code: error.code,
    isTimeout: error.isTimeout,
    status,
    body,
  });
  const where = `Consul at ${address}`;

  if (error.isTimeout) {
    const message = `${where} did not respond within ${timeoutMs / 1000} s.`;
    return new CoveyError('unavailable', message, {
      cause,
      hint: 'Run `docker exec covey-consul consul info` on the node, and check its load.',
    });
  }
  if (!error.isResponse) {
    if (!error.code)
      return new CoveyError('internal', joinSentences([`The request to ${where} failed: ${error.message}`]), {
        cause,
      });
    const message = `${where} is unreachable (${error.code}).`;
    return new CoveyError('unavailable', message, {
      cause,
      hint: 'Check that the Consul agent is running on the node.',
    });
  }
  const reason = String(body ?? error.message).trim();
  const withReason = (what: string) => joinSentences([`${where} ${what}: ${reason}`]);
  if (/acl not found/i.test(reason) && !hasToken) {
    const hint = 'Try again in a minute. This is temporary while ACLs are being enabled on the cluster.';
    return new CoveyError('unavailable', `${where} has not initialized its ACLs yet.`, { cause, hint });
  }
  if (status === 403 || /permission denied|acl not found/i.test(reason)) {
    // A server checks tokens against its own copy, which after a start is what it had on disk.
    const isUnknownToken = /acl not found/i.test(reason);
    const hint = isUnknownToken
      ? 'If the Consul server has just started, try again in a few seconds. Otherwise, check the ACL token in the peer settings.'
      : 'Check the ACL token in the peer settings.';
    return new CoveyError('denied', withReason('denied the request'), {
      cause,
      hint,
      reason: isUnknownToken ? 'unknown-consul-token' : undefined,
    });
  }
  if (/no cluster leader|no known consul servers|not the leader|leadership lost/i.test(reason)) {
    const hint =
      'Changes require a majority of the Consul servers. Run `docker exec covey-consul consul members` to see which are down. ' +
      'If they cannot be started, run `covey cluster recover`.';
    return new CoveyError('unavailable', withReason('has no leader (no quorum)'), { cause, hint });
  }
  if (status === 404) return new CoveyError('not-found', withReason('returned status 404'), { cause });
  if (status >= 400 && status < 500 && status !== 429) {
    return new CoveyError('invalid', withReason('rejected the request'), { cause });
  }
  return new CoveyError('unavailable', withReason(`failed with status ${status}`), {
    cause,
    hint: 'Check the log of the Consul agent with `docker logs covey-consul` on the node.',
  });
}

/** A semaphore with `count` slots. Waiters are served in order, urgent ones first. */
export function createSemaphore(count: number) {
  let free = count;
  const urgentQueue = new Set<() => void>();
  const normalQueue = new Set<() => void>();

  function release(): void {
    const [next] = urgentQueue.size > 0 ? urgentQueue : normalQueue;
    if (next === undefined) free += 1;
    else next();
  }

  return {
    /**
     * Acquires a slot and returns the function that releases it. Rejects with the signal's reason.
     */
    take: async (signal?: AbortSignal, urgent = false): Promise<() => void> => {
      if (free > 0) {
        free -= 1;
        return release;
      }
      const queue = urgent ? urgentQueue : normalQueue;
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      const next = () => {
        queue.delete(next);
        resolve();
      };
      const leave = () => {
        // A waiter that was already granted a slot has left the queue, and must release the slot.
        if (queue.delete(next)) reject(signal?.reason);
      };
      queue.add(next);
      signal?.addEventListener('abort', leave, { once: true });
      try {
        await promise;
        return release;
      } finally {
        signal?.removeEventListener('abort', leave);
      }
    },
  };
}
