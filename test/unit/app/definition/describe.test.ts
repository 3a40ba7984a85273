import { describe, expect, it } from 'vitest';
import { describeRelease, type ReleaseSource } from '../../../../src/app/definition/describe.ts';
import type { CoveyError } from '../../../../src/lib/errors.ts';

const DRIVER = 'anybox/buttervolume:latest';
const networks = { cluster_default: { name: 'cluster_default', external: true } };
const site = (host: string) => `http://${host} {\n\treverse_proxy $CONTAINER:80\n}`;

type Service = Record<string, unknown>;
const web = (more: Service = {}): Service => ({ networks: { cluster_default: null }, ...more });

/** Describes a release from a model in the format of `docker compose config --format json`. */
const read = (services: Record<string, Service>, rest: object = {}, source: Partial<ReleaseSource> = {}) =>
  describeRelease({
    config: { name: 'foo', services, networks, ...rest },
    project: 'foo',
    commit: '0123abc',
    driver: DRIVER,
    hasUpdateScript: false,
    ...source,
  });

function errorOf(work: () => unknown): CoveyError {
  try {
    work();
  } catch (thrown) {
    return thrown as CoveyError;
  }
  throw new Error('It was not refused.');
}

describe('the containers of a release', () => {
  it.each<[string, Service, Record<string, string>]>([
    ['use the name that compose generates by default', {}, { web: 'foo-web-1' }],
    ['use `container_name` if it is set', { container_name: 'my-web' }, { web: 'my-web' }],
    ['list only the first of several replicas', { deploy: { replicas: 3 } }, { web: 'foo-web-1' }],
    ['omit a service with 0 replicas', { deploy: { replicas: 0 } }, {}],
    ['omit a service with scale 0', { scale: 0 }, {}],
    ['list one container if `deploy` has no `replicas`', { deploy: {} }, { web: 'foo-web-1' }],
    [
      'list one container if `environment` and `networks` are null',
      { environment: null, networks: null },
      { web: 'foo-web-1' },
    ],
  ])('%s', (_, service, containers) => {
    expect(read({ web: web(service) }).containers).toEqual(containers);
  });

  it('include services without a site', () => {
    expect(read({ web: web(), db: {} }).containers).toEqual({ web: 'foo-web-1', db: 'foo-db-1' });
  });
});

