import { EventEmitter } from 'node:events';
import { readFileSync } from 'node:fs';
import { Agent, type IncomingHttpHeaders } from 'node:http';
import Consul from 'consul';
import { CoveyError } from '../lib/errors.ts';
import { hasCode } from '../lib/files.ts';
import { joinSentences } from '../lib/output-block.ts';
import { requestConsul } from './http.ts';

/** The local agent's HTTP API. */
export interface ConsulOptions {
  host: string;
  port: number;
  /** Goes in a header, and never into a message. */
  token?: string | undefined;
  /** Has the token where none is given. It need not be there. */
  tokenFile?: string | undefined;
}

/** For the options of the library's call, so that it can be aborted and has a deadline. */
export interface CallOptions {
  ctx: EventEmitter;
  timeout: number;
  token?: string;
}

/** An answer with its headers; `body` is undefined where Consul answered 404 to a read. */
interface Answer {
  body: unknown;
  headers: IncomingHttpHeaders;
}

export interface ConsulClient {
  readonly raw: Consul;
  /** `host:port`, for messages. */
  readonly address: string;
  /** What it is let in by now; undefined: nobody asks. */
  token(): string | undefined;
  /**
   * One call. Errors: `unavailable` (agent not reachable, no leader, no answer in `timeoutMs`),
   * `denied`, `cancelled`, `invalid` (Consul rejects the request), `not-found`. After an
   * `unavailable` of a write its outcome is unknown: read again. Many calls at once wait for each
   * other, before their deadline begins. `waits`: it is answered when something changes, and holds
   * up no other. `urgent`: it goes before those that are not.
   */
  call(
    run: (options: CallOptions) => Promise<unknown>,
    options?: { signal?: AbortSignal | undefined; timeoutMs?: number; waits?: boolean; urgent?: boolean },
  ): Promise<Answer>;
  /** A PUT whose path, query or body fields the library does not support. */
  putJson(
    path: string,
    body: unknown,
    options?: { query?: Record<string, string>; signal?: AbortSignal | undefined; timeoutMs?: number },
  ): Promise<Answer>;
  /** A GET of a path that the library does not support. */
  getJson(
    path: string,
    options?: { query?: Record<string, string>; signal?: AbortSignal | undefined },
  ): Promise<unknown>;
  /** A DELETE of a path that the library does not support. */
  deletePath(path: string, options: { query: Record<string, string>; signal: AbortSignal }): Promise<Answer>;
  close(): void;
}

// A server without a leader holds a request for 7 s: the deadline lies beyond, for its reason.
const DEADLINE_MS = 10_000;
/** Consul resets connections beyond 200 of one address, which all programs of this node are. */
const AT_ONCE = 128;

