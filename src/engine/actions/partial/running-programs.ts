// Queries and commands for the programs in running containers. All of them tolerate any image.
import { parseListeners } from '../../../docker/connections.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import type { ActionOptions } from '../action.ts';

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

const NGINX_PROGRAMS = ['nginx', 'nginx-debug', 'openresty'];

/** Whether the container runs nginx, which resolves its upstreams only when it loads its configuration. */
export const cachesAddresses = ({ program = '' }: Container): boolean => NGINX_PROGRAMS.includes(program);

/**
 * Reloads nginx, and waits up to 2 s until its old workers accept no more connections. They would send
 * requests to an address that no container has, and those would hang for a minute.
 */
const RELOAD_NGINX_SCRIPT = `
old=$(grep -ls '^nginx: worker' /proc/[0-9]*/cmdline)
"$0" -s reload || exit
tries=0
for worker in $old; do
  while grep -qs '^nginx: worker' $worker && ! grep -qs 'shutting down' $worker && [ $((tries += 1)) -le 100 ]
  do sleep 0.02; done
done; true`;

/** Makes the containers that cache addresses resolve them again, without closing a connection. */
export async function refreshAddresses(
  engine: ExecEngine,
  containers: readonly Container[],
  { signal, report }: Pick<ActionOptions, 'signal' | 'report'>,
): Promise<void> {
  for (const container of containers.filter((each) => each.state === 'running' && cachesAddresses(each))) {
    const { program = '' } = container;
    const output =
      (await outputOf(engine, container, ['sh', '-c', RELOAD_NGINX_SCRIPT, program], signal)) ??
      (await outputOf(engine, container, [program, '-s', 'reload'], signal)); // The image may have no shell.
    // The address is often the same, and the `health` step notices if it is not.
    report(`${output === undefined ? 'cannot reload' : 'reloaded'} nginx in ${container.name}`);
  }
}
