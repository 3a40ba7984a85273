import { assert, describe, expect, it } from 'vitest';
import type { AppRecord } from '../../../../src/app/record.ts';
import { appSettingsSchema } from '../../../../src/app/settings/settings.ts';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import { planStart } from '../../../../src/engine/planner/lifecycle.ts';
import { planRestore } from '../../../../src/engine/planner/restore.ts';
import { planSnapshot } from '../../../../src/engine/planner/snapshot.ts';
import { isUndoneIndependently } from '../../../../src/engine/runner.ts';
import { warningTexts, withReason } from '../../../support/warnings.ts';
import { type App, actionOf, type Case, full, identity, ids, input, NODES, plan, record } from './cases.ts';

const SITE = 'foo.example.com {\n reverse_proxy foo-web-1:8080\n}';
const UPSTREAM = { container: 'foo-web-1', port: 8080, http: true };
const at = (master: string, more: Partial<App> = {}): App => ({ master, caddyfile: SITE, ...more });
const WITH_DATA = { volumes: ['d'] };
const FRONT = ['build@n1', 'check@n1'];
const RUN = ['start@n1', 'health@n1', 'register@n1', 'commit@n4', 'acknowledge@n4', 'clear@n1'];

describe("the services of an app with settings can call each other's sites", () => {
  const AUTH = `${SITE}\nauth.example.com {\n reverse_proxy foo-auth-1:80\n}`;
  const [web, both] = [{ domains: ['foo'] }, { domains: ['foo', 'auth'], caddyfile: AUTH }];
  const inputOf = (each: Case, next: Partial<AppRecord> = {}, old: Partial<AppRecord> = {}) => {
    const base = input(each);
    const fields = { settings: appSettingsSchema.parse({}), ct: { web: 'foo-web-1', auth: 'foo-auth-1' } };
    const existing = base.existing && {
      ...base.existing,
      record: { ...base.existing.record, ...fields, ...old },
    };
    return { ...base, existing, record: { ...base.record, ...fields, ...next } };
  };
  const holdOf = (...args: Parameters<typeof inputOf>) =>
    planDeploy(inputOf(...args)).steps.find(({ action }) => action.kind === 'hold')?.action;
  const withNext = { next: expect.stringContaining('auth.example.com') };
  const startupHold = (to: string) => ({ kind: 'hold', to, isDown: true, ...withNext });
  const single = { ct: { web: 'foo-web-1' } };
  const stopped = { by: 'ann', at: 1 };
  const staying = { before: at('n1', both), after: at('n1', both), running: false };

  it('in the first deploy, which holds requests unless the app has a single service', () => {
    expect(holdOf({ after: at('n1', both) })).toEqual(startupHold('n1'));
    expect(holdOf({ after: at('n1', web) }, single)).toBeUndefined();
  });

  it('in a deploy that starts a stopped app, but not in one that leaves it stopped', () => {
    expect(holdOf(staying, {}, { stopped })).toEqual(startupHold('n1'));
    expect(holdOf(staying, { stopped }, { stopped })).toBeUndefined();
  });

  it('in a start of a stopped app, unless it is in maintenance or other services are serving', () => {
    const startOf = (each: Case, old: Partial<AppRecord>) => {
      const { record: next, existing, ...given } = inputOf(each, {}, old);
      assert(existing);
      const common = { ...given, existing, project: identity.project, services: ['web', 'auth'] };
      return planStart(common, { next, known: {} });
    };
    const planned = startOf(staying, { stopped });
    expect(ids(planned).slice(0, 2)).toEqual(['hold@n1', 'resume@n1']);
    expect(actionOf(planned, 'hold@n1')).toEqual(startupHold('n1'));
    expect(ids(startOf({ ...staying, inMaintenance: true }, { stopped }))).not.toContain('hold@n1');
    expect(ids(startOf(staying, { stopped: { ...stopped, services: ['web'] } }))).not.toContain('hold@n1');
  });

  it('in a failover, which holds requests before it waits for the lease, without the old master', () => {
    const app = { ...both, ...WITH_DATA };
    const manual = { before: at('n1', app), after: at('n2', app), replicas: ['d'], live: ['n2', 'n4'] };
    const fence = { kind: 'fence', holder: 'n1', incarnation: 'x', counter: 3, notBefore: 0 } as const;
    const { steps } = planDeploy(inputOf({ ...manual, fence }));
    expect(steps.slice(2, 6).map(({ id }) => id)).toEqual(['hold@n2', 'fence@n2', 'adopt@n2', 'start@n2']);
    expect(steps.filter(({ node }) => node === 'n1')).toEqual([]);
    // A new master that dies must not keep the requests of an old one that returns.
    expect(steps[2] && isUndoneIndependently(steps[2])).toBe(true);
    expect(holdOf(manual)).toEqual(startupHold('n2'));
    expect(holdOf(manual, single)).toBeUndefined();
    expect(holdOf({ ...manual, holding: [] })).toBeUndefined();
  });

  it('through the next sites, if a deploy adds a domain and removes none', () => {
    expect(holdOf({ before: at('n1', web), after: at('n1', both) })).toMatchObject(withNext);
    const running = { project: identity.project, sites: [UPSTREAM] };
    for (const after of [web, { ...both, domains: ['auth'] }])
      expect(holdOf({ before: at('n1', web), after: at('n1', after) })).toEqual({
        kind: 'hold',
        to: 'n1',
        running,
      });
  });
});

