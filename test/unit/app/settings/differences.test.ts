import { describe, expect, it } from 'vitest';
import { validateRelease } from '../../../../src/app/definition/describe.ts';
import {
  APP_ROOT,
  publish,
  type RoutedAppOptions,
  routeApp,
  VOLUME_DRIVER,
} from '../../../support/routed-app.ts';

type Services = Record<string, object>;

const logging = { driver: 'local' };
const bind = (source: string) => ({ volumes: [{ type: 'bind', source, target: '/m', read_only: true }] });
const inVolume = { volumes: [{ type: 'volume', source: 'db', target: '/db' }] };
const onFront = { networks: { front: null } };
const front = (network: object) => ({ top: { networks: { front: network } } });
const git = { kind: 'git', repo: 'https://git.example.com/shop', branch: 'main' } as const;
const domains = ['shop.example.com'];

/** Returns the differences of a project with one service, as `ID SUBJECTS`. */
function differencesOf(web: object, options?: RoutedAppOptions, others: Services = {}): string[] {
  const { summary } = routeApp({ web: { logging, ...web }, ...others }, options);
  return summary.differences.map(({ id, subjects }) => [id, ...subjects].join(' '));
}

describe('the differences from Compose in the summary', () => {
  it.each<[string, object, RoutedAppOptions, string[]]>([
    ['a container name', { container_name: 'app' }, {}, ['container-name web']],
    ['a volume name', inVolume, { top: { volumes: { db: { name: 'old' } } } }, ['volume-name db']],
    ['a network name', onFront, front({ name: 'shared' }), ['network-name front']],
    ['the network of a proxy', onFront, front({ name: 'traefik', external: true }), ['proxy-network front']],
    ["Docker's bridge", { network_mode: 'bridge' }, {}, ['bridge-mode web']],
    ['a forwarded port', publish('2222:22'), {}, ['own-proxy-network web', 'client-address web']],
    [
      'a port that Docker opens on every node',
      { ...publish('2222:22'), labels: { 'covey.nodes': 'all' } },
      {},
      [],
    ],
    [
      'a forwarded port of a service that declares the network of the proxies',
      { ...onFront, ...publish('2222:22') },
      front({ name: 'cluster_default', external: true }),
      ['client-address web'],
    ],
    ['a site', publish('80:80'), { domains }, ['own-proxy-network web', 'proxied-requests web']],
    [
      'a site on an internal network',
      { ...onFront, expose: ['80'] },
      { domains, ...front({ name: 'shop_front', internal: true }) },
      ['own-proxy-network web', 'proxied-requests web'],
    ],
    [
      'a site on an internal network in a release of 0.5.0',
      { ...onFront, expose: ['80'] },
      { domains, settings: { own_proxy_network: false }, ...front({ name: 'shop_front', internal: true }) },
      ['shared-network web', 'internal-network web', 'proxied-requests web'],
    ],
    ['a mounted file', bind(`${APP_ROOT}/nginx.conf`), {}, ['release-files web']],
    [
      'a writable mount from git',
      { volumes: [{ type: 'bind', source: `${APP_ROOT}/nginx.conf`, target: '/m' }] },
      { settings: { source: git, paths: [{ path: './nginx.conf', use: 'release' }] } },
      ['release-files web', 'git-owner web'],
    ],
    [
      'a read-only mount from git',
      bind(`${APP_ROOT}/nginx.conf`),
      { settings: { source: git } },
      ['release-files web'],
    ],
    ['the mounted project', bind(APP_ROOT), {}, ['release-files web', 'covey-files web']],
    [
      'a secret from a variable',
      { secrets: [{ source: 'key' }] },
      { top: { secrets: { key: { environment: 'KEY' } } } },
      ['secret-file web'],
    ],
    [
      'a privileged service with a volume',
      { ...inVolume, privileged: true },
      { top: { volumes: { db: {} } } },
      ['volume-options web'],
    ],
    ['a stop hook', { pre_stop: [{ command: ['true'] }] }, {}, ['stop-hook web']],
    ['default logging', { logging: undefined }, {}, ['log-rotation']],
    ['the Docker socket', bind('/var/run/docker.sock'), {}, ['docker-api web']],
    ['a tenant', {}, { owner: 'acme' }, ['tenant-limits']],
  ])('are reported for %s', (_, web, options, expected) => {
    expect(differencesOf(web, options)).toEqual(expected);
  });

  it.each<[string, object, RoutedAppOptions]>([
    ['a plain service', {}, {}],
    ['a volume with its default name', inVolume, { top: { volumes: { db: { name: 'shop_db' } } } }],
    ['an external volume', inVolume, { top: { volumes: { db: { name: 'old', external: true } } } }],
    ['an external network', onFront, front({ name: 'mail', external: true })],
    ['a file of the node', bind('/etc/localtime'), {}],
    ['the container name of an adopted app', { container_name: 'app' }, { settings: { adopted: true } }],
    ['a service that does not start', { container_name: 'app', profiles: ['tools'] }, {}],
  ])('are empty for %s', (_, web, options) => {
    expect(differencesOf(web, options)).toEqual([]);
  });

  it('include a task that does not run again', () => {
    const db = { logging };
    const needing = (condition) => ({ depends_on: { db: { condition } } });
    expect(differencesOf(needing('service_completed_successfully'), {}, { db })).toEqual([
      'finished-task db',
    ]);
    expect(differencesOf(needing('service_started'), {}, { db })).toEqual([]);
  });

  it('name only the first few of many services', () => {
    const services = Object.fromEntries(
      [...'abcde'].map((name) => [name, { container_name: `the-${name}` }]),
    );
    expect(routeApp(services).summary.differences[0]).toMatchObject({
      subjects: [...'abcde'],
      message: expect.stringContaining(' a, b, c and 2 more '),
    });
  });
});

describe('a later release', () => {
  const named = { container_name: 'app' };
  const warnedAbout = (before: Services, now: Services, isOld = false) => {
    const source = { project: 'shop', commit: 'c', driver: VOLUME_DRIVER, hasUpdateScript: false, isOld };
    const models = { config: routeApp(now).model, before: routeApp(before).model };
    const { warnings } = validateRelease({ ...source, ...models }, 'shop');
    return warnings.flatMap(({ reason, subject }) => (reason === 'differs-from-compose' ? [subject] : []));
  };

  it('warns about a difference that the running release does not have', () => {
    expect(warnedAbout({ web: {} }, { web: named })).toEqual(['container-name']);
    expect(warnedAbout({ web: named, db: {} }, { web: named, db: { container_name: 'db1' } })).toEqual([
      'container-name',
    ]);
  });

  it('does not repeat a difference, and reports none for a release that has already run', () => {
    expect(warnedAbout({ web: named }, { web: { ...named, init: true } })).toEqual([]);
    expect(warnedAbout({ web: {} }, { web: named }, true)).toEqual([]);
  });
});
