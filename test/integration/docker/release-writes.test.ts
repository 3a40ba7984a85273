import {
  chown,
  lstat,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  readlink,
  rename,
  rm,
  symlink,
  utimes,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { generatedVolumeKey } from '../../../src/app/settings/data/mount-paths.ts';
import { appSettingsSchema } from '../../../src/app/settings/settings.ts';
import { readApp } from '../../../src/cluster/view.ts';
import { findEscapingPaths } from '../../../src/docker/compose/checkout.ts';
import { writePinnedModel } from '../../../src/docker/compose/release-files.ts';
import { writeReleaseSettings } from '../../../src/docker/compose/release-settings.ts';
import { listSourceFiles } from '../../../src/docker/compose/settings/source-files.ts';
import {
  linkDataFiles,
  prepareMountedFiles,
  withoutDataFileMounts,
} from '../../../src/docker/data-file-links.ts';
import type { Container } from '../../../src/docker/engine.ts';
import { removeAbandonedRelease } from '../../../src/docker/release-cleanup.ts';
import { findReleaseWrites } from '../../../src/docker/release-writes.ts';
import type { Action } from '../../../src/engine/plan.ts';
import {
  createReplacedFileCopier,
  type ReplacedFileCopier,
} from '../../../src/handlers/releases/writes/replaced-file-copier.ts';
import { createWritesWatcher } from '../../../src/handlers/releases/writes/watcher.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { createFactPublisher } from '../../../src/observed/node-facts.ts';

const { signal } = new AbortController();
const SOURCE = [
  'main.py',
  'db/schema.rb',
  'db/app.sqlite',
  'conf/app.yml',
  'public/site.css',
  'media/.gitkeep',
];
let root = '';
let dir = '';

async function write(file: string, text = 'written by the app'): Promise<void> {
  await mkdir(dirname(join(dir, file)), { recursive: true });
  await writeFile(join(dir, file), text);
}

/** Creates a pinned release that mounts these paths. */
async function pinRelease(
  mounts: readonly string[],
  settings: object = {},
  paths: object[] = [],
): Promise<void> {
  const past = new Date(Date.now() - 60_000);
  for (const file of SOURCE) {
    await write(file, file);
    await utimes(join(dir, file), past, past);
  }
  const git = (...args: string[]) =>
    runCommand('git', ['-c', 'user.name=a', '-c', 'user.email=a@b', ...args], { cwd: dir });
  for (const args of [['init'], ['add', '.'], ['commit', '-m', 'a'], ['tag', 'fetched']]) await git(...args);
  await writeReleaseSettings(dir, { app: 'shop', settings: appSettingsSchema.parse(settings) });
  await utimes(join(dir, '.git/covey-settings.json'), past, new Date(past.getTime() + 1_000));
  const volumes = mounts.map((mount) => ({
    type: 'bind',
    source: join(dir, mount.replace(':ro', '')),
    read_only: mount.endsWith(':ro'),
  }));
  const model = {
    services: { web: { volumes } },
    'x-covey-source': { images: {} },
    'x-covey-summary': { paths },
  };
  await writePinnedModel(dir, 'shop', model);
}

const writtenPaths = async (...except: string[]) => (await findReleaseWrites(dir, except, signal))?.paths;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-writes-'));
  dir = join(root, 'shop-1');
});
afterEach(() => rm(root, { recursive: true }));

describe('the search for writes to a release', () => {
  it.each<[file: string, path: string]>([
    ['orders.txt', './orders.txt'],
    ['db/app.sqlite', './db/app.sqlite'],
    ['db/app.sqlite-wal', './db/app.sqlite'],
    ['conf/app.yml', './conf'],
    ['public/photos/2024/a b.png', './public/photos'],
    ['media/a.png', './media'],
    ['dist/shop.db', './dist/shop.db'],
    ['dist/uploads/a.png', './dist/uploads'],
  ])('reports a write to %s as %s', async (file, path) => {
    await pinRelease(['.', 'db']);
    await write(file);
    expect(await writtenPaths()).toEqual([path]);
    expect(await writtenPaths(path)).toEqual([]);
  });

  it('ignores caches, empty files, new owners and unchanged content', async () => {
    await pinRelease(['.']);
    for (const file of [
      'db/__pycache__/a.pyc',
      'tmp/pids/server.pid',
      'node_modules/a/b.js',
      'app.log',
      'dist/main.js',
    ])
      await write(file);
    await write('ready', '');
    await write('conf/app.yml', 'conf/app.yml');
    await chown(join(dir, 'main.py'), 1000, 1000);
    expect(await writtenPaths()).toEqual([]);
  });

  it('searches only writable mounts, and names a mounted file itself', async () => {
    await pinRelease(['conf/app.yml', 'public:ro']);
    for (const file of ['conf/app.yml', 'public/a', 'b']) await write(file);
    expect(await writtenPaths()).toEqual(['./conf/app.yml']);
  });

  it("spells paths from the project's directory, and skips those that are assigned to the release", async () => {
    await pinRelease(['.'], { path: 'conf', paths: [{ path: '../media', use: 'release' }] });
    for (const file of ['media/a', 'exports/a', 'conf/state']) await write(file);
    expect(await writtenPaths()).toEqual(['../conf/state', '../exports']);
  });

  it('has no result for a release without a writable mount', async () => {
    await pinRelease(['.:ro']);
    expect(await writtenPaths()).toBeUndefined();
  });
});

