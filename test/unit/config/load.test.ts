import { describe, expect, test } from 'vitest';
import type { ConfigSources } from '../../../src/config/load.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { loadConfig } from '../../support/config.ts';

const interfaces = {
  lo: [{ address: '127.0.0.1', internal: true, family: 'IPv4' }],
  eth1: [
    { address: 'fe80::1', internal: false, family: 'IPv6' },
    { address: 'fd00::7', internal: false, family: 'IPv6' },
    { address: '10.1.2.3', internal: false, family: 'IPv4' },
  ],
  v6only: [
    { address: 'fe80::1', internal: false, family: 'IPv6' },
    { address: 'fd00::7', internal: false, family: 'IPv6' },
  ],
  bare: [],
};

function load(file: string | undefined, env: ConfigSources['env'] = {}) {
  return loadConfig({ env, readFile: () => file, hostname: 'node1', interfaces });
}

test('uses the defaults for a group without keys', () => {
  expect(load('log:\n  # level: debug\n')).toEqual(load(''));
});

test('names the configuration file if it exists but cannot be read', () => {
  const sources = { env: { COVEY_CONFIG: '/proc/self' }, hostname: 'node1', interfaces };
  expect(() => loadConfig(sources)).toThrow('Cannot read the configuration file /proc/self: EISDIR');
});

function failure(file: string | undefined, env: ConfigSources['env'] = {}): string {
  try {
    load(file, env);
  } catch (thrown) {
    if (thrown instanceof CoveyError && thrown.code === 'invalid') return thrown.message;
    throw thrown;
  }
  throw new Error('The configuration was accepted');
}

