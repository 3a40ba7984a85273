// Three empty servers with systemd, a DNS server, and a laptop with the installed CLI.
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, vi } from 'vitest';
import { type DnsServer, startDnsServer } from '../../../lab/dns-server.ts';
import { inspect } from '../../../lab/docker.ts';
import { build } from '../../../lab/host/build.ts';
import { requestSite } from '../../../lab/http-client.ts';
import { root, type ServerRelease } from '../../../lab/settings.ts';
import { createSystemdMachines, type SystemdMachines } from '../../../lab/systemd/machines.ts';
import { install, pack, tempDir, useInstallDirectory } from '../../integration/peer/installed.ts';
import { dockerTools } from '../../support/docker-tools.ts';
import { freePort } from '../../support/free-port.ts';
import { startClient } from '../node-loss/client.ts';

export const SERVERS = ['server1', 'server2', 'server3'];
export const HOST = 'book.covey.test';
/** The command that creates the cluster outside the cloud. */
export const INIT = [
  ...['cluster', 'init', 'admin@server1', 'root@server2', 'admin@server3'],
  ...['--certificates', 'internal', '--store-size', '3G', '--acme-email', 'ops@covey.test'],
];
export const WAIT = { timeout: 180_000, interval: 1_000 };
export const LONG_TEST_MS = 1_800_000;

export let machines: SystemdMachines;
export let dns: DnsServer;
export const addresses: Record<string, string> = {};
let installed: string;
let dockerConfig: string;

export const addressOf = (server: string) => addresses[server] as string;

/** Boots the servers, each with its release of Debian, for the calling test file. */
export function useServers(releases: ServerRelease[], { isCloud = false } = {}): void {
  useInstallDirectory();
  beforeAll(async () => {
    ({ dockerConfig } = await dockerTools());
    installed = await install(await pack(), 'laptop');
    for (const name of ['machines', 'book']) await mkdir(join(tempDir, name));
    machines = await createSystemdMachines(join(tempDir, 'machines'), console.error, { isCloud });
    for (const [index, name] of SERVERS.entries())
      addresses[name] = await machines.add(name, releases[index] as ServerRelease);
    const hostAddress = await inspect('network', machines.network, '{{(index .IPAM.Config 0).Gateway}}');
    dns = await startDnsServer({ hostAddress, loopbackPort: isCloud ? 53 : await freePort() });
    for (const service of ['web', 'db']) {
      const tag = `covey-test/guestbook-${service}:1`;
      await build({ tag, recipe: 'guestbook', context: join(root, 'examples/guestbook', service) });
      await machines.mirror(tag);
    }
  }, LONG_TEST_MS);
  afterAll(async () => {
    await dns?.remove();
    await machines?.remove();
  });
}

/** Returns the compose file of a guest book on PostgreSQL. JSON is valid YAML. */
const guestbook = (environment: Record<string, string>): string =>
  JSON.stringify({
    services: {
      web: {
        image: 'covey-test/guestbook-web:1',
        restart: 'unless-stopped',
        depends_on: { db: { condition: 'service_healthy' } },
        healthcheck: {
          test: ['CMD', 'bash', '-c', ': </dev/tcp/127.0.0.1/8000'],
          interval: '2s',
          retries: 60,
        },
        ports: ['8000:8000'],
        environment: { DATABASE: 'postgresql://book:book@db/book', ...environment },
      },
      db: {
        image: 'covey-test/guestbook-db:1',
        restart: 'unless-stopped',
        environment: { POSTGRES_USER: 'book', POSTGRES_PASSWORD: 'book' },
        volumes: ['data:/var/lib/postgresql'],
        healthcheck: {
          test: ['CMD', 'pg_isready', '-h', '127.0.0.1', '-U', 'book'],
          interval: '2s',
          retries: 60,
        },
      },
    },
    volumes: { data: {} },
  });

/** Writes the project of the app `book`. `environment` has more variables for its service `web`. */
export const writeProject = (environment: Record<string, string> = {}) =>
  writeFile(join(tempDir, 'book/compose.yaml'), guestbook(environment));

export const shell = (server: string, script: string) => machines.on(server, 'sh', '-ec', script);

const LONG_COMMANDS = /^(cluster (init|upgrade|reboot|secure|uninstall)|node add) /;

