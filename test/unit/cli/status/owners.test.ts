import { expect, test } from 'vitest';
import { appText } from '../../../../src/cli/status/app.ts';
import { appsText } from '../../../../src/cli/status/apps.ts';
import { statusText } from '../../../../src/cli/status/status.ts';
import type { App__Output as App } from '../../../../src/generated/covey/v1/App.ts';
import type { ContainerStatus__Output as Container } from '../../../../src/generated/covey/v1/ContainerStatus.ts';

const app = (overrides: Partial<App>): App => ({
  name: 'shop',
  repo: 'https://h/shop',
  branch: 'master',
  master: 'n1',
  slave: '',
  deployId: 'id-1',
  deployDate: '2026-03-01T090000.000000',
  urls: [],
  links: [],
  linkedFrom: [],
  volumes: [],
  maintenance: false,
  generation: 7,

  error: '',
  state: 'live',
  balanced: [],
  quorum: [],
  even: false,
  stopped: null,
  importing: '',
  formerNames: [],
  source: '',
  unreplicated: [],
  services: [],
  owner: '',
  cpus: 0,
  memoryBytes: 0,
  following: null,
  trial: null,
  ...overrides,
});
const shop = app({ owner: 'agency', cpus: 1.5, memoryBytes: 768 * 1024 ** 2 });
const wiki = app({ name: 'wiki' });

test("covey app shows the owner and the limits only for a tenant's app", () => {
  const emptyFields = {
    nodes: [],
    containers: [],
    volumes: [],
    releases: [],
    releasesKnown: true,
    problems: [],
    details: [],
  };
  const text = (record: App) =>
    appText({ app: record, ...emptyFields, quarantines: [], lock: null, lastOperation: null, outdated: [] });
  expect(text(shop)).toContain(
    '  branch      master\n  owner       agency\n  limits      1.5 CPUs, 768 MiB of memory\n',
  );
  expect(text(wiki)).not.toMatch(/owner|limits/);
});

test('covey apps has an OWNER column only if a tenant owns an app', () => {
  expect(appsText({ apps: [shop, wiki] }).split('\n')).toEqual([
    'APP   OWNER   MASTER  SLAVE  STATE  DEPLOYED              URLS',
    'shop  agency  n1      -      live   2026-03-01T09:00:00Z',
    'wiki  -       n1      -      live   2026-03-01T09:00:00Z',
  ]);
  expect(appsText({ apps: [wiki] })).not.toContain('OWNER');
});

test.each([
  ['down', false, 'down'],
  ['down', true, 'down, maintenance'],
  ['live', true, 'maintenance'],
  ['', false, 'live'],
])('an app in state "%s" (maintenance: %s) is listed as %s', (state, maintenance, shown) => {
  expect(appsText({ apps: [app({ state, maintenance })] })).toContain(`-      ${shown}  `);
});

test('covey status has an OWNER column only if a tenant owns an app', () => {
  const container = (appName: string): Container => ({
    app: appName,
    service: 'web',
    name: `${appName}-web-1`,
    state: 'running',
    health: '',
    restarts: 0,
    down: false,
    completed: false,
    stopped: false,
    oneOff: false,
    complaint: '',
    member: null,
  });
  const emptyFields = {
    quarantines: [],
    volumes: [],
    lacking: [],
    findings: [],
    tenants: [],
    reach: [],
    load: null,
  };
  const node = {
    name: 'n1',
    reachable: true,
    generation: 7,
    error: '',
    version: '1',
    commit: '',
    ...emptyFields,
  };
  const reply = {
    nodes: [{ ...node, containers: [container('shop'), container('wiki')] }],
    problems: [],
    details: [],
    kinds: [],
    notices: [],
    balanced: [],
    times: [],
    proofs: [],
    failoverTests: [],
    risks: [],
  };
  expect(statusText({ ...reply, owners: { shop: 'agency' } }).split('\n')).toEqual(
    expect.arrayContaining([
      'NODE  APP   OWNER   SERVICE  CONTAINER   STATE',
      'n1    shop  agency  web      shop-web-1  running',
      'n1    wiki  -       web      wiki-web-1  running',
    ]),
  );
  expect(statusText({ ...reply, owners: {} })).not.toContain('OWNER');
});

test('an app with automatic deploys shows the waiting commit and the reason', () => {
  const following = {
    by: 'alice',
    notBetween: '',
    commit: '',
    why: '',
    failed: false,
    trials: '',
    reportError: '',
  };
  const commit = 'd75f3884f7aa';
  const waiting = app({ following: { ...following, commit, why: 'the app is in maintenance' } });
  const failing = app({ following: { ...following, why: 'no answer', failed: true } });
  const text = appsText({ apps: [wiki, app({ following }), waiting, failing] });
  expect(text.split('\n').map((line) => line.split(/ {2,}/)[5])).toEqual([
    ...['FOLLOWS', '-', 'yes', 'd75f3884f7 waiting', 'failed'],
  ]);
  expect(appsText({ apps: [wiki] })).not.toContain('FOLLOWS');
  const emptyFields = {
    nodes: [],
    containers: [],
    volumes: [],
    releases: [],
    releasesKnown: true,
    problems: [],
    details: [],
  };
  const detailsOf = (one: App) =>
    appText({ app: one, ...emptyFields, quarantines: [], lock: null, lastOperation: null, outdated: [] });
  expect(detailsOf(waiting)).toContain(
    'auto-deploy as alice. Commit d75f3884f7 is waiting: the app is in maintenance.',
  );
  expect(detailsOf(failing)).toContain('as alice. Cannot deploy now: no answer.');
  expect(detailsOf(app({ following: { ...following, trials: '7d' } }))).toContain(
    'as alice, with merge request previews for 7d',
  );
  expect(detailsOf(app({ following: { ...following, reportError: 'it answers 403' } }))).toContain(
    'as alice. The git server did not accept a commit status: it answers 403',
  );
  expect(detailsOf(wiki)).not.toContain('auto-deploy');
});
