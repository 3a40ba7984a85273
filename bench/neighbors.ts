// Measures what a leak, a fork bomb and a full disk in one app cost another app on its node, and a container
// without covey beside them. Runs in the lab and has the same requirements.
// Usage: `npm run bench:neighbors -- [--runs 20] [--faults leak,disk,bomb]`
// docs/design/benchmarks.md explains the table that it prints.
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { mustExec } from '../lab/containers.ts';
import * as lab from '../lab/lab.ts';
import { until } from '../lab/run.ts';
import { images, names } from '../lab/settings.ts';
import { markdown } from './markdown.ts';
import { createFaults, FAULT_NAMES, type Fault, STORE } from './neighbors/faults.ts';
import { startWriter } from './neighbors/writer.ts';
import { createOperator } from './operator.ts';
import { median } from './statistics.ts';

const { values } = parseArgs({
  options: {
    runs: { type: 'string', default: '20' },
    faults: { type: 'string', default: FAULT_NAMES.join() },
  },
});
const RUNS = z.coerce.number().int().min(1).max(50).parse(values.runs);
const FAULTS = z.array(z.enum(FAULT_NAMES)).parse(values.faults.split(','));

const NEIGHBOR = 'benchneighbor';
const PLAIN = { name: 'bench-plain-neighbor', port: 8471, directory: `${STORE}/bench-plain` };
const NAMING_TIMEOUT_MS = 90_000;

const print = (line: string) => void process.stdout.write(`${line}\n`);
const onMaster = (argv: readonly string[], input = '') => mustExec(names.machine('node1'), argv, { input });

await lab.up(3, { log: print });
const operator = await createOperator();
const ca = await operator.covey('cluster', 'ca', 'root');
const sites = {
  covey: { via: await lab.address('node3'), host: `${NEIGHBOR}.lab`, ca },
  plain: { via: await lab.address('node1'), host: 'plain.lab', port: PLAIN.port },
};

async function deployNeighbors(): Promise<void> {
  const compose = `services:
  web: { build: ., restart: unless-stopped, ports: ["80:8000"], volumes: ["data:/data"] }
volumes:
  data:
`;
  await operator.write(NEIGHBOR, { 'compose.yaml': compose }, 'test/e2e/app');
  await operator.covey(
    'up',
    NEIGHBOR,
    '--master',
    'node1',
    '--replica',
    'node2',
    '--domain',
    sites.covey.host,
    '--yes',
  );
  const server = await operator.covey('exec', NEIGHBOR, '--', 'cat', '/srv/server.pl');
  await onMaster(['sh', '-ec', 'mkdir -p "$1"; cat > "$1/server.pl"', 'sh', PLAIN.directory], server);
  const options = [
    `--name=${PLAIN.name}`,
    `--publish=${PLAIN.port}:8000`,
    `--volume=${PLAIN.directory}:/data`,
  ];
  await onMaster([
    'docker',
    'run',
    '--detach',
    '--restart=always',
    ...options,
    images.trixie,
    'perl',
    '/data/server.pl',
  ]);
}

/** Returns the seconds until the status has the text, or Infinity. */
async function timeUntilNamed(text: RegExp): Promise<number> {
  const startedAt = performance.now();
  while (performance.now() - startedAt < NAMING_TIMEOUT_MS) {
    if (text.test((await operator.status()).replace(/\s+/g, ' ')))
      return (performance.now() - startedAt) / 1_000;
    await pause(1_000); // The CLI needs a core for most of a second.
  }
  return Number.POSITIVE_INFINITY;
}

/** A neighbor that covey has moved away returns for the next run. Resolves to whether it had left. */
async function returnNeighbor(): Promise<boolean> {
  const { master } = JSON.parse(await operator.covey('failover', 'show', NEIGHBOR, '--json'));
  if (master === 'node1') return false;
  const move = () => operator.covey('move', NEIGHBOR, '--to', 'node1', '--yes', '--wait');
  await until(move, { timeout: 120_000, every: 3_000, describe: () => `${NEIGHBOR} cannot return to node1` });
  return true;
}

async function countFailovers(): Promise<number> {
  const history = await operator.covey('app', 'history', NEIGHBOR, '--limit', '1000', '--json');
  return JSON.parse(history).operations.filter(({ takeover }: { takeover: boolean }) => takeover).length;
}

async function measure(name: string, fault: Fault): Promise<string[]> {
  await using _ = await fault.prepare(RUNS);
  const failoversBefore = await countFailovers();
  const totals = { sent: 0, failed: 0, lost: 0, plainFailed: 0, moves: 0 };
  const seconds: number[] = [];
  for (let run = 1; run <= RUNS; run += 1) {
    const { start, naming, end } = await fault.arm(run);
    const writers = [startWriter(sites.covey), startWriter(sites.plain)] as const;
    const [named] = await Promise.all([timeUntilNamed(naming), start()]);
    const [own, plain] = await Promise.all([writers[0].stop(), writers[1].stop()]);
    await end();
    const lost = await writers[0].countLost();
    const hasMoved = await returnNeighbor();
    seconds.push(named);
    totals.sent += own.sent;
    totals.failed += own.failures.length;
    totals.lost += lost;
    totals.plainFailed += plain.failures.length;
    totals.moves += Number(hasMoved);
    const failures = [...new Set(own.failures)].join(', ');
    print(
      `${name} ${run}: named after ${named.toFixed(1)} s, ${own.failures.length} of ${own.sent} failed ${failures}`,
    );
  }
  return [
    name,
    `${totals.failed} of ${totals.sent}`,
    ...[totals.lost, (await countFailovers()) - failoversBefore, totals.moves, totals.plainFailed].map(
      String,
    ),
    [median(seconds), Math.max(...seconds)].map((each) => `${each.toFixed(0)} s`).join(', '),
  ];
}

try {
  await deployNeighbors();
  const faults = createFaults(operator);
  const head = [
    'Fault',
    'Failed',
    'Lost',
    'Failovers',
    'Left the node',
    'Failed without covey',
    'Named after (median, worst)',
  ];
  const rows: string[][] = [];
  for (const name of FAULTS) {
    rows.push(await measure(name, faults[name]));
    print(`\n${markdown(head, rows)}\n`);
  }
} finally {
  await onMaster(['sh', '-c', 'docker rm --force "$1"; rm -rf "$2"', 'sh', PLAIN.name, PLAIN.directory]);
  await operator.remove();
}