describe('a linked data file', () => {
  const path = './db/app.sqlite';
  const file = { format: 'sqlite', isLinked: true, isMounted: true };

  beforeEach(async () => {
    const stored = {
      path,
      protection: 'replicated',
      unprotected: false,
      volume: 'shop_db',
      seed: 'db/app.sqlite',
      file,
    };
    await pinRelease(['.'], {}, [stored]);
    await linkDataFiles(dir, (volume) => join(root, volume));
  });

  it('is no write, and leaves nothing behind when the release is removed', async () => {
    expect(await readlink(join(dir, path))).toBe(`/.covey/${generatedVolumeKey(path)}/app.sqlite`);
    expect(await writtenPaths()).toEqual([]);
    expect(await removeAbandonedRelease(root, dir, signal)).toBeUndefined();
    expect(await readdir(root)).toEqual([]);
  });

  it("does not count as a preview's link to live data, unlike any other link", async () => {
    await write('../shop_db/app.sqlite');
    await symlink(root, join(dir, 'out'));
    const own = join(dir, '.git/covey-volumes', generatedVolumeKey(path), 'app.sqlite');
    const paths = [own, join(dir, 'out')];
    expect([...(await findEscapingPaths(dir, paths))]).toEqual(paths);
    expect(await withoutDataFileMounts(dir, paths)).toEqual([join(dir, 'out')]);
  });

  it('gets its missing companions before it is mounted, but no link in their place is accepted', async () => {
    const volume = join(root, 'shop_db');
    await write('../shop_db/app.sqlite');
    await prepareMountedFiles(dir, () => volume);
    expect((await readdir(volume)).sort()).toEqual(['app.sqlite', 'app.sqlite-shm', 'app.sqlite-wal']);
    await rm(join(volume, 'app.sqlite-wal'));
    await symlink(join(dir, 'main.py'), join(volume, 'app.sqlite-wal'));
    await expect(prepareMountedFiles(dir, () => volume)).rejects.toMatchObject({ code: 'refused' });
  });

  it('is reported if the app replaces the link, even after the release is pinned again', async () => {
    await rm(join(dir, path));
    await write(path);
    await linkDataFiles(dir, (volume) => join(root, volume));
    expect(await findReleaseWrites(dir, [], signal)).toEqual({ paths: [path], replaced: [path] });
  });
});

