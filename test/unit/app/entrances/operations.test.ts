import { describe, expect, test } from 'vitest';
import { withRulesOfOriginal } from '../../../../src/handlers/routes/site-protection/copies.ts';
import { publish } from '../../../support/routed-app.ts';
import {
  admissionsOf,
  move,
  preview,
  protect,
  protectPort,
  restoreAs,
  rollBack,
  up,
} from '../../../support/simulated-app.ts';

const password = (site: string, hash = 'secret') => ({ site, id: hash, password_hash: hash, adds: true });
const office = (site: string) => ({ site, id: 'office', password_hash: '!', from: ['office'], adds: true });
const WEB = { web: publish('8080:80') };
const shop = (services = WEB, change = {}) =>
  up(undefined, services, { addDomains: ['shop.test=web:80'], ...change });
const database = () =>
  protectPort(up(undefined, { db: publish('5432:5432') }, { publish: [5432] }), 5432, ['office']);

/** Removes what version 0.5.0 did not store. */
function storedBy050(app) {
  const { routes, closed_ports, ...record } = app.record;
  const protection = record.protection?.map(({ services, adds, ...rule }) => rule);
  const portRules = record.port_protection?.map(({ targets, ...rule }) => rule);
  return { ...app, record: { ...record, protection, port_protection: portRules } };
}

describe.each([
  ['this version', (app) => app],
  ['version 0.5.0', storedBy050],
])('with a record of %s', (_, stored) => {
  test('the port that a removed domain had replaced stays closed', () => {
    const app = up(stored(protect(shop(), password('*'))), undefined, { removeDomains: ['shop.test'] });
    expect(admissionsOf(app)).toEqual({ 8080: 'nobody' });
    expect(app.warnings).toMatchObject([{ subject: '8080', fix: expect.stringContaining('--publish 8080') }]);
  });

  test('that port stays closed for a public app too', () => {
    const app = up(stored(shop()), undefined, { removeDomains: ['shop.test'] });
    expect(admissionsOf(app)).toEqual({ 8080: 'nobody' });
    expect(admissionsOf(up(app, undefined, { publish: [8080] }))).toEqual({ 8080: 'anyone' });
  });

  test('a copy from a backup opens no port', () => {
    expect(admissionsOf(restoreAs(stored(protect(shop(), password('*'))), 'copy'))).toEqual({
      8080: 'nobody',
    });
  });

  test("a second number for a container's port gets its allowlist", () => {
    const app = up(stored(database()), { db: publish('5432:5432', '15432:5432') });
    expect(admissionsOf(app)).toEqual({ 5432: 'office', 15432: 'office' });
  });

  test('a port that one deploy removes keeps its allowlist when the next adds it under another number', () => {
    const app = up(up(stored(database()), { db: {} }), { db: publish('15432:5432') });
    expect(admissionsOf(app)).toEqual({ 15432: 'office' });
  });

  test('a new host inherits the rules for the paths of its service', () => {
    const app = up(stored(protect(shop(), office('shop.test/admin'))), undefined, {
      addDomains: ['www.shop.test=web:80'],
    });
    expect(admissionsOf(app)).toMatchObject({ 'www.shop.test': 'anyone', 'www.shop.test/admin': 'office' });
  });

  test('a rollback leaves a port closed', () => {
    const closed = up(up(undefined, WEB), undefined, { unpublish: [8080] });
    expect(admissionsOf(rollBack(stored(closed)))).toEqual({ 8080: 'nobody' });
    expect(admissionsOf(rollBack(stored(closed), 1, ['8080']))).toEqual({ 8080: 'anyone' });
  });

  test('a database port that is open stays open in a deploy and a move', () => {
    const services = { db: publish('5432:5432', '10.0.0.1:6379:6379') };
    const app = stored(up(undefined, services, { publish: [5432, 6379] }));
    for (const next of [up(app, { ...services, web: {} }), move(app)])
      expect(admissionsOf(next)).toEqual({ 5432: 'anyone', 6379: 'anyone' });
  });

  test.each([
    ['a password', password('*'), 'password'],
    ['an allowlist', office('*'), 'sign-in and office'],
    ['an allowlist for its host', office('shop.test'), 'sign-in and office'],
  ])('the preview of an app with %s requires it too', async (_, rule, expected) => {
    expect(admissionsOf(await preview(stored(protect(shop(), rule))))['try-shop.test']).toBe(expected);
  });
});

