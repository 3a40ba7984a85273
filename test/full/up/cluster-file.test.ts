// A cluster that uses every setting is exported, emptied and rebuilt from its file. The tests run in order.

import { readFile } from 'node:fs/promises';
import { dump, load } from 'js-yaml';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { SETTING_ROWS } from '../../../src/app/description/table.ts';
import { projectOf } from '../../../src/app/identity.ts';
import { publishCatalog } from '../../e2e/catalogs.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from '../../e2e/registry.ts';
import { startSftpStore } from '../../e2e/sftp-store.ts';
import {
  dropSnapshots,
  eventually,
  must,
  NODES,
  publish,
  record,
  requestVia,
  rootCertificate,
  runOn,
} from '../../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, postForm } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { dokployTemplate } from '../../support/templates.ts';

const SECRETS = {
  SITE_PASSWORD: 'sesame-of-the-site',
  STORE_PASSWORD: 'correct horse battery',
  TOKEN: `it's $HOME # "1"\nnext`,
};
const BASE = `${REGISTRY}/debian:1`;
const ALL_FLAGS = ['--prune', '--allow-access', '--allow-data-loss'];
const EMPTY = dump({ settings: {}, addresses: {}, users: {}, tenants: {}, apps: {} });
const web = { build: '.', init: true, expose: [8000], volumes: ['data:/data'] };
const composeOf = (service: object = {}, top: object = {}) =>
  dump({ services: { web: { ...web, ...service } }, volumes: { data: null }, ...top });

let laptop: Laptop;
let stopStore: () => unknown;
let file: { apps: Record<string, Record<string, unknown>> } & Record<string, unknown>;
let exported = '';
let plainApp = '';

const covey = (...args: string[]) => laptop.covey('', ...args);

async function apply(document: object | string, ...flags: string[]) {
  await laptop.write('', { 'cluster.yaml': typeof document === 'string' ? document : dump(document) });
  return await laptop.attempt('', ['cluster', 'apply', 'cluster.yaml', ...flags], SECRETS);
}

async function mustApply(...args: Parameters<typeof apply>): Promise<string> {
  const { exitCode, all } = await apply(...args);
  expect(exitCode, all).toBe(0);
  return all;
}

const withApp = (name: string, settings: object) => ({
  ...file,
  apps: { ...file.apps, [name]: { ...file.apps[name], ...settings } },
});

async function emptyCluster(): Promise<void> {
  await mustApply(EMPTY, ...ALL_FLAGS);
  await runOn('node1', ['covey', 'backup', 'store', '--remove', '--yes']);
  for (const app of Object.keys(file?.apps ?? {})) await dropSnapshots({ project: projectOf(app) });
}

async function statusOf(host: string, path = '/release', headers = {}): Promise<number> {
  const ca = await rootCertificate('node3');
  return (
    await eventually(
      () => requestVia('node3', { host, path, ca, headers }),
      ({ status }) => status < 500,
    )
  ).status;
}

async function expectSitesToWork(): Promise<void> {
  for (const host of [
    'shop.file.lab',
    'blog.apps.file.lab',
    'pages.file.lab',
    'site.agency.lab',
    'fileplain.lab',
  ])
    await fetchPage('node3', host, '/release');
  // The shop stores its notes through its link.
  await postForm('shop.file.lab', '/notes', 'linked');
  expect(await covey('exec', 'store', '--', 'sh', '-c', 'cat /data/*')).toContain('linked');
  expect(await statusOf('shop.file.lab', '/admin')).toBe(403);
  expect(await statusOf('tool.file.lab')).toBe(401);
  expect((await record('store'))?.domains).toEqual([]);
  expect(
    await statusOf('tool.file.lab', '/release', {
      authorization: `Basic ${btoa(`covey-login:${SECRETS.SITE_PASSWORD}`)}`,
    }),
  ).toBe(200);
  const script = 'printf "%s|%s|%s" "$TOKEN" "$PIN" "$(cat /run/secrets/key)"';
  expect(await covey('exec', 'shop', 'web', '--', 'sh', '-c', script)).toBe(
    `${SECRETS.TOKEN}|007|${SECRETS.TOKEN}`,
  );
}

