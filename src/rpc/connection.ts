import { type ClientUnaryCall, connectivityState, Metadata, type requestCallback } from '@grpc/grpc-js';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { STALL_HINT, STALL_LIMIT_MS, toleratesStalls } from '../lib/stalls.ts';
import { startTimeout } from '../lib/timeout.ts';
import { unlessAborted } from '../lib/unless-aborted.ts';
import { sendAllRequests } from './backpressure.ts';
import { type OfferedBulkStream, offerBulkStream, readBulkResponses } from './bulk/client.ts';
import { bulkDirectionOf, writeBulkMessages } from './bulk/wire.ts';
import {
  DEFAULT_DIAL_TIMES,
  type DialTimes,
  dialPeer,
  formatPeerTarget,
  type GrpcChannel,
  type PeerTarget,
} from './dial.ts';
import type { RpcMethod } from './proto.ts';
import { isMachineReachable } from './reachability.ts';
import { fromServiceError, isCallNeverStarted } from './status.ts';
import type { TlsKeys } from './tls.ts';

/** The limits of one call. Aborting the signal also cancels the call on the server. */
export interface CallOptions {
  signal?: AbortSignal;
  /**
   * The timeout of a unary call in milliseconds, including the time to connect. The default is
   * `DialTimes.call`.
   */
  deadline?: number;
  /**
   * The idle timeout of a stream in milliseconds, or `never` if long pauses are normal. The default
   * is 15 minutes. Keepalive pings detect a dead connection much sooner.
   */
  idle?: number | 'never';
}

/**
 * A connection to one peer. Its gRPC channel is opened on demand, and replaced if it is
 * unresponsive.
 */
export interface PeerConnection {
  /** @throws CoveyError the peer's own error, or `unavailable`, `timeout` or `cancelled` */
  call<Req, Res>(method: RpcMethod<Req, Res>, request: Req, options?: CallOptions): Promise<Res>;
  /** Yields messages as they arrive. Leaving the loop cancels the call. Errors: those of `call`. */
  stream<Req, Res>(
    method: RpcMethod<Req, Res>,
    request: Req,
    options?: CallOptions,
  ): AsyncGenerator<Res, void, undefined>;
  /**
   * A bidirectional call. Sends the messages from `requests` and then closes the request stream.
   * Responses are yielded as in `stream`, without an idle timeout. The signal that is passed to
   * `requests` aborts once the responses have finished or are no longer read.
   */
  exchange<Req, Res>(
    method: RpcMethod<Req, Res>,
    requests: (ended: AbortSignal) => AsyncIterable<Req>,
    options?: Pick<CallOptions, 'signal'>,
  ): AsyncGenerator<Res, void, undefined>;
  /** Lets running calls finish, and makes new calls fail. */
  close(): void;
}

const DEFAULT_IDLE_TIMEOUT_MS = 15 * 60_000;