test('a deploy may change the addresses of a rule, and a host that it adds gets the new ones', () => {
  const protection = [{ ...office('shop.test'), from: ['vpn'] }];
  const app = up(protect(shop(), office('shop.test')), undefined, {
    protection,
    addDomains: ['www.test=web:80'],
  });
  expect(admissionsOf(app)).toMatchObject({ 'shop.test': 'vpn', 'www.test': 'vpn' });
});

describe('a new host', () => {
  test('inherits the rule of a host that was removed earlier', () => {
    const without = up(protect(shop(), password('shop.test')), undefined, { removeDomains: ['shop.test'] });
    expect(admissionsOf(up(without, undefined, { addDomains: ['new.test=web:80'] }))['new.test']).toBe(
      'password',
    );
  });

  test('inherits nothing from another service', () => {
    const app = protect(shop({ ...WEB, docs: {} }), password('shop.test'));
    expect(admissionsOf(up(app, undefined, { addDomains: ['docs.test=docs:80'] }))['docs.test']).toBe(
      'anyone',
    );
  });

  test('is public if the command opens it', () => {
    const change = { addDomains: ['www.shop.test=web:80'], open: ['www.shop.test'] };
    expect(admissionsOf(up(protect(shop(), password('shop.test')), undefined, change))).toMatchObject({
      'shop.test': 'password',
      'www.shop.test': 'anyone',
    });
  });

  test('is private as a whole if the service was private at a path', () => {
    const app = protect(
      shop({ ...WEB, api: {} }, { addDomains: ['shop.test/v1=api:80'] }),
      password('shop.test/v1'),
    );
    expect(admissionsOf(up(app, undefined, { addDomains: ['api.test=api:80'] }))['api.test']).toBe(
      'password',
    );
  });

  test('inherits the allowlist of the port that it leads to', () => {
    const app = protectPort(up(undefined, WEB), 8080, ['office']);
    expect(admissionsOf(up(app, undefined, { addDomains: ['shop.test=web:80'] }))['shop.test']).toBe(
      'office',
    );
  });

  test('inherits a public path', () => {
    const hook = { site: 'shop.test/hook', id: 'hook', password_hash: '!', public: true };
    const app = up(protect(protect(shop(), password('*')), hook), undefined, {
      addDomains: ['www.shop.test=web:80'],
    });
    expect(admissionsOf(app)).toMatchObject({ 'www.shop.test': 'password', 'www.shop.test/hook': 'anyone' });
  });

  test('follows a later change of the rule that it inherited', () => {
    const app = up(protect(shop(), office('shop.test/admin')), undefined, {
      addDomains: ['www.shop.test=web:80'],
    });
    const changed = protect(app, { ...office('shop.test/admin'), id: 'new', from: ['vpn'] });
    expect(admissionsOf(changed)['www.shop.test/admin']).toBe('vpn');
  });

  test('can get a rule of its own, which does not change the original', () => {
    const app = up(protect(shop(), password('shop.test')), undefined, {
      addDomains: ['staging.test=web:80'],
    });
    const copy = app.record.protection.find(({ site }) => site === 'staging.test');
    const changed = protect(protect(app, { ...copy, from: ['vpn'] }), office('shop.test'));
    expect(admissionsOf(changed)).toMatchObject({ 'shop.test': 'office', 'staging.test': 'vpn or password' });
  });

  test("is refused if it would skip the service's own password", () => {
    const CADDYFILE =
      '# caddy v2\nhttps://admin.test {\nbasic_auth {\nann JDJh\n}\nreverse_proxy $$CONTAINER:80\n}\n';
    const app = up(undefined, { web: { environment: { CADDYFILE } } });
    expect(() => up(app, undefined, { addDomains: ['www.test=web:80'] })).toThrow(
      expect.objectContaining({ code: 'refused', reason: 'access-widened', subjects: ['www.test'] }),
    );
  });
});

test('a public and a private host of one service stay as they are when the service is renamed', () => {
  const app = protect(shop(WEB, { addDomains: ['a.test=web:80', 'b.test=web:80'] }), password('b.test'));
  const renamed = up(app, { app: WEB.web }, { addDomains: ['a.test=app:80', 'b.test=app:80'] });
  expect(admissionsOf(renamed)).toEqual(admissionsOf(app));
});

