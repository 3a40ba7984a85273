// WordPress and Miniflux on degraded servers, beside their copies under plain Compose. The apps
// move between node1 and node2, so both nodes run such copies.
// Usage: `npm run test:faults -- --of degraded [--strikes WORDS,WORDS]`
import { appendFile, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type ContainerStart, recordContainerStarts } from '../../../lab/container-starts.ts';
import { STATE_DIR } from '../../../lab/identity.ts';
import { readLog } from '../../e2e/container-log.ts';
import { disarm } from '../../e2e/fault-injection.ts';
import { doneSince } from '../../e2e/fleet.ts';
import { configureSftpStore } from '../../e2e/sftp-store.ts';
import { covey, eventually, NODES, record, runOn } from '../../e2e/support.ts';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { browser } from '../../real-apps/browser.ts';
import { type AppClient, GATEWAY } from '../../real-apps/client.ts';
import { FIRST_PLACEMENT, useDeployment } from '../../real-apps/deployment.ts';
import { MINIFLUX_HOST, minifluxClient } from '../../real-apps/miniflux/client.ts';
import { WORDPRESS_HOST, wordpressClient } from '../../real-apps/wordpress/client.ts';
import { ACTIVITIES, BACKUP, IDLE, type Placement } from './activities.ts';
import { CONDITIONS, IDLE_CONDITIONS } from './conditions.ts';
import { plainProjectOf, removePlainCopy, startPlainCopy } from './plain-compose.ts';
import {
  type AppResult,
  type Cell,
  formatEvidence,
  formatResult,
  missedTargets,
  TABLE_HEAD,
} from './results.ts';
import { startWriter } from './writer.ts';

const ALL_CELLS: Cell[] = [
  ...CONDITIONS.flatMap((condition) => ACTIVITIES.map((activity) => ({ condition, activity }))),
  ...IDLE_CONDITIONS.map((condition) => ({ condition, activity: IDLE })),
].map((cell) => ({ ...cell, name: `${cell.condition.name} ${cell.activity.name}` }));
const WORDS = (process.env.COVEY_STRIKES ?? '').split(',');
const CELLS = ALL_CELLS.filter(({ name }) => WORDS.some((words) => name.includes(words)));
if (CELLS.length === 0)
  throw new Error(`--strikes: expected words of ${ALL_CELLS.map(({ name }) => name).join('; ')}`);

const APP_NODES = ['node1', 'node2'];
const RESULTS_DIR = join(STATE_DIR, `degraded-${new Date().toISOString().replaceAll(':', '')}`);
/** The clients continue for this long after the apps serve again, because a node may react late. */
const AFTERMATH_MS = 2_000;
const RECOVERY_TIMEOUT_MS = 120_000;

const APPS = [
  {
    deployment: useDeployment('wordpress', 'press'),
    service: 'wordpress',
    image: 'wordpress:6-covey-lab',
    site: { host: WORDPRESS_HOST, port: 8081, readyPath: '/wp-admin/install.php', logIn: wordpressClient },
    writeIntervalMs: 1_000,
    plainClients: new Map<string, AppClient>(),
  },
  {
    deployment: useDeployment('miniflux', 'reader'),
    service: 'miniflux',
    image: 'miniflux/miniflux:covey-lab',
    site: { host: MINIFLUX_HOST, port: 8082, readyPath: '/healthcheck', logIn: minifluxClient },
    writeIntervalMs: 500,
    plainClients: new Map<string, AppClient>(),
  },
];
type App = (typeof APPS)[number];

const cleanup = new AsyncDisposableStack();
let containerStarts: Awaited<ReturnType<typeof recordContainerStarts>>;

async function report(text: string): Promise<void> {
  process.stdout.write(text);
  await appendFile(join(RESULTS_DIR, 'results.md'), text);
}

const waitUntilServed = ({ site }: Pick<App, 'site'>) =>
  eventually(
    () => fetchPage(GATEWAY, site.host, site.readyPath),
    () => true,
    RECOVERY_TIMEOUT_MS,
  );

async function startWithCovey({ deployment, site }: App): Promise<void> {
  await deployment.covey('up', '--domain', site.host, ...FIRST_PLACEMENT, '--wait');
  await waitUntilServed({ site });
  deployment.connect(await site.logIn(await browser(site.host)));
}

async function startWithCompose({ deployment, site, plainClients }: App, node: string): Promise<void> {
  cleanup.defer(() => removePlainCopy(deployment, node));
  plainClients.set(node, await site.logIn(await startPlainCopy(deployment, { node, ...site })));
}

beforeAll(async () => {
  const backups = await mkdtemp(join(tmpdir(), 'covey-degraded-'));
  cleanup.defer(() => rm(backups, { recursive: true }));
  cleanup.use(await configureSftpStore(backups, '--between', '01:00-01:01', '--zone', 'UTC'));
  // Miniflux starts first and alone. During a slow initialization, PostgreSQL's health check passes
  // too early, and Miniflux exits until the database listens.
  for (const app of APPS.toReversed()) await startWithCovey(app);
  // The first backup uploads the images, which would take much longer than any condition.
  const backedUp = CELLS.some(({ activity }) => activity === BACKUP) ? APPS : [];
  await Promise.all([
    ...APPS.flatMap((app) => APP_NODES.map((node) => startWithCompose(app, node))),
    ...backedUp.map(({ deployment }) => deployment.covey('backup', 'create', deployment.name)),
  ]);
  containerStarts = cleanup.use(await recordContainerStarts(NODES));
  await mkdir(RESULTS_DIR);
  await report(TABLE_HEAD);
});