/** Returns a connection to a peer. It connects on the first call. Without `tls` it is plaintext. */
export function connectToPeer(
  target: PeerTarget,
  options: { tls: TlsKeys | undefined; times?: Partial<DialTimes> },
): PeerConnection {
  const times = { ...DEFAULT_DIAL_TIMES, ...options.times };
  const where =
    target.name === undefined ? formatPeerTarget(target) : `${target.name} (${formatPeerTarget(target)})`;
  const channels = createUsedChannels();
  let current: GrpcChannel | undefined;
  let closed = false;
  const metadata = new Metadata();
  if (options.tls?.token !== undefined) metadata.set('authorization', `Bearer ${options.tls.token}`);
  /** How long the last unresponsive channel was awaited, for the error message. */
  let waitedMs = times.connect;

  /** Stops using a channel for new calls. Its running calls may finish. */
  function retire(client: GrpcChannel): void {
    if (current === client) current = undefined;
    channels.close(client);
  }

  /**
   * Opens a channel, and closes it if connecting takes too long. grpc-js alone would wait for the
   * kernel's timeout.
   */
  function open(): GrpcChannel {
    const client = dialPeer(target, options.tls, times);
    void connectTimesOut(client).then((timedOut) => {
      if (!timedOut) return;
      waitedMs = client.connectTimeoutMs();
      if (current === client) current = undefined;
      channels.closeNow(client);
    });
    return client;
  }

  const noResponseError = (cause?: unknown) =>
    new CoveyError('unavailable', `${where} did not respond within ${Math.round(waitedMs / 100) / 10} s.`, {
      cause,
      hint: 'Check that the address is correct, and that the node and its peer are running. The server may also be overloaded or paused.',
      reason: 'no-response',
    });

  /**
   * Returns a channel that is connected, or that has just failed to connect, so that a call on it
   * reports the cause. With a `deadline`, it waits at most for that long or for the TCP connect
   * timeout, whichever is longer.
   */
  async function acquireChannel(
    signal: AbortSignal | undefined,
    deadline = Number.POSITIVE_INFINITY,
  ): Promise<UsedChannel> {
    const startedAt = Date.now();
    let timeoutMs = 0;
    for (;;) {
      if (closed) throw new CoveyError('unavailable', `The connection to ${where} is closed.`);
      if (signal?.aborted) throw asCoveyError(signal.reason);
      // After a failure, a new channel reconnects immediately, whereas the old one would back off.
      if (current?.getChannel().getConnectivityState(false) === connectivityState.TRANSIENT_FAILURE)
        retire(current);
      current ??= open();
      const client = current;
      const until = () => {
        timeoutMs = Math.max(timeoutMs, client.connectTimeoutMs());
        return startedAt + Math.min(timeoutMs, Math.max(times.connect, deadline));
      };
      const used = channels.use(client);
      // Mark the channel as used while it connects, so that another caller that times out does not
      // close it.
      using untilReady = new DisposableStack();
      untilReady.use(used);
      const connecting = waitForConnectResult(client, until);
      if (await (signal ? unlessAborted(connecting, signal) : connecting)) {
        untilReady.move();
        return used;
      }
      retire(client);
      // If time is left, an earlier caller's timeout closed the channel. Try a new one.
      if (Date.now() < until()) continue;
      waitedMs = until() - startedAt;
      throw noResponseError();
    }
  }

  /** Converts the error of a call. After a timeout the channel may be dead, so it is retired. */
  function toCallError(thrown: unknown, client: GrpcChannel, signal: AbortSignal | undefined): CoveyError {
    if (signal?.aborted) {
      const reason = asCoveyError(signal.reason);
      if (reason.code === 'timeout' || reason.reason === 'no-response') retire(client);
      return reason;
    }
    if (isCallNeverStarted(thrown)) return noResponseError(thrown);
    const error = fromServiceError(thrown, where);
    if (options.tls?.token !== undefined && error.message.includes('certificate required'))
      return new CoveyError('unavailable', `${where} does not accept tokens.`, {
        cause: thrown,
        hint: 'Ask an admin of the cluster. All tokens may have been revoked.',
      });
    if (error.code === 'timeout') retire(client);
    return error;
  }

  async function offerBulkStreamFor(
    path: string,
    signal: AbortSignal | undefined,
  ): Promise<OfferedBulkStream | undefined> {
    if (!bulkDirectionOf(path)) return undefined;
    const bulk = await offerBulkStream(target, { tls: options.tls, times, metadata, signal });
    // An abort has closed the stream too.
    if (signal?.aborted) throw asCoveyError(signal.reason);
    return bulk;
  }

  /**
   * In an operation, a call without a deadline waits longer for a machine whose kernel responds. It must
   * not for a lost one, because a failover needs the operation's lock.
   */
  async function call<Req, Res>(
    method: RpcMethod<Req, Res>,
    request: Req,
    options: CallOptions = {},
  ): Promise<Res> {
    if (options.deadline !== undefined || !toleratesStalls())
      return callUnary(method, request, options, times.call);
    const lost = new AbortController();
    const cancelProbe = startTimeout(times.call, async () => {
      if (await isMachineReachable(target.host, target.port)) return;
      const message = `${where} did not respond within ${times.call / 1000} s.`;
      lost.abort(new CoveyError('timeout', message, { hint: STALL_HINT }));
    });
    const signal = options.signal ? AbortSignal.any([options.signal, lost.signal]) : lost.signal;
    return callUnary(method, request, { signal }, STALL_LIMIT_MS).finally(cancelProbe);
  }

  async function callUnary<Req, Res>(
    method: RpcMethod<Req, Res>,
    request: Req,
    { signal, deadline }: CallOptions,
    defaultTimeoutMs: number,
  ): Promise<Res> {
    const until = deadline === undefined ? undefined : Date.now() + deadline;
    using used = await acquireChannel(signal, deadline);
    const { client } = used;
    const { path, requestSerialize, responseDeserialize } = method;
    const { promise, resolve, reject } = Promise.withResolvers<Res>();
    const done: requestCallback<Res> = (error, reply) =>
      error === null && reply !== undefined ? resolve(reply) : reject(error);
    const options = [metadata, { deadline: until ?? Date.now() + defaultTimeoutMs }, done] as const;
    try {
      using _ = cancelledBy(
        client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, ...options),
        signal,
      );
      return await promise;
    } catch (thrown) {
      throw toCallError(thrown, client, signal);
    }
  }

  async function* stream<Req, Res>(
    method: RpcMethod<Req, Res>,
    request: Req,
    { signal, idle = DEFAULT_IDLE_TIMEOUT_MS }: CallOptions = {},
  ): AsyncGenerator<Res, void, undefined> {
    using used = await acquireChannel(signal);
    const { client } = used;
    const { path, requestSerialize, responseDeserialize } = method;
    using bulk = await offerBulkStreamFor(path, signal);
    const running = client.makeServerStreamRequest(
      ...([path, requestSerialize, responseDeserialize, request, bulk?.metadata ?? metadata] as const),
    );
    using _ = cancelledBy(running, signal);
    let isIdle = false;
    const onIdle = () => {
      isIdle = true;
      running.cancel();
    };
    const startIdleTimer = () => (idle === 'never' ? undefined : startTimeout(idle, onIdle));
    let stopIdleTimer = startIdleTimer();
    const responses = bulk
      ? readBulkResponses(bulk, running, { decode: responseDeserialize, where })
      : running;
    try {
      for await (const message of responses) {
        // The time that the consumer spends on a message is not idle time.
        stopIdleTimer?.();
        yield message as Res;
        stopIdleTimer = startIdleTimer();
      }
    } catch (thrown) {
      if (!isIdle || signal?.aborted) throw toCallError(thrown, client, signal);
      retire(client);
      throw new CoveyError('timeout', `${where} sent no data for ${Number(idle) / 1000} s.`, {
        cause: thrown,
        hint: 'Check that the node is running and that the nodes can reach each other, then try again.',
      });
    } finally {
      stopIdleTimer?.();
    }
  }

  async function* exchange<Req, Res>(
    method: RpcMethod<Req, Res>,
    requests: (ended: AbortSignal) => AsyncIterable<Req>,
    { signal }: Pick<CallOptions, 'signal'> = {},
  ): AsyncGenerator<Res, void, undefined> {
    using used = await acquireChannel(signal);
    const { client } = used;
    const { path, requestSerialize, responseDeserialize } = method;
    using bulk = await offerBulkStreamFor(path, signal);
    const running = client.makeBidiStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      bulk?.metadata ?? metadata,
    );
    using _ = cancelledBy(running, signal);
    const isDownload = bulkDirectionOf(path) === 'responses';
    const ended = new AbortController();
    let sendFailure: { reason: unknown } | undefined;
    async function send(): Promise<void> {
      const messages = requests(ended.signal);
      // If the bulk stream closes early, the status of the call has the reason.
      if (bulk && !isDownload && (await bulk.isAccepted))
        await writeBulkMessages(bulk.socket, messages, requestSerialize);
      else await sendAllRequests(running, messages, ended.signal);
    }
    send().catch((reason: unknown) => {
      sendFailure = { reason };
      running.cancel();
    });
    const responses =
      bulk && isDownload ? readBulkResponses(bulk, running, { decode: responseDeserialize, where }) : running;
    try {
      for await (const message of responses) yield message as Res;
    } catch (thrown) {
      // Report a failed send as the cause of the cancellation, unless the caller aborted.
      throw sendFailure && !signal?.aborted
        ? asCoveyError(sendFailure.reason)
        : toCallError(thrown, client, signal);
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

/** Cancels a call when the signal aborts or the result is disposed. */
function cancelledBy(
  running: Pick<ClientUnaryCall, 'cancel'> & NodeJS.EventEmitter,
  signal: AbortSignal | undefined,
): Disposable {
  // A cancelled call still emits its status as an error, which is no longer needed.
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

/**
 * Returns true if the channel connects or fails in time, and false if it times out or is closed.
 */
async function waitForConnectResult(client: GrpcChannel, until: () => number): Promise<boolean> {
  const channel = client.getChannel();
  for (;;) {
    // Asking a closed channel to connect would reopen it, and calls on it would then hang.
    if (channel.getConnectivityState(false) === SHUTDOWN) return false;
    const state = channel.getConnectivityState(true);
    if (state !== IDLE && state !== CONNECTING) return true;
    if (Date.now() >= until()) return false;
    await waitForStateChange(client, state, until());
  }
}

/**
 * Resolves to true if a connection attempt takes too long, and to false once the channel is closed.
 */
async function connectTimesOut(client: GrpcChannel): Promise<boolean> {
  for (let since = Date.now(); ;) {
    const state = client.getChannel().getConnectivityState(false);
    if (state === SHUTDOWN) return false;
    const until = state === CONNECTING ? since + client.connectTimeoutMs() : Number.POSITIVE_INFINITY;
    if (Date.now() >= until) return true;
    if (await waitForStateChange(client, state, until)) since = Date.now();
  }
}

/** Resolves to true when the state changes, and to false if it has not changed by `until`. */
function waitForStateChange(client: GrpcChannel, state: connectivityState, until: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  client.getChannel().watchConnectivityState(state, until, (error) => resolve(error === undefined));
  return promise;
}

interface UsedChannel extends Disposable {
  client: GrpcChannel;
}

interface UsedChannels {
  /** Marks a channel as used by a call that runs on it or waits for it to connect. */
  use(client: GrpcChannel): UsedChannel;
  /** Closes a channel after its last call has finished. */
  close(client: GrpcChannel): void;
  /**
   * Closes a channel immediately. Calls that wait for a connection fail, and connected calls
   * continue. Otherwise grpc-js would resend rejected calls for as long as the kernel tries to
   * connect. Those retries (`grpc.enable_retries`) must stay enabled, or a peer's restart would
   * fail calls.
   */
  closeNow(client: GrpcChannel): void;
}

/**
 * Defers closing a channel until its last call has finished, so that pings still detect a dead
 * connection. grpc-js lets calls continue on a closed channel, but drops them at the next ping,
 * which a closing connection cannot send (grpc-node#3068).
 */
function createUsedChannels(): UsedChannels {
  const calls = new Map<GrpcChannel, number>();
  const closing = new Set<GrpcChannel>();

  return {
    use: (client) => {
      calls.set(client, (calls.get(client) ?? 0) + 1);
      return {
        client,
        [Symbol.dispose]() {
          const remaining = (calls.get(client) ?? 1) - 1;
          if (remaining > 0) return void calls.set(client, remaining);
          calls.delete(client);
          if (closing.delete(client)) client.close();
        },
      };
    },
    close: (client) => {
      if (calls.has(client)) closing.add(client);
      else client.close();
    },
    closeNow: (client) => {
      closing.delete(client);
      client.close();
    },
  };
}