describe('requests are held', () => {
  it.each<[string, Case, string[]]>([
    [
      'in a redeploy, from after the build until the commit',
      { before: at('n1'), after: at('n1') },
      [...FRONT, 'hold@n1', 'drain@n1', 'stop@n1', ...RUN],
    ],
    [
      'in a move, once most of the data has been sent',
      { before: at('n1', WITH_DATA), after: at('n2', WITH_DATA) },
      [
        'build@n2',
        'check@n2',
        'send-first@n1',
        'create@n2',
        'hold@n1',
        'drain@n1',
        'stop@n1',
        'send@n1',
        'adopt@n2',
        'register@n1',
        'start@n2',
        'health@n2',
        'register@n2',
        'commit@n4',
        'acknowledge@n4',
        'clear@n2',
        'clear@n1',
      ],
    ],
  ])('%s', (_, each, expected) => {
    const planned = plan(each);
    expect(ids(planned)).toEqual(expected);
    const { master } = each.after;
    expect(actionOf(planned, 'hold@n1')).toEqual({ kind: 'hold', to: master });
    // In an undo, the previous release must respond again before the held requests reach it.
    expect(actionOf(planned, 'drain@n1')).toEqual({
      kind: 'drain',
      direct: true,
      project: identity.project,
      sites: [UPSTREAM],
      ...(each.before?.volumes?.length && { flush: true }),
    });
    const healthy = planned.steps.find(({ action }) => action.kind === 'health');
    expect(healthy?.action).toMatchObject({ sites: [UPSTREAM] });
  });

  it.each([
    [30, 30],
    [3_590, 240],
  ])(
    'longer if the stop may take %d s more, up to the limit of browsers, with a warning',
    (slowStop, longer) => {
      const given = input({ before: at('n1'), after: at('n1') });
      const slow = planDeploy({ ...given, survey: { ...given.survey, slowStop } });
      expect(actionOf(slow, 'hold@n1')).toEqual({ kind: 'hold', to: 'n1', longer });
      expect(warningTexts(slow.warnings)).toEqual([
        expect.stringContaining(`up to ${slowStop + 10} s to stop`),
      ]);
      const isTooLong = slowStop > longer;
      expect(slow.warnings[0]?.fix?.includes('at most 250s') ?? false).toBe(isTooLong);
      expect(planDeploy(given).warnings).toEqual([]);
    },
  );

  it("on the new master, which the step's title names", () => {
    const titles = (each: Case) =>
      plan(each).steps.flatMap(({ title, action }) =>
        ['hold', 'drain'].includes(action.kind) ? [title] : [],
      );
    expect(titles({ before: at('n1'), after: at('n1') })).toEqual([
      'hold new requests',
      'wait for in-flight requests',
    ]);
    expect(titles({ before: at('n1'), after: at('n2') })[0]).toBe('hold new requests on n2');
  });

  it('while an app is stopped for a snapshot or a restore', () => {
    const { survey } = input({ before: at('n1'), after: at('n1') });
    const existing = { name: identity.name, record: record(at('n1', WITH_DATA), 'old'), index: 5 };
    const location = { coordinator: 'n4', root: '/deploy', project: identity.project };
    const common = { ...location, existing, survey, inMaintenance: false };
    const snapshotPlan = planSnapshot({ ...common, volumes: full(['d']), stop: true });
    const restorePlan = planRestore({ ...common, choices: [], live: NODES, now: 0 });
    for (const planned of [snapshotPlan, restorePlan])
      expect(ids(planned).slice(0, 3)).toEqual(['hold@n1', 'drain@n1', 'stop@n1']);
    const slow = { ...common, survey: { ...survey, slowStop: 30 } };
    const slowStopText = expect.stringContaining('up to 40 s to stop');
    expect(warningTexts(planSnapshot({ ...slow, volumes: full(['d']), stop: true }).warnings)).toEqual([
      slowStopText,
    ]);
    expect(planSnapshot({ ...slow, volumes: full(['d']), stop: false }).warnings).toEqual([]);
    expect(warningTexts(planRestore({ ...slow, choices: [], live: NODES, now: 0 }).warnings)).toContainEqual(
      slowStopText,
    );
    expect(ids(planRestore({ ...common, inMaintenance: true, choices: [], live: NODES, now: 0 }))[0]).toBe(
      'stop@n1',
    );
  });
});

