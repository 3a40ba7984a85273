import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { QuarantinedPart } from '../../../../src/cluster/served.ts';
import { type ClusterView, readApp, recordedAppsIn } from '../../../../src/cluster/view.ts';
import type { Container } from '../../../../src/docker/containers.ts';
import { createNodeObserver } from '../../../../src/handlers/nodes/node-observer.ts';
import { volumeProblems } from '../../../../src/handlers/volumes/problems.ts';
import { volumeRows } from '../../../../src/handlers/volumes/volumes.ts';
import {
  type AppFinding,
  combineAppFindings,
  errorFinding,
  okFinding,
  warningFinding,
} from '../../../../src/lib/check.ts';
import type { Logger } from '../../../../src/lib/logger.ts';
import { createFactPublisher, publishedFactsOf } from '../../../../src/observed/node-facts.ts';

let root: string;
const stop = { controller: new AbortController() };
let running: Promise<void> | undefined;
let warnings: unknown[] = [];
beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'covey-observing-'));
  for (const directory of ['volumes', 'snapshots']) await mkdir(path.join(root, directory));
  stop.controller = new AbortController();
  warnings = [];
});
afterEach(async () => {
  stop.controller.abort();
  await running;
  expect(warnings).toEqual([]);
  await rm(root, { recursive: true });
});

const record = JSON.stringify({
  repo_url: 'r',
  branch: 'b',
  master: 'n1',
  slave: 'n2',
  volumes: ['shop_db'],
});
const view: ClusterView = { apps: [readApp('shop', record, 7)], maintenance: new Set(), members: [] };
const container = (project: string, more: Partial<Container> = {}) =>
  ({
    project,
    service: 'web',
    name: `${project}-web-1`,
    state: 'running',
    health: 'none',
    restarts: 2,
    oneOff: false,
    mounts: [],
    ...more,
  }) as Container;

const tenant = { tenant: 'agency', diskBytes: 5, imageBytes: 7 };

function start(quarantines: QuarantinedPart[] = [], appFindings: AppFinding[] = []) {
  const entries = new Map<string, string | undefined>();
  const live: string[] = [];
  const provisional: string[] = [];
  const replicated = { at: 5 };
  let scans = 0;
  const currentContainers = new Map<string, Container>();
  const { publish } = createFactPublisher((key, value) => entries.set(key, value));
  const observing = createNodeObserver({
    node: 'n1',
    container: async (name) => currentContainers.get(name),
    publish,
    served: { generation: () => 7, quarantines: () => quarantines },
    store: {
      subvolumes: async () => new Map([['shop_db', ['machines']]]),
      blockingLeftovers: async () => [{ volume: 'shop_db', path: '/store/.old@shop_db', error: 'busy' }],
      list: async () => {
        scans += 1;
        return live;
      },
      root,
      provisional: async () => provisional,
      snapshots: async () => [],
      volumePath: (volume) => `${root}/volumes/${volume}`,
    },
    replicas: { of: () => ({ equalAt: replicated.at, snapshot: null, failure: null, pending: null }) },
    pins: { common: () => [] },
    checkClock: () => null,
    onVolumes: () => undefined,
    tenants: () => [tenant],
    checks: () => [
      { name: 'well', hint: '', run: async () => okFinding('all is') },
      { name: 'disk', hint: '', run: async () => warningFinding('it is nearly full', 'make room') },
      { name: 'jobs', hint: '', run: async () => combineAppFindings(appFindings, 'none failed') },
    ],
    logger: { warn: (message: unknown) => warnings.push(message) } as unknown as Logger,
  });
  running = observing.run(stop.controller.signal);
  const published = () =>
    publishedFactsOf({
      stamp: { node: 'n1', incarnation: 1, version: 1, floor: 0, goneAt: 0 },
      entries: [...entries].map(([key, value]) => ({ key, value, version: 1 })),
    });
  return {
    observing,
    published,
    currentContainers,
    live,
    provisional,
    replicated,
    scans: () => scans,
  };
}

const eventually = (check: () => void) => vi.waitFor(check, { timeout: 5_000, interval: 5 });