describe('a new port', () => {
  test('of a database stays closed until it is published', () => {
    const app = up(undefined, { db: publish('5432:5432'), cache: publish('127.0.0.1:6379:6379'), ...WEB });
    expect(admissionsOf(app)).toEqual({ 5432: 'nobody', 6379: 'node', 8080: 'anyone' });
    expect(admissionsOf(up(app, undefined, { publish: [5432] }))[5432]).toBe('anyone');
  });

  test('of a private app stays closed', () => {
    const app = up(protect(shop(), password('*')), { ...WEB, adminer: publish('8081:8080') });
    expect(admissionsOf(app)[8081]).toBe('nobody');
  });

  test('of a service with a private path stays closed, and that of another service opens', () => {
    const services = { web: publish('8080:80', '8443:8443'), mail: publish('2525:25') };
    expect(admissionsOf(up(protect(shop(), office('shop.test/admin')), services))).toMatchObject({
      8443: 'nobody',
      2525: 'anyone',
    });
  });

  test('stays closed if its container port was closed under another number', () => {
    const closed = up(up(undefined, WEB, { unpublish: [8080] }), { web: {} });
    expect(admissionsOf(up(closed, { web: publish('9090:80') }))).toEqual({ 9090: 'nobody' });
  });

  test('that HAProxy cannot restrict stays closed, even if the command publishes it', () => {
    const services = { db: publish('5432:5432', '10.0.0.1:15432:5432') };
    expect(admissionsOf(up(database(), services))).toEqual({ 5432: 'office', 15432: 'nobody' });
    expect(() => up(database(), services, { publish: [15432] })).toThrow(
      expect.objectContaining({ hint: expect.stringContaining('covey domain unprotect shop 5432') }),
    );
  });
});

test('a deploy is refused if a port in use would leave HAProxy and its allowlist', () => {
  expect(() => up(database(), { db: publish('10.0.0.1:5432:5432') })).toThrow('allowlist of port 5432');
});

test('an allowlist applies to every number of the port, and is removed from all of them', () => {
  const app = protectPort(up(undefined, { web: publish('8080:80', '9090:80') }), 8080, ['office']);
  expect(admissionsOf(app)).toEqual({ 8080: 'office', 9090: 'office' });
  expect(admissionsOf(protectPort(app, 9090, []))).toEqual({ 8080: 'anyone', 9090: 'anyone' });
});

test('a closed port can get its allowlist before it is published', () => {
  const app = protectPort(up(undefined, { db: publish('5432:5432') }), 5432, ['office']);
  expect(admissionsOf(up(app, undefined, { publish: [5432] }))).toEqual({ 5432: 'office' });
});

describe('a shared network', () => {
  const top = { networks: { shared: { name: 'shared', external: true } } };
  const joined = { web: { ...WEB.web, networks: { default: null, shared: null } } };

  test('is refused for a protected service, unless the command opens it', () => {
    const app = protect(shop(), password('shop.test'));
    expect(() => up(app, joined, { top })).toThrow(
      expect.objectContaining({ subjects: ['shared'], hint: expect.stringContaining('`--open shared`') }),
    );
    expect(admissionsOf(up(app, joined, { top, open: ['shared'] })).shared).toBe('apps');
  });

  test('is denied to a deploy token', () => {
    const change = { top, deployScope: { app: 'shop' } };
    expect(() => up(protect(shop(), password('*')), joined, change)).toThrow(
      expect.objectContaining({ code: 'denied' }),
    );
  });

  test('is accepted for a public service', () => {
    expect(admissionsOf(up(shop(), joined, { top })).shared).toBe('apps');
  });
});

