import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { run } from '../../../lab/run.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import {
  type CaddyControl,
  type CaddyDeps,
  type CaddyDetour,
  type CaddyRequests,
  createCaddy,
} from '../../../src/proxy/caddy/caddy.ts';
import type { ProxyExec } from '../../../src/proxy/exec.ts';
import { createHaproxy, type HaproxyControl } from '../../../src/proxy/haproxy/haproxy.ts';
import { createHaproxyCommand, type HaproxyCommand } from '../../../src/proxy/haproxy/runtime.ts';
import type { ReloadThrottle } from '../../../src/proxy/reload-throttle.ts';
import { composeDirectories, startProxyContainers } from '../../support/proxies.ts';
import { get, type HttpResponse, openTls, type TlsResponse, visitTls } from './http-client.ts';

const inside = composeDirectories;
const engine = createDockerEngine();
const forever = new AbortController().signal;

/**
 * HAProxy and Caddy in their own containers, configured as on a node. They use no fixed port of the
 * host.
 */
export interface Node {
  haproxy: HaproxyControl;
  caddy: CaddyControl & CaddyDetour & CaddyRequests;
  /** HAProxy's runtime API. */
  runtime: HaproxyCommand;
  /** The command socket of HAProxy's master process. */
  master: HaproxyCommand;
  /** Returns a field of the worker's `show info`, such as `Pid` or `description`. */
  info(key: string): Promise<string | undefined>;
  /** The directory of the maintenance page. */
  pages: string;
  /** The directory for an operator's ACME roots. Caddy sees it as `/etc/covey/acme`. */
  acme: string;
  /** Caddy's data directory, which contains its certificates and its internal CA. */
  data: string;
  /**
   * HAProxy's address on the Docker network, for all of its ports. It can change with a restart.
   */
  address: string;
  /** The socket directory. The proxies see it as `/run/covey`. */
  run: string;
  /** The path of HAProxy's configuration file. */
  haproxyConfig: string;
  /** The settings with which a peer would use these proxies. */
  settings: { state: string; run: string; haproxyContainer: string; caddyContainer: string };
  /** Returns the last 1,000 lines of a proxy's log. */
  log(which: 'haproxy' | 'caddy'): Promise<string>;
  /** Returns the live configuration from Caddy's admin API. */
  caddyConfig(): Promise<unknown>;
  /** Sends a request to HAProxy's port 80. */
  visit(
    host: string,
    path?: string,
    method?: string,
    headers?: Record<string, string>,
  ): Promise<HttpResponse>;
  /** Sends a request to HAProxy's port 443, as a client that trusts only the roots in `ca`. */
  visitTls(host: string, ca: readonly string[]): Promise<TlsResponse>;
  /** Returns the host port at which one of HAProxy's ports is published. */
  port(containerPort: number): Promise<number>;
  /** Opens a keep-alive connection to HAProxy's port 443. */
  open(host: string): ReturnType<typeof openTls>;
  kill(which: 'haproxy' | 'caddy'): Promise<void>;
  start(which: 'haproxy' | 'caddy'): Promise<void>;
  dispose(): Promise<void>;
}

/** Disables pacing, for tests that make many changes in a row and do not test pacing. */
const noPace: ReloadThrottle = { waitForTurn: async () => undefined, pause: () => undefined };

/**
 * How long Caddy's old servers stay up by default. It is short because each test reloads many
 * times.
 */
const OLD_SERVER_GRACE_MS = 30;

/**
 * Starts the proxies of a node. The options are:
 * - `publish`: HAProxy ports to publish in addition to 80 and 443
 * - `network`: the Docker network of both containers
 * - `hosts`: extra host names for Caddy's container
 * - `trusted`: the proxies that Caddy trusts to report the client's address
 * - `haproxyRun`: additional arguments for HAProxy's `docker run`
 * - `pace`: the pacing of HAProxy's and Caddy's reloads
 * - `leaving`: how long Caddy's old servers stay up after a reload, in milliseconds
 */
