import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { delimiter, join, resolve } from 'node:path';
import { run, until } from '../../lab/run.ts';
import { images } from '../../lab/settings.ts';
import { formatRecord } from '../../src/app/record.ts';
import { viewOf } from '../../src/cluster/view.ts';
import { createApplier } from '../../src/proxy/applier.ts';
import type { Cleanup } from '../routes/cleanup.ts';
import { controlsOf, startContainer, startHaproxy, startNodeProxies } from '../routes/containers.ts';
import { SELF } from '../routes/records.ts';
import { type BenchSite, SITE_HOST, SITE_PORT } from './site.ts';

/** One way to serve the site on port 443. */
export interface ProxyVariant {
  name: 'covey' | 'kamal-proxy' | 'Caddy alone' | 'Minimal HAProxy and Caddy';
  address: string;
  /** The container that terminates TLS and writes the access log. */
  proxy: string;
  /** The container in front of `proxy`. */
  haproxy?: string;
}

/** The other variants mount the certificate that covey's Caddy has issued. */
const CERTIFICATE = `/certificate/${SITE_HOST}.crt`;
const KEY = `/certificate/${SITE_HOST}.key`;
const certificateMount = ({ directory }: BenchSite) =>
  `--volume=${join(directory, SELF, 'data/caddy/certificates/local', SITE_HOST)}:/certificate:ro`;

/** Starts the proxies of a node, and configures them with the peer's code. */
export async function startCoveyVariant(
  site: BenchSite,
  appCount: number,
  cleanup: Cleanup,
  signal: AbortSignal,
): Promise<ProxyVariant> {
  const proxies = await startNodeProxies(SELF, site.directory, cleanup, site.dockerOptions);
  const { address, names } = proxies;
  const apps = Array.from({ length: appCount }, (_, index) => {
    // Caddy tries longer hosts first, so the measured site is its worst case.
    const host = index === 0 ? SITE_HOST : `app${index}.${SITE_HOST}`;
    const value = formatRecord({
      repo_url: `https://git.bench.example/app${index}.git`,
      branch: 'main',
      master: SELF,
      slave: null,
      ip: address,
      deploy_id: 'r1',
      previous_deploy_id: null,
      deploy_date: '2026-01-01T00:00:00.000000',
      domains: [host],
      urls: `https://${host}`,
      caddyfile: `https://${host} {\n    reverse_proxy ${site.container}:${SITE_PORT}\n}\n`,
      haproxy: {},
      ct: { web: site.container },
      volumes: [],
    });
    return { key: `app/app${index}_main`, value, modifyIndex: 1 };
  });
  const good = { caddy: new Map(), haproxy: new Map(), hosts: new Map() };
  const goodParts = { load: async () => good, save: async () => undefined };
  const view = viewOf({ apps, maintenance: [], members: [{ name: SELF, address }] });
  const rejected = await createApplier({ ...controlsOf(proxies), goodParts }).apply(view, signal);
  if (rejected.length > 0) throw new Error(`The proxies rejected an app: ${JSON.stringify(rejected)}.`);
  return { name: 'covey', address, proxy: names.caddy, haproxy: names.haproxy };
}

/** Starts a Caddy that has only the site, with an access log and the given extra lines. */
async function startCaddy(site: BenchSite, name: string, globalOptions: string, cleanup: Cleanup) {
  const directory = join(site.directory, name);
  await mkdir(directory);
  const caddyfile = `{
    auto_https off
    ${globalOptions}
}
https://${SITE_HOST} {
    tls ${CERTIFICATE} ${KEY}
    log
    reverse_proxy ${site.container}:${SITE_PORT}
}
`;
  await writeFile(join(directory, 'Caddyfile'), caddyfile);
  const options = [...site.dockerOptions, certificateMount(site), `--volume=${directory}:/bench`];
  const program = ['--entrypoint', 'caddy', images.caddy, 'run', '--config', '/bench/Caddyfile'];
  return { ...(await startContainer(name, [...options, ...program], cleanup)), directory };
}

export async function startCaddyVariant(site: BenchSite, cleanup: Cleanup): Promise<ProxyVariant> {
  const { name, address } = await startCaddy(site, 'caddy', '', cleanup);
  return { name: 'Caddy alone', address, proxy: name };
}

/** Starts covey's two programs without any of its features: HAProxy only copies bytes to Caddy. */
export async function startMinimalVariant(site: BenchSite, cleanup: Cleanup): Promise<ProxyVariant> {
  const onSocket = 'default_bind unix//bench/https.sock\n servers {\n protocols h1 h2\n }';
  const { name: proxy, directory } = await startCaddy(site, 'minimal-caddy', onSocket, cleanup);
  const config = `listen https
    bind :443
    timeout connect 5s
    timeout client 1m
    timeout server 1m
    server caddy unix@${join(directory, 'https.sock')}
`;
  const front = await startHaproxy(
    { name: 'minimal-haproxy', directory, config },
    site.dockerOptions,
    cleanup,
  );
  return { name: 'Minimal HAProxy and Caddy', address: front.address, proxy, haproxy: front.name };
}

/** Returns the path of kamal-proxy, or undefined if it is not on PATH. */
export const findKamalProxy = (): string | undefined =>
  (process.env.PATH ?? '')
    .split(delimiter)
    .map((directory) => resolve(directory, 'kamal-proxy'))
    .find((path) => existsSync(path));

/** Runs a static kamal-proxy executable with its defaults, in a container like the other proxies. */
export async function startKamalVariant(
  site: BenchSite,
  executable: string,
  cleanup: Cleanup,
): Promise<ProxyVariant> {
  const directory = join(site.directory, 'kamal');
  await mkdir(directory);
  const mounts = [
    certificateMount(site),
    `--volume=${executable}:/kamal-proxy:ro`,
    `--volume=${directory}:/tmp`,
  ];
  const program = ['--entrypoint', '/kamal-proxy', images.caddy, 'run'];
  const { name, address } = await startContainer(
    'kamal',
    [...site.dockerOptions, ...mounts, ...program],
    cleanup,
  );
  await until(async () => existsSync(join(directory, 'kamal-proxy.sock')) || undefined, {
    timeout: 30_000,
    describe: () => `${executable} did not open its command socket. Use a statically linked executable.`,
  });
  await run([
    ...['docker', 'exec', name, '/kamal-proxy', 'deploy', 'shop'],
    ...['--host', SITE_HOST, '--target', `${site.container}:${SITE_PORT}`],
    ...['--tls', '--tls-certificate-path', CERTIFICATE, '--tls-private-key-path', KEY],
  ]);
  return { name: 'kamal-proxy', address, proxy: name };
}
