import type { Container, Engine } from '../../../docker/engine.ts';
import type { ExecSession } from '../../../docker/exec.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { TemporaryContainers } from '../one-off/temporary-containers.ts';
import { type ContainerConnection, connectionLostError, notListeningError } from './connection.ts';
import type { ForwardTarget } from './target.ts';

/** Each connection needs a container with about 15 MB of memory. */
const MAX_SIDECARS_PER_APP = 32;

const EXIT_NOT_CONNECTED = 3;

/**
 * Relays standard input and output to the port in its argument. The first byte of the output
 * reports that it has connected. Docker cannot close only the output, so it exits when the server
 * is done.
 */
const RELAY_SCRIPT = `
const socket = require('node:net').connect({ host: 'localhost', port: Number(process.argv[1]), noDelay: true });
const exitAfterOutput = (status) => process.stdout.write('', () => process.exit(status));
let failureStatus = ${EXIT_NOT_CONNECTED};
socket.on('connect', () => {
  failureStatus = 1;
  process.stdout.write('+');
  process.stdin.pipe(socket).pipe(process.stdout, { end: false });
});
socket.on('end', () => exitAfterOutput(0));
socket.on('error', () => exitAfterOutput(failureStatus));
process.on('SIGTERM', () => process.exit(1));
`;

export type ConnectThroughSidecar = (
  container: Container,
  target: ForwardTarget,
  signal: AbortSignal,
) => Promise<ContainerConnection>;

/**
 * Returns a function that connects to a container's loopback. The peer cannot enter the network
 * namespaces of other containers, so it starts a relay that shares the namespace.
 * Errors: `refused` if nothing listens, or if the app has too many such connections.
 */
export function createSidecarConnector(deps: {
  engine: Pick<Engine, 'createNetworkSidecar' | 'startAttached'>;
  temporary: Pick<TemporaryContainers, 'reserve'>;
  /** Returns a local image that has `node`. */
  relayImage(signal: AbortSignal): Promise<string>;
}): ConnectThroughSidecar {
  const { engine, temporary, relayImage } = deps;
  const openTargets = new Set<ForwardTarget>();

  function assertBelowLimit({ app, service, port }: ForwardTarget): void {
    if ([...openTargets].filter((each) => each.app === app).length < MAX_SIDECARS_PER_APP) return;
    throw new CoveyError(
      'refused',
      `${app} already has ${MAX_SIDECARS_PER_APP} connections to ports that are only reachable inside a container.`,
      { hint: `Close some connections, or make service ${service} listen on 0.0.0.0:${port}.` },
    );
  }

  return async ({ id }, target, callSignal) => {
    assertBelowLimit(target);
    await using cleanup = new AsyncDisposableStack();
    openTargets.add(target);
    cleanup.defer(() => void openTargets.delete(target));
    const sidecar = temporary.reserve('covey-port-forward', callSignal);
    cleanup.defer(() => sidecar.remove());
    const { name, labels, signal } = sidecar;
    const session = await sidecar.start(async () => {
      await engine.createNetworkSidecar({
        name,
        target: id,
        image: await relayImage(signal),
        argv: ['node', '--eval', RELAY_SCRIPT, `${target.port}`],
        labels,
      });
      return engine.startAttached(name, { signal, tty: false });
    });
    const relayed = relayOutput(session, target);
    const { value: first = Buffer.alloc(0) } = await relayed.next();
    async function* output(): AsyncGenerator<Buffer, void> {
      if (first.length > 1) yield first.subarray(1);
      yield* relayed;
    }
    const owned = cleanup.move();
    return {
      output: output(),
      write: session.write,
      endInput: session.endInput,
      closed: Promise.resolve(),
      [Symbol.asyncDispose]: () => owned.disposeAsync(),
    };
  };
}

/** Yields the relay's standard output, and throws if the relay has failed. */
async function* relayOutput(session: ExecSession, target: ForwardTarget): AsyncGenerator<Buffer, undefined> {
  for await (const { stream, data } of session.output) if (stream === 'stdout') yield data;
  const status = await session.exitCode();
  if (status === EXIT_NOT_CONNECTED) throw notListeningError(target);
  if (status !== 0) throw connectionLostError(target, `its relay exited with status ${status}`);
}