describe('CADDYFILE', () => {
  it("has every $CONTAINER replaced by the container's name", () => {
    const caddyfile = 'http://a.example.com {\n\treverse_proxy $CONTAINER:80 $CONTAINER:81\n}';
    const release = read({ web: web({ container_name: 'w', environment: { CADDYFILE: caddyfile } }) });
    expect(release.caddyfile).toBe('http://a.example.com {\n\treverse_proxy w:80 w:81\n}');
  });

  it.each([
    ['reverse_proxy api:81', 'reverse_proxy foo-api-1:81'],
    [
      'reverse_proxy /api/* http://API http://$CONTAINER:80',
      'reverse_proxy /api/* http://foo-api-1 http://foo-web-1:80',
    ],
    ['php_fastcgi api:9000', 'php_fastcgi foo-api-1:9000'],
    ['proxy / api:81', 'reverse_proxy foo-api-1:81'],
    ['forward_auth api:81 {\n\t\turi /may\n\t}', 'forward_auth foo-api-1:81 {'],
  ])("has the app's service names replaced by container names in: %s", (line, own) => {
    const environment = { CADDYFILE: `http://a.example.com {\n\t${line}\n}` };
    expect(read({ web: web({ environment }), api: web() }).caddyfile).toContain(own);
  });

  it.each([
    ['is not a service of the app', { web: web() }],
    ["is not on Caddy's network", { web: web(), api: {} }],
  ])('retains an upstream name that %s', (_, services) => {
    const caddyfile = 'http://a.example.com {\n\treverse_proxy api:81\n\trespond /api api\n}';
    const environment = { CADDYFILE: caddyfile };
    expect(read({ ...services, web: web({ environment }) }).caddyfile).toBe(caddyfile);
  });

  it('yields URLs and domains without duplicates', () => {
    const caddyfile =
      'http://a.example.com, https://a.example.com, https://b.example.com:8443 {\n\trespond ok\n}';
    expect(read({ web: web({ environment: { CADDYFILE: caddyfile } }) })).toMatchObject({
      urls: ['http://a.example.com', 'https://a.example.com', 'https://b.example.com:8443'],
      domains: ['a.example.com', 'b.example.com:8443'],
    });
  });

  it('of several services is joined, each with its own container', () => {
    const release = read({
      web: web({ environment: { CADDYFILE: site('a.example.com') } }),
      api: web({ environment: { CADDYFILE: site('b.example.com') } }),
    });
    expect(release.urls).toEqual(['http://a.example.com', 'http://b.example.com']);
    expect(release.caddyfile).toContain('foo-web-1:80');
    expect(release.caddyfile).toContain('foo-api-1:80');
  });

  it.each<[string, Service]>([
    ['is empty', { CADDYFILE: ' \n' }],
    ['has no value', { CADDYFILE: null }],
    ['is missing', {}],
  ])('yields no site if it %s', (_, environment) => {
    expect(read({ web: web({ environment }) })).toMatchObject({ caddyfile: '', urls: [], domains: [] });
  });

  it('needs neither a container nor a network without $CONTAINER', () => {
    const environment = { CADDYFILE: 'http://a.example.com {\n\tredir https://b.example.com\n}' };
    expect(read({ web: { scale: 0, environment } }).urls).toEqual(['http://a.example.com']);
  });

  it('recognizes the cluster network by its Docker name, not by its key in the compose file', () => {
    const environment = { CADDYFILE: site('a.example.com') };
    const release = read(
      { web: { networks: { front: null }, environment } },
      { networks: { front: { name: 'cluster_default', external: true } } },
    );
    expect(release.urls).toEqual(['http://a.example.com']);
  });

  it.each<[string, Service, object, RegExp]>([
    ['is on no network', {}, { networks }, /web: CADDYFILE requires .* cluster_default/],
    [
      'is on another network',
      { networks: { other: null } },
      { networks },
      /web: CADDYFILE requires .* cluster_default/,
    ],
    [
      'is on a project network with the key cluster_default',
      { networks: { cluster_default: null } },
      { networks: { cluster_default: { name: 'foo_cluster_default' } } },
      /web: CADDYFILE requires .* cluster_default/,
    ],
    [
      'runs no container',
      { networks: { cluster_default: null }, scale: 0 },
      { networks },
      /web: CADDYFILE requires a container/,
    ],
  ])('is rejected if it uses $CONTAINER and the service %s', (_, service, rest, message) => {
    const environment = { CADDYFILE: site('a.example.com') };
    const error = errorOf(() => read({ web: { ...service, environment } }, rest));
    expect(error).toMatchObject({ code: 'invalid', message: expect.stringMatching(message) });
    expect(error.hint).toMatch(/deploy again/);
  });
});

