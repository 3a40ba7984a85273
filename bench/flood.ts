// Measures what a flood of requests to WordPress costs its visitors and another app on its node, with and without a cap,
// and under plain Compose.
// Runs in the lab and has the same requirements.
// Usage: `npm run bench:flood -- [--cap 1]`
// docs/design/benchmarks.md explains the table that it prints.

import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { mustExec } from '../lab/containers.ts';
import { requestSite, type SiteRequest } from '../lab/http-client.ts';
import * as lab from '../lab/lab.ts';
import { run, until } from '../lab/run.ts';
import { names } from '../lab/settings.ts';
import { loadAppImages } from '../test/real-apps/images.ts';
import { createHttp2Client, createPlainClient, type FloodClient } from './flood/clients.ts';
import { markdown } from './markdown.ts';
import { createOperator } from './operator.ts';
import { quantile } from './statistics.ts';

const [PRESS, NEIGHBOR] = ['floodpress', 'floodneighbor'];
const [WARM_UP_S, MEASURED_S] = [4, 16];
const VISITS_PER_S = { press: 3, neighbor: 15 };
const PLAIN_PORTS = { press: 18_081, neighbor: 18_082 };
const PLAIN_DIRECTORY = '/tmp/bench-flood';
/** The node shares two cores with the other nodes and with the flood. */
const CAP = Number(parseArgs({ options: { cap: { type: 'string', default: '1' } } }).values.cap);
/** A client gives up after this time. */
const PATIENCE_MS = 10_000;

const print = (line: string) => void process.stdout.write(`${line}\n`);

await lab.up(3, { log: print });
await loadAppImages('wordpress');
const [via, operator] = [await lab.address('node1'), await createOperator()];
const ca = await operator.covey('cluster', 'ca', 'root');

type Role = keyof typeof PLAIN_PORTS;
type Clients = Record<Role, FloodClient>;