it('publishes only the containers of apps, once both records and containers are available', async () => {
  const { observing, published } = start();
  observing.containers([container('shop'), container('covey')]);
  expect(published().containers).toEqual([]);
  observing.records(view);
  expect(published().containers).toEqual([
    {
      app: 'shop',
      service: 'web',
      name: 'shop-web-1',
      state: 'running',
      health: '',
      restarts: 2,
      down: false,
      oneOff: false,
    },
  ]);
  observing.containers([container('shop', { state: 'exited', health: 'unhealthy' })]);
  expect(published().containers).toMatchObject([{ state: 'exited', health: 'unhealthy' }]);
});

it('polls the role of a quorum member, because Docker sends no event for it', async () => {
  const { observing, published, currentContainers } = start();
  const balanced = { nodes: ['n1', 'n2', 'n3'], services: ['web'], hosts: [], quorum: ['web'] };
  const quorumRecord = JSON.stringify({ ...JSON.parse(record), balanced });
  observing.records({ ...view, apps: [readApp('shop', quorumRecord, 7)] });
  const follower = container('shop', { id: 'one', member: { role: 'replica', lag: 1_500_000 } });
  currentContainers.set('shop-web-1', container('shop', { id: 'one', member: { role: 'leader', lag: 0 } }));
  observing.containers([follower]);
  expect(published().containers).toMatchObject([{ member: { role: 'replica', lagBytes: 1024 ** 2 } }]);
  await eventually(() =>
    expect(published().containers).toMatchObject([{ member: { role: 'leader', lagBytes: 0 } }]),
  );
  currentContainers.set('shop-web-1', container('shop', { id: 'one', complaint: 'no way to the others' }));
  await eventually(() =>
    expect(published().containers).toMatchObject([{ complaint: 'no way to the others' }]),
  );
});

it.each<[string, Partial<Container>, boolean]>([
  ['exited with 0 and is not restarted', { state: 'exited', exitCode: 0, alwaysRestarted: false }, false],
  ['exited with another status', { state: 'exited', exitCode: 3, alwaysRestarted: false }, true],
  [
    'has the restart policy "always" and was stopped',
    { state: 'exited', exitCode: 0, alwaysRestarted: true },
    true,
  ],
  ['could not be removed', { state: 'dead', exitCode: 0, alwaysRestarted: false }, true],
  ['was never started', { state: 'created', exitCode: 0, alwaysRestarted: true }, false],
])('publishes `down` for a container that %s', (_, more, down) => {
  const { observing, published } = start();
  observing.records(view);
  observing.containers([container('shop', more)]);
  expect(published().containers).toMatchObject([{ down }]);
});

it('publishes `serving` only after the volumes and containers', async () => {
  const { observing, published } = start();
  observing.records(view);
  await eventually(() => expect(published().volumes).toHaveLength(1));
  expect(published().serving).toBeUndefined();
  observing.containers([]);
  expect(published().serving).toEqual({ generation: 7 });
});

it('combines the errors of one quarantined part into one fact', async () => {
  const rejected = { app: 'shop', part: 'haproxy' } as const;
  const { observing, published } = start([
    { ...rejected, error: 'one' },
    { ...rejected, error: 'two' },
  ]);
  observing.records(view);
  observing.containers([]);
  await eventually(() => expect(published().quarantines).toEqual([{ ...rejected, error: 'one. two.' }]));
});

it('does not publish a placeholder volume as live', async () => {
  const { observing, published, live, provisional } = start();
  live.push('shop_db');
  observing.records(view);
  await eventually(() => expect(published().volumes).toMatchObject([{ live: true }]));
  expect(published().volumes).toMatchObject([
    {
      subvolumes: ['machines'],
      trouble: expect.stringContaining('/store/.old@shop_db is in the way of volume shop_db: busy'),
    },
  ]);
  provisional.push('shop_db');
  await writeFile(path.join(root, 'volumes/.mark'), '');
  await eventually(() => expect(published().volumes).toMatchObject([{ live: false }]));
});

it('scans the store again when a volume is created or removed', async () => {
  const { observing, published, live } = start();
  observing.records(view);
  await eventually(() =>
    expect(published().volumes).toMatchObject([{ live: false, replicatedTo: 'n2', replicatedAt: 5 }]),
  );
  live.push('shop_db');
  await mkdir(path.join(root, 'volumes/shop_db'));
  await eventually(() => expect(published().volumes).toMatchObject([{ live: true }]));
  live.pop();
  await rm(path.join(root, 'volumes/shop_db'), { recursive: true });
  await eventually(() => expect(published().volumes).toMatchObject([{ live: false }]));
});

