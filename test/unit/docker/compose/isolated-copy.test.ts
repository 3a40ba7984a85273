import { describe, expect, it } from 'vitest';
import { type CopyPaths, createIsolatedCopy } from '../../../../src/docker/compose/isolated-copy.ts';
import { toPreviewModel } from '../../../../src/docker/compose/preview.ts';
import { withSecretFiles } from '../../../../src/docker/compose/secret-files.ts';
import { PREVIEW_NOTES } from '../../../../src/docker/preview/model.ts';
import { withScopedNames } from '../../../../src/docker/scoped-names.ts';

const ID = 'a'.repeat(64);
const paths: CopyPaths = {
  project: 'shopmaster',
  release: { original: '/deploy/shop-1', copy: '/store/proof/release/shop-1' },
  volumes: new Map([['shopmaster_data', '/store/proof/volumes/shopmaster_data']]),
  secrets: '/run/covey-secrets',
  emptyFile: '/store/proof/nothing',
};

interface Model {
  services: Record<string, Record<string, unknown>>;
  volumes: Record<string, unknown>;
  networks: Record<string, unknown>;
  configs: Record<string, unknown>;
}

/** Returns the isolated copy of a model with the service `web` and the top-level keys in `rest`. */
function copied(web: object, rest: object = {}) {
  const copy = createIsolatedCopy({ name: 'shopmaster', services: { web }, ...rest }, paths);
  const config = copy.config as Model;
  return { ...copy, config, web: config.services.web ?? {} };
}

it("keeps a service's runtime settings, in its own project and on an internal network", () => {
  const { web, config, images } = copied({
    image: `covey-kept/shopmaster:${ID}`,
    pull_policy: 'never',
    command: ['serve'],
    user: '1000',
    environment: { DB: 'db' },
    restart: 'unless-stopped',
    container_name: 'shop',
    networks: { cluster_default: { aliases: ['www'], ipv4_address: '10.0.0.7' }, default: null },
  });
  expect(web).toMatchObject({
    image: `covey-kept/covey-proof:${ID}`,
    pull_policy: 'never',
    command: ['serve'],
    user: '1000',
    environment: { DB: 'db' },
    restart: 'on-failure',
    networks: { default: { aliases: ['shopmaster-web-1', 'shopmaster_web_1', 'shop', 'www'] } },
  });
  expect([...images]).toEqual([[`covey-kept/covey-proof:${ID}`, `covey-kept/shopmaster:${ID}`]]);
  expect(config.networks).toMatchObject({ default: { name: 'covey-proof', internal: true } });
  expect(Object.keys(config.networks)).toEqual(['default']);
});

describe('isolation from the node and the live app', () => {
  it.each<[string, object]>([
    ['ports', { ports: [{ target: 80, published: '80' }] }],
    ['container_name', { container_name: 'shop' }],
    ['privileged', { privileged: true }],
    ['devices', { devices: [{ source: '/dev/sda', target: '/dev/sda' }] }],
    ['pid', { pid: 'host' }],
    ['ipc', { ipc: 'host' }],
    ['network_mode', { network_mode: 'host' }],
    ['external_links', { external_links: ['other-db-1:db'] }],
    ['extra_hosts', { extra_hosts: ['mail=host-gateway'] }],
    ['cgroup_parent', { cgroup_parent: '/' }],
    ['an unknown key of a later compose version', { whatever: true }],
  ])('omits %s', (_, declared) => {
    const [key = ''] = Object.keys(declared);
    expect(copied(declared).web).not.toHaveProperty(key);
  });

  it('runs `post_start` hooks, but without privileges', () => {
    const { web } = copied({ post_start: [{ command: ['migrate'], user: 'root', privileged: true }] });
    expect(web).toHaveProperty('post_start', [{ command: ['migrate'], user: 'root' }]);
  });

  it('drops unsafe capabilities, volumes of other containers and remote logging', () => {
    const { web } = copied({
      cap_add: ['SYS_ADMIN', 'CHOWN'],
      volumes_from: ['container:other', 'db'],
      logging: { driver: 'syslog' },
    });
    expect(web).toMatchObject({ cap_add: ['CHOWN'], volumes_from: ['db'], logging: { driver: 'json-file' } });
  });
});

it("mounts the backup's data in its own volumes, and leaves other volumes empty", () => {
  const { config } = copied(
    {},
    {
      volumes: {
        data: { name: 'shopmaster_data', driver: 'anybox/buttervolume:latest', external: true },
        cache: { name: 'shopmaster_cache', driver_opts: { type: 'nfs', device: ':/export' } },
      },
    },
  );
  const device = '/store/proof/volumes/shopmaster_data';
  expect(config.volumes).toEqual({
    data: { driver: 'local', driver_opts: { type: 'none', o: 'bind', device } },
    cache: {},
  });
});

it('mounts paths in the release and common system files, but no other host paths', () => {
  const mounts = [
    { type: 'volume', source: 'data', target: '/data' },
    { type: 'bind', source: '/deploy/shop-1/conf', target: '/conf' },
    { type: 'bind', source: '/deploy/shop-1/../shop-2/conf', target: '/other' },
    { type: 'bind', source: '/etc/localtime', target: '/etc/localtime' },
    { type: 'bind', source: '/var/run/docker.sock', target: '/var/run/docker.sock' },
  ];
  const configs = { a: { name: 'x', file: '/deploy/shop-1/a' }, b: { file: '/etc/b' }, c: { content: 'c' } };
  const { web, config, missing } = copied({ volumes: mounts }, { configs });
  expect(web.volumes).toEqual([
    mounts[0],
    { type: 'bind', source: '/store/proof/release/shop-1/conf', target: '/conf' },
    { type: 'volume', target: '/other' },
    { type: 'bind', source: '/etc/localtime', target: '/etc/localtime', read_only: true },
    { type: 'volume', target: '/var/run/docker.sock' },
  ]);
  expect(config.configs).toEqual({
    a: { file: '/store/proof/release/shop-1/a' },
    b: { file: '/store/proof/nothing' },
    c: { content: 'c' },
  });
  expect(missing).toEqual(['/deploy/shop-1/../shop-2/conf', '/etc/b', '/var/run/docker.sock']);
});

