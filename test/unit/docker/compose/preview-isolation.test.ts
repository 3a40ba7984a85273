import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NO_LIMITS } from '../../../../src/access/people.ts';
import { parseProjectModel } from '../../../../src/app/compose/model.ts';
import { describeRelease } from '../../../../src/app/definition/describe.ts';
import { checkTenantPolicy, tenantComposeKeys } from '../../../../src/app/tenant/policy.ts';
import { pinModel, unpinModel } from '../../../../src/docker/compose/pinned.ts';
import { markAsPreview, toPreviewModel } from '../../../../src/docker/compose/preview.ts';
import { withoutPreviewNetwork, withPreviewNetwork } from '../../../../src/docker/preview/network.ts';
import { checkPreview } from '../../../../src/engine/actions/inspect.ts';
import { warningTexts } from '../../../support/warnings.ts';

const project = 'shopcart12345';
const hosts = { 'shop.example.com': 'cart.shop.example.com' };
const networks = { cluster_default: { name: 'cluster_default', external: true } };
const joined = { networks: { cluster_default: null } };
let dir: string;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'covey-preview-'));
  await mkdir(join(dir, '.git'));
  await markAsPreview(dir, hosts);
});
afterEach(() => rm(dir, { recursive: true }));

/** The preview of an app with the services `web` and `db`. */
function preview(web: object, db: object = {}, rest: object = {}) {
  const services = { web: { ...joined, ...web }, db: { ...joined, ...db } };
  return toPreviewModel({ name: project, services, networks, ...rest }, { hosts, project, dir });
}

function check(config: unknown): Promise<string[]> {
  const release = describeRelease({ config, project, commit: 'c', driver: 'ours', hasUpdateScript: false });
  return checkPreview({ releaseDir: dir, config: async () => config, release, nodes: ['192.0.2.11'] }).then(
    warningTexts,
  );
}

const refusal = (text: string) => ({ code: 'refused', message: expect.stringContaining(text) });
const site = (upstream: string) => ({
  environment: { CADDYFILE: `http://shop.example.com {\n  reverse_proxy ${upstream}\n}\n` },
});

describe('compose keys that a preview cannot isolate', () => {
  it.each<[string, unknown]>([
    ['network_mode', 'host'],
    ['network_mode', 'bridge'],
    ['network_mode', 'container:shop-db'],
    ['pid', 'host'],
    ['ipc', 'container:shop-db'],
    ['uts', 'host'],
    ['cgroup', 'host'],
    ['volumes_from', ['container:shop-db']],
    ['privileged', true],
    ['cap_add', ['SYS_ADMIN']],
    ['security_opt', ['systempaths=unconfined']],
    ['devices', [{ source: '/dev/sdb', target: '/dev/sdb' }]],
    ['use_api_socket', true],
    ['provider', { type: 'database' }],
    ['post_start', [{ command: ['true'], privileged: true }]],
    ['build', { context: '.', network: 'host' }],
    ['build', { context: '/var/lib/buttervolume/volumes' }],
    ['key_of_a_later_compose', 'x'],
  ])('rejects %s: %j, and omits it from the model', async (key, value) => {
    const model = preview({ [key]: value });
    expect(model.services.web?.[key]).not.toEqual(value);
    await expect(check(model)).rejects.toMatchObject(refusal(`services.web.${key}`));
  });

  it('rejects unknown keys outside of services, and files of the node as secrets', async () => {
    const rest = {
      later: { a: 1 },
      volumes: { data: { later: 1 } },
      secrets: { key: { file: '/root/key' } },
    };
    for (const path of ['`later` is not on the list', 'volumes.data.later', 'secrets.key.file'])
      await expect(check(preview({}, {}, rest))).rejects.toMatchObject(refusal(path));
  });

  it('has a rule for every service key that the tenant policy lists', () => {
    const others = ['container_name', 'hostname', 'environment', 'networks', 'links', 'external_links'];
    const keys = [...tenantComposeKeys.service].filter(
      (key) => ![...others, 'labels', 'ports', 'volumes'].includes(key),
    );
    const model = preview(Object.fromEntries(keys.map((key) => [key, 'x'])));
    expect(JSON.stringify(model)).not.toContain('is not on the list');
  });

  it('allows namespaces and volumes shared between its own services', async () => {
    const web = { pid: 'service:db', volumes_from: ['db:ro'], cap_add: ['CAP_CHOWN'], privileged: false };
    expect(await check(preview(web))).toEqual([]);
  });
});