it('updates the volume facts for new records or replication state without scanning the store', async () => {
  const { observing, published, scans, replicated } = start();
  observing.records(view);
  await eventually(() => expect(published().volumes).toMatchObject([{ replicatedAt: 5 }]));
  const before = scans();
  replicated.at = 6;
  observing.volumes();
  expect(published().volumes).toMatchObject([{ replicatedAt: 6 }]);
  observing.records({ ...view, apps: [] });
  expect(published().volumes).toEqual([]);
  expect(scans()).toBe(before);
});

it('publishes many rounds of replication together, after the first of them', async () => {
  const { observing, published, scans, replicated } = start();
  observing.records(view);
  await eventually(() => expect(published().volumes).toMatchObject([{ replicatedAt: 5 }]));
  replicated.at = 6;
  observing.replication();
  expect(published().volumes).toMatchObject([{ replicatedAt: 5 }]);
  await eventually(() => expect(published().volumes).toMatchObject([{ replicatedAt: 6 }]));
  const before = scans();
  replicated.at = 7;
  await mkdir(path.join(root, 'snapshots/shop_db@2026-01-01T00:00:00.010000'));
  await eventually(() => expect(published().volumes).toMatchObject([{ replicatedAt: 7 }]));
  expect(scans()).toBe(before + 1);
});

it('publishes the load', async () => {
  const { published } = start();
  await eventually(() => expect(published().load?.storeBytes).toBeGreaterThan(0));
  expect(published().load?.cpus).toBeGreaterThan(0);
});

it('publishes failed checks and the disk usage of tenants', async () => {
  const { published } = start();
  await vi.waitFor(() =>
    expect(published().findings).toEqual([
      { check: 'disk', state: 'warning', found: 'it is nearly full', hint: 'make room' },
    ]),
  );
  await vi.waitFor(() => expect(published().tenants).toEqual([tenant]));
});

it('gossips a separate finding for each app and subject, and none that combines them', async () => {
  const failed = (app: string, subject: string): AppFinding => ({
    ...errorFinding(`${subject} of ${app} failed`, 'retry'),
    app,
    subject,
    reason: 'cron-job-failed',
  });
  const findings = [failed('blog', 'mail'), failed('shop', 'feed'), failed('shop', 'mail')];
  const { published } = start([], findings);
  await expect
    .poll(() => published().findings.filter(({ check }) => check === 'jobs'))
    .toEqual(findings.map((finding) => ({ check: 'jobs', ...finding })));
});

it('drops the finding of a destroyed app, even if its check still reports it', async () => {
  const findings = ['shop', 'swarm/a'].map(
    (app): AppFinding => ({ ...errorFinding('failed', 'retry'), app, reason: 'bind-address-missing' }),
  );
  const { observing, published } = start([], findings);
  const reported = () => published().findings.flatMap(({ app }) => app || []);
  observing.records(view);
  await expect.poll(reported).toEqual(['shop', 'swarm/a']);
  observing.records({ ...view, apps: [] });
  await expect.poll(reported).toEqual(['swarm/a']);
});

it('reports a replicated volume that Docker mounts from outside the store', async () => {
  const { observing, published } = start();
  const mounting = (source: string) =>
    observing.containers([
      container('shop', { mounts: [{ volume: true, name: 'shop_db', source, writable: true }] }),
    ]);
  observing.records(view);
  mounting('/var/lib/docker/volumes/shop_db/_data');
  await expect.poll(() => published().volumes[0]?.trouble).toContain('shop_db is not replicated');
  const nodes = [{ name: 'n1', reachable: true, volumes: published().volumes }];
  expect(volumeProblems(nodes)).toMatchObject([
    { reason: 'volume-not-on-btrfs', app: 'shop', node: 'n1', volume: 'shop_db', fix: expect.any(String) },
  ]);
  expect(volumeRows(recordedAppsIn(view), nodes, 0)).toMatchObject([
    { intervalMs: 0, error: expect.stringContaining('not on BTRFS. Deploy the app again') },
  ]);
  mounting(path.join(root, 'volumes', 'shop_db'));
  expect(published().volumes[0]?.trouble).not.toContain('not replicated');
});