it('has its own secret files in memory', () => {
  const model = {
    services: { web: { secrets: [{ source: 'key' }] } },
    secrets: { key: { external: true } },
  };
  const pinned = withSecretFiles(model, { directory: '/run/covey-secrets', project: 'shopmaster' });
  const copy = createIsolatedCopy(pinned, paths);
  const path = '/run/covey-secrets/covey-proof/0-0-444/key';
  expect(copy.secrets).toMatchObject([{ path, name: 'key' }]);
  expect((copy.config as Model).services.web?.volumes).toMatchObject([{ type: 'bind', source: path }]);
  expect(JSON.stringify(copy.config)).not.toContain('x-covey-secrets');
});

it('does not follow a symbolic link out of the release', () => {
  const source = '/deploy/shop-1/uploads';
  const model = { services: { web: { volumes: [{ type: 'bind', source, target: '/uploads' }] } } };
  const copy = createIsolatedCopy(model, {
    ...paths,
    leaving: new Set(['/store/proof/release/shop-1/uploads']),
  });
  expect((copy.config as Model).services.web?.volumes).toEqual([{ type: 'volume', target: '/uploads' }]);
  expect(copy.missing).toEqual([source]);
});

it('drops security options that expose the node', () => {
  const { web } = copied({ security_opt: ['systempaths=unconfined', 'no-new-privileges:true'] });
  expect(web.security_opt).toEqual(['no-new-privileges:true']);
});

it('mounts a data file from the restored volume, and not through the link to the live one', () => {
  const mount = { type: 'bind', source: '/deploy/shop-1/.git/covey-volumes/data/app.db', target: '/app.db' };
  const { web, missing } = copied({ volumes: [mount] }, { volumes: { data: { name: 'shopmaster_data' } } });
  expect([web.volumes, missing]).toEqual([
    [{ ...mount, source: '/store/proof/volumes/shopmaster_data/app.db' }],
    [],
  ]);
});

it('starts no container of a stopped service, and uses a subnet that no app needs', () => {
  const { config } = createIsolatedCopy({ services: { web: {}, worker: {} } }, paths, {
    stoppedServices: ['worker'],
  });
  const { services } = config as Model;
  expect([services.web?.scale, services.worker?.scale]).toEqual([undefined, 0]);
  expect(config).toHaveProperty('x-covey-offline.subnet', '198.18.254.0/24');
});

it.each(['CAP_NET_BIND_SERVICE', 'chown', 'cap_setuid', 'NET_RAW'])('adds the capability %s', (name) => {
  expect(copied({ cap_drop: ['ALL'], cap_add: [name] }).web.cap_add).toEqual([name]);
});

describe('a kept rehearsal', () => {
  function kept(web: object, rest: object = {}) {
    const marker = { hosts: {}, offline: true, isRehearsal: true };
    const options = { ...marker, project: 'kept', dir: paths.release.original };
    const model = toPreviewModel({ services: { web }, ...rest }, options);
    expect(model).toHaveProperty([PREVIEW_NOTES, 'refusals'], []);
    return model as Model;
  }
  const bind = (path: string, rest: object = {}) => [{ type: 'bind', source: path, target: path, ...rest }];

  it.each<[string, unknown, unknown]>([
    ['cap_add', ['SYS_ADMIN', 'chown'], ['chown']],
    ['security_opt', ['systempaths=unconfined', 'no-new-privileges'], ['no-new-privileges']],
    ['privileged', true, undefined],
    ['devices', [{ source: '/dev/dri', target: '/dev/dri' }], undefined],
    ['gpus', [{ count: -1 }], undefined],
    [
      'deploy',
      { resources: { limits: { cpus: 1 }, reservations: { devices: [{ count: 1 }] } } },
      { resources: { limits: { cpus: 1 } } },
    ],
    ['network_mode', 'host', undefined],
    ['pid', 'host', undefined],
    ['pid', 'service:db', 'service:db'],
    ['ipc', 'shareable', 'shareable'],
    ['domainname', 'example.com', 'example.com'],
    ['extra_hosts', ['self=127.0.0.1', 'mail=host-gateway'], ['self=127.0.0.1']],
    ['post_start', [{ command: ['migrate'], privileged: true }], [{ command: ['migrate'] }]],
    ['volumes', bind('/etc/localtime'), bind('/etc/localtime', { read_only: true })],
    ['volumes', bind('/srv/media', { read_only: true }), [{ type: 'volume', target: '/srv/media' }]],
    ['key_of_a_later_compose', true, undefined],
  ])('runs `%s: %j` as the tested copy did', (key, value, expected) => {
    expect(copied({ [key]: value }).web[key]).toEqual(expected);
    expect(kept({ [key]: value }).services.web?.[key]).toEqual(expected);
  });

  it('gets an empty file for a config on the node', () => {
    expect(kept({}, { configs: { a: { file: '/root/a' } } }).configs).toEqual({ a: { file: '/dev/null' } });
  });
});

it("reports the user's external links as omitted, and not those that covey has added", () => {
  const services = withScopedNames({ web: { networks: { default: null } } }, 'shopmaster', []);
  expect(services.web.external_links).toHaveLength(1);
  expect(copied(services.web).omitted).toEqual([]);
  expect(copied({ external_links: ['mail'] }).omitted).toEqual(['services.web.external_links']);
});