beforeAll(async () => {
  laptop = await createLaptop();
  await emptyCluster();
  const store = await startSftpStore(laptop.pathOf(''));
  stopStore = store.stop;
  for (const node of NODES) await store.admit(node);
  const pages = {
    image: 'debian:trixie-slim',
    init: true,
    command: ['perl', '-MIO::Socket', '-e', ANSWER_SCRIPT],
  };
  const toml = `[variables]\nmain = "\${domain}"\nkey = "\${password:16}"\n[config.env]\nKEY = "\${key}"\n[[config.domains]]\nserviceName = "web"\nport = 8080\nhost = "\${main}"\n`;
  const catalog = await publishCatalog(
    dokployTemplate('pages', {
      compose: dump({ services: { web: { ...pages, environment: { KEY: `\${KEY}` } } } }),
      toml,
    }),
  );
  const blog = await publish('fileblog', { compose: composeOf() });
  const plain = await publish('fileplain');
  plainApp = plain.name;
  const shop = {
    environment: { STORE: 'web.store.internal:8000', TOKEN: `\${TOKEN:?}`, PIN: `\${PIN}` },
    env_file: 'app.env',
    secrets: ['key'],
    ports: ['8401:8001', '8402:8002'],
    labels: {
      'traefik.http.routers.shop.rule': 'Host(`shop.file.lab`)',
      'traefik.http.routers.shop.middlewares': 'gzip@file',
    },
    volumes: ['./files:/files', './conf:/conf', 'tmp:/cache', '/etc/hostname:/node:ro'],
  };
  const worker = { image: 'debian:trixie-slim', init: true, command: 'sleep infinity', profiles: ['jobs'] };
  const top = {
    services: { web: { ...web, ...shop }, worker },
    volumes: { tmp: null },
    secrets: { key: { external: true } },
  };
  await laptop.write('shop/deploy', { 'prod.yaml': dump(top), 'conf/a': 'a' }, NOTES_TEMPLATE);
  await laptop.write('store', { 'compose.yaml': composeOf() }, NOTES_TEMPLATE);
  // A tenant's base images must come from a registry.
  await startRegistry('node1');
  await push('node1', 'debian:trixie-slim', BASE);
  const Dockerfile = `FROM ${BASE}\nCOPY server.pl release /srv/\nCMD ["perl", "/srv/server.pl"]\n`;
  await laptop.write('site', { 'compose.yaml': composeOf(), Dockerfile }, NOTES_TEMPLATE);
  const declared = {
    domains: ['tool.file.lab'],
    protect: [{ password: `\${PASSWORD}` }],
    links: ['store:8000'],
  };
  await laptop.write('tool', { 'compose.yaml': composeOf({}, { 'x-covey': declared }) }, NOTES_TEMPLATE);
  file = {
    settings: {
      baseDomain: 'apps.file.lab',
      'catalog.coolify': 'off',
      'catalog.dokploy': 'off',
      'catalog.lab': catalog,
      'registry.registry.file.lab': `ci:\${STORE_PASSWORD}`,
    },
    addresses: { office: ['192.0.2.0/24', '198.51.100.7'] },
    users: {
      anna: { role: 'viewer' },
      ben: { role: 'site-user', sites: ['tool.file.lab'], email: 'ben@example.com' },
    },
    tenants: {
      agency: {
        repositories: ['covey:*'],
        domains: ['*.agency.lab'],
        apps: 3,
        memory: '1.5G',
        ports: '20000-20099',
      },
    },
    'backup-store': {
      url: store.url,
      password: `\${STORE_PASSWORD}`,
      keep: '1d:1w',
      between: '01:00-01:01',
      zone: 'Europe/Paris',
    },
    apps: {
      shop: {
        source: './shop',
        path: 'deploy',
        files: ['prod.yaml'],
        profiles: ['jobs'],
        domains: ['shop.file.lab=web:8000'],
        unpublish: [8401],
        'ignore-labels': ['traefik.http.routers.shop.middlewares=gzip@file'],
        data: ['./files'],
        cache: ['tmp'],
        'host-paths': ['/etc/hostname'],
        'release-paths': ['./conf'],
        variables: { TOKEN: `\${TOKEN}`, PIN: '007' },
        'env-files': { 'deploy/app.env': { MODE: 'live' } },
        secrets: { key: `\${TOKEN}` },
        protect: [
          { site: '/admin', from: ['office'] },
          { port: 8402, from: ['office'] },
        ],
        links: ['store:8000'],
        master: 'node1',
        replica: 'node2',
        failover: { after: '30s' },
        'failover-test': '30d',
        update: { schedule: '30 3 1 1 *' },
        backup: { every: 'off', keep: '1d:1w' },
        cron: { tidy: { schedule: '0 3 1 1 *', service: 'web', command: `echo $\${HOME}` } },
        rehearsal: { 'allow-hosts': ['api.file.lab'] },
        shared: [],
        scripts: 'web',
      },
      store: {
        source: './store',
        domains: [],
        durable: true,
        master: 'node2',
        replica: 'node1',
        limits: { memory: '512M' },
        block: ['192.0.2.7'],
        'rate-limits': { '/login': '10/m' },
        concurrency: 8,
      },
      tool: { source: './tool', variables: { PASSWORD: `\${SITE_PASSWORD}` }, replica: false },
      blog: {
        source: blog.http,
        branch: 'master',
        follow: true,
        takeover: { 'max-age': '1h' },
        master: 'node3',
        replica: 'node1',
      },
      pages: { source: 'catalog:lab/pages', domains: ['pages.file.lab'], 'start-first': ['web'] },
      site: {
        source: './site',
        owner: 'agency',
        master: 'node1',
        replica: 'node3',
        domains: ['site.agency.lab'],
        // The tenant could not choose these.
        protect: [{ site: '/admin', from: ['office'] }],
        block: ['office'],
        links: ['store:8000'],
      },
      [plain.name]: {
        source: plain.http,
        branch: 'master',
        plain: true,
        master: 'node2',
        replica: 'node1',
        'failover-test': '30d',
      },
    },
  };
});

