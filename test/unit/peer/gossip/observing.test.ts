import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Quarantined } from '../../../../src/cluster/served.ts';
import { readApp, recordedIn, type View } from '../../../../src/cluster/view.ts';
import type { Container } from '../../../../src/docker/containers.ts';
import { type AppFinding, combineAppFindings, error, ok, warning } from '../../../../src/doctor/check.ts';
import { volumeProblems } from '../../../../src/handlers/volumes/problems.ts';
import { volumeRows } from '../../../../src/handlers/volumes/volumes.ts';
import type { Logger } from '../../../../src/lib/logger.ts';
import { createTeller, toldBy } from '../../../../src/observed/told.ts';
import { createObserving } from '../../../../src/peer/gossip/observing.ts';

let root: string;
const stop = { controller: new AbortController() };
let running: Promise<void> | undefined;
let warnings: unknown[] = [];
beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'covey-observing-'));
  for (const folder of ['volumes', 'snapshots']) await mkdir(path.join(root, folder));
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
const view: View = { apps: [readApp('shop', record, 7)], maintenance: new Set(), members: [] };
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

function start(quarantines: Quarantined[] = [], appFindings: AppFinding[] = []) {
  const entries = new Map<string, string | undefined>();
  const live: string[] = [];
  const provisional: string[] = [];
  const replicated = { at: 5 };
  let looks = 0;
  const now = new Map<string, Container>();
  const { tell } = createTeller((key, value) => entries.set(key, value));
  const observing = createObserving({
    node: 'n1',
    container: async (name) => now.get(name),
    tell,
    served: { generation: () => 7, quarantines: () => quarantines },
    store: {
      subvolumes: async () => new Map([['shop_db', ['machines']]]),
      troubles: async () => [{ volume: 'shop_db', path: '/store/.old@shop_db', error: 'busy' }],
      list: async () => {
        looks += 1;
        return live;
      },
      root,
      provisional: async () => provisional,
      snapshots: async () => [],
      volumePath: (volume) => `${root}/volumes/${volume}`,
    },
    replicas: { of: () => ({ equalAt: replicated.at, snapshot: null, failure: null, pending: null }) },
    pins: { common: () => [] },
    doubt: () => null,
    onVolumes: () => undefined,
    tenants: () => [tenant],
    checks: [
      { name: 'well', hint: '', look: async () => ok('all is') },
      { name: 'disk', hint: '', look: async () => warning('it is nearly full', 'make room') },
      { name: 'jobs', hint: '', look: async () => combineAppFindings(appFindings, 'none failed') },
    ],
    logger: { warn: (message: unknown) => warnings.push(message) } as unknown as Logger,
  });
  running = observing.run(stop.controller.signal);
  const told = () =>
    toldBy({
      stamp: { node: 'n1', incarnation: 1, version: 1, floor: 0, goneAt: 0 },
      entries: [...entries].map(([key, value]) => ({ key, value, version: 1 })),
    });
  return { observing, told, now, live, provisional, replicated, looks: () => looks };
}

const within = (check: () => void) => vi.waitFor(check, { timeout: 5_000, interval: 5 });

