import { describe, expect, it } from 'vitest';
import { parseProjectModel } from '../../../../src/app/compose/model.ts';
import {
  findStartFirstSwap,
  isServiceUnchanged,
  unchangedServices,
} from '../../../../src/app/definition/start-first.ts';

const RELEASE_DIR = '/deploy/foo-1';
const START_FIRST = { labels: { 'covey.beside': 'true' } };

/**
 * Returns the start-first swap for these services. `before` lists the running services, and the
 * options contain the networks and volumes that both releases have.
 */
function swap(services: object, before?: object, { releaseDir = RELEASE_DIR, ...rest }: Rest = {}) {
  const now = { services, ...rest };
  const context = { releaseDir, before: before && { services: before, ...rest } };
  return findStartFirstSwap(parseProjectModel(now), context);
}
interface Rest extends Record<string, unknown> {
  releaseDir?: string;
}

const canStartFirst = (service: object) => {
  const { swap: found, problems } = swap({ api: service, off: { scale: 0 } });
  expect(problems).toEqual([]);
  return found?.services.includes('api') === true;
};

describe('start-first for a single service', () => {
  it.each<[string, object]>([
    ['without any settings', {}],
    ['with a read-only volume', { volumes: [{ type: 'volume', source: 'data', read_only: true }] }],
    [
      'with a mount from its own release directory',
      { volumes: [{ type: 'bind', source: `${RELEASE_DIR}/nginx.conf` }] },
    ],
    ['with a tmpfs mount', { volumes: [{ type: 'tmpfs' }] }],
    ['with a port that Docker chooses', { ports: [{ target: 80 }] }],
    ['with networks and aliases', { networks: { default: null, cluster_default: { aliases: ['api'] } } }],
    ['with the label "true"', START_FIRST],
    ['with the label as a boolean', { labels: { 'covey.beside': true } }],
  ])('is allowed %s', (_, service) => expect(canStartFirst(service)).toBe(true));

  /** Each obstacle, as named in the error for a service that requests start-first anyway. */
  const obstacles: [string, object][] = [
    ['volume data', { volumes: [{ type: 'volume', source: 'data' }] }],
    // The next container would inherit the anonymous volume.
    ['volume /data', { volumes: [{ type: 'volume', target: '/data', read_only: true }] }],
    ['volume /var/run/docker.sock', { volumes: [{ type: 'bind', source: '/var/run/docker.sock' }] }],
    [`volume ${RELEASE_DIR}2/data`, { volumes: [{ type: 'bind', source: `${RELEASE_DIR}2/data` }] }],
    ['`volumes_from`', { volumes_from: ['web'] }],
    ['`container_name`', { container_name: 'api' }],
    ['`mac_address`', { mac_address: '02:42:ac:11:00:02' }],
    ['published port 8080', { ports: [{ published: '8080', target: 80 }] }],
    ['several replicas', { deploy: { replicas: 2 } }],
    ['the namespace mode "host"', { network_mode: 'host' }],
    ['the namespace mode "service:web"', { pid: 'service:web' }],
    ['a fixed address', { networks: { default: { ipv4_address: '10.0.0.7' } } }],
  ];

  it.each(obstacles)('is not allowed with %s', (_, service) => expect(canStartFirst(service)).toBe(false));

  it.each(obstacles)('is rejected with %s if the label requests it', (obstacle, service) => {
    const fault = `service api: \`covey.beside: "true"\` cannot be used with ${obstacle}, because start-first briefly runs two containers of the service`;
    expect(swap({ api: { ...service, ...START_FIRST } }).problems).toEqual([fault]);
  });

  it.each(['false', false])('is not allowed if the label is %s', (label) =>
    expect(canStartFirst({ labels: { 'covey.beside': label } })).toBe(false),
  );

  it('rejects a label that is neither true nor false', () => {
    const { problems } = swap({ api: { labels: { 'covey.beside': 'maybe' } } });
    expect(problems).toEqual(['service api: `covey.beside` must be "true" or "false", not "maybe"']);
  });

  it('treats a bind mount as shared if the release directory is not given', () => {
    const api = { volumes: [{ type: 'bind', source: `${RELEASE_DIR}/a` }] };
    const config = parseProjectModel({ services: { api } });
    expect(findStartFirstSwap(config, { releaseDir: undefined, before: undefined }).swap).toBeNull();
  });
});