describe('loadConfig', () => {
  test('returns the defaults if there is no file and no variable', () => {
    expect(load(undefined)).toEqual({
      node: 'node1',
      publicAddresses: [],
      proxyNetworks: '172.16.128.0/17',
      witness: false,
      listen: { port: 7700 },
      insecure: false,
      tls: {
        enabled: true,
        ca: '/etc/covey/tls/ca.pem',
        cert: '/etc/covey/tls/node.pem',
        key: '/etc/covey/tls/node.key',
      },
      consul: {
        host: '127.0.0.1',
        port: 8500,
        tokenFile: '/etc/covey/consul/token',
        dataDir: '/consul/data',
        replaceVoterAfter: 300_000,
      },
      docker: { socket: '/var/run/docker.sock', config: '/etc/covey/docker' },
      driver: { name: 'anybox/buttervolume:latest', pluginDir: '/run/docker/plugins' },
      store: '/var/lib/buttervolume',
      deploy: '/deploy',
      state: '/var/lib/covey',
      run: '/run/covey',
      git: { ssh: '/etc/covey/ssh' },
      certificates: 'acme',
      acme: { nameServers: [] },
      haproxyContainer: 'covey-haproxy',
      caddyContainer: 'covey-caddy',
      caddyStorage: '/data/caddy',
      consulContainer: 'covey-consul',
      containerLogs: { maxSize: '10m', maxFile: 3 },
      disks: {
        buildCache: 'auto',
        unusedImageAge: 3 * 86_400_000,
        scrubInterval: 30 * 86_400_000,
        scrubRate: 30e6,
        balanceInterval: 86_400_000,
      },
      health: { timeout: 180_000, steady: 2_000, siteInterval: 30_000 },
      cutover: { hold: 30_000, drain: 5_000, queue: 1_000 },
      edge: { trusted: [], proxyProtocol: [], linger: 86_400_000, processes: 200 },
      replicas: { rebuildAfter: 45_000, concurrency: 3, dailyBudget: 20e9 },
      transfer: { rate: 0 },
      metrics: { enabled: true, host: '127.0.0.1', port: 7702 },
      events: true,
      login: {
        sites: [],
        scopes: 'openid profile email',
        user: 'preferred_username',
        groups: 'groups',
        roles: {},
        session: 43_200_000,
      },
      webhooks: [],
      log: { level: 'info' },
    });
  });

  test('prefers the file to the defaults and the environment to the file', () => {
    const config = load('node: alpha\nlisten: {port: 7801}\nlog: {level: debug}\n', {
      COVEY_LISTEN_PORT: '7802',
      COVEY_DRIVER_PLUGIN_DIR: '/plugins',
      COVEY_HAPROXY_CONTAINER: 'lb',
    });
    expect(config.node).toBe('alpha');
    expect(config.listen.port).toBe(7802);
    expect(config.log.level).toBe('debug');
    expect(config.driver.pluginDir).toBe('/plugins');
    expect(config.haproxyContainer).toBe('lb');
  });

  test.each([
    ['yes', true],
    ['1', true],
    ['TRUE', true],
    ['off', false],
    ['0', false],
  ])('parses %s as a boolean', (word, value) => {
    expect(load(undefined, { COVEY_EVENTS: word }).events).toBe(value);
  });

  test.each([
    ['containerLogs: {maxSize: off}', {}, { maxSize: 'off', maxFile: 3 }],
    [
      'containerLogs: {maxFile: 5}',
      { COVEY_CONTAINER_LOGS_MAX_SIZE: '500k' },
      { maxSize: '500k', maxFile: 5 },
    ],
    ['{}', { COVEY_CONTAINER_LOGS_MAX_FILE: '1' }, { maxSize: '10m', maxFile: 1 }],
  ])('reads the log limits from the file %j and the environment %j', (file, env, limits) => {
    expect(load(file, env).containerLogs).toEqual(limits);
  });

  test.each([
    ['maxSize: 0m', 'containerLogs.maxSize from /etc/covey/covey.yml: expected a size such as 10m, or off'],
    ['maxSize: 10MB', 'got "10MB"'],
    [
      'maxFile: 0',
      'containerLogs.maxFile from /etc/covey/covey.yml: expected an integer from 1 to 1000, got 0',
    ],
    ['maxFile: many', 'got "many"'],
  ])('rejects the log limit %j', (limits, message) => {
    expect(failure(`containerLogs: {${limits}}`)).toContain(message);
  });

  test.each([
    ['health: {steady: 500ms}', {}, { timeout: 180_000, steady: 500 }],
    ['health: {timeout: 10m}', { COVEY_HEALTH_STEADY: '5s' }, { timeout: 600_000, steady: 5_000 }],
  ])('reads durations from the file %j and the environment %j', (file, env, health) => {
    expect(load(file, env).health).toEqual({ ...health, siteInterval: 30_000 });
  });

  test.each(['0.0.0.0', '::', 'fe80::1%eth0'])('rejects the public address %s', (address) => {
    expect(failure(`publicAddresses: ["${address}"]`)).toContain('the IP address of a host');
  });

  test.each(['0s', '2', '2h', '-1s', 'soon', '1441m'])('rejects the duration %s', (duration) => {
    expect(failure(`health: {steady: ${duration}}`)).toContain(
      'health.steady from /etc/covey/covey.yml: expected a duration of up to one day, such as 500ms, 2s or 3m',
    );
  });

  test.each([
    ['cutover: {hold: off, queue: 50000}', {}, { hold: 0, drain: 5_000, queue: 50_000 }],
    ['cutover: {drain: off}', { COVEY_CUTOVER_HOLD: '2m' }, { hold: 120_000, drain: 0, queue: 1_000 }],
  ])('reads the cutover settings from the file %j and the environment %j', (file, env, cutover) => {
    expect(load(file, env).cutover).toEqual(cutover);
  });

  test.each([
    ['transfer: {rate: 40m}', {}, 40_000_000],
    ['transfer: {rate: 40m}', { COVEY_TRANSFER_RATE: '500k' }, 500_000],
    ['transfer: {rate: off}', {}, 0],
  ])('reads the transfer rate from the file %j and the environment %j', (file, env, rate) => {
    expect(load(file, env).transfer).toEqual({ rate });
  });

  test.each(['40', '0m', '4.5m', '40M', '-1m'])('rejects the transfer rate %s', (rate) => {
    expect(failure(`transfer: {rate: ${rate}}`)).toContain(
      'transfer.rate from /etc/covey/covey.yml: expected a rate in bytes per second, such as 40m, or off',
    );
  });

  test.each([
    ['hold: never', 'expected a duration of up to one day, such as 500ms, 2s or 3m, or off, got "never"'],
    ['queue: 0', 'expected an integer from 1 to 100000, got 0'],
  ])('rejects the cutover setting %j', (cutover, message) => {
    expect(failure(`cutover: {${cutover}}`)).toContain(message);
  });

  test('reads the single sign-on settings from the file or from the environment', () => {
    const login = {
      issuer: 'https://id.example.com/realms/a',
      client: 'covey',
      sites: ['https://covey.example.com'],
      roles: { admins: 'admin' },
    };
    const file = 'issuer: https://id.example.com/realms/a, client: covey, roles: {admins: admin}';
    expect(load(`login: {${file}, sites: ["https://covey.example.com/"]}`).login).toMatchObject(login);
    const env = {
      COVEY_LOGIN_ISSUER: login.issuer,
      COVEY_LOGIN_CLIENT: 'covey',
      COVEY_LOGIN_SITES: 'https://covey.example.com',
      COVEY_LOGIN_ROLES: '{"admins": "admin"}',
    };
    expect(load(undefined, env).login).toMatchObject(login);
  });

  test.each([
    ['issuer: http://id.example.com', 'login.issuer from /etc/covey/covey.yml: expected an https:// URL'],
    [
      'issuer: "https://id.example.com", secret: 5e884898',
      'expected `client` and `sites` if `issuer` is set',
    ],
    ['secret: 5e884898, secretFile: /s', 'login from /etc/covey/covey.yml: expected either `secret` or'],
    ['sites: ["http://a"]', 'expected URLs without a path, such as https://covey.example.com'],
    ['sites: ["https://a/path"]', 'expected URLs without a path, such as https://covey.example.com'],
    ['roles: {devs: tenant}', 'expected a mapping of groups to the roles admin, operator, viewer or monitor'],
  ])('rejects the login settings %s without showing the secret', (login, message) => {
    expect(failure(`login: {${login}}`)).toContain(message);
    expect(failure(`login: {${login}}`)).not.toContain('5e884898');
  });

  test.each([
    ['webhooks: [{url: "https://a/b", kinds: [node, app.gone]}]', {}, ['node', 'app.gone']],
    [
      'webhooks: [{url: "https://a/b"}]',
      { COVEY_WEBHOOKS: '[{"url": "http://c:1/", "kinds": ["node"]}]' },
      ['node'],
    ],
    ['webhooks: [{url: "https://a/b", secretFile: /s, ca: /c}]', {}, []],
  ])('reads webhooks from the file %j and the environment %j', (file, env, kinds) => {
    expect(load(file, env).webhooks).toMatchObject([{ kinds }]);
  });

  test.each([
    [
      '[{url: "ftp://a/b?token=5e884898"}]',
      'webhooks.0.url from /etc/covey/covey.yml: expected an http:// or https:// URL',
    ],
    ['[{url: "http://["}]', 'expected an http:// or https:// URL'],
    ['[{url: "smtp://u:5e884898@a", from: a@b, to: c@d}]', 'smtp://HOST[:PORT]'],
    ['[{url: "smtp://a", from: a@b}]', '`from` and `to` for email'],
    ['[{url: "smtp://a", from: a@b, to: []}]', 'a list of 1 to 50 addresses'],
    ['[{url: "smtp://a", from: a@b, to: "c@d\\nBcc: e@f"}]', 'an email address without a name'],
    ['[{url: "smtp://a", from: a@b, to: c@d, secret: "5e884898"}]', '`user` together with a password'],
    [
      '[{url: "smtp://a", from: a@b, to: c@d, user: u, secret: "5e884898", plaintext: true}]',
      'without `user`',
    ],
    ['[{url: "https://a", to: c@d}]', 'only with an smtp:// or smtps:// URL'],
    ['["https://a/5e884898"]', 'webhooks.0 from /etc/covey/covey.yml: expected a mapping of keys to values'],
    [
      '{url: "https://a/5e884898"}',
      'webhooks from /etc/covey/covey.yml: expected a list of webhooks (as JSON in an environment variable)',
    ],
    ['[{url: "https://a", evnts: [x]}]', 'webhooks.0.evnts from /etc/covey/covey.yml is not a known setting'],
    [
      '[{url: "https://a", secret: 5e884898, secretFile: /s}]',
      'webhooks.0 from /etc/covey/covey.yml: expected either `secret` or `secretFile`, but not both',
    ],
    [
      '[{url: "https://a", kinds: node}]',
      'webhooks.0.kinds from /etc/covey/covey.yml: expected a list of event kinds',
    ],
  ])('rejects the webhooks %s without showing their secrets', (webhooks, message) => {
    expect(failure(`webhooks: ${webhooks}`)).toContain(message);
    expect(failure(`webhooks: ${webhooks}`)).not.toContain('5e884898');
    expect(failure('', { COVEY_WEBHOOKS: '5e884898' })).toMatch(
      /webhooks from COVEY_WEBHOOKS: expected a list of webhooks[^5]*$/,
    );
  });

  test('treats an empty variable as not set', () => {
    expect(load('node: alpha', { COVEY_NODE: '' }).node).toBe('alpha');
  });

  test.each([
    [{ BTRFSDRIVER: 'my/driver:1' }, 'my/driver:1'],
    [{ BTRFSDRIVER: 'old', COVEY_DRIVER_NAME: 'new' }, 'new'],
    [{ COVEY_DRIVER_NAME: 'new', BTRFSDRIVER: 'old' }, 'new'],
  ])('reads the name of the volume driver from %j', (env, name) => {
    expect(load(undefined, env).driver.name).toBe(name);
  });

  test.each([
    ['interface: eth1', '10.1.2.3'],
    ['interface: v6only', 'fd00::7'],
    ['interface: eth1\naddress: 10.9.9.9', '10.9.9.9'],
    ['{}', undefined],
  ])("determines the node's address from %j", (file, address) => {
    expect(load(file).address).toBe(address);
  });

  test.each([
    ['{}', true],
    ['tls: {enabled: false}', false],
    ['insecure: true', false],
    ['insecure: true\ntls: {enabled: true}', false],
  ])('with the file %j, sets tls.enabled to %s', (file, enabled) => {
    expect(load(file).tls.enabled).toBe(enabled);
  });

  test('freezes the result, including nested settings', () => {
    const config = load(undefined);
    expect(Object.isFrozen(config)).toBe(true);
    expect(Object.isFrozen(config.consul)).toBe(true);
  });

  test('reads the file that COVEY_CONFIG names, and fails if it is missing', () => {
    const read: string[] = [];
    const readFile = (path: string) => {
      read.push(path);
      return 'node: beta';
    };
    expect(loadConfig({ env: { COVEY_CONFIG: '/x/covey.yml' }, readFile }).node).toBe('beta');
    expect(read).toEqual(['/x/covey.yml']);
    expect(failure(undefined, { COVEY_CONFIG: '/x/covey.yml' })).toContain('/x/covey.yml');
  });

  test('reports all errors at once, each with its key, source and expected value', () => {
    const message = failure('listen: {prot: 1}\nstore: here\nlog: {level: loud}\ninterface: bare\ntls: yes', {
      COVEY_LISTEN_PORT: '70000',
      COVEY_EVENT: 'off',
      COVEY_ADDRESS: 'node1',
    });
    expect(message.split('\n  ').slice(1).toSorted()).toEqual([
      'COVEY_EVENT from the environment is not a known setting',
      'address from COVEY_ADDRESS: expected an IP address, got "node1"',
      'listen.port from COVEY_LISTEN_PORT: expected a port from 1 to 65535, got "70000"',
      'listen.prot from /etc/covey/covey.yml is not a known setting',
      'log.level from /etc/covey/covey.yml: expected one of silent, fatal, error, warn, info, debug, trace, got "loud"',
      'store from /etc/covey/covey.yml: expected an absolute path, got "here"',
      'tls from /etc/covey/covey.yml: expected a mapping of keys to values, got "yes"',
    ]);
  });

  test.each([
    ['interface: bare', 'expected a network interface that has an IP address, got "bare"'],
    ['interface: nope', 'expected a network interface that has an IP address, got "nope"'],
    ['- a\n- b', 'must contain a mapping of keys to values'],
    ['a: [', 'is not valid YAML'],
    ['node: "a b"', 'node from /etc/covey/covey.yml'],
    ['listen: {port: "x"}', 'expected a port'],
  ])('rejects the file %j', (file, part) => {
    expect(failure(file)).toContain(part);
  });

  test('does not show an invalid Consul token in the error', () => {
    expect(failure('consul: {token: {secret: 5e884898}}')).not.toContain('5e884898');
  });
});
