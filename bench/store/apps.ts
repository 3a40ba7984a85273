import { randomUUID } from 'node:crypto';
import { capture, limited, run, until } from '../../lab/run.ts';
import { ensureImage } from '../../test/real-apps/images.ts';
import type { Cleanup } from '../routes/cleanup.ts';
import type { BenchDisk } from './disks.ts';
import { createSiteClient, type SiteClient } from './site.ts';

/** The number of transactions or requests that a load has completed, and their rate. */
interface LoadResult {
  count: number;
  perSecond: number;
}

/** An app that runs on one disk. */
export interface StoreApp {
  disk: BenchDisk;
  /** The directory of the database's volume on the host. */
  database: string;
  /** The loads by their title. */
  loads: Record<string, (seconds: number) => Promise<LoadResult>>;
  /** Sends the writes of 30 s of ordinary use, as fast as possible. */
  writeInterval(): Promise<unknown>;
  /** Forces the checkpoint that PostgreSQL would run every 5 minutes. */
  checkpoint?(): Promise<unknown>;
}

export type StartStoreApp = (disk: BenchDisk, cleanup: Cleanup, signal: AbortSignal) => Promise<StoreApp>;

const CLIENTS = 8;
const USER = 'bench';
const PASSWORD = 'only-for-the-bench';
const START_TIMEOUT_MS = 180_000;

const envOptions = (env: Record<string, string>): string[] =>
  Object.entries(env).map(([name, value]) => `--env=${name}=${value}`);

/** Starts a container, and returns its ID. */
async function startContainer(image: string, options: readonly string[], cleanup: Cleanup): Promise<string> {
  const id = await run(['docker', 'create', '--log-driver=none', ...options, image]);
  cleanup.add(() => run(['docker', 'rm', '--force', '--volumes', id]));
  await run(['docker', 'start', id]);
  return id;
}

async function waitUntilReady(
  name: string,
  isReady: () => Promise<boolean>,
  signal: AbortSignal,
): Promise<void> {
  await until(async () => (await isReady()) || undefined, {
    timeout: START_TIMEOUT_MS,
    signal,
    describe: () => `${name} did not start.`,
  });
}

async function startPostgres(disk: BenchDisk, cleanup: Cleanup, signal: AbortSignal) {
  const database = await disk.createVolume();
  const env = envOptions({ POSTGRES_USER: USER, POSTGRES_PASSWORD: PASSWORD, PGUSER: USER });
  const volume = `--volume=${database}:/var/lib/postgresql/data`;
  const id = await startContainer(await ensureImage('postgres'), [...env, volume], cleanup);
  const probe = ['docker', 'exec', id, 'pg_isready', '--host=127.0.0.1'];
  await waitUntilReady('PostgreSQL', async () => (await capture(probe)).exitCode === 0, signal);
  const exec = (...argv: string[]) => run(['docker', 'exec', id, ...argv], { signal });
  return { id, database, exec, checkpoint: () => exec('psql', '--command=CHECKPOINT') };
}

/** Returns a client for a port in a container's network, once `path` responds with status 200. */
async function connectToSite(
  id: string,
  port: number,
  path: string,
  signal: AbortSignal,
): Promise<SiteClient> {
  const format = '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
  const site = createSiteClient(
    `http://${await run(['docker', 'inspect', '--format', format, id])}:${port}`,
    signal,
  );
  await waitUntilReady('The site', () => site(path).then(Boolean, () => false), signal);
  return site;
}

