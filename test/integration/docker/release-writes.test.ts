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
import { writeCopiedPaths } from '../../../src/docker/compose/copied-paths.ts';
import { writePinnedModel } from '../../../src/docker/compose/release-files.ts';
import { writeReleaseSettings } from '../../../src/docker/compose/release-settings.ts';
import { listSourceFiles } from '../../../src/docker/compose/settings/source-files.ts';
import {
  linkDataFiles,
  prepareMountedFiles,
  withoutDataFileMounts,
} from '../../../src/docker/data-file-links.ts';
import type { Container } from '../../../src/docker/engine.ts';
import { removeAbandonedRelease, removeOldReleaseDirs } from '../../../src/docker/release-cleanup.ts';
import { findReleaseWrites } from '../../../src/docker/release-writes.ts';
import type { Action } from '../../../src/engine/plan.ts';
import {
  createReplacedFileCopier,
  type ReplacedFileCopier,
} from '../../../src/handlers/releases/writes/replaced-file-copier.ts';
import { listSavedFiles } from '../../../src/handlers/releases/writes/saved-files.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { createLogger } from '../../../src/lib/logger.ts';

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

const writtenPaths = (...except: string[]) => findReleaseWrites(dir, except, signal);

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-writes-'));
  dir = join(root, 'shop-1');
});
afterEach(() => rm(root, { recursive: true }));

describe('the search for writes to a release', () => {
  it.each(['orders.txt', 'logs/payments.csv', 'audit.log'])('reports a write to %s', async (file) => {
    await pinRelease(['.', 'db']);
    await write(file);
    expect(await writtenPaths()).toEqual([`./${file}`]);
    expect(await writtenPaths(`./${file}`)).toEqual([]);
  });

  it('ignores empty files and new owners', async () => {
    await pinRelease(['.']);
    await write('ready', '');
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
    expect(await writtenPaths()).toEqual(['../exports/a', './state']);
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

  it("stays the app's file if the app replaces the link, even after the release is pinned again", async () => {
    await rm(join(dir, path));
    await write(path);
    await linkDataFiles(dir, (volume) => join(root, volume));
    expect(await readFile(join(dir, path), 'utf8')).toBe('written by the app');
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
    expect([await stored(), uid]).toEqual(['one', 1000]);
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

  it('is not copied while it has a journal, and is stored with that journal after a stop', async () => {
    await write('db.json-wal', 'log');
    await write('../shop_db/db.json-journal', 'outdated');
    await copier.copyAll();
    expect(await stored()).toBe('seed');
    state = 'exited';
    await runStep(snapshot);
    expect([await stored(), await stored('-wal'), await writtenPaths()]).toEqual(['one', 'log', []]);
    expect((await readdir(join(root, 'shop_db'))).sort()).toEqual(['db.json', 'db.json-wal']);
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

it('lists the files that were saved from a removed release, unless a volume has them', async () => {
  await pinRelease(['.']);
  for (const file of ['orders.txt', 'conf/state']) await write(file);
  const keep = join(root, 'shop-2');
  await mkdir(join(keep, '.git'), { recursive: true });
  await writeCopiedPaths(keep, [join(dir, 'conf')]);
  await removeOldReleaseDirs(root, 'shop', { keep, past: [] }, signal);
  const saved = join(root, '.written/shop-1');
  expect([...(await listSavedFiles(root)).values()]).toEqual([
    { app: 'shop', directories: [saved], count: 1 },
  ]);
  expect(await readdir(saved)).toEqual(['orders.txt']);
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