describe('the warning that clients with certificates must reconnect', () => {
  const auth = 'client_auth {\n mode request\n }';
  const withClientAuth = `foo.example.com {\n tls {\n ${auth}\n }\n reverse_proxy foo-web-1:8080\n}`;
  const imported = `(who) {\n tls {\n ${auth}\n }\n}\nfoo.example.com {\n import who\n reverse_proxy foo-web-1:8080\n}`;
  it.each<[string, Case, boolean]>([
    [
      'is given if the app moves',
      { before: at('n1', { caddyfile: withClientAuth }), after: at('n2', { caddyfile: withClientAuth }) },
      true,
    ],
    [
      'is given if the site changes',
      { before: at('n1', { caddyfile: withClientAuth }), after: at('n1') },
      true,
    ],
    [
      'is given if a snippet requests the certificates',
      { before: at('n1'), after: at('n1', { caddyfile: imported }) },
      true,
    ],
    [
      'is not given if node and site are unchanged',
      { before: at('n1', { caddyfile: withClientAuth }), after: at('n1', { caddyfile: withClientAuth }) },
      false,
    ],
    ['is not given if the site requests no certificates', { before: at('n1'), after: at('n2') }, false],
    ['is not given for a new app', { after: at('n1', { caddyfile: withClientAuth }) }, false],
  ])('%s', (_, each, expected) => {
    const warnings = withReason(plan(each).warnings, 'client-certificates');
    expect(warnings).toHaveLength(expected ? 1 : 0);
  });
});

const PORTS = { ssh: { frontend: { mode: 'tcp', bind: ['*:2222'] }, backends: [] } };

describe('connections to HAPROXY ports', () => {
  it('are held even if the app has no site', () => {
    const app = { master: 'n1', haproxy: PORTS };
    const planned = plan({ before: app, after: app });
    expect(ids(planned)).toEqual([...FRONT, 'hold@n1', 'drain@n1', 'stop@n1', ...RUN]);
    expect(actionOf(planned, 'drain@n1')).toMatchObject({ sites: [] });
  });
});

describe('no requests are held', () => {
  it.each<[string, Case]>([
    ['for a new app', { after: at('n1') }],
    ['for an app without a site', { before: { master: 'n1' }, after: { master: 'n1' } }],
    [
      'for an app whose HAPROXY only has rules for sites',
      {
        before: { master: 'n1', haproxy: { 'http-in': {} } },
        after: { master: 'n1', haproxy: { 'http-in': {} } },
      },
    ],
    [
      'if only the new release has ports',
      { before: { master: 'n1' }, after: { master: 'n1', haproxy: PORTS } },
    ],
    [
      'if only one release has a site, even if both have ports',
      { before: at('n1', { haproxy: PORTS }), after: { master: 'n1', haproxy: PORTS } },
    ],
    ['if the new release has no site', { before: at('n1'), after: { master: 'n1' } }],
    ['if the previous release has no site', { before: { master: 'n1' }, after: at('n1') }],
    ['for an app in maintenance', { before: at('n1'), after: at('n1'), inMaintenance: true }],
    ['for an app that a user has stopped', { before: at('n1'), after: at('n1'), running: false }],
    ['if holding is disabled or the peer is too old', { before: at('n1'), after: at('n1'), holding: ['n2'] }],
    ['if the old master does not hold requests', { before: at('n1'), after: at('n2'), holding: ['n2'] }],
    ['if the new master does not hold requests', { before: at('n1'), after: at('n2'), holding: ['n1'] }],
    ['in a failover', { before: at('n1', WITH_DATA), after: at('n2', WITH_DATA), replicas: ['d'] }],
  ])('%s', (_, each) => {
    const kinds = plan(each).steps.map(({ action }) => action.kind);
    expect(kinds).not.toContain('hold');
    expect(kinds).not.toContain('drain');
  });
});

it.each([
  'basic_auth {\n ann hash\n }',
  'route {\n forward_auth sso:80 {\n uri /check\n }\n }',
  'reverse_proxy /upload foo-web-1:8080 {\n request_buffers 1MB\n }',
])('the drain allows for uncounted requests if a site has %j', (directive) => {
  const before = at('n1', { caddyfile: SITE.replace('{', `{\n ${directive}`) });
  expect(actionOf(plan({ before, after: at('n1') }), 'drain@n1')).not.toHaveProperty('direct');
});