afterAll(async () => {
  process.stdout.write(`The table and the logs of missed targets are in ${RESULTS_DIR}.\n`);
  await cleanup.disposeAsync();
});

/** Puts both apps on the same two nodes, and waits until both would fail over. */
async function settleApps(): Promise<Placement> {
  const isOnSecond = (await record('press'))?.master === 'node2';
  const [master, slave] = isOnSecond ? ['node2', 'node1'] : ['node1', 'node2'];
  const names = APPS.map(({ deployment }) => deployment.name);
  const readObstacles = async () => {
    for (const { deployment } of APPS) {
      const current = await record(deployment.name);
      if (current?.master !== master || current.slave !== slave)
        await deployment.covey('move', deployment.name, '--to', master, '--replica', slave, '--wait');
    }
    const { risks }: { risks: { app: string; failover: string }[] } = JSON.parse(
      (await covey(GATEWAY, 'status', '--json')).stdout,
    );
    return names.filter((name) => risks.find(({ app }) => app === name)?.failover !== 'automatic');
  };
  await eventually(readObstacles, (obstacles) => obstacles.length === 0, RECOVERY_TIMEOUT_MS, 1_000);
  return { master, slave };
}

const readNotes = ({ deployment }: App) =>
  eventually(
    () => deployment.client.read(AbortSignal.timeout(30_000)),
    () => true,
    RECOVERY_TIMEOUT_MS,
    500,
  );

/** Runs the operations and the condition. Returns the error of each app's operation. */
async function runUnderCondition({ condition, activity }: Cell, placement: Placement) {
  const waitForMoment = await activity.prepare?.(placement);
  const errors = Promise.all(APPS.map((app) => activity.run(app, placement).then(() => undefined, String)));
  try {
    await waitForMoment?.();
    await condition.apply(placement.master);
  } catch (thrown) {
    await disarm(GATEWAY);
    throw new Error(`Cannot apply the condition. Errors of the operations: ${await errors}`, {
      cause: thrown,
    });
  }
  return errors;
}

function unplannedStarts(app: App, { activity }: Cell, starts: readonly ContainerStart[]): string[] {
  const planned = new Set(activity.starts?.(app));
  return starts
    .filter(({ project, service }) => project === app.deployment.name && !planned.delete(service))
    .map(({ service }) => service);
}

async function measure(cell: Cell, placement: Placement): Promise<AppResult[]> {
  const startedAt = Date.now();
  await containerStarts.readNew();
  const writers = APPS.map((app) => ({
    app,
    stopCovey: startWriter(app.deployment.client, app.writeIntervalMs),
    stopCompose: startWriter(app.plainClients.get(placement.master) as AppClient, app.writeIntervalMs),
  }));
  const stopWriters = () =>
    Promise.all(
      writers.map(async ({ app, stopCovey, stopCompose }) => {
        const [covey, compose] = await Promise.all([stopCovey(), stopCompose()]);
        return { app, covey, compose };
      }),
    );
  const errors = await runUnderCondition(cell, placement)
    .then(async (found) => {
      await Promise.all(APPS.map(waitUntilServed));
      await sleep(AFTERMATH_MS);
      return found;
    })
    .finally(stopWriters);
  const [written, starts, operations] = await Promise.all([
    stopWriters(),
    containerStarts.readNew(),
    doneSince(startedAt),
  ]);
  return Promise.all(
    written.map(async ({ app, covey, compose }, index) => {
      const stored = new Set(await readNotes(app));
      return {
        app: app.service,
        covey,
        compose,
        restarts: unplannedStarts(app, cell, starts),
        composeRestarts: starts.filter(({ project }) => project === plainProjectOf(app.deployment)).length,
        lostRows: covey.acknowledged.filter((note) => !stored.has(note)).length,
        failovers: operations.filter((each) => each.takeover && each.app === app.deployment.name).length,
        operationError: errors[index],
      };
    }),
  );
}

async function saveLogs(cell: Cell, since: Date, evidence: readonly string[]): Promise<void> {
  const readLogs = async (node: string) => {
    const peer = await readLog(node, { since: since.toISOString() }).catch(String);
    const watchdog = await runOn(node, ['tail', '-n', '20', '/var/log/covey-watchdog.log']);
    return `== ${node}\n${peer}${watchdog.stdout}`;
  };
  const sections = [...evidence, ...(await Promise.all(NODES.map(readLogs)))];
  await writeFile(join(RESULTS_DIR, `${cell.name.replaceAll(' ', '-')}.log`), sections.join('\n\n'));
}

it.for(CELLS)('the apps are only slow under $name', async (cell, { onTestFailed }) => {
  const startedAt = new Date();
  let results: AppResult[] = [];
  onTestFailed(() => saveLogs(cell, startedAt, results.map(formatEvidence)));
  results = await measure(cell, await settleApps());
  for (const result of results) await report(formatResult(cell, result));
  expect(results.flatMap((result) => missedTargets(cell, result))).toEqual([]);
});
