import { expect, it } from 'vitest';
import { validateRelease } from '../../../../src/app/definition/describe.ts';
import { unprotectedPathsOf, unreplicatedLocations } from '../../../../src/app/outside-resources.ts';
import { publish, routeApp, VOLUME_DRIVER } from '../../../support/routed-app.ts';

const directory = '/tmp/corpus/notes';
const networks = {
  default: { name: 'notes_default' },
  cluster_default: { name: 'cluster_default', external: true },
};
const site = (upstream: string) => ({ CADDYFILE: `notes.example.com {\n reverse_proxy ${upstream}\n}\n` });
const mount = (type: string, source: string | undefined, target = '/data') => ({ type, source, target });

function check(services: object, top: object = {}) {
  const config = { services, networks, ...top };
  const source = {
    config,
    project: 'notes',
    commit: '',
    releaseDir: directory,
    driver: VOLUME_DRIVER,
    hasUpdateScript: false,
  };
  return { config, ...validateRelease(source, 'notes') };
}

it.each([
  [
    'service-unreachable',
    'shares no network',
    {
      web: {
        environment: site('$CONTAINER:80'),
        depends_on: { db: {} },
        networks: { cluster_default: null },
      },
      db: { networks: { default: null } },
    },
    {},
  ],
  ['service-unreachable', 'Caddy cannot reach it', { web: { environment: site('web:80') } }, {}],
  ['docker-socket', 'controls all containers', { web: { volumes: [mount('bind', '/run/docker.sock')] } }, {}],
  ['host-network', 'ports 80 and 443', { web: { network_mode: 'host' } }, {}],
  ['port-on-master', 'Port 8080 of service web', { web: publish('8080:80') }, {}],
  ['volume-driver-unknown', 'driver buttervolume', {}, { volumes: { a: { driver: 'buttervolume' } } }],
  [
    'volume-label-ignored',
    '`covey.replicate`',
    {},
    { volumes: { a: { labels: { 'covey.replicate': '5m' } } } },
  ],
  ['setting-unused', '`domains`', {}, { 'x-covey': { domains: ['a.example'] } }],
])('accepts an app without settings with the warning %s (%s)', (reason, message, services, top) => {
  const { problems, warnings } = check(services, top);
  expect(problems).toEqual([]);
  expect(warnings).toContainEqual(
    expect.objectContaining({ reason, message: expect.stringContaining(message) }),
  );
});

it('reports ports 80 and 443 in one problem, and still returns the warnings', () => {
  const { problems, warnings } = check({ web: publish('80:80', '443:443') }, { volumes: { pages: {} } });
  expect(problems).toEqual([expect.stringMatching(/port 80 and port 443 .*covey up --domain/)]);
  expect(warnings.map(({ reason }) => reason)).toContain('data-not-replicated');
});

it("explains that an invalid CADDYFILE may be meant for the service's own Caddy", () => {
  const { problems } = check({
    front: { image: 'caddy:2', environment: { CADDYFILE: ':8000 {\n respond 1\n}' } },
  });
  expect(problems.at(-1)).toContain("meant for the service's own Caddy");
});

it('lists all data that an app without settings would lose', () => {
  const volumes = [
    mount('volume', 'plain', '/a'),
    mount('volume', 'safe', '/b'),
    mount('volume', undefined, '/c'),
    mount('bind', `${directory}/rows`, '/d'),
    mount('bind', '/tmp/corpus/files', '/e'),
    mount('bind', '/run/docker.sock', '/f'),
    { ...mount('bind', '/srv/static', '/g'), read_only: true },
  ];
  const { config, release } = check(
    { db: { image: 'mysql:8', volumes } },
    { volumes: { plain: {}, safe: { driver: VOLUME_DRIVER } } },
  );
  expect(unprotectedPathsOf(config, release).map(({ path, protection }) => [path, protection])).toEqual([
    ['plain', 'host'],
    ['db:/c', 'host'],
    [`${directory}/rows`, 'release'],
    ['/tmp/corpus/files', 'host'],
    ['db:/var/lib/mysql', 'host'],
  ]);
});

it('does not count the cache of an app with settings as unreplicated data', () => {
  const { model, release, warnings } = routeApp(
    { web: { volumes: [mount('volume', 'thumbs')], ...publish('81:81') } },
    { top: { volumes: { thumbs: {} } }, settings: { paths: [{ path: 'thumbs', use: 'cache' }] } },
  );
  expect(release?.outside?.volumes).toEqual(['shop_thumbs']);
  expect(release?.outside && unreplicatedLocations(release.outside)).toEqual([]);
  expect([...warnings, ...unprotectedPathsOf(model, release)]).toEqual([]);
});
