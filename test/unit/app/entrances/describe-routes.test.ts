import { describe, expect, test } from 'vitest';
import { type ProjectModel, parseProjectModel } from '../../../../src/app/compose/model.ts';
import { generatedRoutesOf, ROUTES_KEY } from '../../../../src/app/definition/service-routes.ts';
import { describeRoutes } from '../../../../src/app/entrances/describe-routes.ts';
import { unescapeDollars } from '../../../../src/docker/compose/model.ts';
import { toPreviewModel } from '../../../../src/docker/compose/preview.ts';
import { publish, routeApp } from '../../../support/routed-app.ts';

const routesIn = (config: ProjectModel) => describeRoutes({ config, project: 'shop' });
const plain = (services: object, networks: object = {}) =>
  routesIn(parseProjectModel({ services, networks }));
const written = (CADDYFILE: string) =>
  plain({ web: { environment: { CADDYFILE } }, api: { networks: { cluster_default: null } } }).sites;
const haproxy = (definition: object, service: object = {}) =>
  plain({ mail: { environment: { HAPROXY: JSON.stringify(definition) }, ...service } }).ports;

describe('an app with settings', () => {
  const app = routeApp(
    {
      web: publish('80:80', '443:443'),
      db: publish('15432:5432', '127.0.0.1:9000:9000', '53:53/udp', '7000:7000', '7001:7001'),
    },
    { domains: ['shop.test=web:80'], settings: { unpublished: [7000, 7001] } },
  );

  test('has a route for a site and its TLS port, and for open and closed ports', () => {
    expect(app.release?.routes).toMatchObject({
      sites: [80, 443].map((port) => ({ host: 'shop.test', path: '', service: 'web', port, restricted: [] })),
      ports: [
        { kind: 'port', published: 15432, target: 5432, is_proxied: true, is_database: true },
        { service: 'web', published: 80, reach: 'site' },
        { service: 'web', published: 443, reach: 'site' },
        { published: 9000, reach: 'loopback', is_proxied: false },
        { published: 53, protocol: 'udp', reach: 'master' },
        { published: 7000, count: 2, reach: 'closed' },
      ],
      networks: [],
    });
  });

  test('has the same sites and ports in a model that 0.5.0 has pinned', () => {
    const texts = Object.entries(generatedRoutesOf(app.model)).map(([name, { CADDYFILE, HAPROXY }]) => [
      name,
      { CADDYFILE, HAPROXY },
    ]);
    const { sites, ports } = routesIn({ ...app.model, [ROUTES_KEY]: Object.fromEntries(texts) });
    expect({ sites, ports, networks: [] }).toEqual(app.release?.routes);
  });

  test('has other hosts and no open port in a preview', () => {
    const hosts = { 'shop.test': 'try.shop.test' };
    const preview = toPreviewModel(app.escaped, { hosts, project: 'try', dir: '/deploy/try' });
    const config = parseProjectModel(unescapeDollars(preview));
    const { sites, ports, networks } = describeRoutes({ config, project: 'try', isPreview: true });
    expect(sites.map(({ host }) => host)).toEqual(['try.shop.test', 'try.shop.test']);
    expect(new Set(ports.map(({ reach }) => reach))).toEqual(new Set(['site', 'closed']));
    expect(networks).toEqual([]);
  });

  test('names the service that owns the network of a site', () => {
    const { model } = routeApp(
      { vpn: {}, web: { network_mode: 'service:vpn' } },
      { domains: ['a.test=web:81'] },
    );
    expect(routesIn(model).sites).toMatchObject([{ service: 'vpn', port: 81 }]);
  });

  test('lists the ports that HAProxy keeps after the rollback of an adoption', () => {
    const settings = { data_only: true, forwarded_ports: [2222] };
    expect(routesIn(routeApp({ git: publish('2222:22', '9418:9418') }, { settings }).model)).toMatchObject({
      ports: [
        { kind: 'port', published: 2222, reach: 'every-node', is_proxied: true },
        { kind: 'port', published: 9418, reach: 'master', is_proxied: false },
      ],
      networks: [],
    });
  });
});

test('lists the ports that Docker publishes, also if it chooses them or on several nodes', () => {
  const services = { a: publish('80'), b: { ...publish('81:82'), labels: { 'covey.nodes': 'all' } } };
  expect(plain({ ...services, off: { ...publish('1:1'), scale: 0 } }).ports).toMatchObject([
    { service: 'a', published: 0, target: 80, reach: 'master', is_proxied: false },
    { service: 'b', published: 81, target: 82, reach: 'every-node', is_proxied: false },
  ]);
});

test('lists cluster_default for an app of 0.5.0 that has not left it yet', () => {
  const { release } = routeApp(
    { web: {}, db: {} },
    { domains: ['shop.test=web:80'], settings: { own_proxy_network: false } },
  );
  expect(release?.routes?.networks).toEqual([{ kind: 'network', name: 'cluster_default', service: 'web' }]);
});

