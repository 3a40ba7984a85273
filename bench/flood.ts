// Measures what a flood of requests to WordPress costs its visitors and another app on its node, with and without a cap.
// Runs in the lab and has the same requirements.
// Usage: `npm run bench:flood -- [--cap 1]`
// docs/design/benchmarks.md explains the table that it prints.

import { once } from 'node:events';
import { type ClientHttp2Session, connect } from 'node:http2';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { requestSite } from '../lab/http-client.ts';
import * as lab from '../lab/lab.ts';
import { until } from '../lab/run.ts';
import { loadAppImages } from '../test/real-apps/images.ts';
import { markdown } from './markdown.ts';
import { createOperator } from './operator.ts';
import { quantile } from './statistics.ts';

const [PRESS, NEIGHBOR] = ['floodpress', 'floodneighbor'];
const [WARM_UP_S, MEASURED_S] = [4, 16];
const VISITS_PER_S = 3;
/** The node shares two cores with the other nodes and with the flood. */
const CAP = Number(parseArgs({ options: { cap: { type: 'string', default: '1' } } }).values.cap);
const CONNECTIONS = 16;
/** A client gives up after this time. */
const PATIENCE_MS = 10_000;

const print = (line: string) => void process.stdout.write(`${line}\n`);

await lab.up(3, { log: print });
await loadAppImages('wordpress');
const [via, operator] = [await lab.address('node1'), await createOperator()];
const ca = await operator.covey('cluster', 'ca', 'root');
/** With a TLS handshake for each request, the load generator would take one of the two cores. */
const connections = new Map<string, ClientHttp2Session>();
let sentCount = 0;

function connectionTo(host: string): ClientHttp2Session {
  const key = `${host} ${sentCount++ % CONNECTIONS}`;
  return connections.getOrInsertComputed(key, () => {
    const forget = () => void connections.delete(key);
    return connect(`https://${via}`, { ca, servername: host }).on('error', forget).on('goaway', forget);
  });
}

/** Returns the duration of a request, or Infinity if it fails. The benchmark plays a CDN that reports `client`. */
async function timeRequest(app: string, client: string): Promise<number> {
  const [host, path] = [`${app}.lab`, app === PRESS ? '/' : '/release'];
  const [headers, signal] = [
    { ':authority': host, ':path': path, 'x-forwarded-for': client },
    AbortSignal.timeout(PATIENCE_MS),
  ];
  const startedAt = performance.now();
  const send = async () => {
    const stream = connectionTo(host).request(headers, { signal }).end();
    const [[response]] = await Promise.all([once(stream, 'response', { signal }), text(stream)]);
    return response[':status'] === 200;
  };
  return (await send().catch(() => false)) ? performance.now() - startedAt : Number.POSITIVE_INFINITY;
}

/** Starts requests at a fixed rate, whether or not the earlier ones have ended. */
async function atRate(perSecond: number, seconds: number, send: (index: number) => Promise<number>) {
  const [startedAt, all]: [number, Promise<number>[]] = [performance.now(), []];
  while (all.length < perSecond * seconds) {
    const waitMs = startedAt + (all.length * 1_000) / perSecond - performance.now();
    if (waitMs > 0) await pause(waitMs);
    all.push(send(all.length));
  }
  return Promise.all(all);
}

async function measureCapacity(): Promise<number> {
  const [seconds, startedAt] = [5, performance.now()];
  let served = 0;
  const client = async () => {
    while (performance.now() - startedAt < seconds * 1_000)
      if (Number.isFinite(await timeRequest(PRESS, '192.0.2.1'))) served += 1;
  };
  await Promise.all(Array.from({ length: 4 }, client));
  return served / seconds;
}

function describeTimes(times: readonly number[]): string {
  const p95 = quantile(times, 0.95);
  const failed = times.filter((ms) => !Number.isFinite(ms)).length;
  return `${Number.isFinite(p95) ? `${Math.round(p95)} ms` : 'failed'} (${failed} of ${times.length} failed)`;
}

async function measure(title: string, perSecond: number, addresses: number): Promise<string[]> {
  const botAddress = (index: number) => `198.18.${(index % addresses) >> 8}.${(index % addresses) & 255}`;
  const flood = atRate(perSecond, WARM_UP_S + MEASURED_S, (index) => timeRequest(PRESS, botAddress(index)));
  await pause(WARM_UP_S * 1_000);
  const visits = await Promise.all(
    [PRESS, NEIGHBOR].map((app) =>
      atRate(VISITS_PER_S, MEASURED_S, (index) => timeRequest(app, `203.0.113.${index % 10}`)),
    ),
  );
  await flood;
  return [title, ...visits.map(describeTimes)];
}

function waitForPage(app: string, path: string): Promise<unknown> {
  const isServed = () =>
    requestSite({ via, host: `${app}.lab`, path, ca }).then(
      ({ status }) => status === 200 || undefined,
      () => undefined,
    );
  return until(isServed, { timeout: 60_000, every: 500, describe: () => `${app} does not serve ${path}` });
}

async function deployApps(): Promise<void> {
  const compose = 'services:\n  web: { build: ., ports: ["80:8000"] }\n';
  await operator.write(NEIGHBOR, { 'compose.yaml': compose }, 'test/e2e/app');
  await operator.write(PRESS, { '.env': 'DB_PASSWORD=benchmark\n' }, 'test/real-apps/wordpress/project');
  for (const app of [PRESS, NEIGHBOR])
    await operator.covey('up', app, '--master', 'node1', '--no-replica', '--domain', `${app}.lab`, '--yes');
  await waitForPage(PRESS, '/wp-admin/install.php');
  const passwords = { admin_password: 'benchmark', admin_password2: 'benchmark' };
  const form = { weblog_title: 'Flood', user_name: 'admin', admin_email: 'admin@example.com', ...passwords };
  await requestSite({ via, host: `${PRESS}.lab`, path: '/wp-admin/install.php?step=2', ca, form });
  await waitForPage(PRESS, '/');
  await waitForPage(NEIGHBOR, '/release');
}

try {
  await operator.covey('cluster', 'config', 'set', 'edge.trusted', via.replace(/\d+$/, '1'));
  await deployApps();
  const capacity = await measureCapacity();
  const rate = Math.round(10 * capacity);
  await operator.covey('app', 'set', PRESS, `concurrency=${CAP}`, '--yes');
  const rows = [
    await measure('No flood', 0, 1),
    await measure(`20 addresses, cap of ${CAP}`, rate, 20),
    await measure(`1,000 addresses, cap of ${CAP}`, rate, 1_000),
  ];
  await operator.covey('app', 'set', PRESS, 'concurrency=off', '--yes');
  rows.push(await measure('1,000 addresses, no cap', rate, 1_000));
  print(`\nWordPress serves ${capacity} requests per second, and the flood has ${rate}.\n`);
  print(markdown(['Flood', 'p95 of visitors', 'p95 of the neighbor'], rows));
} finally {
  for (const connection of connections.values()) connection.destroy();
  await operator.covey('cluster', 'config', 'remove', 'edge.trusted');
  await operator.remove();
}