describe.each<[string, string, (admitted: string) => object, object]>([
  [
    'an allowlist in a CADDYFILE',
    'shop.test/admin',
    (admitted) => siteWith(`@no {\npath /admin*\nnot client_ip ${admitted}\n}\nrespond @no 403`),
    {},
  ],
  ['a password in a CADDYFILE', 'shop.test', (user) => siteWith(`basic_auth {\n${user} aGFzaA==\n}`), {}],
  [
    'an allowlist in HAPROXY',
    '2525',
    (admitted) => {
      const options = [`tcp-request connection reject unless { src ${admitted} }`];
      const smtp = {
        frontend: { mode: 'tcp', bind: ['*:2525'], options },
        backends: [{ port: 25, peer_port: 2526 }],
      };
      return { environment: { HAPROXY: JSON.stringify({ smtp }) }, networks: { cluster_default: null } };
    },
    {},
  ],
  [
    'an allowlist in a proxy label',
    'shop.test',
    (admitted) => ({
      expose: [80],
      labels: {
        'traefik.http.routers.web.rule': 'Host(`shop.test`)',
        'traefik.http.routers.web.middlewares': 'office',
        'traefik.http.middlewares.office.ipallowlist.sourcerange': admitted,
      },
    }),
    { addDomains: ['shop.test=web:80'] },
  ],
])('an edit of %s', (_, entrance, serviceFor, change) => {
  const first = () => up(undefined, { web: serviceFor('192.0.2.1') }, change);
  const edited = { web: serviceFor('192.0.2.2') };

  test('is undone by a rollback only with --open', () => {
    const app = up(first(), edited);
    expect(() => rollBack(app)).toThrow(`${entrance} would admit clients`);
    expect(admissionsOf(rollBack(app, 1, [entrance]))[entrance]).toBe('project');
  });

  test('is refused for a deploy token', () => {
    expect(() => up(first(), edited, { deployScope: { app: 'shop' } })).toThrow(
      'may not admit further clients',
    );
  });

  test('is not assumed if only the code differs', () => {
    const next = { web: { ...serviceFor('192.0.2.1'), image: 'example/web:2' } };
    const app = up(first(), next, { deployScope: { app: 'shop' } });
    expect(admissionsOf(rollBack(app))[entrance]).toBe('project');
  });
});

const siteWith = (lines: string) => ({
  environment: { CADDYFILE: `# caddy v2\nhttps://shop.test {\n${lines}\nreverse_proxy $$CONTAINER:80\n}` },
});

describe('a rollback', () => {
  test('does not serve a service again whose last domain was removed', () => {
    const app = up(shop(), undefined, { removeDomains: ['shop.test'] });
    expect(admissionsOf(rollBack(app))).toEqual({ 8080: 'nobody' });
    expect(admissionsOf(rollBack(app, 1, ['shop.test']))['shop.test']).toBe('anyone');
  });

  test('restores a domain of a service that has another one', () => {
    const app = up(shop(WEB, { addDomains: ['a.test=web:80', 'b.test=web:80'] }), undefined, {
      removeDomains: ['b.test'],
    });
    expect(admissionsOf(rollBack(app))['b.test']).toBe('anyone');
  });

  test('restores a service that a deploy removed, with its port', () => {
    const app = up(up(undefined, { ...WEB, mail: publish('2525:25') }), WEB);
    expect(admissionsOf(rollBack(app))[2525]).toBe('anyone');
  });
});

describe('a copy', () => {
  test.each([
    ['a first allowlist', undefined, office('*'), 'sign-in and office'],
    ['other addresses', office('*'), { ...office('*'), from: ['vpn'] }, 'sign-in and vpn'],
    ['an allowlist instead of its password', password('*'), office('*'), 'sign-in and office'],
  ])('follows its app to %s', async (_, first, second, expected) => {
    const app = first ? protect(shop(), first) : shop();
    const record = withRulesOfOriginal((await preview(app)).record, app.record, protect(app, second).record);
    expect(admissionsOf({ record })['try-shop.test']).toBe(expected);
  });

  test('no longer accepts a password that its app has replaced', async () => {
    const app = protect(shop(), password('*'));
    const changed = protect(app, password('*', 'other'));
    const { protection } = withRulesOfOriginal((await preview(app)).record, app.record, changed.record);
    expect(protection).toMatchObject([{ site: '*', password_hash: 'other' }]);
  });

  test('from an older backup has the rules that the app has now', () => {
    const saved = shop();
    const copy = restoreAs(protect(saved, office('shop.test')), 'copy', saved, 'copy.apps.test');
    expect(admissionsOf(copy)['copy.apps.test']).toBe('sign-in and office');
  });

  test("with its own password still needs the app's allowlist, and the password of a path", async () => {
    const app = protect(protect(shop(), office('*')), password('shop.test/admin'));
    expect(admissionsOf(await preview(app, 'password', 'a long password'))).toMatchObject({
      'try-shop.test': 'password and office',
      'try-shop.test/admin': 'password and office and password',
    });
  });
});
