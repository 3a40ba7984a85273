import { type ClientUnaryCall, connectivityState, Metadata, type requestCallback } from '@grpc/grpc-js';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { unlessAborted } from '../lib/unless-aborted.ts';
import { type Channel, type DialTimes, defaultTimes, dial, formatTarget, type Target } from './dial.ts';
import { sendAll } from './drained.ts';
import type { Method } from './proto.ts';
import { fromServiceError, isNeverStarted } from './status.ts';
import type { Keys } from './tls.ts';

/** Limits of one call. An aborted signal cancels it on the server too. */
export interface CallOptions {
  signal?: AbortSignal;
  /** Unary calls: the whole call, in milliseconds. Default 10 s, once the connection stands. */
  deadline?: number;
  /**
   * Streams: the longest silence, in milliseconds, or `never` where silence is no fault. Default 15
   * min; a dead connection is noticed by pings long before.
   */
  idle?: number | 'never';
}

/** One peer. The channel below is made when needed, and replaced when it does not answer. */
export interface Connection {
  /** @throws CoveyError, the peer's own or `unavailable`, `timeout`, `cancelled`. */
  call<Req, Res>(method: Method<Req, Res>, request: Req, options?: CallOptions): Promise<Res>;
  /** Messages as they come; leaving the loop cancels the call. Errors as in `call`. */
  stream<Req, Res>(
    method: Method<Req, Res>,
    request: Req,
    options?: CallOptions,
  ): AsyncGenerator<Res, void, undefined>;
  /**
   * Sends what `requests` gives, and ends its stream after it; the answers as in `stream`, without
   * a limit to silence. The signal that `requests` gets aborts once the answers have ended, or are
   * read no more.
   */
  exchange<Req, Res>(
    method: Method<Req, Res>,
    requests: (ended: AbortSignal) => AsyncIterable<Req>,
    options?: Pick<CallOptions, 'signal'>,
  ): AsyncGenerator<Res, void, undefined>;
  /** Running calls may finish; new ones fail. */
  close(): void;
}

const defaultDeadline = 10_000;
const defaultIdle = 15 * 60_000;