describe('storage of a preview', () => {
  it.each([
    [{ type: 'none', o: 'bind', device: '/srv/uploads' }],
    [{ type: 'nfs', o: 'addr=192.0.2.9', device: ':/export' }],
    [{ remote: 'bucket:uploads' }],
  ])('replaces a volume with driver_opts %j by an empty one', async (options) => {
    const model = preview({}, {}, { volumes: { uploads: { driver_opts: options } } });
    expect(model.volumes).toEqual({ uploads: { name: `${project}_uploads` } });
    expect(await check(model)).toContainEqual(expect.stringContaining('volumes.uploads.driver_opts'));
  });

  it.each([[{ copyonwrite: 'false' }], [{ type: 'tmpfs', device: 'tmpfs' }]])(
    'keeps driver_opts %j',
    (options) => {
      const { volumes } = preview({}, {}, { volumes: { data: { driver_opts: options } } });
      expect(volumes?.data?.driver_opts).toEqual(options);
    },
  );

  it.each([
    '/var/run/docker.sock',
    '/run/postgresql',
    '/var/lib/buttervolume/volumes/shop_data',
    '/srv/../var/lib/docker',
    '/srv/shop/uploads/2026',
    '/srv/shop',
    '/srv/db.sock',
    '/etc/covey',
    '/',
  ])('replaces the read-only bind mount %s by an empty volume', (source) => {
    const web = { volumes: [{ type: 'bind', source, target: '/x', read_only: true }] };
    const db = { volumes: [{ type: 'bind', source: '/srv/shop/uploads', target: '/y' }] };
    expect(preview(web, db).services.web?.volumes).toEqual([{ type: 'volume', target: '/x' }]);
  });

  it('rejects a bind mount through a symbolic link out of the repository', async () => {
    await symlink('/srv/uploads', join(dir, 'uploads'));
    const web = { volumes: [{ type: 'bind', source: join(dir, 'uploads'), target: '/x' }] };
    await expect(check(preview(web))).rejects.toMatchObject(refusal('./uploads is a symbolic link'));
  });

  it('rejects a script that runs docker on a live container, but not docker compose', async () => {
    const model = preview({}, { container_name: 'db' });
    await writeFile(join(dir, 'post_migrate.sh'), 'docker compose exec db reset\n');
    expect(await check(model)).toEqual([]);
    await writeFile(join(dir, 'post_migrate.sh'), 'docker exec \\\n  db reset\n');
    await expect(check(model)).rejects.toMatchObject(
      refusal("post_migrate.sh runs `docker` on the live app's db"),
    );
  });
});

describe('networks and names of a preview', () => {
  it('turns other networks into plain bridges, without fixed addresses or outside names', () => {
    const lan = { name: 'lan', driver: 'macvlan', driver_opts: { parent: 'eth0' }, internal: true };
    const web = {
      networks: { lan: { ipv4_address: '192.0.2.50', aliases: ['www'] } },
      external_links: ['shop-db:db'],
      extra_hosts: ['database=host-gateway', 'self=127.0.0.1'],
      dns_search: ['example.com'],
    };
    const model = preview(web, {}, { networks: { ...networks, lan } });
    expect(model.networks?.lan).toEqual({ name: `${project}_lan`, internal: true });
    expect(model.services.web).toEqual({
      networks: { lan: { aliases: ['www'] } },
      extra_hosts: ['self=127.0.0.1'],
    });
  });

  it('pins a preview to its own network, where the live names link to its own services', () => {
    const db = {
      container_name: 'Shop-DB',
      hostname: 'sql',
      networks: { cluster_default: { aliases: ['sql'] } },
    };
    const model = withPreviewNetwork(pinModel(preview({}, db), { images: {}, logLimits: undefined }));
    const { services, networks: own } = parseProjectModel(model);
    expect(own?.cluster_default?.name).toBe(`covey-tenant-_preview-${project}`);
    expect(services.web?.external_links).toEqual(
      expect.arrayContaining(['Shop-DB', 'shop-db', 'sql'].map((name) => `db.${project}:${name}`)),
    );
    // Caddy is on that network, and must not mistake the preview for the live app.
    expect(services.db?.networks?.cluster_default?.aliases).toEqual([`db.${project}`]);
    expect(services.db).not.toHaveProperty('hostname');
    expect(services.db?.labels).toHaveProperty(['covey.preview-network']);
    const unpinned = parseProjectModel(unpinModel(withoutPreviewNetwork(model)));
    expect([unpinned.networks, unpinned.services.web]).toEqual([networks, joined]);
  });

  it("sends its site to its own container if the CADDYFILE uses the live app's container_name", async () => {
    const model = preview({ ...site('/shop-web/* shop-web:8000'), container_name: 'shop-web' });
    expect(model.services.web?.environment?.CADDYFILE).toContain('reverse_proxy /shop-web/* web:8000');
    expect(await check(model)).toEqual([]);
  });

  it.each([
    'shopmaster12345-web-1:80',
    'web.shopmaster12345:80',
    '192.0.2.11:8080',
    'unix//srv/shop/app.sock',
  ])('rejects the upstream %s', async (upstream) => {
    await expect(check(preview(site(upstream)))).rejects.toMatchObject(refusal(`requests to ${upstream},`));
  });

  it('replaces live domains after credentials, and in commands, hooks, build arguments and configs', () => {
    const url = 'https://bot:pw@shop.example.com/api';
    const web = {
      environment: { API: url, CONTACT: 'mailto:info@shop.example.com' },
      command: ['sync', url],
      healthcheck: { test: ['CMD', 'curl', url] },
      post_start: [{ command: [url] }],
      build: { context: '.', args: { API: url } },
    };
    const text = JSON.stringify(preview(web, {}, { configs: { app: { content: url } } }));
    expect(text.match(/pw@cart\.shop\.example\.com/g)).toHaveLength(6);
    expect(text).toContain('mailto:info@shop.example.com');
  });
});