export async function startNode({
  publish = [],
  network = 'bridge',
  hosts = {},
  trusted = () => [],
  haproxyRun = [],
  pace = { haproxy: noPace, caddy: noPace },
  leaving = OLD_SERVER_GRACE_MS,
  loadWildcardCertificates = async () => [],
  orders,
}: {
  publish?: readonly number[];
  network?: string;
  hosts?: Readonly<Record<string, string>>;
  trusted?: () => readonly string[];
  haproxyRun?: readonly string[];
  pace?: { haproxy: ReloadThrottle; caddy: ReloadThrottle };
  leaving?: number;
  loadWildcardCertificates?: CaddyDeps['loadWildcardCertificates'];
  orders?: CaddyDeps['orders'];
} = {}): Promise<Node> {
  const dir = await mkdtemp(path.join(tmpdir(), 'covey-proxy-'));
  const outside = (name: string) => path.join(dir, name);
  const suffix = randomBytes(3).toString('hex');
  const more = {
    haproxy: [
      ...['--network', network, ...haproxyRun],
      ...[80, 443, ...publish].flatMap((one) => ['--publish', `127.0.0.1::${one}`]),
    ],
    caddy: [
      ...['--network', network],
      ...Object.entries(hosts).flatMap(([name, address]) => ['--add-host', `${name}:${address}`]),
    ],
  };
  const removeDirectory = () => rm(dir, { recursive: true, force: true });
  const containers = await startProxyContainers({
    directory: dir,
    inside,
    prefix: 'covey-test',
    suffix,
    more,
  }).catch(async (error) => {
    await removeDirectory();
    throw error;
  });
  const { names, ready } = containers;
  const adminSocket = outside('run/caddy-admin.sock');

  // On a real node, paths are the same inside and outside the containers. Translate the paths in
  // commands and their output to get the same effect here.
  const toInside = (text: string) => text.replaceAll(outside('haproxy'), inside.haproxy);
  const toOutside = (text: string) => text.replaceAll(inside.haproxy, outside('haproxy'));
  const execIn =
    (name: string): ProxyExec =>
    async (argv, signal, input) => {
      const options = { signal, ...(input === undefined ? {} : { input }) };
      const { exitCode, stdout, stderr } = await engine.exec(name, argv.map(toInside), options);
      return { exitCode, stdout: toOutside(stdout), stderr: toOutside(stderr) };
    };
  const command = (name: string): HaproxyCommand => {
    const socket = createHaproxyCommand(outside(`run/${name}`));
    return async (line, ...rest) => toOutside(await socket(toInside(line), ...rest));
  };
  const runtime = command('haproxy.sock');
  const master = command('haproxy-master.sock');
  const caddy = createCaddy({
    paths: {
      admin: adminSocket,
      http: outside('run/caddy-http.sock'),
      https: outside('run/caddy-https.sock'),
      links: { http: outside('haproxy/caddy-http.sock'), https: outside('haproxy/caddy-https.sock') },
      seen: inside.run,
    },
    exec: execIn(names.caddy),
    findNodeAddress: () => engine.gateway(network),
    pace: pace.caddy,
    trusted,
    leaving,
    loadWildcardCertificates,
    orders,
  });

  const ports = new Map<number, number>();
  const port = async (containerPort: number): Promise<number> => {
    const cached = ports.get(containerPort);
    if (cached !== undefined) return cached;
    const output = await run(['docker', 'port', names.haproxy, `${containerPort}/tcp`]);
    const hostPort = Number(/:(\d+)$/m.exec(output)?.[1]);
    ports.set(containerPort, hostPort);
    return hostPort;
  };

  let address = await addressOn(network, names.haproxy);
  return {
    caddy,
    runtime,
    haproxy: createHaproxy({
      paths: {
        config: outside('haproxy/haproxy.cfg'),
        map: outside('haproxy/domains.map'),
        serverState: outside('haproxy/server-state'),
      },
      exec: execIn(names.haproxy),
      runtime,
      master,
      pace: pace.haproxy,
    }),
    master,
    info: async (key) => new RegExp(`^${key}: (.*)$`, 'm').exec(await runtime('show info', forever))?.[1],
    pages: outside('srv'),
    acme: outside('acme'),
    data: outside('data'),
    get address() {
      return address;
    },
    run: outside('run'),
    haproxyConfig: outside('haproxy/haproxy.cfg'),
    settings: {
      state: dir,
      run: outside('run'),
      haproxyContainer: names.haproxy,
      caddyContainer: names.caddy,
    },
    log: (which) => engine.logs(names[which], { lines: 1_000 }),
    caddyConfig: async () =>
      JSON.parse((await get({ socketPath: adminSocket }, { host: '', url: '/config/', method: 'GET' })).body),
    visit: async (host, url = '/', method = 'GET', headers = {}) =>
      get({ port: await port(80) }, { host, url, method, headers }),
    visitTls: async (host, ca) => visitTls(await port(443), host, ca),
    port,
    open: async (host) => openTls(await port(443), host),
    kill: async (which) => {
      await run(['docker', 'kill', names[which]]);
    },
    start: async (which) => {
      await run(['docker', 'start', names[which]]);
      // Docker publishes different ports after each start.
      ports.clear();
      address = await addressOn(network, names.haproxy);
      await ready(which);
    },
    dispose: async () => {
      await containers.remove();
      await removeDirectory();
    },
  };
}

async function addressOn(network: string, container: string): Promise<string> {
  const format = `{{(index .NetworkSettings.Networks "${network}").IPAddress}}`;
  return (await run(['docker', 'inspect', '--format', format, container])).trim();
}