/** A connection to a peer; nothing is sent before the first call. Without `tls` it is plaintext. */
export function connect(
  target: Target,
  options: { tls: Keys | undefined; times?: Partial<DialTimes> },
): Connection {
  const times = { ...defaultTimes, ...options.times };
  const where = target.name === undefined ? formatTarget(target) : `${target.name} (${formatTarget(target)})`;
  const channels = createUsedChannels();
  let current: Channel | undefined;
  let closed = false;
  const metadata = new Metadata();
  if (options.tls?.token !== undefined) metadata.set('authorization', `Bearer ${options.tls.token}`);
  /** How long the last one was waited for that did not answer, in milliseconds. */
  let waited = times.connect;

  /** The channel takes no more calls; what runs on it may finish, the next call opens another. */
  function retire(client: Channel): void {
    if (current === client) current = undefined;
    channels.close(client);
  }

  /** What waits too long on a new channel ends: grpc-js would wait for the kernel. */
  function open(): Channel {
    const client = dial(target, options.tls, times);
    void isLost(client).then((lost) => {
      if (!lost) return;
      waited = client.patience();
      if (current === client) current = undefined;
      channels.cut(client);
    });
    return client;
  }

  const unanswered = (cause?: unknown) =>
    new CoveyError('unavailable', `${where} did not respond within ${Math.round(waited / 100) / 10} s.`, {
      cause,
      hint: 'Check that the address is correct, and that the node and its peer are running.',
    });

  /**
   * A channel that is connected, or has just failed to: a call on it then says why. Who has a
   * `deadline` waits no longer than that, or than for a machine that is silent.
   */
  async function ready(
    signal: AbortSignal | undefined,
    deadline = Number.POSITIVE_INFINITY,
  ): Promise<UsedChannel> {
    const begun = Date.now();
    let patience = 0;
    for (;;) {
      if (closed) throw new CoveyError('unavailable', `The connection to ${where} is closed.`);
      if (signal?.aborted) throw asCoveyError(signal.reason);
      // It failed before: a new channel tries at once, where the old one would wait out its
      // back-off.
      if (current?.getChannel().getConnectivityState(false) === connectivityState.TRANSIENT_FAILURE)
        retire(current);
      current ??= open();
      const client = current;
      const until = () => {
        patience = Math.max(patience, client.patience());
        return begun + Math.min(patience, Math.max(times.connect, deadline));
      };
      const used = channels.use(client);
      // In use while it connects, too: who waits beside us and gives up must not close it.
      using untilReady = new DisposableStack();
      untilReady.use(used);
      const settling = settled(client, until);
      if (await (signal ? unlessAborted(settling, signal) : settling)) {
        untilReady.move();
        return used;
      }
      retire(client);
      // Else it was given up for somebody who had come before, and the next try is ours.
      if (Date.now() < until()) continue;
      waited = until() - begun;
      throw unanswered();
    }
  }

  /** What a call threw, for the caller. A deadline that passed casts doubt on the channel. */
  function failure(thrown: unknown, client: Channel, signal: AbortSignal | undefined): CoveyError {
    if (signal?.aborted) return asCoveyError(signal.reason);
    if (isNeverStarted(thrown)) return unanswered(thrown);
    const error = fromServiceError(thrown, where);
    if (options.tls?.token !== undefined && error.message.includes('certificate required'))
      return new CoveyError('unavailable', `${where} does not accept tokens.`, {
        cause: thrown,
        hint: 'Ask an admin of the cluster. All tokens may have been revoked, or the node may run an older version of covey.',
      });
    if (error.code === 'timeout') retire(client);
    return error;
  }

  async function call<Req, Res>(
    method: Method<Req, Res>,
    request: Req,
    { signal, deadline }: CallOptions = {},
  ): Promise<Res> {
    const until = deadline === undefined ? undefined : Date.now() + deadline;
    using used = await ready(signal, deadline);
    const { client } = used;
    const { path, requestSerialize, responseDeserialize } = method;
    const { promise, resolve, reject } = Promise.withResolvers<Res>();
    const done: requestCallback<Res> = (error, reply) =>
      error === null && reply !== undefined ? resolve(reply) : reject(error);
    const options = [metadata, { deadline: until ?? Date.now() + defaultDeadline }, done] as const;
    try {
      using _ = cancelledBy(
        client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, ...options),
        signal,
      );
      return await promise;
    } catch (thrown) {
      throw failure(thrown, client, signal);
    }
  }

  async function* stream<Req, Res>(
    method: Method<Req, Res>,
    request: Req,
    { signal, idle = defaultIdle }: CallOptions = {},
  ): AsyncGenerator<Res, void, undefined> {
    using used = await ready(signal);
    const { client } = used;
    const { path, requestSerialize, responseDeserialize } = method;
    const running = client.makeServerStreamRequest(
      ...([path, requestSerialize, responseDeserialize, request, metadata] as const),
    );
    using _ = cancelledBy(running, signal);
    let silent = false;
    const onIdle = () => {
      silent = true;
      running.cancel();
    };
    const silenceBegins = () => (idle === 'never' ? undefined : setTimeout(onIdle, idle));
    let timer = silenceBegins();
    try {
      for await (const message of running) {
        // While our caller is busy with a message, the silence is his.
        clearTimeout(timer);
        yield message as Res;
        timer = silenceBegins();
      }
    } catch (thrown) {
      if (!silent || signal?.aborted) throw failure(thrown, client, signal);
      retire(client);
      throw new CoveyError('timeout', `${where} sent no data for ${Number(idle) / 1000} s.`, {
        cause: thrown,
        hint: 'Check that the node is running and that the nodes can reach each other, then try again.',
      });
    } finally {
      clearTimeout(timer);
    }
  }

  async function* exchange<Req, Res>(
    method: Method<Req, Res>,
    requests: (ended: AbortSignal) => AsyncIterable<Req>,
    { signal }: Pick<CallOptions, 'signal'> = {},
  ): AsyncGenerator<Res, void, undefined> {
    using used = await ready(signal);
    const { client } = used;
    const { path, requestSerialize, responseDeserialize } = method;
    const running = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, metadata);
    using _ = cancelledBy(running, signal);
    const ended = new AbortController();
    let unsent: { reason: unknown } | undefined;
    sendAll(running, requests(ended.signal), ended.signal).catch((reason: unknown) => {
      unsent = { reason };
      running.cancel();
    });
    try {
      for await (const message of running) yield message as Res;
    } catch (thrown) {
      // What could not be sent is why it was cancelled, unless it is the other way round.
      throw unsent && !signal?.aborted ? asCoveyError(unsent.reason) : failure(thrown, client, signal);
    } finally {
      ended.abort();
    }
  }

  function close(): void {
    closed = true;
    if (current !== undefined) retire(current);
  }

  return { call, stream, exchange, close };
}