async function measureRequests(send: () => Promise<unknown>, seconds: number): Promise<LoadResult> {
  const startedAt = performance.now();
  const elapsedSeconds = (): number => (performance.now() - startedAt) / 1_000;
  let count = 0;
  const client = async (): Promise<void> => {
    for (; elapsedSeconds() < seconds; count++) await send();
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
  return { count, perSecond: count / elapsedSeconds() };
}

const siteLoads = (
  read: () => Promise<unknown>,
  write: () => Promise<unknown>,
  writesPerInterval: number,
): Pick<StoreApp, 'loads' | 'writeInterval'> => ({
  loads: {
    reads: (seconds) => measureRequests(read, seconds),
    writes: (seconds) => measureRequests(write, seconds),
  },
  writeInterval: () => limited(CLIENTS, Array(writesPerInterval).fill(write)),
});

export const startPgbench: StartStoreApp = async (disk, cleanup, signal) => {
  const { database, exec, checkpoint } = await startPostgres(disk, cleanup, signal);
  await exec('pgbench', '--initialize', '--quiet', '--scale=10');
  await checkpoint();
  async function pgbench(clients: number, limit: string): Promise<LoadResult> {
    const output = await exec('pgbench', '--no-vacuum', '--skip-some-updates', `--client=${clients}`, limit);
    return {
      count: Number(/actually processed: (\d+)/.exec(output)?.[1]),
      perSecond: Number(/^tps = ([\d.]+)/m.exec(output)?.[1]),
    };
  }
  return {
    disk,
    database,
    checkpoint,
    loads: {
      '1 client': (seconds) => pgbench(1, `--time=${seconds}`),
      [`${CLIENTS} clients`]: (seconds) => pgbench(CLIENTS, `--time=${seconds}`),
    },
    writeInterval: () => pgbench(CLIENTS, `--transactions=${600 / CLIENTS}`),
  };
};

/** Starts Miniflux. A read loads the page of unread entries, and a write adds a category. */
export const startMiniflux: StartStoreApp = async (disk, cleanup, signal) => {
  const { id, database, checkpoint } = await startPostgres(disk, cleanup, signal);
  const env = envOptions({
    DATABASE_URL: `postgres://${USER}:${PASSWORD}@127.0.0.1/${USER}?sslmode=disable`,
    // With the default of one idle connection, logins to PostgreSQL would hide the cost of the disk.
    DATABASE_MIN_CONNS: '20',
    RUN_MIGRATIONS: '1',
    CREATE_ADMIN: '1',
    ADMIN_USERNAME: USER,
    ADMIN_PASSWORD: PASSWORD,
  });
  await startContainer(await ensureImage('miniflux'), [...env, `--network=container:${id}`], cleanup);
  const site = await connectToSite(id, 8080, '/', signal);
  const csrf = /name="csrf" value="([^"]+)"/.exec(await site('/'))?.[1] ?? '';
  await site('/login', { form: { csrf, username: USER, password: PASSWORD }, status: 302 });
  const write = () => site('/category/save', { form: { csrf, title: randomUUID() }, status: 302 });
  return { disk, database, checkpoint, ...siteLoads(() => site('/unread'), write, 60) };
};

/** Starts WordPress with its files and MariaDB on the disk. A read loads the front page, and a write adds a private post. */
export const startWordpress: StartStoreApp = async (disk, cleanup, signal) => {
  const database = await disk.createVolume();
  const databaseEnv = envOptions({ MARIADB_DATABASE: USER, MARIADB_USER: USER, MARIADB_PASSWORD: PASSWORD });
  const volume = `--volume=${database}:/var/lib/mysql`;
  const id = await startContainer(await ensureImage('mariadb'), [...databaseEnv, volume], cleanup);
  const env = envOptions({
    WORDPRESS_DB_HOST: '127.0.0.1',
    WORDPRESS_DB_NAME: USER,
    WORDPRESS_DB_USER: USER,
    WORDPRESS_DB_PASSWORD: PASSWORD,
  });
  const files = `--volume=${await disk.createVolume()}:/var/www/html`;
  await startContainer(await ensureImage('wordpress'), [...env, files, `--network=container:${id}`], cleanup);
  const site = await connectToSite(id, 80, '/wp-admin/install.php', signal);
  await site('/wp-admin/install.php?step=2', {
    form: {
      weblog_title: 'Benchmark',
      user_name: USER,
      admin_password: PASSWORD,
      admin_password2: PASSWORD,
      admin_email: 'operator@example.com',
      blog_public: '0',
    },
  });
  await site('/wp-login.php');
  await site('/wp-login.php', { form: { log: USER, pwd: PASSWORD, testcookie: '1' }, status: 302 });
  const headers = { 'x-wp-nonce': await site('/wp-admin/admin-ajax.php?action=rest-nonce') };
  const write = () =>
    site('/?rest_route=/wp/v2/posts&_fields=id', {
      form: { title: randomUUID(), status: 'private' },
      headers,
      status: 201,
    });
  // The front page would list the private posts for their author, so an anonymous client reads it.
  const anonymous = await connectToSite(id, 80, '/', signal);
  return { disk, database, ...siteLoads(() => anonymous('/'), write, 6) };
};
