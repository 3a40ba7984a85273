import { posix } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseProjectModel } from '../../../../../src/app/compose/model.ts';
import type { MountFacts, SettingsContext } from '../../../../../src/app/settings/context.ts';
import { generatedVolumeKey } from '../../../../../src/app/settings/data/mount-paths.ts';
import { withProtectedData } from '../../../../../src/app/settings/data/protect.ts';
import { appSettingsSchema } from '../../../../../src/app/settings/settings.ts';
import { appSummarySchema } from '../../../../../src/app/settings/summary.ts';

const ROOT = '/deploy/shop-1';
const DRIVER = 'anybox/buttervolume:latest';

interface Project extends Partial<Pick<SettingsContext, 'owner' | 'acceptDefaults'>> {
  /** The mounts of each service in compose's short syntax. */
  mounts: Record<string, string[]>;
  /** Further keys of the services. */
  keys?: Record<string, object>;
  volumes?: Record<string, object>;
  /** The contents of the source: the entries of a directory, or `file`. */
  files?: Record<string, string[] | 'file'>;
  settings?: object;
  xCovey?: object;
}

function protect({ mounts, keys = {}, volumes, files = {}, settings = {}, xCovey, ...more }: Project) {
  const facts = new Map<string, MountFacts>();
  const toMount = (text: string) => {
    const [path = '', target, mode] = text.split(':');
    const options = { target, ...(mode === 'ro' && { read_only: true }) };
    if (target === undefined) return { type: 'volume', target: path };
    if (!/^[./~]/.test(path)) return { type: 'volume', source: path, ...options };
    const source = posix.resolve(ROOT, path.replace('~', '/root'));
    const found = files[path];
    const inSource = found === undefined ? 'missing' : found === 'file' ? 'file' : 'directory';
    const kind = source.startsWith(ROOT) ? inSource : 'unknown';
    facts.set(source, { path, kind, entries: Array.isArray(found) ? found : [] });
    return {
      type: 'bind',
      source,
      bind: { create_host_path: true, ...(mode === 'z' && { selinux: 'z' }) },
      ...options,
    };
  };
  const services = Object.entries(mounts).map(([name, all]) => [
    name,
    { volumes: all.map(toMount), ...keys[name] },
  ]);
  const source = parseProjectModel({
    services: Object.fromEntries(services),
    volumes,
    'x-covey': xCovey,
  });
  const context = { app: 'shop', project: 'shop', root: ROOT, driver: DRIVER, mounts: facts, ...more };
  const { model, summary: partial } = withProtectedData(source, {
    ...context,
    settings: appSettingsSchema.parse(settings),
  });
  const summary = appSummarySchema.parse(partial);
  const states = summary.paths.map((each) => `${each.path} ${each.protection}${each.unprotected ? '!' : ''}`);
  const reasons = summary.warnings?.map(({ reason, subject }) => `${reason} ${subject}`);
  const mountsOf = (service: string) =>
    model.services[service]?.volumes?.map(
      ({ source: from, target, read_only: readOnly }) => `${from}:${target}${readOnly ? ':ro' : ''}`,
    );
  return { model, summary, states, reasons, mountsOf };
}

const keyOf = generatedVolumeKey;

it('derives volume names from the path alone, in a form that stored data relies on', () => {
  expect(['./data', 'db:/var/lib/mysql'].map(keyOf)).toMatchInlineSnapshot(`
    [
      "data-c2bbd0",
      "db-var-lib-mysql-706816",
    ]
  `);
  expect(new Set(['./a/b', './a-b', '../a/b', '/a/b', 'a:/b'].map(keyOf)).size).toBe(5);
});