describe('a container name that a proxy cannot resolve', () => {
  const long = 'w'.repeat(64);
  const named = (container_name: string, environment: object) => () =>
    read({ web: web({ container_name, environment }) });

  it.each([
    [long, 'has 64 characters, but the limit for a host name is 63'],
    [`a.${long}.b`, 'has 64 characters in a row without a dot, but the limit for a host name is 63'],
    [`${'w'.repeat(60)}.`.repeat(5).slice(0, -1), 'has 304 characters, but the limit for a host name is 253'],
    ['a..b', 'ends with a dot or has two dots in a row'],
    ['web-', 'has a part that starts or ends with a hyphen'],
    ['1234', 'consists only of digits'],
  ])('is rejected in a CADDYFILE: %s', (name, fault) => {
    const own = { CADDYFILE: `http://a.example.com {\n\treverse_proxy ${name}:80\n}` };
    const message = `CADDYFILE cannot reach container ${name}, because its name ${fault}: give the service a shorter or simpler \`container_name\``;
    expect(errorOf(named(name, { CADDYFILE: site('a.example.com') })).message).toContain(
      `service web: ${message}`,
    );
    expect(errorOf(named(name, own)).message).toContain(message);
  });

  it('is rejected with HAPROXY if it is too long, but may consist of digits', () => {
    const environment = { HAPROXY: port(2222) };
    expect(errorOf(named(long, environment)).message).toContain('HAPROXY cannot reach');
    expect(named('1234', environment)().containers).toEqual({ web: '1234' });
  });

  it('is allowed if no site refers to it, and so is a name at the length limit', () => {
    const environment = { CADDYFILE: 'http://a.example.com {\n\trespond ok\n}' };
    expect(named(long, environment)().containers).toEqual({ web: long });
    const longestValid = `${'w'.repeat(63)}.a_b`;
    expect(named(longestValid, { CADDYFILE: site('a.example.com') })().containers).toEqual({
      web: longestValid,
    });
  });
});

const port = (peer: number, more: object = {}) =>
  JSON.stringify({
    git: { frontend: { mode: 'tcp', bind: ['*:2222'] }, backends: [{ port: 22, peer_port: peer, ...more }] },
  });

describe('HAPROXY', () => {
  it('is merged across services, each with its own container', () => {
    const { haproxy } = read({
      one: web({ environment: { HAPROXY: port(2223) } }),
      two: web({ container_name: 'second', environment: { HAPROXY: port(2224) } }),
    });
    expect(haproxy).toEqual({
      git: {
        frontend: { mode: 'tcp', bind: ['*:2222'] },
        backends: [
          { port: 22, peer_port: 2223, ct: 'foo-one-1' },
          { port: 22, peer_port: 2224, ct: 'second' },
        ],
      },
    });
  });

  it('is empty if no service defines it', () => {
    expect(read({ web: web() }).haproxy).toEqual({});
  });

  it.each<[string, Service, RegExp]>([
    [
      'if the service is not on the cluster network',
      { environment: { HAPROXY: port(2223) } },
      /HAPROXY requires .* cluster_default/,
    ],
    [
      'if the service has no container',
      web({ scale: 0, environment: { HAPROXY: port(2223) } }),
      /HAPROXY requires a container/,
    ],
    ['if it is not valid YAML', web({ environment: { HAPROXY: '{' } }), /not valid YAML or JSON/],
  ])('is rejected %s', (_, service, message) => {
    expect(errorOf(() => read({ web: service })).message).toMatch(message);
  });
});

it('accepts a release that has already run, and warns about settings that a new commit may not have', () => {
  const HAPROXY = JSON.stringify({
    ssh: {
      frontend: { mode: 'tcp', bind: ['*:2222'] },
      backends: [{ port: 22, peer_port: 2222, options: ['server x 127.0.0.1:8500'] }],
    },
  });
  const CONSUL_CHECK_URLS = 'http://127.0.0.1:8500/';
  const CADDYFILE = 'a.example.com {\n\troot * {query.dir}\n\treverse_proxy 192.0.2.7:8500\n}';
  const services = { web: web({ environment: { CADDYFILE, HAPROXY, CONSUL_CHECK_URLS } }) };
  const nodes = ['192.0.2.7'];
  expect(errorOf(() => read(services, {}, { nodes })).message).toMatch(
    /"\{query\.dir\}".*"192\.0\.2\.7:8500".*the node itself.*port 8500 is reserved on the node/,
  );
  const old = read(services, {}, { isOld: true, nodes });
  expect(old.checkUrls).toEqual([CONSUL_CHECK_URLS]);
  expect(old.warnings).toEqual([
    expect.stringMatching(
      /^A new commit would be rejected for this: service web: CADDYFILE line 2, .*"\{query\.dir\}"/,
    ),
    expect.stringMatching(
      /^A new commit would be rejected for this: service web: CADDYFILE line 3, .*:8500"/,
    ),
    expect.stringMatching(/^A new commit would be rejected for this: HAPROXY ssh.*127\.0\.0\.1:8500/),
  ]);
});

