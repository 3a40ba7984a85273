// Queries and commands for the programs in running containers. All of them tolerate any image.
import { parseListeners } from '../../../docker/connections.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import { asCoveyError } from '../../../lib/errors.ts';

type ExecEngine = Pick<Engine, 'exec'>;

/** Returns the output of a command, or undefined if it fails or the image does not have it. */
export async function outputOf(
  engine: ExecEngine,
  { id }: Container,
  argv: readonly string[],
  signal: AbortSignal,
  variables: string[] = [],
): Promise<string | undefined> {
  try {
    const { exitCode, stdout } = await engine.exec(id, argv, { signal, process: { Env: variables } });
    return exitCode === 0 ? stdout : undefined;
  } catch (thrown) {
    if (['unavailable', 'cancelled'].includes(asCoveyError(thrown).code)) throw thrown;
    return undefined; // The container has just exited, or cannot start the command.
  }
}

/** Matches the kernel's spelling of the addresses 127.0.0.0/8 and ::1. Docker's DNS listens on one. */
const LOOPBACK_ADDRESS = /^([0-9A-F]{6}7F|0{24}01000000)$/;

/** Matches a listening socket in `/proc/net/unix`, and captures its path. */
const UNIX_LISTENER = /^\S+ \S+ \S+ 00010000 \S+ \S+ +\d+ (\/.*)$/gm;

/** Returns false only if none of the containers listens on a port, or on a socket in a mount. */
export async function mayAcceptConnections(
  engine: ExecEngine,
  containers: readonly Container[],
  signal: AbortSignal,
): Promise<boolean> {
  // The IPv6 file is missing if the kernel has no IPv6.
  const script = 'cat /proc/net/tcp /proc/net/unix && { cat /proc/net/tcp6 || true; }';
  for (const container of containers.filter(({ state }) => state === 'running')) {
    const tables = await outputOf(engine, container, ['sh', '-c', script], signal);
    if (tables === undefined) return true;
    const isShared = (path = '') => container.mounts.some(({ target }) => path.startsWith(`${target}/`));
    if (parseListeners(tables).some(({ address }) => !LOOPBACK_ADDRESS.test(address))) return true;
    if ([...tables.matchAll(UNIX_LISTENER)].some(([, path]) => isShared(path))) return true;
  }
  return false;
}
