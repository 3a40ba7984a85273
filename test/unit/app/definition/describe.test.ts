import { describe, expect, it } from 'vitest';
import { describeRelease, type Source } from '../../../../src/app/definition/describe.ts';
import type { CoveyError } from '../../../../src/lib/errors.ts';

const DRIVER = 'anybox/buttervolume:latest';
const networks = { cluster_default: { name: 'cluster_default', external: true } };
const site = (host: string) => `http://${host} {\n\treverse_proxy $CONTAINER:80\n}`;

type Service = Record<string, unknown>;
const web = (more: Service = {}): Service => ({ networks: { cluster_default: null }, ...more });

/** A compose file as `docker compose config --format json` prints it. */
const read = (services: Record<string, Service>, rest: object = {}, source: Partial<Source> = {}) =>
  describeRelease({
    config: { name: 'foo', services, networks, ...rest },
    project: 'foo',
    commit: '0123abc',
    driver: DRIVER,
    hasUpdateScript: false,
    ...source,
  });

function refusal(work: () => unknown): CoveyError {
  try {
    work();
  } catch (thrown) {
    return thrown as CoveyError;
  }
  throw new Error('It was not refused.');
}

describe('containers', () => {
  it.each<[string, Service, Record<string, string>]>([
    ['the name that compose gives', {}, { web: 'foo-web-1' }],
    ['container_name', { container_name: 'my-web' }, { web: 'my-web' }],
    ['the first of several', { deploy: { replicas: 3 } }, { web: 'foo-web-1' }],
    ['none of 0 replicas', { deploy: { replicas: 0 } }, {}],
    ['none of scale 0', { scale: 0 }, {}],
    ['one where deploy says nothing of replicas', { deploy: {} }, { web: 'foo-web-1' }],
    [
      'one where environment and networks are null',
      { environment: null, networks: null },
      { web: 'foo-web-1' },
    ],
  ])('%s', (_, service, containers) => {
    expect(read({ web: web(service) }).containers).toEqual(containers);
  });

  it('are those of all services, also of those without a site', () => {
    expect(read({ web: web(), db: {} }).containers).toEqual({ web: 'foo-web-1', db: 'foo-db-1' });
  });
});

describe('CADDYFILE', () => {
  it('gets the name of the container, in all places', () => {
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
  ])('asks services of the app, and not those that others call so: %s', (line, own) => {
    const environment = { CADDYFILE: `http://a.example.com {\n\t${line}\n}` };
    expect(read({ web: web({ environment }), api: web() }).caddyfile).toContain(own);
  });

  it.each([
    ['is no service of the app', { web: web() }],
    ['is not where Caddy is', { web: web(), api: {} }],
  ])('leaves a name as it is that %s', (_, services) => {
    const caddyfile = 'http://a.example.com {\n\treverse_proxy api:81\n\trespond /api api\n}';
    const environment = { CADDYFILE: caddyfile };
    expect(read({ ...services, web: web({ environment }) }).caddyfile).toBe(caddyfile);
  });

  it('gives urls and domains, each once', () => {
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
    ['is not there', {}],
  ])('that %s means no site', (_, environment) => {
    expect(read({ web: web({ environment }) })).toMatchObject({ caddyfile: '', urls: [], domains: [] });
  });

  it('without $CONTAINER needs neither container nor network', () => {
    const environment = { CADDYFILE: 'http://a.example.com {\n\tredir https://b.example.com\n}' };
    expect(read({ web: { scale: 0, environment } }).urls).toEqual(['http://a.example.com']);
  });

  it('takes the network by its name, whatever the compose file calls it', () => {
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
      'is on another',
      { networks: { other: null } },
      { networks },
      /web: CADDYFILE requires .* cluster_default/,
    ],
    [
      'is on one that only looks like it',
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
  ])('with $CONTAINER is refused where the service %s', (_, service, rest, message) => {
    const environment = { CADDYFILE: site('a.example.com') };
    const error = refusal(() => read({ web: { ...service, environment } }, rest));
    expect(error).toMatchObject({ code: 'invalid', message: expect.stringMatching(message) });
    expect(error.hint).toMatch(/deploy again/);
  });
});

