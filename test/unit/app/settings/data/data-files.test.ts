import { posix } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseProjectModel } from '../../../../../src/app/compose/model.ts';
import type { MountFacts } from '../../../../../src/app/settings/context.ts';
import { generatedVolumeKey } from '../../../../../src/app/settings/data/mount-paths.ts';
import { withProtectedData } from '../../../../../src/app/settings/data/protect.ts';
import { appSettingsSchema } from '../../../../../src/app/settings/settings.ts';
import { appSummarySchema } from '../../../../../src/app/settings/summary.ts';

const ROOT = '/deploy/shop-1';

/** @param source the files of the source. A name that ends with `*` has the content of an SQLite database. */
function factsOf(path: string, source: readonly string[]): MountFacts {
  const all = source.map((name) => ({
    path: posix.relative(`/${path}`, `/${name.replace('*', '')}`),
    ...(name.endsWith('*') && { format: 'sqlite' as const }),
  }));
  const itself = all.find((file) => file.path === '');
  if (itself) return { ...itself, path, kind: 'file', entries: [] };
  const files = all.filter((file) => !file.path.startsWith('..'));
  const entries = [...new Set(files.map((file) => file.path.split('/')[0] ?? ''))];
  return { path, kind: files.length > 0 ? 'directory' : 'missing', entries, files };
}

function protect(
  mounts: readonly string[],
  source: readonly string[],
  settings: object = {},
  owner?: string,
) {
  const facts = new Map<string, MountFacts>();
  const volumes = mounts.map((text) => {
    const [path = '', target, mode] = text.split(':');
    facts.set(posix.resolve(ROOT, path), factsOf(path, source));
    return { type: 'bind', source: posix.resolve(ROOT, path), target, read_only: mode === 'ro' };
  });
  const result = withProtectedData(parseProjectModel({ services: { web: { volumes } } }), {
    app: 'shop',
    project: 'shop',
    root: ROOT,
    driver: 'ours',
    mounts: facts,
    ...(owner && { owner }),
    settings: appSettingsSchema.parse({ finds_data_files: true, ...settings }),
  });
  const summary = appSummarySchema.parse(result.summary);
  return {
    summary,
    replicated: summary.paths.flatMap(({ path, protection }) => (protection === 'replicated' ? [path] : [])),
    unprotected: summary.paths.flatMap(({ path, unprotected }) => (unprotected ? [path] : [])),
    mounts: result.model.services.web?.volumes?.map((mount) => `${mount.source}:${mount.target}`),
  };
}

describe('data in a mount of the project', () => {
  it.each<[source: string[], replicated: string[]]>([
    [['db.sqlite3', 'db.sqlite3-wal'], ['./db.sqlite3']],
    [['db/production.sqlite3', 'db/schema.rb'], ['./db/production.sqlite3']],
    [['db/production.sqlite3'], ['./db/production.sqlite3']],
    [['instance/app.db', 'instance/app.db-shm', 'instance/.gitkeep'], ['./instance']],
    [['data/app.db', 'data/load.py'], ['./data/app.db']],
    [['server/var/state.bin*', 'server/var/notes.md'], ['./server/var/state.bin']],
    [['db.json'], ['./db.json']],
    [['public/uploads/a.png', 'public/uploads/index.html', 'public/site.css'], ['./public/uploads']],
    [['storage/framework/views/1.php', 'storage/app/a.pdf'], ['./storage']],
    [['docker/pg/PG_VERSION', 'docker/pg/base/1.db'], ['./docker/pg']],
    [['tests/fixtures/a.db*', 'old.db.bak*', 'config/database.json', 'src/storage/disk.go'], []],
  ])('with %j is replicated at %j', (source, replicated) => {
    const result = protect(['.:/app'], ['main.py', ...source]);
    expect([result.replicated, result.unprotected]).toEqual([replicated, []]);
    expect(result.mounts?.[0]).toBe(`${ROOT}:/app`);
  });

  it('is not searched for in a read-only mount, in a disposable path, or in a release of 0.3.0', () => {
    const source = ['main.py', 'data/app.db'];
    expect(protect(['.:/app:ro'], source).replicated).toEqual([]);
    expect(protect(['.:/app'], source, { finds_data_files: undefined }).replicated).toEqual([]);
    for (const path of ['.', './data', './data/app.db']) {
      const { replicated, summary } = protect(['.:/app'], source, { paths: [{ path, use: 'release' }] });
      expect([replicated, summary.warnings, summary.disposablePaths]).toEqual([[], [], [path]]);
    }
  });

  it('stays the same file once it is data, even if the source no longer has it', () => {
    const first = protect(['.:/app'], ['main.py', 'var/state*', 'var/a.py']);
    const later = protect(['.:/app'], ['main.py'], { paths: first.summary.resolvedPaths });
    expect(later.mounts).toEqual(first.mounts);
    expect(later.summary.paths.at(-1)).toMatchObject({ seedIsEmpty: true, file: { isLinked: true } });
  });

  it('can be named with `--data`, as a file or as a directory', () => {
    const paths = ['./orders.txt', './state', './new.sqlite', './media'].map((path) => ({
      path,
      use: 'data',
    }));
    const { summary } = protect(['.:/app'], ['main.py', 'orders.txt', 'state'], { paths });
    const files = summary.paths.flatMap(({ path, file }) => (file ? [path] : []));
    expect([files, summary.problems]).toEqual([['./new.sqlite', './orders.txt', './state'], []]);
  });
});