it('containers of apps are told as soon as both are known, and no others', async () => {
  const { observing, told } = start();
  observing.containers([container('shop'), container('covey')]);
  expect(told().containers).toEqual([]);
  observing.records(view);
  expect(told().containers).toEqual([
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
  expect(told().containers).toMatchObject([{ state: 'exited', health: 'unhealthy' }]);
});

it('what a member of a database does is looked at again and again, since Docker does not tell', async () => {
  const { observing, told, now } = start();
  const balanced = { nodes: ['n1', 'n2', 'n3'], services: ['web'], hosts: [], quorum: ['web'] };
  const deciding = JSON.stringify({ ...JSON.parse(record), balanced });
  observing.records({ ...view, apps: [readApp('shop', deciding, 7)] });
  const follows = container('shop', { id: 'one', member: { role: 'replica', lag: 1_500_000 } });
  now.set('shop-web-1', container('shop', { id: 'one', member: { role: 'leader', lag: 0 } }));
  observing.containers([follows]);
  expect(told().containers).toMatchObject([{ member: { role: 'replica', lagBytes: 1024 ** 2 } }]);
  await within(() => expect(told().containers).toMatchObject([{ member: { role: 'leader', lagBytes: 0 } }]));
  now.set('shop-web-1', container('shop', { id: 'one', complaint: 'no way to the others' }));
  await within(() => expect(told().containers).toMatchObject([{ complaint: 'no way to the others' }]));
});

it.each<[string, Partial<Container>, boolean]>([
  ['ended with 0 and does not start again', { state: 'exited', exitCode: 0, alwaysRestarted: false }, false],
  ['ended with another status', { state: 'exited', exitCode: 3, alwaysRestarted: false }, true],
  ['always starts again, and was stopped', { state: 'exited', exitCode: 0, alwaysRestarted: true }, true],
  ['could not be removed', { state: 'dead', exitCode: 0, alwaysRestarted: false }, true],
  ['was never started', { state: 'created', exitCode: 0, alwaysRestarted: true }, false],
])('whether a container is down: one that %s', (_, more, down) => {
  const { observing, told } = start();
  observing.records(view);
  observing.containers([container('shop', more)]);
  expect(told().containers).toMatchObject([{ down }]);
});

it('that it serves is told once the rest is', async () => {
  const { observing, told } = start();
  observing.records(view);
  await within(() => expect(told().volumes).toHaveLength(1));
  expect(told().serving).toBeUndefined();
  observing.containers([]);
  expect(told().serving).toEqual({ generation: 7 });
});

it('what is refused of one part is told together', async () => {
  const refused = { app: 'shop', part: 'haproxy' } as const;
  const { observing, told } = start([
    { ...refused, error: 'one' },
    { ...refused, error: 'two' },
  ]);
  observing.records(view);
  observing.containers([]);
  await within(() => expect(told().quarantines).toEqual([{ ...refused, error: 'one. two.' }]));
});

it('a volume that stands for what is to come is not told as live', async () => {
  const { observing, told, live, provisional } = start();
  live.push('shop_db');
  observing.records(view);
  await within(() => expect(told().volumes).toMatchObject([{ live: true }]));
  expect(told().volumes).toMatchObject([
    {
      subvolumes: ['machines'],
      trouble: expect.stringContaining('/store/.old@shop_db is in the way of volume shop_db: busy'),
    },
  ]);
  provisional.push('shop_db');
  await writeFile(path.join(root, 'volumes/.mark'), '');
  await within(() => expect(told().volumes).toMatchObject([{ live: false }]));
});

it('volumes are looked at anew when one comes or goes, whoever made it', async () => {
  const { observing, told, live } = start();
  observing.records(view);
  await within(() =>
    expect(told().volumes).toMatchObject([{ live: false, replicatedTo: 'n2', replicatedAt: 5 }]),
  );
  live.push('shop_db');
  await mkdir(path.join(root, 'volumes/shop_db'));
  await within(() => expect(told().volumes).toMatchObject([{ live: true }]));
  live.pop();
  await rm(path.join(root, 'volumes/shop_db'), { recursive: true });
  await within(() => expect(told().volumes).toMatchObject([{ live: false }]));
});

it('records, replicas and the clock change what is told of volumes, and the store is not read for it', async () => {
  const { observing, told, looks, replicated } = start();
  observing.records(view);
  await within(() => expect(told().volumes).toMatchObject([{ replicatedAt: 5 }]));
  const before = looks();
  replicated.at = 6;
  observing.volumes();
  expect(told().volumes).toMatchObject([{ replicatedAt: 6 }]);
  observing.records({ ...view, apps: [] });
  expect(told().volumes).toEqual([]);
  expect(looks()).toBe(before);
});

it('the load is told', async () => {
  const { told } = start();
  await within(() => expect(told().load?.storeBytes).toBeGreaterThan(0));
  expect(told().load?.cpus).toBeGreaterThan(0);
});

it('tells what is not well with the node itself, and what tenants have on it', async () => {
  const { told } = start();
  await vi.waitFor(() =>
    expect(told().findings).toEqual([
      { check: 'disk', state: 'warning', found: 'it is nearly full', hint: 'make room' },
    ]),
  );
  await vi.waitFor(() => expect(told().tenants).toEqual([tenant]));
});

it('gossips a separate finding for each app and subject, and none that combines them', async () => {
  const failed = (app: string, subject: string): AppFinding => ({
    ...error(`${subject} of ${app} failed`, 'retry'),
    app,
    subject,
    reason: 'cron-job-failed',
  });
  const findings = [failed('blog', 'mail'), failed('shop', 'feed'), failed('shop', 'mail')];
  const { told } = start([], findings);
  await expect
    .poll(() => told().findings.filter(({ check }) => check === 'jobs'))
    .toEqual(findings.map((finding) => ({ check: 'jobs', ...finding })));
});

it('reports a replicated volume that Docker mounts from outside the store', async () => {
  const { observing, told } = start();
  const mounting = (source: string) =>
    observing.containers([
      container('shop', { mounts: [{ volume: true, name: 'shop_db', source, writable: true }] }),
    ]);
  observing.records(view);
  mounting('/var/lib/docker/volumes/shop_db/_data');
  await expect.poll(() => told().volumes[0]?.trouble).toContain('shop_db is not replicated');
  const nodes = [{ name: 'n1', reachable: true, volumes: told().volumes }];
  expect(volumeProblems(nodes)).toMatchObject([
    { reason: 'volume-not-on-btrfs', app: 'shop', node: 'n1', volume: 'shop_db', fix: expect.any(String) },
  ]);
  expect(volumeRows(recordedIn(view), nodes, 0)).toMatchObject([
    { intervalMs: 0, error: expect.stringContaining('not on BTRFS. Deploy the app again') },
  ]);
  mounting(path.join(root, 'volumes', 'shop_db'));
  expect(told().volumes[0]?.trouble).not.toContain('not replicated');
});