describe('a bind mount', () => {
  it.each<[mount: string, content: string[] | 'file' | undefined, state: string]>([
    ['./data:/data', undefined, 'replicated'],
    ['./pg:/var/lib/postgresql/data', ['.gitkeep'], 'replicated'],
    ['./x:/srv', ['PG_VERSION', 'postgresql.conf'], 'replicated'],
    ['./flows:/data', ['package.json', 'settings.js'], 'replicated'],
    ['./site:/var/www/html', ['index.php', 'wp-includes'], 'replicated'],
    ['./things:/things', ['a.bin'], 'replicated'],
    ['./ha:/config', ['configuration.yaml'], 'replicated'],
    ['./certs:/etc/letsencrypt', ['live'], 'replicated'],
    ['../files/db:/var/lib/mysql', undefined, 'replicated'],
    ['./data:/data:ro', ['a.bin'], 'release'],
    ['.:/app', ['compose.yml'], 'release'],
    ['.:/app', ['compose.yml', 'db.sqlite3'], 'release!'],
    ['./api:/srv', ['package.json'], 'release'],
    ['./site:/var/www/html', ['index.php'], 'release'],
    ['./db:/docker-entrypoint-initdb.d', [], 'release'],
    ['./proxy:/etc/nginx', ['sites'], 'release'],
    ['./settings:/app/settings', ['a.yml', 'b.toml'], 'release'],
    ['./nginx.conf:/etc/nginx/nginx.conf', 'file', 'release'],
    ['./app.sqlite:/app/app.sqlite', 'file', 'release!'],
    ['./acme.json:/acme.json', undefined, 'release!'],
    ['/var/run/docker.sock:/var/run/docker.sock', undefined, 'host'],
    ['/etc/localtime:/etc/localtime', undefined, 'host'],
    ['/srv/media:/media:ro', undefined, 'host'],
    ['/srv/media:/media', undefined, 'undecided!'],
    ['~/notes:/notes', undefined, 'undecided!'],
  ])('%s with the contents %j is %s', (mount, content, state) => {
    const [path = ''] = mount.split(':');
    const { states } = protect({ mounts: { web: [mount] }, files: content ? { [path]: content } : {} });
    expect(states).toEqual([`${path} ${state}`]);
  });

  it('stays in the release if it is a build context', () => {
    const keys = { web: { build: { context: `${ROOT}/data` } } };
    expect(protect({ mounts: { web: ['./data:/x'] }, keys, files: { './data': ['a'] } }).states).toEqual([
      './data release',
    ]);
  });

  it('becomes one seeded volume for all services, including one that only reads', () => {
    const { summary, mountsOf, model } = protect({
      mounts: { a: ['./data:/a'], b: ['./data:/b:ro'] },
      settings: { path: 'app' },
    });
    const key = keyOf('./data');
    expect([mountsOf('a'), mountsOf('b')]).toEqual([[`${key}:/a`], [`${key}:/b:ro`]]);
    expect(summary.paths).toMatchObject([
      { volume: `shop_${key}`, seed: 'app/data', mounts: ['a:/a', 'b:/b'] },
    ]);
    expect(model.volumes).toEqual({
      [key]: { name: `shop_${key}`, driver: DRIVER, labels: { 'covey.replicate': '30s' } },
    });
  });

  it.each<[content: string[] | undefined, seedIsEmpty: true | undefined]>([
    [undefined, true],
    [[], true],
    [['.gitkeep'], true],
    [['.gitkeep', 'a.bin'], undefined],
  ])('with the contents %j has `seedIsEmpty: %s`', (content, seedIsEmpty) => {
    const files = content ? { './data': content } : {};
    const [path] = protect({ mounts: { web: ['./data:/data'] }, files }).summary.paths;
    expect([path?.seed, path?.seedIsEmpty]).toEqual(['data', seedIsEmpty]);
  });

  it.each(['./data', '/srv/data', '../data'])(
    'at %s is not filled from the image if the service has a numeric user',
    (path) => {
      const { model } = protect({
        mounts: { a: [`${path}:/a`], b: [`${path}:/b`] },
        acceptDefaults: true,
        keys: { a: { user: '1000:1000' } },
      });
      expect(Object.values(model.services).map(({ volumes }) => volumes?.[0]?.volume)).toEqual([
        { nocopy: true },
        {},
      ]);
    },
  );

  it('stays data when a later upload leaves it out or it looks like code', () => {
    const mounts = { web: ['./things:/things'] };
    const first = protect({ mounts, files: { './things': ['a.bin'] } });
    const settings = { paths: first.summary.resolvedPaths };
    const withCode = protect({ mounts, files: { './things': ['package.json'] }, settings });
    expect([withCode.model, withCode.summary]).toEqual([first.model, first.summary]);
    const leftOut = protect({ mounts, settings });
    const paths = first.summary.paths.map((path) => ({ ...path, seedIsEmpty: true }));
    expect([leftOut.model, leftOut.summary]).toEqual([first.model, { ...first.summary, paths }]);
  });

  it('inside another data directory is mounted wherever that directory is', () => {
    const mounts = { app: ['./data:/data'], proxy: ['./data/public:/srv:ro'], backup: ['.:/src:ro'] };
    const { mountsOf, summary } = protect({ mounts, files: { '.': ['data'] } });
    const [outer, inner] = [keyOf('./data'), keyOf('./data/public')];
    expect(mountsOf('app')).toEqual([`${outer}:/data`, `${inner}:/data/public`]);
    expect(mountsOf('proxy')).toEqual([`${inner}:/srv:ro`]);
    expect(mountsOf('backup')).toEqual([
      `${ROOT}:/src:ro`,
      `${outer}:/src/data:ro`,
      `${inner}:/src/data/public:ro`,
    ]);
    const later = protect({ mounts: { app: mounts.app }, settings: { paths: summary.resolvedPaths } });
    expect(later.mountsOf('app')).toEqual(mountsOf('app'));
  });

  it('is not changed by a service of an inactive profile', () => {
    const mounts = { web: ['./x:/x:ro'], tool: ['./x:/x', './x/data:/data'] };
    const { mountsOf } = protect({
      mounts,
      keys: { tool: { profiles: ['tools'] } },
      files: { './x': ['a'] },
    });
    expect(mountsOf('web')).toEqual([`${ROOT}/x:/x:ro`]);
  });

  it('gets a warning if it is a file that the node will not have', () => {
    const { reasons } = protect({ mounts: { web: ['./a.conf:/a.conf', '../b.yml:/b.yml'] } });
    expect(reasons).toEqual(['path-missing ../b.yml', 'path-missing ./a.conf']);
  });
});