describe('start-first for several services', () => {
  const CLUSTER = { networks: { cluster_default: { name: 'cluster_default', external: true } } };
  const onCluster = { networks: { cluster_default: null } };
  const onOwn = { networks: { default: null } };

  it('swaps all services if no two share a network', () => {
    const services = { web: onCluster, worker: onOwn, task: { network_mode: 'none' } };
    expect(swap(services, undefined, CLUSTER).swap).toEqual({
      services: ['web', 'worker', 'task'],
      kept: [],
      changed: [],
      asked: false,
    });
  });

  it.each([
    ['private to the app', onOwn],
    ['that other apps also use', onCluster],
  ])('swaps no service if two share a network %s, because a name would resolve to both releases', (_, on) => {
    expect(swap({ web: on, api: on }, { web: on, api: on }, CLUSTER).swap).toBeNull();
  });

  it('swaps services on a shared network if their labels allow it', () => {
    const web = { ...onOwn, ...START_FIRST };
    expect(swap({ web, api: web }).swap).toMatchObject({ services: ['web', 'api'], kept: [] });
  });

  const db = { image: 'postgres:16', volumes: [{ type: 'volume', source: 'data', target: '/data' }] };
  const web = (release: string) => ({ image: `web:${release}`, ...START_FIRST });
  const volumes = { data: { name: 'foo_data', driver: 'ours' } };

  it('swaps the labelled services if all others are unchanged', () => {
    const found = swap({ web: web('2'), db }, { web: web('1'), db }, { volumes });
    expect(found.swap).toEqual({ services: ['web'], kept: ['db'], changed: [], asked: true });
  });

  it.each<[string, object, object]>([
    ['has a new image', { db: { ...db, image: 'postgres:17' } }, { db }],
    ['is new', { db }, {}],
    ['has a build', { db: { ...db, build: {} } }, { db: { ...db, build: {} } }],
    ['mounts files from its release directory', { db: withReleaseMount('1') }, { db: withReleaseMount('2') }],
  ])('is blocked by an unlabelled service that %s', (_, now, before) => {
    const found = swap({ web: web('2'), ...now }, { web: web('1'), ...before }, { volumes });
    expect(found.swap?.changed).toEqual(['db']);
  });

  function withReleaseMount(release: string) {
    const files = { type: 'bind', source: `/deploy/foo-${release}/init.sql` };
    return { ...db, volumes: [...db.volumes, files] };
  }

  it('is blocked by an unlabelled service if the running release was not read', () =>
    expect(swap({ web: web('2'), db }, undefined, { volumes }).swap?.changed).toEqual(['db']));

  it('swaps nothing if no service has the label', () =>
    expect(swap({ web: onOwn, db }, { web: onOwn, db }).swap).toBeNull());
});

const db = {
  image: 'postgres:16',
  networks: { default: null },
  volumes: [{ type: 'volume', source: 'data', target: '/data' }],
  secrets: [{ source: 'key' }],
  configs: [{ source: 'conf' }],
};
const config = (more: object = {}) => ({
  services: { db, web: { image: 'web:1' } },
  networks: { default: { name: 'foo_default' } },
  volumes: { data: { name: 'foo_data' }, other: {} },
  secrets: { key: { file: '/keys/a' } },
  configs: { conf: { content: 'a' } },
  ...more,
});

it.each<[string, object]>([
  ['nothing changes', {}],
  [
    'a volume that it does not use changes',
    { volumes: { data: { name: 'foo_data' }, other: { name: 'x' } } },
  ],
  ['another service changes', { services: { db, web: { image: 'web:2' } } }],
])('a service is unchanged if %s', (_, more) =>
  expect(isServiceUnchanged('db', config(more), config())).toBe(true),
);

it.each<[string, object]>([
  ['it is added or removed', { services: {} }],
  ['its image differs', { services: { db: { ...db, image: 'postgres:17' } } }],
  ['its network differs', { networks: { default: { name: 'bar_default' } } }],
  ['its volume differs', { volumes: { data: { name: 'foo_more' } } }],
  ['its secret differs', { secrets: { key: { file: '/keys/b' } } }],
  ['its config differs', { configs: { conf: { content: 'b' } } }],
  ['a configuration is invalid', { services: 'none' }],
])('a service is changed if %s', (_, more) => {
  expect(isServiceUnchanged('db', config(more), config())).toBe(false);
  expect(isServiceUnchanged('db', config(), config(more))).toBe(false);
});

it('a service that is in neither configuration is not reported as unchanged', () => {
  expect(isServiceUnchanged('gone', config(), config())).toBe(false);
});

it.each<[string, object, object]>([
  ['only its logging driver differs', { ...db, logging: { driver: 'local' } }, db],
  ['only the running release has log settings', db, { ...db, logging: { driver: 'json-file' } }],
])('unchangedServices, unlike isServiceUnchanged, accepts a service if %s', (_, now, before) => {
  const [next, old] = [config({ services: { db: now } }), config({ services: { db: before } })];
  expect(unchangedServices(parseProjectModel(next), old)).toEqual(['db']);
  expect(isServiceUnchanged('db', next, old)).toBe(false);
});

it.each<[string, object, unknown]>([
  ['has a build', { ...db, build: { context: '.' } }, undefined],
  ['has a new image', { ...db, image: 'postgres:17' }, config()],
  ['is new', db, config({ services: {} })],
  ['cannot be compared with a running release', db, undefined],
])('unchangedServices omits a service that %s', (_, service, before) => {
  const next = config({ services: { db: service } });
  const same = 'build' in service ? next : before;
  expect(unchangedServices(parseProjectModel(next), same)).toEqual([]);
});

it('a service cannot start first if compose would recreate one of its networks', () => {
  const services = { api: { networks: { back: null } } };
  const now = { services, networks: { back: { internal: true } } };
  const changedSince = (networks: object) =>
    findStartFirstSwap(parseProjectModel(now), {
      releaseDir: RELEASE_DIR,
      before: { services, networks },
    }).swap?.changed;
  expect(changedSince({ back: {} })).toEqual(['api']);
  expect(changedSince(now.networks)).toEqual([]);
  expect(changedSince({})).toEqual([]);
});
