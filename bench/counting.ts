// Measures the CPU time and memory that a node uses to count the requests to its sites. Requires
// root and Docker.
// Usage: `npm run bench:counting`
// bench/README.md explains the table that it prints.
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../lab/run.ts';
import { readApp } from '../src/cluster/view.ts';
import { createDockerEngine } from '../src/docker/engine.ts';
import { openUsageHistoryFile } from '../src/handlers/metrics/usage/history-file.ts';
import { createTrafficCounter } from '../src/handlers/metrics/usage/traffic-counter.ts';
import { createLogger } from '../src/lib/logger.ts';
import { markdown } from './markdown.ts';

const APP = 'shop_main.11111';
const view = { apps: [readApp(APP, JSON.stringify({ repo_url: 'r', branch: 'main', master: 'n1' }), 1)] };
const ROUNDS = 30;
/** The maximum number of sites that a peer tracks. */
const SITES = 2_000;
const SAVED_SITES = 100;
const { signal } = new AbortController();
const engine = createDockerEngine();

/** Returns an access log line of 1.2 KB, as Caddy writes it for a browser's request. */
const line = (host: string) =>
  JSON.stringify({
    level: 'info',
    ts: 1,
    logger: `http.log.access.${APP}`,
    msg: 'handled request',
    request: { method: 'GET', host, uri: '/', headers: { Cookie: ['x'.repeat(900)] } },

    bytes_read: 0,
    duration: 0.01,
    size: 5_000,
    status: 200,
    resp_headers: { 'Content-Type': ['text/html'] },
  });

/** Returns the CPU time that this process and the Docker daemon have used, in milliseconds. */
async function cpuTimesMs(): Promise<{ peer: number; docker: number }> {
  const { user, system } = process.cpuUsage();
  const pid = (await readFile('/var/run/docker.pid', 'utf8')).trim();
  const fields = (await readFile(`/proc/${pid}/stat`, 'utf8')).split(') ')[1]?.split(' ') ?? [];
  return { peer: (user + system) / 1_000, docker: (Number(fields[11]) + Number(fields[12])) * 10 };
}

/**
 * Returns the bytes that this process uses. Several garbage collections run first, because one can
 * make more objects unreachable.
 */
function retainedBytes(): number {
  for (let times = 0; times < 3; times += 1) globalThis.gc?.();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/**
 * Returns a table row with the average CPU time of `work`.
 * @param prepare runs before each round, and is not measured
 */
async function measure(
  label: string,
  work: () => Promise<unknown>,
  prepare?: () => Promise<unknown>,
): Promise<string[]> {
  const sums = { peer: 0, docker: 0 };
  for (let round = 0; round < ROUNDS; round += 1) {
    await prepare?.();
    const from = await cpuTimesMs();
    await work();
    const to = await cpuTimesMs();
    sums.peer += to.peer - from.peer;
    sums.docker += to.docker - from.docker;
  }
  return [label, ...[sums.peer, sums.docker].map((each) => `${(each / ROUNDS).toFixed(0)} ms`)];
}

/** Reduces the sites to `SAVED_SITES`, and gives each a random value in every bucket. */
async function fillWeek(): Promise<void> {
  const { entries } = traffic.sites;
  for (const key of [...entries.keys()].slice(SAVED_SITES)) entries.delete(key);
  for (const { values } of entries.values()) values.set(values.map(() => Math.round(Math.random() * 1_000)));
}

const name = `covey-bench-counting-${process.pid}`;
const logs = ['--log-driver', 'json-file', '--log-opt', 'max-size=10m', '--log-opt', 'max-file=3'];
await run(['docker', 'run', '--detach', '--name', name, ...logs, 'node:26-trixie-slim', 'sleep', '3600']);
const write = (lines: readonly string[]) =>
  run(['docker', 'exec', '--interactive', name, 'sh', '-c', 'cat >/proc/1/fd/1'], {
    input: `${lines.join('\n')}\n`,
  });
const container = await engine.container(name);
const traffic = createTrafficCounter({
  caddy: () => container,
  engine,
  view: () => view,
});
const directory = await mkdtemp(join(tmpdir(), 'covey-bench-'));
try {
  const lines = Array.from({ length: 2_000 }, () => line('shop.example.com'));
  const readLog = () => traffic.readLog(signal);
  const rows = [
    await measure('Log scan, 100 requests per second', readLog, () => write(lines)),
    await measure('Log scan, no requests', readLog),
    await measure('Measuring one container', () => engine.usage(name, { signal })),
  ];
  const before = retainedBytes();
  for (let at = 0; at < SITES; at += 500) {
    await write(Array.from({ length: 500 }, (_, index) => line(`s${at + index}.example.com`)));
    await traffic.readLog(signal);
  }
  const perSite = (retainedBytes() - before) / SITES / 1024;
  process.stdout.write(`${traffic.sites.entries.size} sites, ${perSite.toFixed(1)} KB each\n\n`);
  const file = await openUsageHistoryFile(
    directory,
    { sites: traffic.sites },
    createLogger({ level: 'warn' }),
  );
  rows.push(await measure(`Saving a full week of ${SAVED_SITES} sites`, file.save, fillWeek));
  process.stdout.write(`${markdown(['Work', 'Peer', 'Docker'], rows)}\n`);
} finally {
  await rm(directory, { recursive: true });
  await run(['docker', 'rm', '--force', name]);
}