test('lists the networks that containers outside the app can use', () => {
  const services = {
    a: { networks: { own: null, shared: null, lan: null } },
    b: { network_mode: 'host', ...publish('1:1') },
    c: { network_mode: 'bridge' },
    d: { network_mode: 'service:a' },
  };
  const networks = { shared: { name: 'cluster_default', external: true }, lan: { driver: 'macvlan' } };
  expect(plain(services, networks)).toEqual({
    sites: [],
    ports: [],
    networks: [
      { kind: 'network', name: 'cluster_default', service: 'a' },
      { kind: 'network', name: 'lan', service: 'a' },
      { kind: 'host-network', name: '', service: 'b' },
      { kind: 'network', name: 'bridge', service: 'c' },
    ],
  });
});

describe('a handwritten CADDYFILE', () => {
  test('has one route for each address and upstream, and one for a site without a container', () => {
    const text = `http://A.test, a.test:8443 {\n reverse_proxy /x* api:81\n reverse_proxy $CONTAINER\n}
      b.test/old/* {\n redir https://a.test\n}`;
    expect(written(text)).toMatchObject([
      { host: 'a.test', path: '', service: 'api', port: 81 },
      { host: 'a.test', path: '', service: 'web', port: 80 },
      { host: 'b.test', path: '/old', service: '', port: 0 },
    ]);
  });

  test.each([
    ['header X-Note client_ip_is_logged', []],
    ['basic_auth {\n a b\n}', ['']],
    ['forward_auth /admin/* api:81 {\n uri /check\n}', ['/admin']],
    ['@out {\n path /a* /b\n not remote_ip 10.0.0.0/8\n}\nabort @out', ['/a', '/b']],
    ['@unused client_ip 10.0.0.0/8', []],
    ['handle_path /v1/* {\n basic_auth /admin* {\n a b\n}\n}', ['/v1/admin']],
    ['tls {\n client_auth {\n mode require\n}\n}', ['']],
  ])('with %j restricts %j', (lines, restricted) => {
    expect(written(`# caddy v2\na.test {\n${lines}\nreverse_proxy $CONTAINER\n}`)).toMatchObject([
      { restricted },
    ]);
  });

  test('of Caddy 1 restricts the path of `basicauth`', () => {
    const text = 'a.test {\n basicauth /admin ann secret\n proxy / http://$CONTAINER:80\n}';
    expect(written(text)).toMatchObject([{ service: 'web', port: 80, restricted: ['/admin'] }]);
  });

  test('has no routes if it is invalid', () => {
    expect(written('a.test {')).toEqual([]);
  });
});

describe('a handwritten HAPROXY', () => {
  const entry = (bind: string[], options: string[] = []) => ({
    frontend: { mode: 'tcp', bind, options },
    backends: [{ port: 25, peer_port: 2525 }],
  });

  test('has the port that it binds, whatever the name of its section', () => {
    expect(haproxy({ 'smtp-port-25': entry(['*:2525']) })).toMatchObject([
      { kind: 'haproxy', service: 'mail', published: 2525, target: 25, entry: 'smtp-port-25' },
    ]);
  });

  test('lists a backend without a port of its own on every port of its frontend', () => {
    const backends = [2525, 2526, 9999].map((port) => ({ name: `to-${port}`, port, peer_port: port }));
    const ports = haproxy({ smtp: { ...entry(['*:2525', '*:2526']), backends } });
    expect(ports.map(({ published, target }) => `${published}:${target}`)).toEqual([
      '2525:2525',
      '2525:9999',
      '2526:2526',
      '2526:9999',
    ]);
  });

  test('has a route for each address, range and bound `peer_port`', () => {
    expect(haproxy({ smtp: entry(['*:30-32,127.0.0.1:26'], ['bind *:2525']) })).toMatchObject([
      { published: 30, count: 3, has_one_target: true, reach: 'every-node', peer_port: 2525 },
      { published: 26, count: 1, reach: 'loopback' },
      { published: 2525, is_proxied: true },
    ]);
  });

  test.each([
    ['tcp-request connection reject unless { src 10.0.0.0/8 }', true],
    ['acl office src 10.0.0.0/8', true],
    ['tcp-request connection track-sc0 src', false],
  ])('with `%s` is restricted: %s', (line, isRestricted) => {
    expect(haproxy({ smtp: entry(['*:2525'], [line]) })).toMatchObject([{ is_restricted: isRestricted }]);
  });

  test("cannot be protected on covey's own frontend, or for a multi-node service", () => {
    const backends = [{ port: 80, peer_port: 1080, use_backend_option: 'if { hdr(host) a.test }' }];
    expect(haproxy({ 'http-in': { backends } })).toMatchObject([{ published: 0, is_proxied: false }]);
    expect(haproxy({ smtp: entry(['*:25']) }, { labels: { 'covey.nodes': 'all' } })).toMatchObject([
      { published: 25, is_proxied: false },
    ]);
  });
});