describe('a writable host path', () => {
  const mounts = { web: ['/srv/media:/media'] };

  it('is a question and a problem that names both flags', () => {
    const { questions, problems } = protect({ mounts }).summary;
    expect(questions).toEqual([{ kind: 'host-path', path: '/srv/media', mounts: ['web:/media'] }]);
    expect(problems).toEqual([expect.stringMatching(/--data \/srv\/media.*--host-path \/srv\/media/)]);
  });

  it.each([{ acceptDefaults: true }, { owner: 'acme' }])(
    'becomes data with %j, and the answer is stored',
    (more) => {
      const { states, summary } = protect({ mounts, ...more });
      expect([states, summary.problems]).toEqual([['/srv/media replicated'], []]);
      expect(summary.resolvedPaths).toEqual([{ path: '/srv/media', use: 'data' }]);
    },
  );

  it("may stay on the node, unless the app is a tenant's", () => {
    const settings = { paths: [{ path: '/srv/media/', use: 'host' }] };
    const { states, summary } = protect({ mounts, settings });
    expect([states, summary.problems, summary.needs]).toEqual([
      ['/srv/media host!'],
      [],
      ['the path /srv/media'],
    ]);
    expect(protect({ mounts, settings, owner: 'acme' }).summary.problems).toHaveLength(1);
  });
});

