import { describe, expect, it } from 'vitest';
import { appSettingsSchema } from '../../../../src/app/settings/settings.ts';
import { withStartFirstAdvice } from '../../../../src/engine/operations/wait-report.ts';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import { generatedHaproxy } from '../../../support/routed-app.ts';
import { actionOf, full, input } from './cases.ts';

const ct = { db: 'foo-db-1', web: 'foo-web-1', worker: 'foo-worker-1' };
const SITE = 'a.example.com {\n\treverse_proxy foo-web-1:80\n}\n';
const DEFAULTS = {
  db: { role: 'server', volumes: full(['data']), canRunTwice: false, isPrivateStore: true },
  web: { role: 'server', volumes: [], canRunTwice: true },
  worker: { role: 'background', volumes: [], canRunTwice: true },
};
const REPLACED = { change: 'replaced', reasons: ['new image'] };

/** Plans a deploy of a web service, its database and a worker. `facts` override those of a kept service. */
function plan(
  facts,
  { startFirst = [], caddyfile = SITE, haproxy = {}, fields = {}, ports = [], ...options } = {},
) {
  const app = { master: 'n1', volumes: ['data'], caddyfile, haproxy };
  const containers = Object.entries(ct).map(([service, name]) => ({
    id: service,
    service,
    name,
    spare: true,
  }));
  const swap = startFirst.length > 0 ? { services: startFirst, kept: [], changed: [], asked: true } : null;
  const base = input({ before: app, after: app, containers, swap, ...options });
  const services = Object.entries(DEFAULTS).map(([service, defaults]) => ({
    service,
    change: 'kept',
    reasons: [],
    containers: [{ id: service, isRunning: true }],
    canCreateEarly: true,
    cachesAddresses: false,
    isOnSharedNetwork: false,
    ...defaults,
    ...facts[service],
  }));
  return planDeploy({
    ...base,
    existing: { ...base.existing, record: { ...base.existing.record, ct, ...fields } },
    record: { ...base.record, ct, ...fields },
    release: { ...base.release, ...(ports.length > 0 && { summary: { ports, paths: [] } }) },
    comparison: { services },
  });
}

/** Returns the kinds of the steps from the preparation of the containers to the cleanup. */
function cutoverOf({ steps }) {
  const kinds = steps.map(({ action }) => action.kind);
  return kinds.slice(kinds.indexOf('prepare'), kinds.indexOf('clear')).join(' ');
}
const reasonsOf = ({ warnings }) => warnings.map(({ reason }) => reason);
const END = 'health register commit acknowledge';

describe('a partial deploy', () => {
  it('stops and holds nothing if no service has changed', () => {
    const unchanged = plan({});
    expect(cutoverOf(unchanged)).toBe(`prepare keep ${END}`);
    expect(reasonsOf(unchanged)).not.toContain('data-not-restored');
  });

  it('creates a changed server before the hold, and snapshots while the others run', () => {
    const changed = plan({ web: REPLACED });
    expect(cutoverOf(changed)).toBe(`prepare hold drain stop snapshot start ${END}`);
    expect(actionOf(changed, 'prepare@n1')).toMatchObject({ kept: ['db', 'worker'], scale: { web: 2 } });
    expect(actionOf(changed, 'stop@n1').partial).toMatchObject({
      services: ['web'],
      restarts: ['web', 'db', 'worker'],
    });
    expect(actionOf(changed, 'snapshot@n1').kept).toMatchObject({ services: ['db', 'worker'], isHeld: true });
  });

  it('restores the data after a failure if only a private database keeps running', () => {
    const changed = plan({ web: REPLACED, worker: REPLACED });
    expect(actionOf(changed, 'snapshot@n1').kept).toEqual({ services: ['db'], isHeld: true });
    expect(changed.restoresData).toBe(true);
    expect(reasonsOf(changed)).not.toContain('data-not-restored');
  });

  it('leaves the data alone after a failure if any other service keeps running', () => {
    const changed = plan({ web: REPLACED });
    expect(changed.restoresData).toBe(false);
    expect(changed.warnings.map(({ message }) => message)).toContain(
      'If this deploy fails, covey leaves the data as it is, because worker may write to it meanwhile.',
    );
  });

  it.each([{ web: REPLACED }, { worker: REPLACED }])(
    'tells the undo which step has the snapshots',
    (facts) => {
      const changed = plan(facts);
      expect(actionOf(changed, 'stop@n1').partial.snapshotStep).toBe(changed.sources.data.from);
    },
  );

  it('holds no requests for a background service, and warns that a failure leaves the data alone', () => {
    const changed = plan({ worker: REPLACED });
    expect(cutoverOf(changed)).toBe(`prepare stop keep start ${END}`);
    expect(reasonsOf(changed)).toContain('data-not-restored');
  });

  it.each([
    ['snapshot@n1', { db: REPLACED }],
    ['keep@n1', { worker: REPLACED }],
  ])('includes a renamed volume in %s, for a rollback', (step, facts) => {
    const after = { master: 'n1', volumes: ['renamed'], caddyfile: SITE };
    // The survey covers only the volumes of the new release.
    expect(actionOf(plan(facts, { after, held: [] }), step).volumes).toEqual(full(['data']));
  });

  it('holds requests for a task that other services wait for', () => {
    expect(cutoverOf(plan({ worker: { ...REPLACED, role: 'prerequisite' } }))).toContain(
      'hold drain stop snapshot',
    );
  });

  it('protects the volumes of kept services from the undo if requests cannot be held', () => {
    const changed = plan({ web: REPLACED }, { holding: [] });
    expect(actionOf(changed, 'snapshot@n1').kept.isHeld).toBe(false);
    expect(reasonsOf(changed)).toContain('data-not-restored');
  });

  it.each([
    ['it is no private database', { isPrivateStore: false }, []],
    ['an older master does not say what it is', { isPrivateStore: undefined }, []],
    ['every node opens its port', {}, [{ service: 'db', reach: 'every-node' }]],
    ['it has a loopback port', {}, [{ service: 'db', reach: 'loopback' }]],
    ['the master opens its port', {}, [{ service: 'db', reach: 'master' }]],
  ])('protects the volumes of a kept service from the undo if %s', (_, db, ports) => {
    const changed = plan({ web: REPLACED, worker: REPLACED, db }, { ports });
    expect(actionOf(changed, 'snapshot@n1').kept.direct).toEqual(['db']);
    expect(reasonsOf(changed)).toContain('data-not-restored');
  });

  it('lets Compose recreate the containers if one cannot be created early', () => {
    const changed = plan({ web: REPLACED, worker: { ...REPLACED, canCreateEarly: false } });
    expect(actionOf(changed, 'prepare@n1').scale).toBeUndefined();
    expect(actionOf(changed, 'start@n1').partial.isCreated).toBe(false);
  });

  it('replaces a stopped service without starting it', () => {
    const stopped = { by: 'alice', at: 1, services: ['worker'] };
    const worker = { ...REPLACED, containers: [{ id: 'worker', isRunning: false }] };
    const changed = plan({ worker }, { fields: { stopped } });
    expect(actionOf(changed, 'start@n1').partial).toMatchObject({
      services: ['worker'],
      starts: ['db', 'web'],
    });
    expect(actionOf(changed, 'stop@n1').partial.restarts).toEqual(['db', 'web']);
  });

  it('connects a kept service to the proxies before the commit, and disconnects one after it', () => {
    const changed = plan({ db: { proxyNetwork: 'joins' }, worker: { proxyNetwork: 'leaves' } });
    expect(actionOf(changed, 'prepare@n1').joining).toEqual(['db']);
    expect(cutoverOf(changed)).toBe(`prepare keep ${END} detach`);
  });
});