describe('a data file whose link the app has replaced', () => {
  const path = './db.json';
  const mandate = { app: 'shop', operation: '1' };
  const snapshot: Action = { kind: 'snapshot', volumes: ['shop_db'], project: 'shop' };
  const stored = (suffix = '') => readFile(join(root, `shop_db/db.json${suffix}`), 'utf8');
  const isLink = async () => (await lstat(join(dir, path))).isSymbolicLink();
  let state = '';
  let copier: ReplacedFileCopier;

  async function save(text: string): Promise<void> {
    await write('.db.json.tmp', text);
    await rename(join(dir, '.db.json.tmp'), join(dir, path));
  }
  const runStep = (action: Action, undoes = false) =>
    copier.aroundStep({ ...mandate, action, undoes }, stored);

  beforeEach(async () => {
    const file = { format: 'other', isLinked: true, isMounted: false };
    const summary = { path, protection: 'replicated', unprotected: false, volume: 'shop_db', file };
    await pinRelease(['.'], {}, [{ ...summary, seed: 'db.json' }]);
    await linkDataFiles(dir, (volume) => join(root, volume));
    await write('../shop_db/db.json', 'seed');
    const record = { repo_url: 'r', branch: 'b', master: 'n1', deploy_id: '1', volumes: ['shop_db'] };
    const apps = [readApp('shop', JSON.stringify({ ...record, settings: {} }), 1)];
    state = 'running';
    copier = createReplacedFileCopier({
      node: 'n1',
      deployRoot: root,
      view: () => ({ apps, maintenance: new Set<string>(), members: [] }),
      engine: {
        containers: async () => [{ id: 'web', service: 'web', state, dependsOn: [] } as unknown as Container],
        stopContainer: async () => {
          await save('at exit');
          state = 'exited';
        },
      },
      store: { volumePath: (volume) => join(root, volume) },
      logger: createLogger({ level: 'silent' }),
    });
    await save('one');
  });

  it('is no unprotected write, and is copied with its owner whenever it has changed', async () => {
    expect(await writtenPaths()).toEqual([]);
    await chown(join(dir, path), 1000, 1000);
    await copier.copyAll();
    const { ino, uid } = await lstat(join(root, 'shop_db/db.json'));
    await copier.copyAll();
    expect(await lstat(join(root, 'shop_db/db.json'))).toMatchObject({ ino });
    expect([await stored(), uid, copier.uncopiedFiles('shop')]).toEqual(['one', 1000, []]);
    await save('another');
    expect([await runStep({ kind: 'keep', volumes: ['shop_db'] }), await isLink()]).toEqual([
      'another',
      false,
    ]);
  });

  it('is a link again after a stop, so that restored data is not overwritten', async () => {
    state = 'exited';
    await runStep({ kind: 'stop', folder: dir, project: 'shop', images: {}, running: true });
    expect([await stored(), await isLink()]).toEqual(['one', true]);
    await write('../shop_db/db.json', 'restored');
    await copier.copyAll();
    expect(await stored()).toBe('restored');
    expect(await removeAbandonedRelease(root, dir, signal)).toBeUndefined();
  });

  it('is a link again before an undo reverts the volume, even if the app still runs', async () => {
    expect([await runStep(snapshot, true), await isLink()]).toEqual(['at exit', true]);
  });

  it('is reported while it has a journal, and is stored with that journal after a stop', async () => {
    await write('db.json-wal', 'log');
    await write('../shop_db/db.json-journal', 'outdated');
    await copier.copyAll();
    expect([await stored(), copier.uncopiedFiles('shop')]).toEqual(['seed', [path]]);
    expect(await findReleaseWrites(dir, [], signal)).toEqual({ paths: [path], replaced: [path] });
    state = 'exited';
    await runStep(snapshot);
    expect([await stored(), await stored('-wal'), await writtenPaths()]).toEqual(['one', 'log', []]);
    expect((await readdir(join(root, 'shop_db'))).sort()).toEqual(['db.json', 'db.json-wal']);
  });

  it('is reported if the copy fails', async () => {
    await rm(join(root, 'shop_db'), { recursive: true });
    await copier.copyAll();
    expect(copier.uncopiedFiles('shop')).toEqual([path]);
  });

  it('is neither read nor written through a link of the app', async () => {
    for (const name of ['db.json', 'db.json.covey.tmp']) {
      await rm(join(root, 'shop_db', name), { force: true });
      await symlink(join(dir, 'main.py'), join(root, 'shop_db', name));
    }
    await copier.copyAll();
    expect(await readFile(join(dir, 'main.py'), 'utf8')).toBe('main.py');
    await rm(join(dir, path));
    await symlink(join(dir, 'main.py'), join(dir, path));
    await copier.copyAll();
    expect(await stored()).toBe('one');
  });
});

it('the master publishes the writes to a running release, and then the files saved from it', async () => {
  await pinRelease(['.']);
  await write('orders.txt');
  await write('../.written/shop-0/__pycache__/a.pyc');
  const record = JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1', deploy_id: '1' });
  const view = { apps: [readApp('shop', record, 1)], maintenance: new Set<string>(), members: [] };
  const facts = new Map<string, unknown>();
  const { publish } = createFactPublisher((key, value) =>
    value ? facts.set(key, JSON.parse(value)) : facts.delete(key),
  );
  const logger = createLogger({ level: 'silent' });
  const scan = createWritesWatcher({
    node: 'n1',
    deployRoot: root,
    view: () => view,
    uncopiedFiles: () => ['./db.json'],
    publish,
    logger,
  });
  await scan(signal);
  expect([...facts.values()]).toEqual([
    { app: 'shop', deployId: '1', paths: ['./orders.txt', './db.json'], replaced: ['./db.json'] },
  ]);
  view.apps = [];
  await removeAbandonedRelease(root, dir, signal);
  await scan(signal);
  expect([...facts.values()]).toEqual([
    { app: 'shop', directories: [join(root, '.written/shop-1')], count: 1 },
  ]);
});

it('recognizes a database of the source by its content, and skips dependencies', async () => {
  for (const file of ['var/notes.bin', 'node_modules/a/b.db']) await write(file);
  const database = new DatabaseSync(join(dir, 'var/state'));
  database.exec('CREATE TABLE a (b)');
  database.close();
  expect(await listSourceFiles(dir, [])).toEqual([
    { path: 'var/notes.bin' },
    { path: 'var/state', format: 'sqlite' },
  ]);
});