describe('a named volume', () => {
  const named = (volume: object, more: Partial<Project> = {}) =>
    protect({ mounts: { db: ['db:/db'] }, volumes: { db: { name: 'custom', ...volume } }, ...more });
  const labels = { 'covey.replicate': '30s' };

  it.each<[object, object]>([
    [{}, { driver: DRIVER, labels }],
    [{ driver: 'anybox/buttervolume' }, { driver: DRIVER, labels }],
    [
      { driver: 'local', driver_opts: { type: '', device: '' } },
      { driver: DRIVER, labels },
    ],
    [{ labels: { 'covey.replicate': '5m' } }, { driver: DRIVER, labels: { 'covey.replicate': '5m' } }],
    [
      { labels: { 'covey.cache': 'true' } },
      { driver: 'local', labels: { 'covey.cache': 'true', 'covey.snapshot': 'off' } },
    ],
  ])('declared as %j becomes %j', (volume, expected) => {
    expect(named(volume).model.volumes).toEqual({ db: { name: 'shop_db', ...expected } });
  });

  it.each<[object, string]>([
    [{ external: true }, 'external!'],
    [{ driver: 'rexray' }, 'external!'],
    [{ driver_opts: { type: 'nfs', o: 'addr=nas', device: ':/x' } }, 'external'],
    [{ driver_opts: { type: 'tmpfs', device: 'tmpfs' } }, 'cache'],
    [{ driver_opts: { type: 'none', o: 'bind', device: '/srv/db' } }, 'undecided!'],
    [{ driver_opts: { type: 'none', o: 'bind', device: `${ROOT}/db` } }, 'replicated'],
    [{ labels: { 'covey.replicate': 'off' } }, 'host!'],
  ])('declared as %j is %s', (volume, state) => {
    expect(named(volume).states).toEqual([`db ${state}`]);
  });

  it('on other storage is replaced by a volume with another name if it is chosen as data', () => {
    const { model, mountsOf } = named(
      { external: true },
      { settings: { paths: [{ path: 'db', use: 'data' }] } },
    );
    expect([Object.keys(model.volumes ?? {}), mountsOf('db')]).toEqual([
      [keyOf('db')],
      [`${keyOf('db')}:/db`],
    ]);
  });

  it('keeps its name in an adopted app', () => {
    expect(named({}, { settings: { adopted: true } }).model.volumes?.db).toMatchObject({
      name: 'custom',
      driver: DRIVER,
    });
  });

  it('stays local for a service on several nodes', () => {
    const { model, states } = named({}, { keys: { db: { labels: { 'covey.nodes': 'all' } } } });
    expect([model.volumes, states]).toEqual([{ db: { name: 'shop_db' } }, ['db per-node']]);
  });
});

describe('an anonymous volume', () => {
  it('gets a name, also if the image declares it, unless another mount covers it', () => {
    const imageVolumes = ['a:/image', 'a:/own', 'a:/run', 'b:/image'].map((each) => {
      const [service, target] = each.split(':');
      return { service, target };
    });
    const keys = { a: { tmpfs: ['/run:size=1m'] }, b: { volumes_from: ['a:ro'] } };
    const { mountsOf } = protect({
      mounts: { b: [], a: ['/own'] },
      keys,
      settings: { image_volumes: imageVolumes },
    });
    expect([mountsOf('a'), mountsOf('b')]).toEqual([
      [`${keyOf('a:/own')}:/own`, `${keyOf('a:/image')}:/image`],
      [],
    ]);
  });

  it('stays anonymous in a service with replicas, which would share a named one', () => {
    expect(protect({ mounts: { a: ['/own'] }, keys: { a: { deploy: { replicas: 2 } } } }).states).toEqual([
      'a:/own host!',
    ]);
  });

  it.each([
    ['postgres:16-alpine', [], ['db:/var/lib/postgresql/data replicated']],
    ['pgvector/pgvector:0.8.0-pg18', [], ['db:/var/lib/postgresql replicated']],
    ['docker.io/library/mariadb', [], ['db:/var/lib/mysql replicated']],
    ['postgres', ['./pg:/var/lib/postgresql/data'], ['./pg replicated']],
    ['example/postgres-exporter', [], []],
  ])('of the image %s with the mounts %j is listed as %j before a pull', (image, db, states) => {
    expect(protect({ mounts: { db }, keys: { db: { image } } }).states).toEqual(states);
  });
});

