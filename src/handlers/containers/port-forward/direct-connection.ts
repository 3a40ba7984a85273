import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { Container, Engine } from '../../../docker/engine.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { type ContainerConnection, connectionLostError, notListeningError } from './connection.ts';
import type { ForwardTarget } from './target.ts';

/** A container on the same machine responds at once, unless a firewall drops the packets. */
const CONNECT_TIMEOUT_MS = 2_000;

const KEEPALIVE_DELAY_MS = 30_000;

/**
 * Connects from the node's network, which the peer shares. Returns undefined if the port is not
 * reachable from there, for example because the program listens only on the container's loopback.
 * @throws CoveyError `refused` if a container with the host network does not listen
 */
export async function connectDirectly(
  engine: Pick<Engine, 'gateway' | 'container'>,
  container: Container,
  target: ForwardTarget,
  signal: AbortSignal,
): Promise<ContainerConnection | undefined> {
  const { port } = target;
  if (container.hostNetwork) {
    const socket = await tryConnect({ host: 'localhost', port }, signal);
    if (socket === undefined) throw notListeningError(target);
    return toContainerConnection(socket, target, signal);
  }
  const [network, host] = Object.entries(container.networks)[0] ?? [];
  if (network === undefined || host === undefined) return undefined;
  // Binding fails unless the node is on that network. Otherwise the address may be another machine.
  const localAddress = await engine.gateway(network, { signal });
  const socket = localAddress ? await tryConnect({ host, port, localAddress }, signal) : undefined;
  if (socket === undefined) return undefined;
  await using untilVerified = new AsyncDisposableStack();
  const connection = untilVerified.use(toContainerConnection(socket, target, signal));
  // Docker gives the address of a stopped container to the next one, which may be another app's.
  const current = await engine.container(container.name, { signal });
  if (current?.networks[network] !== host || current.startedAt.getTime() !== container.startedAt.getTime())
    throw connectionLostError(target, 'the container has stopped');
  untilVerified.move();
  return connection;
}

/**
 * Returns undefined if the connection fails. The caller has another way, which reports the cause.
 */
async function tryConnect(
  address: { host: string; port: number; localAddress?: string },
  signal: AbortSignal,
): Promise<Socket | undefined> {
  const socket = connect({
    ...address,
    allowHalfOpen: true,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: KEEPALIVE_DELAY_MS,
  });
  // The reader receives the error. An error without any listener would crash the peer.
  socket.on('error', () => undefined);
  try {
    await once(socket, 'connect', {
      signal: AbortSignal.any([signal, AbortSignal.timeout(CONNECT_TIMEOUT_MS)]),
    });
    return socket;
  } catch {
    socket.destroy();
    signal.throwIfAborted();
    return undefined;
  }
}

function toContainerConnection(
  socket: Socket,
  target: ForwardTarget,
  signal: AbortSignal,
): ContainerConnection {
  const destroy = () => void socket.destroy();
  signal.addEventListener('abort', destroy, { once: true });
  async function* output(): AsyncGenerator<Buffer, void> {
    try {
      yield* socket.iterator({ destroyOnReturn: false });
    } catch (thrown) {
      signal.throwIfAborted();
      throw connectionLostError(
        target,
        (thrown as NodeJS.ErrnoException).code ?? asCoveyError(thrown).message,
      );
    }
  }
  return {
    output: output(),
    write: (bytes) => new Promise((resolve) => socket.write(bytes, () => resolve())),
    endInput: () => void socket.end(),
    closed: new Promise((resolve) => socket.once('close', () => resolve())),
    async [Symbol.asyncDispose]() {
      signal.removeEventListener('abort', destroy);
      destroy();
    },
  };
}
