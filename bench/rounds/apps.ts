import { Agent, request } from 'node:https';
import { text } from 'node:stream/consumers';
import * as lab from '../../lab/lab.ts';
import { retry } from '../../src/lib/retry.ts';
import { ensureImage } from '../../test/real-apps/images.ts';
import { deployReplicatedApp, MASTER, type ReplicatedApp, runOnNode } from '../replication/lab-apps.ts';
import type { Cleanup } from '../routes/cleanup.ts';

export const STORES = ['postgres', 'mariadb', 'sqlite', 'files'];

export interface BenchContext {
  cleanup: Cleanup;
  signal: AbortSignal;
}

export interface Site {
  name: string;
  project: string;
  /** Returns the body of the response. Throws unless its status is 2xx. */
  send(method: string, path: string, options?: SendOptions): Promise<string>;
}

interface SendOptions {
  /** The node that receives the request. Default: the first master. */
  via?: string;
  headers?: Record<string, string>;
  body?: string;
  signal?: AbortSignal;
}

async function provideImage(name: Parameters<typeof ensureImage>[0]): Promise<string> {
  const tag = await ensureImage(name);
  await lab.copyImageToMachines(tag);
  return tag;
}

const postgresService = async (user: string) => ({
  image: await provideImage('postgres'),
  environment: { POSTGRES_USER: user, POSTGRES_PASSWORD: user },
  volumes: ['postgres:/var/lib/postgresql/data'],
  healthcheck: { test: ['CMD', 'pg_isready', '-h', '127.0.0.1'], interval: '10s', start_period: '60s' },
});

async function deploySite(
  app: Pick<ReplicatedApp, 'name' | 'services' | 'volumes'>,
  { cleanup, signal }: BenchContext,
): Promise<Site> {
  const host = `${app.name}.bench.lab`;
  const files = new URL('ledger/', import.meta.url);
  const project = await deployReplicatedApp(
    { ...app, command: 'up', files, flags: ['--domain', host] },
    cleanup,
    signal,
  );
  const agent = new Agent({ keepAlive: true, rejectUnauthorized: false });
  cleanup.add(() => agent.destroy());
  const names = await lab.machineNames();
  const addresses = new Map(
    await Promise.all(names.map(async (node) => [node, await lab.address(node)] as const)),
  );
  const send: Site['send'] = (
    method,
    path,
    { via = MASTER, headers, body, signal = AbortSignal.timeout(40_000) } = {},
  ) =>
    new Promise((resolve, reject) => {
      const options = { host: addresses.get(via), servername: host, method, path, agent, signal };
      const outgoing = request({ ...options, headers: { host, ...headers } }, (response) => {
        const { statusCode = 0 } = response;
        const fail = (content: string) =>
          reject(new Error(`${method} ${host}${path}: ${statusCode} ${content.slice(0, 200)}`));
        text(response).then(statusCode < 300 ? resolve : fail, reject);
      });
      outgoing.on('error', reject).end(body);
    });
  await retry(() => send('GET', '/'), { intervalMs: 500, timeoutMs: 60_000 }, signal);
  return { name: app.name, project, send };
}

const labelsOf = (interval: string | undefined): Record<string, string> =>
  interval ? { 'covey.replicate': interval } : {};

/** Deploys the app in `ledger/`. It has two volumes, or three with MariaDB. */
export async function deployLedger(
  name: string,
  { hasMariadb = false, interval }: { hasMariadb?: boolean; interval?: string },
  context: BenchContext,
): Promise<Site> {
  const mariadb = hasMariadb && {
    image: await provideImage('mariadb'),
    environment: { MARIADB_DATABASE: 'ledger', MARIADB_USER: 'ledger', MARIADB_PASSWORD: 'ledger' },
    volumes: ['mariadb:/var/lib/mysql'],
  };
  const web = { build: '.', init: true, ports: ['80:8000'], volumes: ['data:/data'] };
  const services = { web, postgres: await postgresService('ledger'), ...(mariadb && { mariadb }) };
  const volumes = ['data', 'postgres', ...(hasMariadb ? ['mariadb'] : [])].map((key) => [
    key,
    labelsOf(interval),
  ]);
  const site = await deploySite({ name, services, volumes: Object.fromEntries(volumes) }, context);
  for (const store of STORES.filter((each) => hasMariadb || each !== 'mariadb'))
    await retry(() => site.send('GET', `/${store}`), { intervalMs: 500, timeoutMs: 60_000 }, context.signal);
  return site;
}

/** Deploys Miniflux, and returns functions for one read and one write through its API. */
export async function deployMiniflux(name: string, interval: string | undefined, context: BenchContext) {
  const web = {
    image: await provideImage('miniflux'),
    ports: ['80:8080'],
    depends_on: { postgres: { condition: 'service_healthy' } },
    environment: {
      DATABASE_URL: 'postgres://reader:reader@postgres/reader?sslmode=disable',
      RUN_MIGRATIONS: '1',
      CREATE_ADMIN: '1',
      ADMIN_USERNAME: 'operator',
      ADMIN_PASSWORD: 'operator',
    },
  };
  const services = { web, postgres: await postgresService('reader') };
  const { project, send } = await deploySite(
    { name, services, volumes: { postgres: labelsOf(interval) } },
    context,
  );
  // A password would cost a bcrypt hash for each request.
  const key = "INSERT INTO api_keys (user_id, token, description) VALUES (1, 'bench', 'bench')";
  await runOnNode(MASTER, ['docker', 'exec', `${project}-postgres-1`, 'psql', '-U', 'reader', '-c', key]);
  const headers = { 'x-auth-token': 'bench' };
  let titles = 0;
  return {
    read: () => send('GET', '/v1/categories', { headers }),
    write: () =>
      send('PUT', '/v1/categories/1', { headers, body: JSON.stringify({ title: `title ${titles++}` }) }),
  };
}

export const setDurable = ({ name }: Site, mode: 'on' | 'off'): Promise<string> =>
  runOnNode(MASTER, ['covey', 'failover', 'durable', name, mode, '--wait']);
