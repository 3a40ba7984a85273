import { EventEmitter, once } from 'node:events';
import type { Socket } from 'node:net';
import { Server, ServerCredentials, type UntypedServiceImplementation } from '@grpc/grpc-js';
import { ReflectionService } from '@grpc/reflection';
import { HealthImplementation } from 'grpc-health-check';
import { ROLES } from '../access/people.ts';
import { CoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import { adaptStream, adaptUnary, type CallEnvironment } from './adapt.ts';
import { createWaitingBulkStreams, type WaitingBulkStreams } from './bulk/server.ts';
import { bulkDirectionOf } from './bulk/wire.ts';
import { reflectionDefinition } from './descriptors.ts';
import { PING_TIMEOUT_MS } from './dial.ts';
import { type GateLimits, installAuthGate } from './gate.ts';
import type { Admission, Caller, RpcHandlers, WatchCall } from './handler.ts';
import { createThrottledWarn, listenOnPeerPort, type RawProtocol } from './listener.ts';
import { clusterMethods, peerMethods } from './proto.ts';
import type { TlsMaterial } from './tls.ts';

export interface RpcServer {
  port: number;
  /** Sets the `grpc.health.v1` status of the peer and all services. It is initially not serving. */
  setServing(serving: boolean): void;
  isServing(): boolean;
  /**
   * Lets running calls finish for `graceMs`, then aborts their signals and closes the connections.
   */
  stop(graceMs?: number): Promise<void>;
}

const services: Record<
  keyof RpcHandlers,
  { roles: readonly Caller['role'][]; methods: typeof clusterMethods | typeof peerMethods }
> = {
  // src/access decides which of these roles may make which call.
  Cluster: { roles: ['peer', ...ROLES], methods: clusterMethods },
  Peer: { roles: ['peer'], methods: peerMethods },
};

const DEFAULT_GRACE_MS = 10_000;
// How long an aborted handler has to undo its work and report the error.
const ABORT_GRACE_MS = 2_000;

/**
 * Serves covey's services, `grpc.health.v1` and reflection on one port. Without `tls` it is
 * plaintext, and listens only on loopback unless `insecure` is set.
 * @throws CoveyError `failed` if the port cannot be bound
 */
export async function serveRpc(
  options: Admission & {
    config: { listen: { host?: string | undefined; port: number }; insecure: boolean };
    tls: TlsMaterial | undefined;
    handlers: RpcHandlers;
    logger: Logger;
    protocols?: Record<string, RawProtocol>;
    onBrowser?: Parameters<typeof listenOnPeerPort>[0]['onBrowser'];
    /**
     * Returns whether git servers send webhooks to `onBrowser`. If so, clients without a
     * certificate pass the TLS handshake, as they do while tokens exist.
     */
    acceptsWebhooks?: () => boolean;
    watchCall?: WatchCall;
    limits?: Partial<GateLimits>;
  },
): Promise<RpcServer> {
  const { config, tls, handlers, logger, protocols = {}, watchCall = () => () => undefined } = options;
  const plaintext = tls === undefined;
  const warn = createThrottledWarn(logger);
  const stopping = new AbortController();
  const server = new Server({
    // A caller that vanishes without closing is noticed within 65 s, and its calls are cancelled.
    // The calls of one that is only paused continue.
    'grpc.keepalive_time_ms': 20_000,
    'grpc.keepalive_timeout_ms': PING_TIMEOUT_MS,
  });
  const onFailure: CallEnvironment['onFailure'] = (path, caller, error) => {
    const level = error.code === 'internal' ? 'error' : 'info';
    logger[level]({ err: error, code: error.code, call: path, caller: caller?.name }, 'A gRPC call failed');
  };
  const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
  const admittedCallOf = installAuthGate(server, { ...options, plaintext, warn });
  const bulkStreams = createWaitingBulkStreams();
  for (const name of ['Cluster', 'Peer'] as const) {
    const { roles, methods } = services[name];
    const environment: CallEnvironment = {
      roles,
      stopping: stopping.signal,
      admittedCallOf,
      onFailure,
      watchCall,
    };
    server.addService(methods, adaptAll(handlers[name], methods, environment, bulkStreams));
  }
  const healthNames = ['', 'covey.v1.Cluster', 'covey.v1.Peer'];
  const health = new HealthImplementation();
  let isServing = false;
  const setServing = (serving: boolean) => {
    isServing = serving;
    for (const name of healthNames) health.setStatus(name, serving ? 'SERVING' : 'NOT_SERVING');
  };
  setServing(false);
  health.addToServer(server);
  new ReflectionService(reflectionDefinition()).addToServer(server);

  const host = tls === undefined && !config.insecure ? '127.0.0.1' : config.listen.host;
  if (tls === undefined && config.insecure) {
    logger.warn(
      'INSECURE: gRPC is plaintext on every address. Anyone who can reach the port controls the cluster.',
    );
  } else if (tls === undefined) {
    logger.warn('gRPC is plaintext and listens on loopback only, so other nodes cannot connect to this node');
  }
  const { port } = config.listen;
  const sockets = new Set<Socket>();
  const emptied = new EventEmitter();
  const onGrpc = (socket: Socket) => {
    sockets.add(socket);
    socket.once('close', () => {
      sockets.delete(socket);
      if (sockets.size === 0) emptied.emit('empty');
    });
    injector.injectConnection(socket);
  };
  const { acceptsWebhooks = () => false, onBrowser } = options;
  const acceptsTokens = () => options.acceptsTokens?.() === true || acceptsWebhooks();
  const listener = await listenOnPeerPort({
    host,
    port,
    tls,
    logger,
    warn,
    onGrpc,
    onBrowser,
    onBulkStream: bulkStreams.add,
    protocols,
    acceptsTokens,
  });

  /** Resolves to true once all connections are closed, or to false after the timeout. */
  async function allClosedWithin(milliseconds: number): Promise<boolean> {
    if (sockets.size === 0) return true;
    const limit = AbortSignal.timeout(milliseconds);
    return await once(emptied, 'empty', { signal: limit }).then(
      () => true,
      () => false,
    );
  }

  async function stop(graceMs = DEFAULT_GRACE_MS): Promise<void> {
    setServing(false);
    listener.close();
    bulkStreams.closeAll();
    // The callback is ignored because it fires too early: the HTTP/2 server of Node.js closes its
    // own sessions, and grpc-js treats them as finished. Wait for the sockets instead, which close
    // after their last call has finished and all data is sent.
    server.tryShutdown(() => undefined);
    if (await allClosedWithin(graceMs)) return;
    stopping.abort(new CoveyError('unavailable', 'The peer is stopping.', { hint: 'Try another peer.' }));
    if (await allClosedWithin(ABORT_GRACE_MS)) return;
    logger.warn('Aborting the gRPC calls that did not finish before the shutdown timeout');
    server.forceShutdown();
    for (const socket of sockets) socket.destroy();
  }

  return { port: listener.port, setServing, isServing: () => isServing, stop };
}

type AnyHandler = Parameters<typeof adaptUnary<unknown, unknown>>[0] & Parameters<typeof adaptStream>[0];

function adaptAll(
  handlers: RpcHandlers[keyof RpcHandlers],
  methods: typeof clusterMethods | typeof peerMethods,
  environment: CallEnvironment,
  bulkStreams: WaitingBulkStreams,
): UntypedServiceImplementation {
  return Object.fromEntries(
    Object.entries(methods).map(([name, method]) => {
      const { path, requestStream, responseStream } = method;
      const handler = (handlers as unknown as Record<string, AnyHandler>)[name];
      if (handler === undefined) throw new CoveyError('internal', `No handler is registered for ${path}.`);
      const direction = bulkDirectionOf(path);
      if (direction) return [name, adaptStream(handler, environment, { bulkStreams, direction, method })];
      const adapt = requestStream || responseStream ? adaptStream : adaptUnary<unknown, unknown>;
      return [name, adapt(handler, environment)];
    }),
  );
}
