import { expect, test } from 'vitest';
import { routesOf, withStoredRoutes } from '../../../../src/app/entrances/record-routes.ts';
import { formatRecord, parseRecord } from '../../../../src/app/record.ts';
import { withRelease } from '../../../../src/app/releases.ts';
import { publish, routeApp } from '../../../support/routed-app.ts';

const { release } = routeApp({ web: publish('2222:22', '53:53/udp') }, { domains: ['shop.test=web:80'] });
const recordWith = (fields: object) => parseRecord('shop', JSON.stringify(fields));
const old = recordWith({
  repo_url: 'repo',
  branch: 'main',
  master: 'node1',
  deploy_id: 'one',
  caddyfile: release?.caddyfile,
  haproxy: release?.haproxy,
  ct: release?.containers,
  settings: {},
});
const record = withStoredRoutes(old, release?.routes);

test('returns the stored routes after a round trip through Consul', () => {
  expect(routesOf(parseRecord('shop', formatRecord(record)))).toEqual(release?.routes);
});

test("derives the sites and HAProxy's ports from a record of 0.5.0", () => {
  const ports = release?.routes?.ports.filter(({ is_proxied }) => is_proxied);
  expect(ports).toHaveLength(1);
  expect(routesOf(old)).toEqual({ ...release?.routes, ports, is_partial: true });
});

test.each([
  { deploy_id: 'two' },
  { caddyfile: '' },
  { haproxy: {} },
  { ct: {} },
  { routes: { sites: 'edited' } },
])('ignores the stored routes after the change %j', (change) => {
  expect(routesOf(recordWith({ ...record, ...change })).is_partial).toBe(true);
});

test('removes the routes of the previous release if the master reports none', () => {
  expect(withStoredRoutes(record, undefined)).toEqual(old);
});

test('counts the handwritten section smtp-port-25 of an old record as the port that it binds', () => {
  const backends = [{ name: 'smtp-port-25', port: 25, peer_port: 2525, ct: 'shop-web-1' }];
  const haproxy = { 'smtp-port-25': { frontend: { mode: 'tcp', bind: ['*:2525'] }, backends } };
  expect(routesOf({ ...old, haproxy }).ports).toMatchObject([{ kind: 'haproxy', published: 2525 }]);
});

test('stores of very many routes only those that the texts do not have', () => {
  const domains = Array.from({ length: 300 }, (_, index) => `shop${index}.test=web:80`);
  const large = routeApp({ web: publish('2222:22', '53:53/udp') }, { domains }).release;
  const stored = withStoredRoutes({ ...old, caddyfile: large?.caddyfile ?? '' }, large?.routes);
  expect(JSON.stringify(stored.routes).length).toBeLessThan(500);
  expect(routesOf(stored)).toEqual(large?.routes);
});

test('removes the routes from the list of releases before it removes a release', () => {
  const images = { ids: {} };
  const routes = { padding: 'x'.repeat(70_000) };
  const [one, two] = ['one', 'two'].map((id) => ({ ...old, deploy_id: id, commit: id, routes }));
  const releases = withRelease([], {
    leaving: { record: one, images, ended: null },
    arriving: { record: two, images },
  });
  expect(releases.map((each) => [each.record.deploy_id, each.record.routes])).toEqual([
    ['one', undefined],
    ['two', undefined],
  ]);
});