it('reports all problems at once, each with its service', () => {
  const { message } = errorOf(() =>
    read(
      {
        one: { environment: { CADDYFILE: site('a.example.com'), HAPROXY: '{' } },
        two: web({ environment: { CADDYFILE: 'http://a.*.example.com {\n\trespond ok\n}' } }),
        good: web({ environment: { CADDYFILE: site('c.example.com') } }),
      },
      { volumes: { data: { driver: DRIVER, labels: { 'covey.replicate': 'often' } } } },
    ),
  );
  expect(message).toMatch(/service one: CADDYFILE requires/);
  expect(message).toMatch(/service one: HAPROXY is not valid YAML/);
  expect(message).toMatch(/service two: .*\*\.example\.com.* contains a wildcard/);
  expect(message).toMatch(/volume data: label `covey\.replicate`: "often" is not a valid interval/);
  expect(message).not.toMatch(/service good/);
});

it('rejects two services with the same site address', () => {
  const environment = { CADDYFILE: site('a.example.com') };
  const { message } = errorOf(() => read({ one: web({ environment }), two: web({ environment }) }));
  expect(message).toMatch(/service one, two: .*a\.example\.com/);
});

describe('volumes', () => {
  it.each<[string, unknown, object]>([
    [
      "with covey's driver are replicated",
      { driver: DRIVER },
      { full: 'foo_data', driver: DRIVER, replicated: true },
    ],
    [
      'with another driver are not replicated',
      { driver: 'local' },
      { full: 'foo_data', driver: 'local', replicated: false },
    ],
    ['without a driver are local', null, { full: 'foo_data', driver: 'local', replicated: false }],
    ['may have a custom name', { name: 'mine', driver: DRIVER }, { full: 'mine', replicated: true }],
    ['retain their labels', { labels: { 'covey.snapshot': '5m' } }, { labels: { 'covey.snapshot': '5m' } }],
  ])('%s', (_, volume, expected) => {
    expect(read({ web: web() }, { volumes: { data: volume } }).volumes).toMatchObject([
      { short: 'data', ...expected },
    ]);
  });

  it('that are external are not part of the release', () => {
    expect(read({ web: web() }, { volumes: { data: { external: true, driver: DRIVER } } }).volumes).toEqual(
      [],
    );
  });
});

it('copies the commit and the update.sh flag into the release', () => {
  expect(read({ web: web() }, {}, { hasUpdateScript: true })).toMatchObject({
    commit: '0123abc',
    hasUpdateScript: true,
  });
});

describe('CONSUL_CHECK_URLS', () => {
  it('of all services are joined without duplicates, including services without a site', () => {
    const release = read({
      web: { environment: { CONSUL_CHECK_URLS: '["http://a.example.com/", "http://b.example.com/"]' } },
      db: { environment: { CONSUL_CHECK_URLS: '- http://b.example.com/\n- http://c.example.com/' } },
    });
    expect(release.checkUrls).toEqual([
      'http://a.example.com/',
      'http://b.example.com/',
      'http://c.example.com/',
    ]);
    expect(read({ web: web() }).checkUrls).toEqual([]);
  });

  it('that are invalid are reported with their service', () => {
    const error = errorOf(() => read({ web: { environment: { CONSUL_CHECK_URLS: 'foo' } } }));
    expect(error).toMatchObject({ code: 'invalid' });
    expect(error.message).toContain('service web: CONSUL_CHECK_URLS "foo": it is not a valid URL');
  });
});

it('copies service.json into the release unchanged', () => {
  expect(read({ web: web() }, {}, { serviceJson: '{"name": "foo"}' }).serviceJson).toBe('{"name": "foo"}');
  expect(read({ web: web() }).serviceJson).toBe('');
});