const ANSWER_SCRIPT =
  '$$s = IO::Socket::INET->new(LocalPort => 8080, Listen => 50); $$SIG{PIPE} = "IGNORE"; while ($$c = $$s->accept) { while (<$$c>) { last if /^\\r$$/ } print $$c "HTTP/1.0 200 OK\\r\\n\\r\\nok"; close $$c }';

afterAll(async () => {
  await emptyCluster();
  await stopStore?.();
  await stopRegistry('node1');
  await laptop.remove();
});

it('builds a cluster from a handwritten file that has every setting', async () => {
  const used = Object.values(file.apps).flatMap(Object.keys);
  expect(SETTING_ROWS.map(({ key }) => key).filter((key) => !used.includes(key))).toEqual([]);
  const planned = await apply(file, '--plan');
  expect(planned, planned.all).toMatchObject({
    exitCode: 1,
    stdout: expect.stringContaining('create user anna (needs --allow-access)'),
  });
  await mustApply(file, '--allow-access');
  await expectSitesToWork();
  expect(await mustApply(file, '--plan')).toBe('The cluster matches the file.');
}, 600_000);

it('exports the same file after a rebuild from the export', async () => {
  exported = (await laptop.attempt('', ['cluster', 'export', '--secrets', 'secrets.env'])).stdout;
  const values = await readFile(laptop.pathOf('secrets.env'), 'utf8');
  for (const secret of [...Object.values(SECRETS), 'scrypt', '007']) expect(exported).not.toContain(secret);
  expect(await covey('cluster', 'export')).toBe(exported);
  await emptyCluster();
  expect(load(await covey('cluster', 'export'))).toEqual(load(EMPTY));

  // The store has the backups of a cluster that this one no longer knows.
  const { url } = Object(file['backup-store']);
  await runOn('node1', ['covey', 'backup', 'store', url, '--adopt', '--keep', '1d:1w'], {
    input: `RESTIC_PASSWORD=${SECRETS.STORE_PASSWORD}`,
  });
  await mustApply(exported, '--secrets', 'secrets.env', '--allow-access');
  expect(await covey('cluster', 'export', '--secrets', 'again.env')).toBe(exported);
  expect(await readFile(laptop.pathOf('again.env'), 'utf8')).toBe(values);
  await expectSitesToWork();
  file = load(exported) as typeof file;
}, 600_000);

it('changes only the edited app, and lists the difference in its history', async () => {
  const others = async () => [(await record('store'))?.deploy_id, (await record('tool'))?.deploy_id];
  const before = await others();
  await laptop.write('site', { release: 'two\n' });
  const edited = withApp('shop', { variables: { ...Object(file.apps.shop?.variables), PIN: '008' } });
  expect(await mustApply(edited)).toContain('variables: ~ PIN');
  expect(await covey('exec', 'shop', 'web', '--', 'printenv', 'PIN')).toBe('008');
  expect(await fetchPage('node3', 'site.agency.lab', '/release')).toBe('two\n');
  expect(await others()).toEqual(before);
  const history = await covey('app', 'history', 'shop');
  expect(history).toMatch(/set variables .*\n +variables: ~ PIN\n.* exec /s);
  expect(history).not.toContain('008');
});

it('neither widens access, nor destroys an app, nor drops data without its flag', async () => {
  const { site: _, ...others } = withApp('shop', { protect: null }).apps;
  const refused = await apply({ ...file, apps: others });
  expect(refused.exitCode).toBe(1);
  expect(refused.stderr).toMatch(
    /cluster\.yaml:\d+: app shop was not applied.*--allow-access.*app site was not applied.*--prune/s,
  );
  expect(await statusOf('shop.file.lab', '/admin')).toBe(403);
  expect(await record('site')).toBeDefined();

  const unprotected = await apply(withApp('store', { cache: ['data'] }));
  expect(unprotected).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('--allow-data-loss') });
  await mustApply(withApp('shop', { protect: null, unpublish: null }), '--allow-access');
  expect(await statusOf('shop.file.lab', '/admin')).not.toBe(403);
  await mustApply(file);
});

it('works on a node', async () => {
  const script = 'cd /tmp && covey cluster export > cluster.yaml && covey cluster apply cluster.yaml --plan';
  expect(await must('node1', 'sh', '-c', script)).toContain('The cluster matches the file.');
});

it('reports no drift after a failover', async () => {
  try {
    await lab.kill('node2');
    await eventually(
      () => record('store'),
      (found) => found?.master === 'node1',
      180_000,
    );
  } finally {
    await lab.start('node2');
  }
  await eventually(
    () => record('store'),
    (found) => Boolean(found?.slave),
    180_000,
  );
  await mustApply(file, '--plan');
  // The cleanup needs the peer of the node that was lost.
  await eventually(
    () => covey('logs', plainApp, '--tail', '0'),
    (output) => output === '',
    120_000,
  );
}, 600_000);
