import { expect, test } from 'vitest';
import { routesOf, withStoredRoutes } from '../../../../src/app/entrances/record-routes.ts';
import { formatRecord, parseRecord } from '../../../../src/app/record.ts';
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
