import { mkdir, readdir, readFile, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { pathsLeftOut } from '../app/definition/backup.ts';
import { siteHosts } from '../app/definition/sites.ts';
import { APP_PREFIX, RELEASES_PREFIX } from '../app/keys.ts';
import { type AppRecord, deployFolder, parseRecord, recordSchema } from '../app/record.ts';
import { parseReleases } from '../app/releases.ts';
import type { Kv } from '../consul/kv.ts';
import type { Registry } from '../docker/images/registry.ts';
import { putAway } from '../git/put-away.ts';
import { CoveyError } from '../lib/errors.ts';
import { exists } from '../lib/files.ts';
import { warningDetailsSchema } from '../lib/warning-schema.ts';
import { createWarning, warningFields } from '../lib/warnings.ts';
import type { CaddyStorage } from '../proxy/certificates/storage.ts';
import type { Vault } from '../secrets/vault.ts';
import { createSubvolume, deleteSubvolume, isSubvolume, snapshotSubvolume } from '../volumes/btrfs.ts';
import { keyedLock } from '../volumes/keyed-lock.ts';
import { assertSnapshotName } from '../volumes/snapshot-name.ts';
import type { Store } from '../volumes/store.ts';
import { type AppBackup, backupsOf, type Doubt, snapshotsOf } from './backup.ts';
import { createBackupImages, releaseImagesSchema } from './images.ts';
import { inMemory } from './in-memory.ts';
import type { Repository, Restic, ResticOptions } from './restic.ts';
import { createRetention } from './retention.ts';
import { type BackupStore, clusterTag, type StoreSettings } from './store.ts';

const MEGABYTE = 1_000_000;

/** Folders in the store: of the app that is being sent, and of what comes, as backups name it. */
const GOING = 'of-';
const COMING = 'volumes';

/** The file `app.json` of a backup. */
const aboutSchema = z.object({
  version: z.literal(1),
  app: z.string(),
  record: recordSchema,
  /** Backups of older versions have none. */
  images: releaseImagesSchema.optional(),
});

const certificateSchema = z.object({
  issuer: z.string(),
  host: z.string(),
  certificate: z.string(),
  key: z.string(),
  metadata: z.string(),
});

export interface ContentsDeps {
  node: string;
  kv: Pick<Kv, 'get'>;
  vault: Pick<Vault, 'list' | 'find' | 'open' | 'set'>;
  store: Pick<Store, 'root' | 'snapshotPath' | 'snapshots'>;
  /** Root of all deployments. */
  deployRoot: string;
  certificates: Pick<CaddyStorage, 'certificates' | 'keep'>;
  restic: Restic;
  where: Pick<BackupStore, 'open'>;
  /** A folder in memory, since secrets pass through it. */
  memory: string;
  engine: Parameters<typeof createBackupImages>[0]['engine'];
  registry: Pick<Registry, 'has' | 'pull'>;
  doubt: Doubt;
}

/** What was sent. */
export const savedSchema = z.object({
  app: z.string(),
  id: z.string(),
  at: z.number(),
  node: z.string(),
  bytes: z.number(),
  volumes: z.array(z.string()),
  /** What whoever asked should know, though the data is safe. */
  warnings: z.array(z.string()),
  warningDetails: warningDetailsSchema,
});

export type Saved = z.output<typeof savedSchema>;

/** What a backup has brought besides volumes, where that was asked for. */
export const loadedSchema = z.object({
  record: recordSchema.optional(),
  /** The secrets that were missing, by name. */
  secrets: z.array(z.string()),
  /** That the release ran; here only where they were asked for. */
  images: releaseImagesSchema.optional(),
  warnings: z.array(z.string()).optional(),
  warningDetails: warningDetailsSchema,
});

export type Loaded = z.output<typeof loadedSchema>;

/**
 * What a backup of an app is made of, by this node's disk. Restic alone shows it so:
 *
 *     app.json             its record, and which images it runs
 *     volumes/FULL_NAME/   each replicated volume
 *     release/APP-ID/      the folder of its release, with the commit
 *     secrets/NAME         each secret's value
 *     certificates.json    of its sites, with their keys
 *
 * Images that no registry has are beside it: see `BackupImages`.
 */
export interface Contents {
  /** One goes after the other, whoever asks. Errors: those of the driver. */
  save(
    what: {
      app: string;
      snapshots: readonly string[];
      at: number;
      /** By id, the images of its release that a node has pulled, as a registry names them. */
      pulled?: Readonly<Record<string, string>>;
    },
    options: Required<ResticOptions>,
  ): Promise<Saved>;
  /**
   * Brings these volumes as snapshots that are put aside, unless they are here. `whole`: also what
   * else an app needs that the cluster has not any more, with `images` those that it ran. Errors:
   * `not-found`.
   */
  load(
    what: { app: string; id: string; volumes: readonly string[]; whole: boolean; images?: boolean },
    options: Required<ResticOptions>,
  ): Promise<Loaded>;
}

export function createContents(deps: ContentsDeps): Contents {
  const { node, kv, vault, store, deployRoot, certificates, restic, where, memory } = deps;
  const own = join(store.root, 'backups');
  const inTurn = keyedLock();
  const retention = createRetention(deps);

  async function clear(name: string): Promise<void> {
    const folder = join(own, name);
    for (const volume of (await exists(folder)) ? await readdir(folder) : [])
      if (await isSubvolume(join(folder, volume))) await deleteSubvolume(join(folder, volume));
    await rm(folder, { recursive: true, force: true });
  }

  /** What a peer has left that died takes room until it goes. */
  async function sweep(): Promise<void> {
    const names = (await exists(own)) ? await readdir(own) : [];
    for (const name of names) if (name === COMING || name.startsWith(GOING)) await clear(name);
  }
  const swept = sweep().catch(() => undefined); // what is in the way is told by who needs the place

  /** Folders for subvolumes on the store's disk, which go with the end of `work`. */
  async function onDisk<T>(name: string, work: (folder: string) => Promise<T>): Promise<T> {
    await swept;
    await clear(name);
    const folder = join(own, name);
    await mkdir(folder, { recursive: true, mode: 0o700 });
    try {
      return await work(folder);
    } finally {
      await clear(name);
    }
  }

  const images = createBackupImages({ ...deps, onDisk: (name, work) => onDisk(`${GOING}${name}`, work) });

  /** Of the release that runs. What is not known of it a restore makes anew. */
  async function imagesOf(app: string, { deploy_id: id }: AppRecord, signal: AbortSignal) {
    const key = `${RELEASES_PREFIX}${app}`;
    const entry = await kv.get(key, { signal, consistent: true });
    const none = { node, ids: {} };
    try {
      const all = entry ? parseReleases(key, entry.value) : [];
      return all.find(({ record }) => record.deploy_id === id)?.images ?? none;
    } catch {
      return none; // the next deploy writes it anew, and says so
    }
  }

  async function writeSecrets(folder: string, app: string, record: AppRecord, signal: AbortSignal) {
    const holder = { app, owner: record.owner };
    await mkdir(join(folder, 'secrets'));
    for (const name of (await vault.list(holder, signal)).keys()) {
      const kept = await vault.find({ ...holder, name }, signal);
      if (kept === undefined) continue; // removed meanwhile
      const value = await vault.open({ ...holder, name }, kept, signal);
      await writeFile(join(folder, 'secrets', name), value, { mode: 0o600 });
    }
  }

  async function ownBackups(
    repository: Repository,
    settings: StoreSettings,
    app: string,
    signal: AbortSignal,
  ) {
    return backupsOf(await restic.list(repository, signal, `${app},${clusterTag(settings)}`), settings);
  }

  const save: Contents['save'] = async ({ app, snapshots, at, pulled = {} }, { signal, report }) => {
    const entry = await kv.get(`${APP_PREFIX}${app}`, { signal, consistent: true });
    if (entry === undefined)
      throw new CoveyError('not-found', `There is no app ${app}.`, {
        hint: 'Run `covey apps` to list the apps.',
      });
    const record = parseRecord(app, entry.value);
    const release = deployFolder(deployRoot, app, record);
    return onDisk(`${GOING}${app}`, async (volumes) => {
      // Under names that stay, and safe from a purge however long it takes.
      const names = snapshots.map((snapshot) => assertSnapshotName(snapshot).volume);
      for (const [index, snapshot] of snapshots.entries())
        await snapshotSubvolume(store.snapshotPath(snapshot), join(volumes, names[index] ?? ''), {
          readonly: true,
          signal,
        });
      report(-1, 'waiting for other backups on this node');
      const work = () =>
        inMemory({ node, memory, name: app }, async (folder) => {
          const { settings, repository } = await where.open(signal);
          const run = {
            app,
            owner: record.owner || undefined,
            images: await imagesOf(app, record, signal),
            pulled,
          };
          const ran = await images.save({ settings, repository }, run, { signal, report });
          const about = { version: 1, app, record, images: ran.images };
          await writeFile(join(folder, 'app.json'), `${JSON.stringify(about, null, 2)}\n`);
          const given = await certificates.certificates(siteHosts(app, record));
          await writeFile(join(folder, 'certificates.json'), JSON.stringify(given), { mode: 0o600 });
          await writeSecrets(folder, app, record, signal);
          await symlink(volumes, join(folder, 'volumes'));
          await symlink(deployRoot, join(folder, 'release'));
          const hasRelease = await exists(release);
          const paths = [
            ...['app.json', 'certificates.json', 'secrets'],
            ...names.map((volume) => join('volumes', volume)),
            ...(hasRelease ? [join('release', basename(release))] : []),
          ];
          const before = await ownBackups(repository, settings, app, signal);
          const parent = before.findLast((backup) => backup.node === node)?.id;
          const tags = [app, clusterTag(settings), ...ran.tags];
          const root = join(await realpath(folder), 'volumes');
          const exclude = pathsLeftOut(record).map((path) => join(root, path));
          const { limit } = settings;
          const what = { folder, paths, exclude, host: node, tags, at, parent, limit };
          const { id, bytes, sent } = await restic.save(repository, what, { signal, report });
          report(100, `${(sent / MEGABYTE).toFixed(1)} MB of new data`);
          const message = `${node} does not have the files of the release, so a restore fetches them from git.`;
          const warnings = [
            ...(hasRelease ? [] : [createWarning('backup-lacks-release', { node, message })]),
            ...ran.warnings,
            ...(await retention.afterBackup(app, signal)),
          ];
          return { app, id, at, node, bytes, volumes: names, ...warningFields(warnings) };
        });
      return inTurn('store', () => retention.retryIfFull(app, work, { signal, report }), signal);
    });
  };

  /** Makes snapshots of the volumes that are not here yet, each when it is whole. */
  async function loadVolumes(
    repository: Repository,
    backup: AppBackup,
    options: Required<ResticOptions>,
  ): Promise<void> {
    const { signal, report } = options;
    const names = snapshotsOf(backup);
    const there = new Set((await store.snapshots()).map(({ name }) => name));
    const missing = names.filter((name) => !there.has(name)).map((name) => assertSnapshotName(name));
    if (missing.length === 0) return;
    // Restic makes the folders above them anew.
    await onDisk(COMING, async (folder) => {
      for (const { volume } of missing) await createSubvolume(join(folder, volume), { signal });
      const include = missing.map(({ volume }) => `/volumes/${volume}`);
      report(-1, `${((backup.bytes ?? 0) / MEGABYTE).toFixed(0)} MB`);
      await restic.load(repository, { id: backup.id, include, into: own }, options);
      for (const { volume, name } of missing)
        await snapshotSubvolume(join(folder, volume), store.snapshotPath(name), { readonly: true, signal });
    });
  }

  /** What the app needs besides its data. What is here already stays as it is. */
  async function loadRest(
    { repository, settings }: { repository: Repository; settings: StoreSettings },
    { app, id, withImages }: AppBackup & { withImages: boolean },
    options: Required<ResticOptions>,
  ): Promise<Loaded> {
    const { signal } = options;
    return inMemory({ node, memory, name: app }, async (folder) => {
      const include = ['/app.json', '/certificates.json', '/secrets'];
      await restic.load(repository, { id, include, into: folder }, options);
      const about = aboutSchema.parse(JSON.parse(await readFile(join(folder, 'app.json'), 'utf8')));
      const { record } = about;
      const holder = { app, owner: record.owner };
      const present = await vault.list(holder, signal);
      const secrets = (await readdir(join(folder, 'secrets'))).filter((name) => !present.has(name));
      for (const name of secrets) {
        const value = await readFile(join(folder, 'secrets', name));
        await vault.set({ ...holder, name }, value, 'covey: restore', signal);
      }
      const given = await readFile(join(folder, 'certificates.json'), 'utf8');
      for (const each of z.array(certificateSchema).parse(JSON.parse(given))) await certificates.keep(each);
      await loadRelease(
        repository,
        { id, release: basename(deployFolder(deployRoot, app, record)) },
        options,
      );
      const known = about.images && { images: about.images };
      if (!withImages || about.images === undefined) return { record, secrets, ...known };
      const ran = { app, owner: record.owner || undefined, images: about.images };
      const { warnings } = await images.load({ repository, settings }, ran, options);
      return { record, secrets, ...known, ...warningFields(warnings) };
    });
  }

  /** Puts the commit where earlier releases have theirs: a fetch takes it from there. */
  async function loadRelease(
    repository: Repository,
    { id, release }: { id: string; release: string },
    options: Required<ResticOptions>,
  ): Promise<void> {
    // By that name it is swept at the start of a peer.
    const into = join(deployRoot, `.${release}.cloning-00000000`);
    try {
      await restic.load(repository, { id, include: [`/release/${release}/.git`], into }, options);
      const git = join(into, 'release', release, '.git');
      if (await exists(git)) await putAway(deployRoot, git);
    } finally {
      await rm(into, { recursive: true, force: true });
    }
  }

  return {
    save: (what, options) => inTurn(`app ${what.app}`, () => save(what, options), options.signal),

    // Whoever restores does not wait for a backup.
    load: ({ app, id, volumes, whole, images: withImages = false }, options) => {
      const work = async () => {
        const { signal } = options;
        const { settings, repository } = await where.open(signal);
        const backup = (await ownBackups(repository, settings, app, signal)).find((each) => each.id === id);
        if (backup === undefined)
          throw new CoveyError('not-found', `The backup ${id} of ${app} no longer exists.`, {
            hint: `Run \`covey backups ${app}\` to list its backups.`,
          });
        const wanted = { ...backup, volumes: backup.volumes.filter((volume) => volumes.includes(volume)) };
        await loadVolumes(repository, wanted, options);
        if (!whole) return { secrets: [] };
        return loadRest({ repository, settings }, { ...backup, withImages }, options);
      };
      return inTurn('load', work, options.signal);
    },
  };
}
