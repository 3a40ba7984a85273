// Compares the latency of a link with that of a published port, with `pgbench` in one app and
// PostgreSQL in another. Runs in the lab.
// Usage: `npm run bench:links -- [--rounds N] [--seconds N]`
// docs/design/benchmarks.md explains the table that it prints.
import { parseArgs } from 'node:util';
import * as lab from '../lab/lab.ts';
import { ensureImage, loadImage } from '../test/real-apps/images.ts';
import { markdown } from './markdown.ts';
import {
  deployReplicatedApp,
  integerOption,
  MASTER,
  printLine,
  runOnNode,
  SLAVE,
} from './replication/lab-apps.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import { median } from './statistics.ts';

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '7' }, seconds: { type: 'string', default: '2' } },
});
const rounds = integerOption('rounds', values.rounds, 1, 100);
const seconds = integerOption('seconds', values.seconds, 1, 600);

const [SERVER, CLIENT] = ['linkserver', 'linkclient'];

const CASES = { 'Query on an open connection': [], 'Query on a new connection': ['--connect'] };

const cleanup = createCleanup();
const signal = stopSignal();
try {
  await lab.up(3, { log: printLine, signal });
  await loadImage('postgres');
  const image = await ensureImage('postgres');
  const environment = { POSTGRES_PASSWORD: 'bench', PGPASSWORD: 'bench', PGDATABASE: 'postgres' };
  const common = { command: 'up', files: new URL('rounds/ledger/', import.meta.url), volumes: {} } as const;
  const db = { image, environment, ports: ['5432:5432'] };
  const idle = { image, environment, init: true, entrypoint: ['sleep', 'infinity'] };
  await deployReplicatedApp(
    { ...common, name: SERVER, services: { db }, flags: ['--publish', '5432'] },
    cleanup,
    signal,
  );
  await deployReplicatedApp({ ...common, name: CLIENT, services: { idle } }, cleanup, signal);
  await runOnNode(MASTER, ['covey', 'app', 'link', CLIENT, SERVER, '5432']);
  const rows = await compare('The same node');
  await runOnNode(MASTER, ['covey', 'move', SERVER, '--to', SLAVE, '--same-commit']);
  rows.push(...(await compare('Another node')));
  printLine(markdown(['Target', 'Request', 'Published port', 'Link', 'Ratio'], rows));
} finally {
  await cleanup.run();
}

/** The two paths alternate, so that both get the same noise. */
async function compare(target: string): Promise<string[][]> {
  // The client reaches the published port through its own node, as it does with `host-gateway`.
  const hosts = [await lab.address(MASTER), `db.${SERVER}.internal`];
  const rows: string[][] = [];
  for (const [title, flags] of Object.entries(CASES)) {
    const runs = hosts.map((host) => ({ host, times: [] as number[] }));
    for (let round = 0; round < rounds; round++)
      for (const { host, times } of round % 2 ? runs : runs.toReversed())
        times.push(await measureLatency(host, flags));
    const [port = [], link = []] = runs.map(({ times }) => times);
    const ratios = link.map((time, round) => time / (port[round] ?? 0));
    const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
    const milliseconds = [port, link].map((times) => `${median(times).toFixed(2)} ms`);
    rows.push([target, title, ...milliseconds, `${median(ratios).toFixed(2)} (${range})`]);
  }
  return rows;
}

/** Returns the mean duration of `SELECT 1` in milliseconds. */
async function measureLatency(host: string, flags: readonly string[]): Promise<number> {
  signal.throwIfAborted();
  const pgbench = [
    'pgbench',
    '--host',
    host,
    '--username',
    'postgres',
    '--no-vacuum',
    '--time',
    `${seconds}`,
    ...flags,
  ];
  const script = 'echo "SELECT 1" | "$@" --file -';
  const output = await runOnNode(MASTER, [
    'docker',
    'exec',
    `${CLIENT}-idle-1`,
    'sh',
    '-c',
    script,
    'sh',
    ...pgbench,
  ]);
  const latency = Number(/latency average = ([\d.]+) ms/.exec(output)?.[1]);
  if (!(latency > 0)) throw new Error(`pgbench reported no latency: ${output}`);
  return latency;
}