describe('a mounted file', () => {
  const key = generatedVolumeKey('./app.sqlite');
  const inVolume = `${ROOT}/.git/covey-volumes/${key}/app.sqlite`;

  it('is mounted from its volume, with the write-ahead log of SQLite', () => {
    const mounts = ['./app.sqlite:/srv/my.db', './app.sqlite-wal:/srv/my.db-wal'];
    const suffixes = ['', '-wal', '-shm'];
    expect(protect(mounts, ['app.sqlite']).mounts).toEqual([
      ...suffixes.map((suffix) => `${inVolume}${suffix}:/srv/my.db${suffix}`),
      `${key}:/.covey/${key}`,
      ...suffixes.map((suffix) => `${inVolume}${suffix}:/.covey/${key}/app.sqlite${suffix}`),
    ]);
  });

  it('needs no mount of its own if a mounted directory shows it at the same path', () => {
    const { mounts } = protect(['.:/app', './app.sqlite:/app/app.sqlite'], ['main.py', 'app.sqlite']);
    expect(mounts).toEqual([`${ROOT}:/app`, `${key}:/.covey/${key}`]);
  });

  it.each<[mount: string, file: string, isData: boolean]>([
    ['./db.json:/app/db.json', 'db.json', true],
    ['./state:/state', 'state*', true],
    ['./acme.json:/acme.json', 'acme.json', true],
    ['./geo.db:/geo.db:ro', 'geo.db', false],
    ['./nginx.conf:/etc/nginx/nginx.conf', 'nginx.conf', false],
  ])('%s with the file %s is data: %s', (mount, file, isData) => {
    expect(protect([mount], [file]).replicated).toHaveLength(isData ? 1 : 0);
  });

  it('is not assumed for a data directory that is named like a file and is left out of the upload', () => {
    const { mounts } = protect(['./store.db:/store'], [], { paths: [{ path: './store.db', use: 'data' }] });
    expect(mounts).toEqual([`${generatedVolumeKey('./store.db')}:/store`]);
  });
});

describe("a tenant's data", () => {
  const readOnlyPaths = ({ summary }: ReturnType<typeof protect>) =>
    summary.warnings.flatMap(({ reason, subject }) => (reason === 'database-read-only' ? [subject] : []));

  it('is replicated if it is a directory inside a mount of code', () => {
    const result = protect(['.:/app'], ['main.py', 'uploads/a.png', 'instance/app.db'], {}, 'acme');
    expect([result.replicated, readOnlyPaths(result)]).toEqual([['./instance', './uploads'], []]);
  });

  it.each<[mount: string, file: string]>([
    ['./app.sqlite:/app.sqlite', 'app.sqlite'],
    ['./db.json:/db.json', 'db.json'],
    ['./state.bin:/state.bin', 'state.bin*'],
    ['.:/app', 'db.sqlite3'],
    ['.:/app', 'db/production.sqlite3'],
  ])('is reported as read-only if %s mounts the file %s', (mount, file) => {
    const path = `./${file.replace('*', '')}`;
    const result = protect([mount], ['main.py', file], {}, 'acme');
    expect([result.replicated, readOnlyPaths(result)]).toEqual([[], [path]]);
    expect(readOnlyPaths(protect([`${mount}:ro`], ['main.py', file], {}, 'acme'))).toEqual([]);
    const released = { paths: [{ path, use: 'release' }] };
    expect(readOnlyPaths(protect([mount], ['main.py', file], released, 'acme'))).toEqual([]);
  });
});

it.each<[mount: string, source: string[], isData: boolean]>([
  ['./conf:/opt/adguardhome/conf', ['conf/AdGuardHome.yaml'], true],
  ['./files:/srv', ['files/report.pdf', 'files/plan.docx', 'files/saved.html'], true],
  ['./site:/srv', ['site/index.html', 'site/a.pdf', 'site/b.pdf'], false],
  ['./templates:/templates', ['templates/mail.html', 'templates/mail.txt'], false],
  ['./conf:/conf', ['conf/app.yaml'], false],
])('the directory %s with %j is data: %s', (mount, source, isData) => {
  expect(protect([mount], source).replicated).toHaveLength(isData ? 1 : 0);
});