/** Runs the installed CLI in the project's directory, and logs the output of the long commands. */
export function covey(args: string[], { program = installed, input = '', env = {} } = {}) {
  const subprocess = execa(join(program, 'bin/covey'), args, {
    env: {
      PATH: `${machines.programs}:${process.env.PATH}`,
      HOME: join(tempDir, 'home'),
      // A CLI that a test kills cannot remove its directory of SSH sockets.
      TMPDIR: tempDir,
      DOCKER_CONFIG: dockerConfig,
      ...env,
    },
    extendEnv: false,
    reject: false,
    input,
    cwd: join(tempDir, 'book'),
    all: true,
  });
  if (LONG_COMMANDS.test(`${args.join(' ')} `))
    subprocess.all.on('data', (chunk) => process.stderr.write(chunk));
  return subprocess;
}

export async function must(args: string[], options = {}): Promise<string> {
  const { exitCode, all } = await covey(args, options);
  expect(exitCode, `covey ${args.join(' ')}\n${all}`).toBe(0);
  return all;
}

export const query = async (...args: string[]) =>
  JSON.parse(String((await covey([...args, '--json'])).stdout));

export const placement = async () => {
  const [{ master, slave }] = (await query('app', 'list')).apps;
  return { master, slave };
};

/** Also works in hooks, unlike `expect.poll`. */
export const expectHealthy = () =>
  vi.waitFor(async () => expect((await query('status')).problems).toEqual([]), WAIT);

export const untilFailoverIsReady = () =>
  expect.poll(async () => (await query('status')).risks, WAIT).toMatchObject([{ failover: 'automatic' }]);

/** Checks that systemd runs the priorities, and the watchdog with locked memory. */
export async function expectUnitsRunning(): Promise<void> {
  const watchdogStatus = 'cat /proc/$(systemctl show covey-watchdog --value --property MainPID)/status';
  for (const server of SERVERS) {
    expect(await shell(server, 'systemctl is-active covey-priorities')).toBe('active');
    expect(await shell(server, watchdogStatus)).toMatch(/^VmLck:\s+[1-9]/m);
  }
}

export const bootIds = () =>
  Promise.all(SERVERS.map((server) => shell(server, 'cat /proc/sys/kernel/random/boot_id')));

/** Lets covey manage the DNS records of the app's domain. */
export async function manageDns(options: { program?: string } = {}, flags: string[] = []): Promise<void> {
  const zone = ['--provider', 'rfc2136', '--server', dns.server, '--name', HOST, '--ttl', '5', ...flags];
  await must(['cluster', 'dns', 'set', dns.zone, ...zone], { ...options, input: dns.credentialsText });
}

/** Replaces the DNS records of the app's domain, as an operator does if covey does not manage them. */
export const pointDnsAt = (servers: readonly string[]) =>
  dns.update(
    `update delete ${HOST}. A`,
    ...servers.map((server) => `update add ${HOST}. 5 A ${addresses[server]}`),
  );

/** Resolves when a running command prints one of the texts. Rejects if the command exits first. */
export function untilOutput(subprocess: ReturnType<typeof covey>, ...texts: string[]): Promise<void> {
  let output = '';
  return new Promise((resolve, reject) => {
    subprocess.all.on('data', (chunk) => {
      output += chunk;
      if (texts.some((text) => output.includes(text))) resolve();
    });
    subprocess.then(
      () => reject(new Error(`The command exited before it printed "${texts[0]}":\n${output}`)),
      reject,
    );
  });
}

/** Kills a command when it prints one of the texts, as if the laptop were closed. */
export async function killAtOutput(args: string[], ...texts: string[]): Promise<void> {
  const subprocess = covey(args);
  await untilOutput(subprocess, ...texts);
  subprocess.kill('SIGKILL');
  await subprocess;
}

export const siteCa = async () => (await covey(['cluster', 'ca', 'root'])).stdout;

/**
 * Runs `work` while a client writes rows. Asserts that no request fails and that no row is lost.
 * @param options.siteRoot the root certificate that the client trusts, if it is not the cluster's
 */
export async function underLoad(
  work: () => Promise<unknown>,
  { siteRoot }: { siteRoot?: string } = {},
): Promise<void> {
  const ca = siteRoot ?? (await siteCa());
  const settings = { timeoutMs: 90_000, prefix: `${Date.now()}-` };
  const client = startClient({ host: HOST, ca, dnsServer: dns.server }, 400, settings);
  await work().finally(client.stop);
  console.error(`${client.acknowledged().length} rows were acknowledged.`);
  const { body } = await requestSite({
    via: addressOf((await placement()).master),
    host: HOST,
    path: '/notes',
    ca,
  });
  const stored = new Set(JSON.parse(body).map(({ text }: { text: string }) => text));
  expect(client.acknowledged().filter(({ row }) => !stored.has(row))).toEqual([]);
  expect(client.failed()).toEqual([]);
  expect(client.acknowledged().length).toBeGreaterThan(10);
}