export function createConsulClient(options: ConsulOptions): ConsulClient {
  const { host, port } = options;
  const agent = new Agent({ keepAlive: true });
  const raw = new Consul({ host, port, agent });
  const address = `${host}:${port}`;
  const slots = createSlots(AT_ONCE);

  // Read for each call: a cluster is closed while its peers run, and without the token a list is
  // empty, not refused. Not by the pool of threads, in which a slow disk would hold up a lease.
  const token = () => tokenOf(options);

  const call: ConsulClient['call'] = async (
    run,
    { signal, timeoutMs = DEADLINE_MS, waits = false, urgent = false } = {},
  ) => {
    if (signal?.aborted) throw aborted(address, signal);
    const giveBack = waits ? undefined : await turn(signal, urgent);
    let own: string | undefined;
    const ctx = Object.assign(new EventEmitter(), { includeResponse: true, canceled: false });
    const cancel = () => {
      ctx.canceled = true;
      ctx.emit('cancel');
    };
    signal?.addEventListener('abort', cancel, { once: true });
    try {
      own = token();
      const given = { ctx, timeout: timeoutMs, ...(own !== undefined && { token: own }) };
      const [response, body] = (await run(given)) as [Answer, unknown];
      return { headers: response.headers, body };
    } catch (error) {
      if (signal?.aborted) throw aborted(address, signal);
      throw translate(error, address, timeoutMs, own !== undefined);
    } finally {
      signal?.removeEventListener('abort', cancel);
      giveBack?.();
    }
  };

  async function turn(signal: AbortSignal | undefined, urgent: boolean): Promise<() => void> {
    try {
      return await slots.take(signal, urgent);
    } catch (thrown) {
      throw signal ? aborted(address, signal) : thrown;
    }
  }

  const send = (
    method: 'GET' | 'PUT' | 'DELETE',
    path: string,
    body: unknown,
    { query, ...limits }: Parameters<ConsulClient['putJson']>[2] = {},
  ) =>
    call(
      (given) =>
        requestConsul(`http://${address}/v1${path}?${new URLSearchParams(query)}`, {
          method,
          body,
          agent,
          token: given.token,
          timeoutMs: given.timeout,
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
    close: () => agent.destroy(),
  };
}

/** Undefined: Consul asks for none. */
export function tokenOf({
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
  // Who comes without one is shown less, not refused.
  if (token === '') throw new CoveyError('failed', `The Consul token file ${file} is empty.`, { hint });
  return token;
}

function aborted(address: string, signal: AbortSignal): CoveyError {
  if (signal.reason instanceof CoveyError) return signal.reason;
  return new CoveyError('cancelled', `The request to Consul at ${address} was cancelled.`, {
    cause: signal.reason,
  });
}

/** What is kept of an error of the library: that itself holds the request, and so the token. */
export interface ConsulFault extends Error {
  code?: string | undefined;
  status?: number | undefined;
  body?: unknown;
}

/**
 * The library's errors as ours, with a ConsulFault as the cause. Exported for its test.
 * @param isKnown whether the call had a token: even who has none gets one, by the first leader that
 * looks at them
 */
export function translate(thrown: unknown, address: string, timeoutMs: number, isKnown = true): CoveyError {
  if (thrown instanceof CoveyError) return thrown;
  const error = thrown as Error & {
    code?: string;
    isTimeout?: boolean;
    isResponse?: boolean;
    response?: { statusCode?: number; body?: unknown };
  };
  const status = error.response?.statusCode ?? 0;
  const body = error.response?.body;
  const cause: ConsulFault = Object.assign(new Error(error.message), { code: error.code, status, body });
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
  const said = String(body ?? error.message).trim();
  const withReason = (what: string) => joinSentences([`${where} ${what}: ${said}`]);
  if (/acl not found/i.test(said) && !isKnown) {
    const hint = 'Try again in a minute. This is temporary while ACLs are being enabled on the cluster.';
    return new CoveyError('unavailable', `${where} has not initialized its ACLs yet.`, { cause, hint });
  }
  if (status === 403 || /permission denied|acl not found/i.test(said)) {
    // A server looks in its own copy, and begins with what of it was kept on its disk.
    const hint = /acl not found/i.test(said)
      ? 'If the Consul server has just started, try again in a few seconds. Otherwise, check the ACL token in the peer settings.'
      : 'Check the ACL token in the peer settings.';
    return new CoveyError('denied', withReason('denied the request'), { cause, hint });
  }
  if (/no cluster leader|no known consul servers|not the leader|leadership lost/i.test(said)) {
    const hint =
      'Changes require a majority of the Consul servers. Run `docker exec covey-consul consul members` to see which are down.';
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

/** So many things at once; who comes then waits in line, behind all that is urgent. */
export function createSlots(count: number) {
  let free = count;
  const urgentLine = new Set<() => void>();
  const otherLine = new Set<() => void>();

  function give(): void {
    const [next] = urgentLine.size > 0 ? urgentLine : otherLine;
    if (next === undefined) free += 1;
    else next();
  }

  return {
    /** Gives what gives the slot back. Rejects with the reason of the signal. */
    take: async (signal?: AbortSignal, urgent = false): Promise<() => void> => {
      if (free > 0) {
        free -= 1;
        return give;
      }
      const line = urgent ? urgentLine : otherLine;
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      const next = () => {
        line.delete(next);
        resolve();
      };
      const leave = () => {
        // Whose turn has come is not in line any more, and has to give it back.
        if (line.delete(next)) reject(signal?.reason);
      };
      line.add(next);
      signal?.addEventListener('abort', leave, { once: true });
      try {
        await promise;
        return give;
      } finally {
        signal?.removeEventListener('abort', leave);
      }
    },
  };
}
