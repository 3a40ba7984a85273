import type { Socket } from 'node:net';
import type { ForwardedContainer__Output as ForwardedContainer } from '../../generated/covey/v1/ForwardedContainer.ts';
import type { ForwardInput } from '../../generated/covey/v1/ForwardInput.ts';
import type { PortForwardTarget } from '../../generated/covey/v1/PortForwardTarget.ts';
import type { PeerConnection } from '../../rpc/connection.ts';
import { clusterMethods } from '../../rpc/proto.ts';

interface ForwardSocketOptions {
  connection: Pick<PeerConnection, 'exchange'>;
  target: PortForwardTarget;
  signal: AbortSignal;
  onConnected(container: ForwardedContainer): void;
}

/**
 * Relays a local connection, with backpressure, until both sides have closed. The socket must allow
 * half-open connections. A reset by the local client is not an error.
 * @throws CoveyError the peer's error, after resetting the local connection
 */
export async function forwardSocket(socket: Socket, options: ForwardSocketOptions): Promise<void> {
  const { connection, target, onConnected } = options;
  const clientFailure = new AbortController();
  socket.on('error', (error) => clientFailure.abort(error));
  const signal = AbortSignal.any([options.signal, clientFailure.signal]);
  const destroy = () => void socket.destroy();
  signal.addEventListener('abort', destroy, { once: true });

  async function* inputs(): AsyncGenerator<ForwardInput, void> {
    yield { start: target };
    for await (const data of socket.iterator({ destroyOnReturn: false })) yield { data };
  }

  try {
    for await (const output of connection.exchange(clusterMethods.ForwardConnection, inputs, { signal })) {
      const { connected, data, end } = output;
      if (connected) onConnected(connected);
      if (data) await new Promise((resolve) => socket.write(data, resolve));
      if (end) socket.end();
    }
    socket.destroySoon();
  } catch (thrown) {
    if (signal.aborted) return;
    // A normal close would make a truncated response look complete.
    socket.resetAndDestroy();
    throw thrown;
  } finally {
    signal.removeEventListener('abort', destroy);
  }
}