describe('settings that point at ports of the nodes', () => {
  const published = { ports: [{ target: 5432, published: '5432' }] };
  const proxied = { environment: { HAPROXY: 'sql:\n  frontend:\n    bind: ["*:5432"]\n' } };

  it.each<[object, object]>([
    [{ environment: { URL: 'postgres://u:secret@node1.example.net:5432/shop' } }, published],
    [{ environment: { URL: 'postgres://u:secret@node1.example.net:5432/shop' } }, proxied],
    [{ environment: { URL: 'postgres://u:secret@shop.example.com/shop' } }, published],
    [{ environment: { URL: 'redis://shop.example.com:6379' } }, {}],
    [{ environment: { DB_HOST: 'node1', DB_PORT: '5432' } }, published],
    [{ environment: { DB_HOST: 'shop.example.com' } }, published],
    [{ environment: { DB_HOST: '192.0.2.11' } }, {}],
    [{ environment: { DB: '192.0.2.11' } }, published],
    [{ environment: { DSN: 'host=172.17.0.1 password=secret' } }, {}],
    [{ environment: { CACHE: 'host.docker.internal:6379' } }, {}],
    [{ command: ['serve', '--db', 'node1:5432'] }, published],
  ])('rejects %j, without printing the value', async (web, db) => {
    const refused = check(preview(web, db));
    await expect(refused).rejects.toMatchObject(refusal('points at'));
    await expect(refused).rejects.not.toMatchObject({ message: expect.stringContaining('secret') });
  });

  it('allows its own services, its own site and unrelated servers', async () => {
    const environment = {
      URL: 'postgres://u:5432@db:5432/shop',
      DB_HOST: 'shop-db',
      DB_PORT: '5432',
      LISTEN: '0.0.0.0:5432',
      SITE: 'https://shop.example.com/',
      ALLOWED_HOSTS: 'shop.example.com',
      SMTP: 'smtp.example.net:587',
      TRUSTED_PROXIES: '172.17.0.1',
    };
    expect(await check(preview({ environment }, { ...published, container_name: 'shop-db' }))).toEqual([]);
  });
});

it('does not check a release that is not a preview', async () => {
  await rm(join(dir, '.git'), { recursive: true });
  expect(await check(preview({ privileged: true }))).toEqual([]);
});

describe('an offline preview', () => {
  const app = {
    name: project,
    services: {
      web: { image: 'shop', networks: { cluster_default: null, back: null }, dns: ['127.0.0.53'] },
      db: { image: 'postgres', networks: { back: { aliases: ['sql'] } } },
      agent: { image: 'agent', network_mode: 'service:db' },
    },
    networks: { ...networks, back: { enable_ipv6: true } },
    'x-covey': { rehearsal: { 'allow-hosts': ['api.example.com'] } },
  };
  const offline = (model: object = app) => toPreviewModel(model, { hosts, offline: true, project, dir });

  it('of a tenant passes the policy, and is pinned to internal networks with links to the relays', () => {
    const scope = {
      limits: NO_LIMITS,
      project,
      releaseDir: dir,
      leaving: new Set<string>(),
      driver: 'ours',
      taken: [],
    };
    expect(checkTenantPolicy(offline(), scope, [])).toEqual([]);
    const options = { images: {}, logLimits: undefined, tenant: { name: 'anna' } };
    const pinned = parseProjectModel(withPreviewNetwork(pinModel(offline(), options), true));
    expect(pinned.networks).toEqual({
      cluster_default: { name: `covey-tenant-_offline-${project}`, external: true },
      'covey-offline': expect.objectContaining({
        internal: true,
        driver_opts: { 'com.docker.network.bridge.name': expect.stringMatching(/^cvt-off\w{8}$/) },
      }),
    });
    expect(pinned.services.db).toMatchObject({
      dns: ['127.0.0.1'],
      external_links: expect.arrayContaining([expect.stringMatching(/^covey-relay-\w+:api.example.com$/)]),
    });
    expect(pinned.services.agent).not.toHaveProperty('dns');
  });

  it('has the same declared model after pinning', () => {
    const pinned = withPreviewNetwork(pinModel(offline(), { images: {}, logLimits: undefined }), true);
    const { services, networks: own } = parseProjectModel(offline());
    const unpinned = parseProjectModel(unpinModel(withoutPreviewNetwork(pinned)));
    expect([unpinned.services, unpinned.networks]).toEqual([services, own]);
  });

  it("may have a node's address in a variable, because it cannot reach the node", async () => {
    await markAsPreview(dir, hosts, { offline: true });
    const web = { ...joined, image: 'shop', environment: { DB_HOST: '192.0.2.11' } };
    expect(await check(offline({ name: project, services: { web }, networks }))).toEqual([
      expect.stringContaining('no outbound network'),
    ]);
  });
});