describe('start-first in a partial deploy', () => {
  const SIDE_BY_SIDE = 'start health register stand-in commit acknowledge retire';
  const marked = { startFirst: ['web'] };

  it('holds no requests, and replaces a worker meanwhile', () => {
    const changed = plan({ web: REPLACED, worker: REPLACED }, marked);
    expect(cutoverOf(changed)).toBe(`prepare stop keep ${SIDE_BY_SIDE}`);
    expect(actionOf(changed, 'stop@n1').partial.services).toEqual(['worker']);
    expect(changed.services.filter(({ startFirst }) => startFirst)).toMatchObject([{ service: 'web' }]);
  });

  it('applies to a service whose port covey forwards', () => {
    const changed = plan(
      { web: REPLACED },
      {
        ...marked,
        haproxy: generatedHaproxy('foo', 8080),
        fields: { settings: appSettingsSchema.parse({}) },
      },
    );
    expect(actionOf(changed, 'retire@n1').hasPorts).toBe(true);
  });

  it.each([
    ['db must be replaced too', { db: REPLACED }, {}],
    ['db would keep the address of the old container', { db: { cachesAddresses: true } }, {}],
    ['worker cannot be replaced side by side', { worker: { ...REPLACED, canCreateEarly: false } }, {}],
    ['the app uses HAPROXY', {}, { haproxy: { ssh: {} } }],
  ])('is not used because %s', (reason, facts, options) => {
    const changed = plan({ web: REPLACED, ...facts }, { ...marked, ...options });
    expect(cutoverOf(changed)).toContain('hold');
    expect(changed.warnings.map(({ message }) => message).join()).toContain(reason);
  });

  it('is suggested only if it would have avoided the hold', () => {
    const fixAfter = (facts) => withStartFirstAdvice({ fix: '' }, plan(facts)).fix;
    expect(fixAfter({ web: REPLACED, worker: REPLACED })).toContain('`--start-first web`');
    expect(fixAfter({ web: REPLACED, db: REPLACED })).toBe('');
    expect(fixAfter({ web: { ...REPLACED, canRunTwice: false } })).toBe('');
  });
});

it('lists every service with the reason if all of them restart', () => {
  const app = { master: 'n1', caddyfile: SITE };
  const changed = planDeploy({
    ...input({ before: app, after: app }),
    comparison: { restartsAll: 'update.sh runs' },
  });
  expect(changed.services).toEqual([
    { service: 'web', change: 'replaced', reasons: ['update.sh runs'], startFirst: false },
  ]);
  expect(actionOf(changed, 'stop@n1').partial).toBeUndefined();
});
