import { CoveyError } from '../src/lib/errors.ts';
import { execIn, mustExec } from './containers.ts';
import { until } from './run.ts';
import { names } from './settings.ts';

const COMPOSE_COMMAND = [
  'docker',
  'compose',
  '--project-directory',
  '/opt/covey',
  '-f',
  '/opt/covey/docker-compose.yml',
];
const READY_TIMEOUT_MS = 90_000;

/**
 * Starts the node's services on a machine, and recreates those whose image or definition changed.
 */
export async function composeUp(node: string, signal?: AbortSignal): Promise<void> {
  const options = signal && { signal };
  await mustExec(
    names.machine(node),
    [...COMPOSE_COMMAND, 'up', '--detach', '--quiet-pull', '--remove-orphans'],
    options,
  );
}

/** Returns a description of the problem, or undefined if the service is ready. */
type Probe = (node: string) => Promise<string | undefined>;

/** Returns a probe that passes if the node sees a Consul leader and all of `nodes` as alive. */
function consulProbe(nodes: readonly string[]): Probe {
  return async (node) => {
    const argv = ['consul-api', 'health/state/passing'];
    const { stdout, stderr, exitCode } = await execIn(names.machine(node), argv);
    if (exitCode !== 0) return stderr.trim();
    if (!stdout.startsWith('[')) return stdout.trim().split('\n')[0] ?? 'no leader';
    const alive = new Set(
      (JSON.parse(stdout) as { Node: string; CheckID: string }[])
        .filter(({ CheckID }) => CheckID === 'serfHealth')
        .map(({ Node }) => Node),
    );
    const absent = nodes.filter((name) => !alive.has(name));
    return absent.length === 0 ? undefined : `not alive: ${absent.join(', ')}`;
  };
}

function httpProbe(...argv: string[]): Probe {
  return async (node) => {
    const curl = ['curl', '-sS', '--max-time', '3', '-o', '/dev/null', '-w', '%{http_code}', ...argv];
    const { stdout, stderr } = await execIn(names.machine(node), curl);
    return stdout.trim() === '000' ? stderr.trim() : undefined;
  };
}

const peer: Probe = async (node) => {
  const { stdout, stderr, exitCode } = await execIn(names.machine(node), [
    'docker',
    'exec',
    'covey-peer',
    // The lab also starts old releases, and those before 0.4.0 have no `covey debug`.
    'sh',
    '-c',
    'covey debug health || covey health',
  ]);
  return exitCode === 0 ? undefined : `${stdout}${stderr}`.trim().split('\n').slice(-3).join(' ');
};

/** Returns the readiness probe of each service of a node. */
export function probes(nodes: readonly string[]): Record<string, Probe> {
  return {
    consul: consulProbe(nodes),
    haproxy: httpProbe('http://127.0.0.1/'),
    caddy: httpProbe('--unix-socket', '/run/covey/caddy-admin.sock', '-H', 'Host:', 'http://caddy/config/'),
    peer,
  };
}

/**
 * Waits until a node's service passes its probe. Throws `timeout` with the last probe result and
 * the end of the service's log.
 */
export async function waitFor(
  node: string,
  service: string,
  probe: Probe,
  signal?: AbortSignal,
): Promise<void> {
  let problem: string | undefined;
  const poll = async (): Promise<true | undefined> => {
    problem = await probe(node);
    return problem === undefined ? true : undefined;
  };
  try {
    await until(poll, {
      timeout: READY_TIMEOUT_MS,
      every: 300,
      describe: () => '',
      ...(signal && { signal }),
    });
  } catch (error) {
    if (!(error instanceof CoveyError) || error.code !== 'timeout') throw error;
    const log = await execIn(names.machine(node), ['docker', 'logs', '--tail', '15', `covey-${service}`]);
    throw new CoveyError(
      'timeout',
      `Service ${service} on ${node} did not become ready: ${problem}\n${log.stdout}${log.stderr}`.trim(),
    );
  }
}