describe('a container that no proxy finds by its name', () => {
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
  ])('is refused: %s', (name, fault) => {
    const own = { CADDYFILE: `http://a.example.com {\n\treverse_proxy ${name}:80\n}` };
    const message = `CADDYFILE cannot reach container ${name}, because its name ${fault}: give the service a shorter or simpler \`container_name\``;
    expect(refusal(named(name, { CADDYFILE: site('a.example.com') })).message).toContain(
      `service web: ${message}`,
    );
    expect(refusal(named(name, own)).message).toContain(message);
  });

  it('is one with HAPROXY too, which asks for more names', () => {
    const environment = { HAPROXY: port(2222) };
    expect(refusal(named(long, environment)).message).toContain('HAPROXY cannot reach');
    expect(named('1234', environment)().containers).toEqual({ web: '1234' });
  });

  it('may be there where nobody asks for it', () => {
    const environment = { CADDYFILE: 'http://a.example.com {\n\trespond ok\n}' };
    expect(named(long, environment)().containers).toEqual({ web: long });
    const most = `${'w'.repeat(63)}.a_b`;
    expect(named(most, { CADDYFILE: site('a.example.com') })().containers).toEqual({ web: most });
  });
});

const port = (peer: number, more: object = {}) =>
  JSON.stringify({
    git: { frontend: { mode: 'tcp', bind: ['*:2222'] }, backends: [{ port: 22, peer_port: peer, ...more }] },
  });

describe('HAPROXY', () => {
  it('is merged over the services, each with its own container', () => {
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

  it('is empty where there is none', () => {
    expect(read({ web: web() }).haproxy).toEqual({});
  });

  it.each<[string, Service, RegExp]>([
    ['off the network', { environment: { HAPROXY: port(2223) } }, /HAPROXY requires .* cluster_default/],
    [
      'without a container',
      web({ scale: 0, environment: { HAPROXY: port(2223) } }),
      /HAPROXY requires a container/,
    ],
    ['that is no YAML', web({ environment: { HAPROXY: '{' } }), /not valid YAML or JSON/],
  ])('is refused %s', (_, service, message) => {
    expect(refusal(() => read({ web: service })).message).toMatch(message);
  });
});

it('of a release that ran already goes on, and says what a new commit could not have', () => {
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
  expect(refusal(() => read(services, {}, { nodes })).message).toMatch(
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

it('tells every problem at once, service by service', () => {
  const { message } = refusal(() =>
    read(
      {
        one: { environment: { CADDYFILE: site('a.example.com'), HAPROXY: '{' } },
        two: web({ environment: { CADDYFILE: 'http://*.example.com {\n\trespond ok\n}' } }),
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

it('refuses two services with the same address', () => {
  const environment = { CADDYFILE: site('a.example.com') };
  const { message } = refusal(() => read({ one: web({ environment }), two: web({ environment }) }));
  expect(message).toMatch(/service one, two: .*a\.example\.com/);
});

describe('volumes', () => {
  it.each<[string, unknown, object]>([
    [
      'of our driver are replicated',
      { driver: DRIVER },
      { full: 'foo_data', driver: DRIVER, replicated: true },
    ],
    ['of another stay', { driver: 'local' }, { full: 'foo_data', driver: 'local', replicated: false }],
    ['without a driver are local', null, { full: 'foo_data', driver: 'local', replicated: false }],
    ['may have a name of their own', { name: 'mine', driver: DRIVER }, { full: 'mine', replicated: true }],
    ['keep their labels', { labels: { 'covey.snapshot': '5m' } }, { labels: { 'covey.snapshot': '5m' } }],
  ])('%s', (_, volume, expected) => {
    expect(read({ web: web() }, { volumes: { data: volume } }).volumes).toMatchObject([
      { short: 'data', ...expected },
    ]);
  });

  it('that are external are somebody else’s', () => {
    expect(read({ web: web() }, { volumes: { data: { external: true, driver: DRIVER } } }).volumes).toEqual(
      [],
    );
  });
});

it('carries over commit and update.sh', () => {
  expect(read({ web: web() }, {}, { hasUpdateScript: true })).toMatchObject({
    commit: '0123abc',
    hasUpdateScript: true,
  });
});

it('says where a compose file is not what compose prints', () => {
  expect(refusal(() => read({ web: { environment: ['A=b'] } }))).toMatchObject({
    code: 'invalid',
    message: expect.stringContaining('services.web.environment'),
  });
});

describe('CONSUL_CHECK_URLS', () => {
  it('of all services are joined, each once, whether they have a site or not', () => {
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

  it('that cannot be read are told with their service', () => {
    const error = refusal(() => read({ web: { environment: { CONSUL_CHECK_URLS: 'foo' } } }));
    expect(error).toMatchObject({ code: 'invalid' });
    expect(error.message).toContain('service web: CONSUL_CHECK_URLS "foo": it is not a valid URL');
  });
});

it('carries service.json as it is written', () => {
  expect(read({ web: web() }, {}, { serviceJson: '{"name": "foo"}' }).serviceJson).toBe('{"name": "foo"}');
  expect(read({ web: web() }).serviceJson).toBe('');
});
