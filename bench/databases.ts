// Measures the writes per second of examples/postgres-cluster, compared with a single PostgreSQL
// server on one of its nodes. Runs in the lab and has the same requirements.
// Usage: `npm run bench:databases -- [--seconds N] [--rounds N]`
// docs/design/benchmarks.md explains the table that it prints.
import { parseArgs } from 'node:util';
import * as lab from '../lab/lab.ts';
import { identify } from '../src/app/identity.ts';
import { markdown } from './markdown.ts';
import { median } from './statistics.ts';

const { values } = parseArgs({
  options: { seconds: { type: 'string', default: '15' }, rounds: { type: 'string', default: '5' } },
});

const SINGLE = 'bench-postgres';
const VOLUME = 'bench_postgres';
/**
 * The node's address on Docker's bridge. Both databases are reached through it, as an app would do.
 */
const BRIDGE_ADDRESS = '172.17.0.1';
const PASSWORD = 'only-for-the-bench';

/**
 * Starts a single PostgreSQL server with the package's default settings, on a volume in the same
 * store.
 */
const RUN_SINGLE = `chown postgres /data; cd /data
as() { setpriv --reuid=postgres --regid=postgres --init-groups "$@"; }
programs=$(echo /usr/lib/postgresql/*/bin)
as "$programs/initdb" --pgdata=/data/db --auth=trust --encoding=UTF8 --locale=C.UTF-8 --data-checksums > /dev/null
echo 'host all all all trust' >> /data/db/pg_hba.conf
exec setpriv --reuid=postgres --regid=postgres --init-groups "$programs/postgres" -D /data/db -c listen_addresses=* -c port=5444 \\
  -c unix_socket_directories=/tmp -c max_connections=200`;

const TABLE = 'CREATE TABLE numbers (id bigserial PRIMARY KEY, text text)';
const WRITE = "INSERT INTO numbers (text) VALUES ('one of many rows')";

const print = (text: string) => void process.stdout.write(`${text}\n`);

async function execOrThrow(node: string, argv: readonly string[], input?: string): Promise<string> {
  const { stdout, stderr, exitCode } = await lab.exec(node, argv, input === undefined ? {} : { input });
  if (exitCode !== 0)
    throw new Error(`${argv.join(' ')} on ${node} exited with status ${exitCode}: ${stderr}`);
  return stdout;
}

await lab.up(3, { log: print });
const { http: url } = await lab.publish('examples/postgres-cluster', 'bench-databases');
const { name, project } = identify(url, 'master');
const member = `${project}-db-1`;

/** Runs a command in the member's container on node1. */
const inMember = (...argv: string[]) =>
  execOrThrow('node1', ['docker', 'exec', '--interactive', member, ...argv]);

/** Returns the writes per second that `clients` concurrent clients achieve. */
async function measureWrites(address: string, clients: number): Promise<number> {
  const script = ['sh', '-ec', 'echo "$1" > /tmp/write.sql', 'sh', `${WRITE};`];
  await inMember(...script);
  const load = ['--no-vacuum', '--file=/tmp/write.sql', `--time=${values.seconds}`, `--client=${clients}`];
  const output = await inMember('pgbench', ...load, '--protocol=prepared', address);
  return Number(/^tps = ([\d.]+)/m.exec(output)?.[1]);
}

async function setUp(): Promise<{ single: string; cluster: string }> {
  const set = ['covey', 'secret', 'set', url, '--branch', 'master'];
  await execOrThrow('node1', [...set, 'consul-token', '--consul', 'postgres']);
  await execOrThrow('node1', [...set, 'password'], PASSWORD);
  await execOrThrow('node1', ['covey', 'app', 'deploy', url, 'master', '--master', 'node1']);
  const image = (await execOrThrow('node1', ['docker', 'inspect', '--format', '{{.Image}}', member])).trim();
  await execOrThrow('node1', [
    'docker',
    'volume',
    'create',
    '--driver',
    'anybox/buttervolume:latest',
    VOLUME,
  ]);
  // Clear the app's labels, which the image carries. Otherwise covey would stop this container as a
  // stray one of the app.
  const labels = ['--label', 'com.docker.compose.project=', '--label', 'com.docker.compose.service='];
  const run = ['--network', 'host', '--volume', `${VOLUME}:/data`, '--entrypoint', 'sh', ...labels];
  await execOrThrow('node1', [
    'docker',
    'run',
    '--detach',
    '--name',
    SINGLE,
    ...run,
    image,
    '-ec',
    RUN_SINGLE,
  ]);
  const single = `postgresql://postgres@${BRIDGE_ADDRESS}:5444/postgres`;
  const ready = 'until pg_isready --quiet --dbname="$1"; do sleep 0.2; done';
  await inMember('timeout', '60', 'sh', '-ec', ready, 'sh', single);
  const connectionUrl = await execOrThrow('node1', ['covey', 'exec', name, 'db', '--', 'database', 'bench']);
  const cluster = connectionUrl.trim().replace('@db:', `@${BRIDGE_ADDRESS}:`);
  for (const address of [single, cluster]) await inMember('psql', '--quiet', address, '--command', TABLE);
  return { single, cluster };
}

try {
  const addresses = await setUp();
  const rows: string[][] = [];
  for (const clients of [1, 8, 32]) {
    const results = { single: [] as number[], cluster: [] as number[] };
    for (let round = 0; round < Number(values.rounds); round++)
      for (const kind of ['single', 'cluster'] as const)
        results[kind].push(await measureWrites(addresses[kind], clients));
    const ratio = median(results.cluster.map((each, round) => each / (results.single[round] ?? Number.NaN)));
    const [single, cluster] = [median(results.single), median(results.cluster)].map((each) =>
      each.toFixed(0),
    );
    rows.push([`${clients}`, single ?? '', cluster ?? '', ratio.toFixed(2)]);
  }
  print(`\n${markdown(['clients', 'one PostgreSQL', 'three members', 'ratio'], rows)}`);
} finally {
  await execOrThrow('node1', ['docker', 'rm', '--force', '--volumes', SINGLE]);
  await execOrThrow('node1', ['sh', '-c', 'docker volume rm "$1" || true', 'sh', VOLUME]);
  await execOrThrow('node1', ['covey', 'app', 'destroy', url, 'master', '--yes', '--wait']);
  await execOrThrow('node1', ['consul', 'kv', 'delete', '-recurse', 'service/postgres/']);
}
