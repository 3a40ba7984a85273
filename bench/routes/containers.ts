import { randomBytes } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run } from '../../lab/run.ts';
import { images } from '../../lab/settings.ts';
import { createDockerEngine } from '../../src/docker/engine.ts';
import { createCaddy } from '../../src/proxy/caddy/caddy.ts';
import { createHaproxy } from '../../src/proxy/haproxy/haproxy.ts';
import { createHaproxyCommand } from '../../src/proxy/haproxy/runtime.ts';
import { defaultCaddyPaths } from '../../src/render/caddy.ts';
import { haproxyDefaults } from '../../src/render/haproxy/settings.ts';
import { type ProxyContainers, startProxyContainers } from '../../test/support/proxies.ts';
import type { Cleanup } from './cleanup.ts';

const PREFIX = 'covey-bench';

/** A suffix for container names, so that two runs never share a container. */
const SUFFIX = randomBytes(3).toString('hex');

/**
 * The HAProxy and Caddy of one node. Their directories have the same paths on the host and in the
 * containers.
 */
export interface NodeProxies extends ProxyContainers {
  node: string;
  directory: string;
  /** The address of HAProxy, reachable from this machine and from other containers. */
  address: string;
}

/** Starts both proxies. `options` are passed to `docker run`. */
export async function startNodeProxies(
  node: string,
  parent: string,
  cleanup: Cleanup,
  options: readonly string[] = [],
): Promise<NodeProxies> {
  const directory = join(parent, node);
  await mkdir(directory);
  const inside = {
    run: join(directory, 'run'),
    haproxy: join(directory, 'haproxy'),
    srv: join(directory, 'srv'),
  };
  const proxies = await startProxyContainers({
    directory,
    inside,
    prefix: `${PREFIX}-${node}`,
    suffix: SUFFIX,
    more: { haproxy: options, caddy: options },
  });
  cleanup.add(proxies.remove);
  return { ...proxies, node, directory, address: await addressOf(proxies.names.haproxy) };
}

/**
 * Starts a standalone HAProxy with `config`, which is written to `directory`. `options` are passed
 * to `docker run`.
 */
export async function startHaproxy(
  { name, directory, config }: { name: string; directory: string; config: string },
  options: readonly string[],
  cleanup: Cleanup,
): Promise<{ name: string; address: string }> {
  const file = join(directory, 'haproxy.cfg');
  await mkdir(directory, { recursive: true });
  await writeFile(file, config);
  const program = ['--entrypoint', 'haproxy', images.haproxy, '-W', '-db', '-f', file];
  return startContainer(name, ['--volume', `${directory}:${directory}`, ...options, ...program], cleanup);
}

/** Starts a container as root. `args` are the arguments of `docker run`, including the image. */
export async function startContainer(
  name: string,
  args: readonly string[],
  cleanup: Cleanup,
): Promise<{ name: string; address: string }> {
  const full = `${PREFIX}-${name}-${SUFFIX}`;
  cleanup.add(() => createDockerEngine().removeContainer(full, { force: true }));
  await run(['docker', 'run', '--detach', '--name', full, '--user', 'root', ...args]);
  return { name: full, address: await addressOf(full) };
}

/** Creates a Docker network that has no route beyond this machine, and returns its name. */
export async function createInternalNetwork(cleanup: Cleanup): Promise<string> {
  const name = `${PREFIX}-${SUFFIX}`;
  await run(['docker', 'network', 'create', '--internal', name]);
  cleanup.add(() => run(['docker', 'network', 'rm', name]));
  return name;
}

/**
 * Starts a stub that responds to every request with `name`. It acts as an upstream on port 8080,
 * and as another node's HAProxy on the inter-node port 1080.
 */
export async function startStubServer(
  name: string,
  parent: string,
  cleanup: Cleanup,
): Promise<{ name: string; address: string }> {
  const config = `defaults
    mode http
    timeout connect 5s
    timeout client 1m
    timeout server 1m

frontend answer
    bind :8080
    bind :1080 accept-proxy
    http-request return status 200 content-type text/plain string ${name}
`;
  return startHaproxy({ name, directory: join(parent, name), config }, [], cleanup);
}

/** Returns the clients and settings that a peer would use to configure these proxies. */
export function controlsOf({ node, directory, names }: NodeProxies) {
  const engine = createDockerEngine();
  const execIn = (container: string) => (argv: readonly string[], signal: AbortSignal, input?: string) =>
    engine.exec(container, argv, { signal, ...(input === undefined ? {} : { input }) });
  const run = (name: string) => join(directory, 'run', name);
  const at = (name: string) => join(directory, 'haproxy', name);
  const caddy = {
    admin: run('caddy-admin.sock'),
    http: run('caddy-http.sock'),
    https: run('caddy-https.sock'),
  };
  const links = { http: at('caddy-http.sock'), https: at('caddy-https.sock') };
  return {
    node,
    caddy: createCaddy({ paths: { ...caddy, links }, exec: execIn(names.caddy) }),
    haproxy: createHaproxy({
      paths: { config: at('haproxy.cfg'), map: at('domains.map'), serverState: at('server-state') },
      exec: execIn(names.haproxy),
      runtime: createHaproxyCommand(run('haproxy.sock')),
      master: createHaproxyCommand(run('haproxy-master.sock')),
    }),
    settings: { internalCa: true, paths: { ...defaultCaddyPaths, ...caddy } },
    haproxySettings: {
      ...haproxyDefaults,
      paths: {
        domainMap: at('domains.map'),
        serverState: at('server-state'),
        socket: run('haproxy.sock'),
        caddyHttp: links.http,
        caddyHttps: links.https,
        run: join(directory, 'run'),
      },
    },
  };
}

async function addressOf(container: string): Promise<string> {
  return run([
    'docker',
    'inspect',
    '--format',
    '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}',
    container,
  ]);
}