/** Cancels a call with the signal, and once nobody waits for it any more. */
function cancelledBy(
  running: Pick<ClientUnaryCall, 'cancel'> & NodeJS.EventEmitter,
  signal: AbortSignal | undefined,
): Disposable {
  // A cancelled call still reports its status, which nobody needs then.
  running.on('error', () => undefined);
  const cancel = () => running.cancel();
  signal?.addEventListener('abort', cancel, { once: true });
  return {
    [Symbol.dispose]() {
      signal?.removeEventListener('abort', cancel);
      cancel();
    },
  };
}

const { IDLE, CONNECTING, SHUTDOWN } = connectivityState;

/** Whether a connection stands, or was refused, in time; false too where the channel closed. */
async function settled(client: Channel, until: () => number): Promise<boolean> {
  const channel = client.getChannel();
  for (;;) {
    // To ask a closed channel to connect would open it again, and a call on it then waits.
    if (channel.getConnectivityState(false) === SHUTDOWN) return false;
    const state = channel.getConnectivityState(true);
    if (state !== IDLE && state !== CONNECTING) return true;
    if (Date.now() >= until()) return false;
    await changed(client, state, until());
  }
}

/** True once it has tried to connect for too long; false once it is closed. */
async function isLost(client: Channel): Promise<boolean> {
  for (let since = Date.now(); ; ) {
    const state = client.getChannel().getConnectivityState(false);
    if (state === SHUTDOWN) return false;
    const until = state === CONNECTING ? since + client.patience() : Number.POSITIVE_INFINITY;
    if (Date.now() >= until) return true;
    if (await changed(client, state, until)) since = Date.now();
  }
}

/** False when the channel is still in that state at the time given. */
function changed(client: Channel, state: connectivityState, until: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  client.getChannel().watchConnectivityState(state, until, (error) => resolve(error === undefined));
  return promise;
}

interface UsedChannel extends Disposable {
  client: Channel;
}

interface UsedChannels {
  /** A call runs on it, or waits for it to connect. */
  use(client: Channel): UsedChannel;
  /** Closes it once nothing runs on it any more. */
  close(client: Channel): void;
  /**
   * Closes it at once: what waits on it for a connection ends, what still has one goes on. Else
   * grpc-js sends refused calls again for as long as the kernel tries to connect; without such
   * retries (`grpc.enable_retries`) a peer that only restarts would fail calls.
   */
  cut(client: Channel): void;
}

/**
 * grpc-js lets what runs on a closed channel go on, but drops it at the next ping, which a
 * connection that is about to close cannot send (grpc-node#3068). So a channel is closed only
 * behind its last call; until then pings tell whether it is dead.
 */
function createUsedChannels(): UsedChannels {
  const calls = new Map<Channel, number>();
  const closing = new Set<Channel>();

  return {
    use: (client) => {
      calls.set(client, (calls.get(client) ?? 0) + 1);
      return {
        client,
        [Symbol.dispose]() {
          const left = (calls.get(client) ?? 1) - 1;
          if (left > 0) return void calls.set(client, left);
          calls.delete(client);
          if (closing.delete(client)) client.close();
        },
      };
    },
    close: (client) => {
      if (calls.has(client)) closing.add(client);
      else client.close();
    },
    cut: (client) => {
      closing.delete(client);
      client.close();
    },
  };
}