describe('a choice', () => {
  const choose = (path: string, use: string, more: Partial<Project> = {}) =>
    protect({
      mounts: { web: ['.:/app', './data:/data', './a.db:/a.db'] },
      files: { '.': ['x'], './a.db': 'file' },
      settings: { paths: [{ path, use }] },
      ...more,
    });

  it.each(['data', './data/', './x/../data'])('spelled %s applies to ./data', (path) => {
    const { states, summary } = choose(path, 'cache');
    expect(states).toContain('./data cache');
    expect(summary.resolvedPaths).toEqual([{ path: './data', use: 'cache' }]);
  });

  it('can name a directory inside mounted code', () => {
    expect(choose('uploads', 'data').mountsOf('web')).toContain(`${keyOf('./uploads')}:/app/uploads`);
  });

  it('gets a warning if it matches no mount', () => {
    expect(choose('/srv/typo', 'data').reasons).toEqual(['setting-unused /srv/typo']);
  });

  it.each([
    ['.', 'data', 'contains the compose file'],
    ['./a.db', 'data', 'single file'],
    ['./data', 'host', 'cannot stay on the node'],
  ])('of %s as %s is a problem', (path, use, text) => {
    expect(choose(path, use).summary.problems).toEqual([expect.stringContaining(text)]);
  });

  it('under x-covey overrides an inferred use and is not stored, but a stored choice overrides it', () => {
    const xCovey = { cache: ['./data'] };
    const inferred = choose('', '', {
      xCovey,
      settings: { paths: [{ path: './data', use: 'data', inferred: true }] },
    });
    expect([inferred.states.at(-1), inferred.summary.resolvedPaths]).toEqual(['./data cache', []]);
    expect(choose('./data', 'data', { xCovey }).states).toContain('./data replicated');
  });
});

it("makes a tenant's release read-only, and drops SELinux flags and the node's time zone", () => {
  const mounts = { web: ['./a.conf:/a.conf:z', '/etc/localtime:/etc/localtime:ro'] };
  const { model } = protect({ mounts, files: { './a.conf': 'file' }, owner: 'acme' });
  expect(model.services.web?.volumes).toEqual([
    {
      type: 'bind',
      source: `${ROOT}/a.conf`,
      target: '/a.conf',
      read_only: true,
      bind: { create_host_path: true },
    },
  ]);
});

describe('runtime data inside a writable mount of the release', () => {
  const project = (more: Partial<Project> = {}) =>
    protect({ mounts: { web: ['.:/app'] }, files: { '.': ['data', 'media', 'uploads'] }, ...more });
  const choice = (path: string, use: string) => ({ settings: { paths: [{ path, use }] } });

  it('is unprotected, with a warning that names both flags', () => {
    const { states, summary } = project();
    expect(states).toEqual(['. release', './uploads release!']);
    expect(summary.paths[1]?.mounts).toEqual(['web:/app/uploads']);
    expect(JSON.stringify(summary.warnings)).toMatch(/--data \.\/uploads.*--release-path \.\/uploads/);
  });

  it.each<[string, Partial<Project>]>([
    ['--data', choice('./uploads', 'data')],
    ['--release-path', choice('./uploads', 'release')],
    ['--release-path for the mount', choice('.', 'release')],
    ['its own bind mount', { mounts: { web: ['.:/app', './uploads:/app/uploads'] } }],
    ['a volume at its place', { mounts: { web: ['.:/app', '/app/uploads'] } }],
    ['an image volume', { settings: { image_volumes: [{ service: 'web', target: '/app/uploads' }] } }],
    ['a read-only mount', { mounts: { web: ['.:/app:ro'] } }],
    ['a tenant', { owner: 'acme' }],
    ['a parent named src', { mounts: { web: ['./src:/src'] }, files: { './src': ['a.ts', 'storage'] } }],
  ])('is not reported with %s', (_, more) => {
    const { states, reasons = [] } = project(more);
    expect([...states.filter((state) => state.endsWith('!')), ...reasons]).toEqual([]);
  });

  it('names a database file, which can be part of the release but not a volume', () => {
    const files = { '.': ['app.db'] };
    expect(project({ files }).reasons).toEqual(['release-directory-writable ./app.db']);
    const released = project({ files, ...choice('./app.db', 'release') });
    expect([...released.states, ...(released.reasons ?? [])]).toEqual(['. release']);
    expect(project({ files, ...choice('./app.db', 'data') }).summary.problems).toEqual([
      expect.stringContaining('single file'),
    ]);
  });
});