/** Returns the duration of a request, or Infinity if it fails. */
async function timeRequest(clients: Clients, role: Role, address: string): Promise<number> {
  const startedAt = performance.now();
  const status = await clients[role]
    .get(role === 'press' ? '/' : '/release', address, AbortSignal.timeout(PATIENCE_MS))
    .catch(() => undefined); // A timeout or a reset is a result: the table counts it as a failed request.
  return status === 200 ? performance.now() - startedAt : Number.POSITIVE_INFINITY;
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

async function measureCapacity(clients: Clients): Promise<number> {
  const [seconds, startedAt] = [5, performance.now()];
  let served = 0;
  const client = async () => {
    while (performance.now() - startedAt < seconds * 1_000)
      if (Number.isFinite(await timeRequest(clients, 'press', '192.0.2.1'))) served += 1;
  };
  await Promise.all(Array.from({ length: 4 }, client));
  return served / seconds;
}

function describeTimes(times: readonly number[]): string {
  const p95 = quantile(times, 0.95);
  const failed = times.filter((ms) => !Number.isFinite(ms)).length;
  return `${Number.isFinite(p95) ? `${Math.round(p95)} ms` : 'failed'} (${failed} of ${times.length} failed)`;
}

async function measure(
  title: string,
  clients: Clients,
  perSecond: number,
  addresses: number,
): Promise<string[]> {
  const botAddress = (index: number) => `198.18.${(index % addresses) >> 8}.${(index % addresses) & 255}`;
  const flood = atRate(perSecond, WARM_UP_S + MEASURED_S, (index) =>
    timeRequest(clients, 'press', botAddress(index)),
  );
  await pause(WARM_UP_S * 1_000);
  const visits = await Promise.all(
    (['press', 'neighbor'] as const).map((role) =>
      atRate(VISITS_PER_S[role], MEASURED_S, (index) =>
        timeRequest(clients, role, `203.0.113.${index % 10}`),
      ),
    ),
  );
  await flood;
  return [title, ...visits.map(describeTimes)];
}

function waitForPage(site: SiteRequest, path: string): Promise<unknown> {
  const isServed = () =>
    requestSite({ ...site, path }).then(
      ({ status }) => status === 200 || undefined,
      () => undefined,
    );
  const describe = () => `${site.host} does not serve ${path}`;
  return until(isServed, { timeout: 60_000, every: 500, describe });
}

async function finishSetup(press: SiteRequest, neighbor: SiteRequest): Promise<void> {
  await waitForPage(press, '/wp-admin/install.php');
  const passwords = { admin_password: 'benchmark', admin_password2: 'benchmark' };
  const form = { weblog_title: 'Flood', user_name: 'admin', admin_email: 'admin@example.com', ...passwords };
  await requestSite({ ...press, path: '/wp-admin/install.php?step=2', form });
  await waitForPage(press, '/');
  await waitForPage(neighbor, '/release');
}

/** Runs both projects on the node with plain Compose, without a proxy and without TLS. */
async function measureCompose(rate: number): Promise<string[][]> {
  const machine = names.machine('node1');
  await using stack = new AsyncDisposableStack();
  await mustExec(machine, ['mkdir', PLAIN_DIRECTORY]);
  stack.defer(async () => void (await mustExec(machine, ['rm', '-r', PLAIN_DIRECTORY])));
  const start = async (app: string, port: number): Promise<SiteRequest> => {
    const [file, directory] = [join(operator.home, app, 'compose.yaml'), `${PLAIN_DIRECTORY}/plain-${app}`];
    await writeFile(file, (await readFile(file, 'utf8')).replace('"80:', `"${port}:`));
    await run(['docker', 'cp', join(operator.home, app), `${machine}:${directory}`]);
    const compose = async (...args: string[]) =>
      void (await mustExec(machine, ['docker', 'compose', '--project-directory', directory, ...args]));
    stack.defer(() => compose('down', '--volumes', '--timeout', '0'));
    await compose('up', '--detach');
    return { via, port, host: `${app}.lab` };
  };
  await finishSetup(await start(PRESS, PLAIN_PORTS.press), await start(NEIGHBOR, PLAIN_PORTS.neighbor));
  const clients = {
    press: stack.use(createPlainClient(via, `${PRESS}.lab`, PLAIN_PORTS.press)),
    neighbor: stack.use(createPlainClient(via, `${NEIGHBOR}.lab`, PLAIN_PORTS.neighbor)),
  };
  return [
    await measure('Compose, no flood', clients, 0, 1),
    await measure('Compose, flood', clients, rate, 1),
  ];
}

try {
  await operator.covey('cluster', 'config', 'set', 'edge.trusted', via.replace(/\d+$/, '1'));
  const compose = 'services:\n  web: { build: ., ports: ["80:8000"] }\n';
  await operator.write(NEIGHBOR, { 'compose.yaml': compose }, 'test/e2e/app');
  await operator.write(PRESS, { '.env': 'DB_PASSWORD=benchmark\n' }, 'test/real-apps/wordpress/project');
  for (const app of [PRESS, NEIGHBOR])
    await operator.covey('up', app, '--master', 'node1', '--no-replica', '--domain', `${app}.lab`, '--yes');
  await finishSetup({ via, ca, host: `${PRESS}.lab` }, { via, ca, host: `${NEIGHBOR}.lab` });
  using press = createHttp2Client(via, `${PRESS}.lab`, ca);
  using neighbor = createHttp2Client(via, `${NEIGHBOR}.lab`, ca);
  const clients = { press, neighbor };
  const capacity = await measureCapacity(clients);
  const rate = Math.round(10 * capacity);
  await operator.covey('app', 'set', PRESS, `concurrency=${CAP}`, '--yes');
  const rows = [
    await measure('No flood', clients, 0, 1),
    await measure(`20 addresses, cap of ${CAP}`, clients, rate, 20),
    await measure(`1,000 addresses, cap of ${CAP}`, clients, rate, 1_000),
  ];
  await operator.covey('app', 'set', PRESS, 'concurrency=off', '--yes');
  rows.push(await measure('1,000 addresses, no cap', clients, rate, 1_000));
  // WordPress would still work on the requests of the flood.
  await operator.destroy(PRESS);
  rows.push(...(await measureCompose(rate)));
  print(`\nWordPress serves ${capacity} requests per second, and the flood has ${rate}.\n`);
  print(markdown(['Flood', 'p95 of visitors', 'p95 of the neighbor'], rows));
} finally {
  await operator.covey('cluster', 'config', 'remove', 'edge.trusted');
  await operator.remove();
}
