import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { load } from 'js-yaml';
import { ensureDocker } from '../../lab/host/engine.ts';
import { ensureImages } from '../../lab/host/images.ts';
import { run, until } from '../../lab/run.ts';
import { images } from '../../lab/settings.ts';
import { createDockerEngine } from '../../src/docker/engine.ts';
import { createHaproxyCommand } from '../../src/proxy/haproxy/runtime.ts';

const ROOT = join(import.meta.dirname, '../..');

export type ProxyName = 'haproxy' | 'caddy';

/** HAProxy and Caddy, started as in `docker-compose.yml` but on a Docker network. */
export interface ProxyContainers {
  names: Record<ProxyName, string>;
  /** Waits until the proxy responds. */
  ready(which: ProxyName): Promise<void>;
  remove(): Promise<void>;
}

/** The parts of `docker-compose.yml` that are used here. */
interface Compose {
  services: Record<
    ProxyName,
    {
      entrypoint: string[];
      command: string[];
      stop_signal?: string;
      stop_grace_period: string;
      extra_hosts?: string[];
      environment?: Record<string, string>;
    }
  >;
}

/** Directories as seen from inside the containers. */
export interface ProxyDirectories {
  run: string;
  haproxy: string;
  srv: string;
}

/** The directories that `docker-compose.yml` uses. */
export const composeDirectories: ProxyDirectories = {
  run: '/run/covey',
  haproxy: '/var/lib/covey/haproxy',
  srv: '/srv',
};

/** A test file starts many proxies, and each check of the images runs a dozen commands. */
let imagesReady: Promise<unknown> | undefined;

/**
 * Starts both proxies with the configuration of a new node. They mount the subdirectories `run`,
 * `haproxy`, `srv`, `acme`, `config` and `data` of `directory`.
 * @param options.more additional `docker run` arguments for each proxy
 */
export async function startProxyContainers({
  directory,
  inside,
  prefix,
  suffix,
  more = {},
}: {
  directory: string;
  inside: ProxyDirectories;
  prefix: string;
  suffix: string;
  more?: Partial<Record<ProxyName, readonly string[]>>;
}): Promise<ProxyContainers> {
  const log = (line: string) => process.stderr.write(`${line}\n`);
  imagesReady ??= ensureDocker(log).then(() => ensureImages(log));
  await imagesReady;
  const hostPath = (name: string) => join(directory, name);
  const copyNodeFile = async (name: string, to: string) => {
    const text = await readFile(join(ROOT, 'node', name), 'utf8');
    await writeFile(hostPath(to), text.replaceAll(composeDirectories.run, inside.run));
  };
  for (const name of ['run', 'haproxy', 'srv', 'acme', 'config', 'data'])
    await mkdir(hostPath(name), { recursive: true });
  await copyNodeFile('haproxy.cfg', 'haproxy/haproxy.cfg');
  await copyNodeFile('Caddyfile', 'Caddyfile');
  await copyNodeFile('maintenance.html', 'srv/index.html');
  await writeFile(hostPath('haproxy/domains.map'), '');

  const names = { haproxy: `${prefix}-haproxy-${suffix}`, caddy: `${prefix}-caddy-${suffix}` };
  const user = ['--user', `${process.getuid?.()}:${process.getgid?.()}`];
  const mount = (from: string, to: string) => ['--volume', `${hostPath(from)}:${to}`];
  const container = (name: string, ...rest: string[]) =>
    run(['docker', 'run', '--detach', '--name', name, ...user, ...mount('run', inside.run), ...rest]);
  const services = load(await readFile(join(ROOT, 'docker-compose.yml'), 'utf8')) as Compose;
  /** Returns the `docker run` flags that make the proxy stop as it does on a node. */
  const stopFlags = (which: ProxyName) => {
    const { stop_signal: signal, stop_grace_period: grace } = services.services[which];
    return [
      '--stop-timeout',
      String(Number.parseInt(grace, 10)),
      ...(signal ? ['--stop-signal', signal] : []),
    ];
  };
  const environmentFlags = (which: ProxyName) =>
    Object.entries(services.services[which].environment ?? {}).map(
      ([name, value]) => `--env=${name}=${value}`,
    );
  /** Returns the `docker run` arguments for the image and command that a node uses. */
  const commandArgs = (which: ProxyName) => {
    const { entrypoint, command, extra_hosts: hosts = [] } = services.services[which];
    const [program = '', ...rest] = [...entrypoint, ...command].map((word) =>
      word
        .replaceAll('$$', '$')
        .replaceAll(composeDirectories.run, inside.run)
        .replaceAll(composeDirectories.haproxy, inside.haproxy),
    );
    return [...hosts.map((host) => `--add-host=${host}`), '--entrypoint', program, images[which], ...rest];
  };
  const remove = async () => {
    const engine = createDockerEngine();
    for (const name of Object.values(names)) await engine.removeContainer(name, { force: true });
  };
  const probes: Record<ProxyName, () => Promise<true>> = {
    haproxy: async () => {
      await createHaproxyCommand(hostPath('run/haproxy.sock'))('show info', new AbortController().signal);
      return probeSocket(hostPath('run/haproxy-master.sock'));
    },
    caddy: () => probeCaddyAdmin(hostPath('run/caddy-admin.sock')),
  };
  const ready = async (which: ProxyName): Promise<void> => {
    const probe = () => probes[which]().catch(() => undefined); // the proxy is not listening yet
    await until(probe, {
      timeout: 30_000,
      every: 50,
      describe: () => `${names[which]} does not answer; its log says why`,
    });
  };

  const started = await Promise.allSettled([
    container(
      names.haproxy,
      ...mount('haproxy', `${inside.haproxy}:ro`),
      ...[...stopFlags('haproxy'), ...environmentFlags('haproxy'), ...(more.haproxy ?? [])],
      ...commandArgs('haproxy'),
    ),
    container(
      names.caddy,
      ...[...mount('config', '/config'), ...mount('data', '/data'), ...mount('srv', `${inside.srv}:ro`)],
      ...[...mount('Caddyfile', '/etc/covey/Caddyfile:ro'), ...mount('acme', '/etc/covey/acme:ro')],
      ...[...stopFlags('caddy'), ...environmentFlags('caddy'), ...(more.caddy ?? [])],
      ...commandArgs('caddy'),
    ),
  ]);
  try {
    for (const each of started) if (each.status === 'rejected') throw each.reason;
    await Promise.all([ready('haproxy'), ready('caddy')]);
  } catch (error) {
    await remove();
    throw error;
  }
  return { names, ready, remove };
}

/** Resolves if the socket accepts a connection. */
function probeSocket(socketPath: string): Promise<true> {
  return new Promise((resolve, reject) => {
    const socket = connect(socketPath, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', reject);
  });
}

/** Resolves if Caddy's admin API responds with status 200. */
function probeCaddyAdmin(socketPath: string): Promise<true> {
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(20_000);
    const outgoing = request(
      { socketPath, path: '/config/', headers: { host: '' }, agent: false, signal },
      (response) => {
        response.resume();
        response.on('error', reject);
        response.on('end', () =>
          response.statusCode === 200
            ? resolve(true)
            : reject(new Error(`Caddy answers with ${response.statusCode}`)),
        );
      },
    );
    outgoing.on('error', reject);
    outgoing.end();
  });
}
