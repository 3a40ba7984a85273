import { once } from 'node:events';
import { type AddressInfo, createServer, isIP, isIPv6, type Server, type Socket } from 'node:net';
import { Command } from 'commander';
import type { ForwardedContainer__Output as ForwardedContainer } from '../../generated/covey/v1/ForwardedContainer.ts';
import type { ForwardInput } from '../../generated/covey/v1/ForwardInput.ts';
import type { PortForwardTarget } from '../../generated/covey/v1/PortForwardTarget.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { PeerConnection } from '../../rpc/connection.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { resolveAppName } from '../names/resolve.ts';
import { APP_HELP } from '../options.ts';
import { print, printAdvice, printJson, sanitizeLine, writeError } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';

const help = `
The port does not have to be published. Only TCP is forwarded. After a move, new
connections reach the new master. Press Ctrl-C to stop.

Examples:
  covey port-forward shop db:5432
  covey port-forward shop 15432:db:5432`;

export function portForwardCommand(): Command {
  return new Command('port-forward')
    .description('open a local port that leads to a port of a service')
    .argument('<app>', APP_HELP)
    .argument(
      '<service:port>',
      'service and its port; prefix LOCAL: for another local port, or 0: for a free one',
    )
    .option('--address <ip>', 'listen on this local address', '127.0.0.1')
    .addHelpText('after', help)
    .action(async (typed: string, text: string, { address }: { address: string }, command: Command) => {
      const spec = parseForwardSpec(text);
      if (isIP(address) === 0) {
        throw new CoveyError('invalid', `${JSON.stringify(address)} is not a valid IP address.`, {
          hint: 'Use an address such as 127.0.0.1, ::1 or 0.0.0.0.',
        });
      }
      await withPeer(command, async (session) => {
        const app = await resolveAppName(typed, session);
        await forwardPort(session, { app, service: spec.service, port: spec.port }, { address, spec });
      });
    });
}

/** Forwards connections until the user interrupts the command, or the peer closes the session. */
async function forwardPort(
  session: CliSession,
  target: Required<PortForwardTarget>,
  local: { address: string; spec: ForwardSpec },
): Promise<void> {
  const { connection, json } = session;
  const finished = new AbortController();
  const signal = AbortSignal.any([session.signal, finished.signal]);
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    void serveConnection({ ...session, signal }, target, socket);
  });
  await listen(server, local.address, local.spec);
  server.on('error', (error) => finished.abort(asCoveyError(error)));
  const { address, port: localPort } = server.address() as AddressInfo;
  try {
    for await (const found of connection.stream(clusterMethods.PortForward, target, {
      signal,
      idle: 'never',
    })) {
      const endpoint = formatEndpoint(address, localPort);
      const { service, port } = target;
      if (json) printJson({ listening: { address, localPort, ...target, ...found } });
      else print(`Forwarding ${endpoint} to ${service}:${port} on ${found.node}. Press Ctrl-C to stop.`);
      if (!json && address !== '::1' && !address.startsWith('127.'))
        writeError(
          `warning: Everyone who can reach ${endpoint} can connect to the service without a login.\n`,
        );
    }
  } catch (thrown) {
    // Ctrl-C is the normal way to stop.
    if (!session.signal.aborted) throw thrown;
  } finally {
    server.close();
    finished.abort();
  }
}

/** Relays one connection. A failure is printed, and does not affect the other connections. */
async function serveConnection(
  session: CliSession,
  target: PortForwardTarget,
  socket: Socket,
): Promise<void> {
  const { connection, signal, json, verbose, shorten } = session;
  const client = formatEndpoint(socket.remoteAddress ?? '', socket.remotePort ?? 0);
  const onConnected = ({ node, container }: { node: string; container: string }) => {
    if (json) printJson({ connected: { client, node, container } });
    else if (verbose) print(`Connected ${client} to ${container} on ${node}.`);
  };
  try {
    await forwardSocket(socket, { connection, target, signal, onConnected });
  } catch (thrown) {
    const { code, message, hint = '' } = asCoveyError(thrown);
    if (json) printJson({ failed: { client, code, message, hint } });
    else printAdvice(`covey: ${sanitizeLine(await shorten(`${message} ${hint}`.trim()))}`);
  }
}

async function listen(
  server: Server,
  address: string,
  { localPort, service, port }: ForwardSpec,
): Promise<void> {
  try {
    await once(server.listen(localPort, address), 'listening');
  } catch (cause) {
    const failure = `Cannot listen on ${formatEndpoint(address, localPort)}`;
    const hint = `Choose another local port with \`LOCAL:${service}:${port}\`, or a free one with \`0:${service}:${port}\`.`;
    const { code, message } = cause as NodeJS.ErrnoException;
    if (code === 'EADDRINUSE')
      throw new CoveyError('conflict', `${failure}: the port is already in use.`, { cause, hint });
    if (code === 'EACCES')
      throw new CoveyError('invalid', `${failure}: only root may use this port.`, { cause, hint });
    const reason = code === 'EADDRNOTAVAIL' ? 'this machine does not have that address' : message;
    throw new CoveyError('invalid', `${failure}: ${reason}.`, { cause, hint: 'Choose another `--address`.' });
  }
}

const formatEndpoint = (address: string, port: number): string =>
  isIPv6(address) ? `[${address}]:${port}` : `${address}:${port}`;

const MAX_PORT = 65_535;

interface ForwardSpec {
  /** 0 selects a free port. */
  localPort: number;
  service: string;
  port: number;
}

/**
 * Parses `[LOCAL:]SERVICE:PORT`. The local port defaults to the container's.
 * @throws CoveyError `invalid`
 */
export function parseForwardSpec(text: string): ForwardSpec {
  const [, local, service, remote] = /^(?:(\d+):)?([A-Za-z0-9._-]+):(\d+)$/.exec(text) ?? [];
  if (service === undefined) {
    throw new CoveyError('invalid', `${JSON.stringify(text)} is not a valid service and port.`, {
      hint: 'Use SERVICE:PORT, such as db:5432, or LOCAL_PORT:SERVICE:PORT. `--address` sets the local address.',
    });
  }
  const port = Number(remote);
  const localPort = Number(local ?? remote);
  if (port >= 1 && port <= MAX_PORT && localPort <= MAX_PORT) return { localPort, service, port };
  throw new CoveyError('invalid', `${text} contains an invalid port.`, {
    hint: `Use ports from 1 to ${MAX_PORT}. The local port 0 selects a free port.`,
  });
}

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
