import { mkdir, readdir, readFile, realpath, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { excludedBackupPaths } from '../../../app/definition/backup.ts';
import { APP_PREFIX, RELEASES_PREFIX } from '../../../app/keys.ts';
import { type AppRecord, deployDirectory, parseRecord, recordSchema } from '../../../app/record.ts';
import { parseReleases } from '../../../app/releases.ts';
import { loadKeySettings } from '../../../cluster/app-state.ts';
import { appNotFoundError } from '../../../cluster/records.ts';
import type { Kv } from '../../../consul/kv.ts';
import type { ImageRegistry } from '../../../docker/images/registry.ts';
import { archiveGitDir } from '../../../docker/release-cleanup.ts';
import { formatSize } from '../../../lib/bytes.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { pathExists } from '../../../lib/files.ts';
import { warningDetailsSchema } from '../../../lib/warning-schema.ts';
import { createWarning, warningFields } from '../../../lib/warnings.ts';
import { type CaddyStorage, isInternalCertificate } from '../../../proxy/certificates/storage.ts';
import { validSiteHosts } from '../../../render/haproxy/domains.ts';
import { createSubvolume, deleteSubvolume, isSubvolume, snapshotSubvolume } from '../../../volumes/btrfs.ts';
import { createKeyedLock } from '../../../volumes/keyed-lock.ts';
import { assertSnapshotName, bySnapshotDate, FROM_BACKUP_LABEL } from '../../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import { isVariableVersion, secretNameOfVersion, type Vault } from '../../secrets/index.ts';
import {
  type AppBackup,
  type BackupClockCheck,
  backupSnapshotNames,
  savedNameOf,
  VARIABLES_TAG_PREFIX,
} from '../backup.ts';
import { renameTagsOf } from '../rename-tags.ts';
import type { Repository, Restic, ResticOptions } from '../restic/restic.ts';
import { createBackupRetention } from '../store/retention.ts';
import { type BackupStore, clusterTag, type OpenBackupStore } from '../store/store.ts';
import { assertWriter, writerTagsOf } from '../store/writer.ts';
import { listStoredBackups } from '../stored-backups.ts';
import { createBackupImages, releaseImagesSchema } from './images.ts';
import { withMemoryDirectory } from './in-memory.ts';

/**
 * Names of working directories in the volume store. An upload uses the prefix and the app's name.
 * The directory for a download has the name that backups use for their volumes.
 */
const UPLOAD_DIR_PREFIX = 'of-';
const DOWNLOAD_DIR = 'volumes';

/** The file `app.json` of a backup. */
export const appFileSchema = z.object({
  version: z.literal(1),
  app: z.string(),
  record: recordSchema,
  /** The settings that are not in the record. */
  settings: z.record(z.string(), z.unknown()).optional(),
  /** Missing in backups that older versions created. */
  images: releaseImagesSchema.optional(),
});

const certificateSchema = z.object({
  issuer: z.string(),
  host: z.string(),
  certificate: z.string(),
  key: z.string(),
  metadata: z.string(),
});

/** The result of uploading a backup. */
export const savedBackupSchema = z.object({
  app: z.string(),
  id: z.string(),
  at: z.number(),
  node: z.string(),
  bytes: z.number(),
  volumes: z.array(z.string()),
  /** Warnings for the caller. The data is backed up despite them. */
  warnings: z.array(z.string()),
  warningDetails: warningDetailsSchema,
});

export type SavedBackup = z.output<typeof savedBackupSchema>;

/** The result of downloading a backup: everything other than volumes, if it was requested. */
export const loadedBackupSchema = z.object({
  record: recordSchema.optional(),
  settings: appFileSchema.shape.settings,
  /** The names of the secrets that were missing and have been restored. */
  secrets: z.array(z.string()),
  /** The images that the release ran. They are on this node only if they were requested. */
  images: releaseImagesSchema.optional(),
  warnings: z.array(z.string()).optional(),
  warningDetails: warningDetailsSchema,
});

export type LoadedBackup = z.output<typeof loadedBackupSchema>;

interface BackupToLoad {
  app: string;
  id: string;
  /** The names that the volumes have in the backup. */
  volumes: readonly string[];
  /** For each volume whose snapshot gets another volume's name, that name. */
  targets?: Readonly<Record<string, string>>;
  whole: boolean;
  images?: boolean;
  /** The app that gets the release, the secrets and the images. If empty, it is `app`. */
  into?: string;
}

/**
 * Uploads and downloads app backups from this node's disk. The restic snapshot has this layout:
 *
 *     app.json             the app's record, and the images that it runs
 *     volumes/FULL_NAME/   each replicated volume
 *     release/APP-ID/      the release directory, with the commit
 *     secrets/NAME         the value of each secret, and the version of the release's variables
 *     certificates.json    the certificates of the app's sites, with their keys
 *
 * Images that no registry has are stored separately: see `BackupImages`.
 */
export interface BackupContents {
  /** Uploads a backup. The uploads of a node run one at a time. Errors: those of `Restic`. */
  save(
    input: {
      app: string;
      snapshots: readonly string[];
      at: number;
      /** Maps the ID of each image that the release pulled to its name in the registry. */
      pulled?: Readonly<Record<string, string>>;
    },
    options: Required<ResticOptions>,
  ): Promise<SavedBackup>;
  /**
   * Downloads the given volumes as safety snapshots, unless these already exist. With `whole`, it
   * also restores everything else that the app needs and the cluster no longer has. That includes
   * the app's images if `images` is set. Errors: `not-found`.
   */
  load(input: BackupToLoad, options: Required<ResticOptions>): Promise<LoadedBackup>;
}

export function createBackupContents(deps: {
  node: string;
  kv: Pick<Kv, 'get' | 'list'>;
  vault: Pick<Vault, 'list' | 'find' | 'open' | 'set'>;
  store: Pick<VolumeStore, 'root' | 'snapshotPath' | 'snapshots'>;
  /** The directory that contains all release directories. */
  deployRoot: string;
  certificates: Pick<CaddyStorage, 'certificates' | 'store'>;
  restic: Restic;
  backupStore: Pick<BackupStore, 'open'>;
  /** A directory on an in-memory file system, because secrets are written to it. */
  memory: string;
  engine: Parameters<typeof createBackupImages>[0]['engine'];
  registry: Pick<ImageRegistry, 'has' | 'pull'>;
  checkClock: BackupClockCheck;
}): BackupContents {
  const { node, kv, vault, store, deployRoot, certificates, restic, backupStore, memory } = deps;
  const workRoot = join(store.root, 'backups');
  const locked = createKeyedLock();
  const retention = createBackupRetention(deps);

  async function clear(name: string): Promise<void> {
    const directory = join(workRoot, name);
    for (const volume of (await pathExists(directory)) ? await readdir(directory) : [])
      if (await isSubvolume(join(directory, volume))) await deleteSubvolume(join(directory, volume));
    await rm(directory, { recursive: true, force: true });
  }

  /** Deletes the working directories that a crashed peer left behind, to free their space. */
  async function sweep(): Promise<void> {
    const names = (await pathExists(workRoot)) ? await readdir(workRoot) : [];
    for (const name of names)
      if (name === DOWNLOAD_DIR || name.startsWith(UPLOAD_DIR_PREFIX)) await clear(name);
  }
  const swept = sweep().catch(() => undefined); // `onDisk` retries the cleanup and reports a failure

  /** Runs `work` with a directory for subvolumes in the volume store, and deletes it afterwards. */
  async function onDisk<T>(name: string, work: (directory: string) => Promise<T>): Promise<T> {
    await swept;
    await clear(name);
    const directory = join(workRoot, name);
    await mkdir(directory, { recursive: true, mode: 0o700 });
    try {
      return await work(directory);
    } finally {
      await clear(name);
    }
  }

  const images = createBackupImages({
    ...deps,
    onDisk: (name, work) => onDisk(`${UPLOAD_DIR_PREFIX}${name}`, work),
  });

  /**
   * Returns the images of the current release. A restore rebuilds or pulls any that are unknown.
   */
  async function imagesOf(app: string, { deploy_id: id }: AppRecord, signal: AbortSignal) {
    const key = `${RELEASES_PREFIX}${app}`;
    const entry = await kv.get(key, { signal, consistent: true });
    const none = { node, ids: {} };
    try {
      const all = entry ? parseReleases(key, entry.value) : [];
      return all.find(({ record }) => record.deploy_id === id)?.images ?? none;
    } catch {
      return none; // the next deploy rewrites the unreadable key and reports that
    }
  }

  /** Returns a warning if the release's variables are missing. Its data is backed up anyway. */
  async function writeSecrets(directory: string, app: string, record: AppRecord, signal: AbortSignal) {
    const holder = { app, owner: record.owner };
    await mkdir(join(directory, 'secrets'));
    const version = record.settings?.variables?.version;
    const variables = version === undefined ? undefined : secretNameOfVersion(version);
    const names = [...(await vault.list(holder, signal)).keys()];
    for (const name of names.filter((each) => each === variables || !isVariableVersion(each))) {
      const stored = await vault.find({ ...holder, name }, signal);
      if (stored === undefined) continue; // removed concurrently
      const value = await vault.open({ ...holder, name }, stored, signal);
      await writeFile(join(directory, 'secrets', name), value, { mode: 0o600 });
    }
    if (variables === undefined || names.includes(variables)) return [];
    const message = `The variables of ${app} are missing in Consul, so the backup does not contain them.`;
    return [
      createWarning('secrets-unreadable', {
        message,
        fix: 'Restore them with `covey backup restore --consul`.',
      }),
    ];
  }

  const save: BackupContents['save'] = async ({ app, snapshots, at, pulled = {} }, { signal, report }) => {
    const entry = await kv.get(`${APP_PREFIX}${app}`, { signal, consistent: true });
    if (entry === undefined) throw appNotFoundError(app);
    const record = parseRecord(app, entry.value);
    const release = deployDirectory(deployRoot, app, record);
    return onDisk(`${UPLOAD_DIR_PREFIX}${app}`, async (volumes) => {
      // The copies have the same paths in every backup, and no purge deletes them during the
      // upload.
      const names = snapshots.map((snapshot) => assertSnapshotName(snapshot).volume);
      for (const [index, snapshot] of snapshots.entries())
        await snapshotSubvolume(store.snapshotPath(snapshot), join(volumes, names[index] ?? ''), {
          readonly: true,
          signal,
        });
      report('waiting for other backups on this node');
      const work = () =>
        withMemoryDirectory({ node, memory, name: app }, async (directory) => {
          const { settings, repository } = await backupStore.open(signal);
          // The parent only speeds up the scan, and the app's own renames are in its readable record.
          const {
            backups,
            renames,
            snapshots: stored,
          } = await listStoredBackups(deps, { settings, repository }, signal, {
            skipUnreadable: true,
          });
          assertWriter(settings, stored);
          const imagesRequest = {
            app,
            owner: record.owner || undefined,
            images: await imagesOf(app, record, signal),
            pulled,
          };
          const savedImages = await images.save({ settings, repository }, imagesRequest, { signal, report });
          const ownKeys = await loadKeySettings(kv, { name: app, record }, signal);
          const appFile = { version: 1, app, record, settings: ownKeys, images: savedImages.images };
          await writeFile(join(directory, 'app.json'), `${JSON.stringify(appFile, null, 2)}\n`);
          const certificateList = await certificates.certificates(validSiteHosts(app, record));
          await writeFile(join(directory, 'certificates.json'), JSON.stringify(certificateList), {
            mode: 0o600,
          });
          const secretWarnings = await writeSecrets(directory, app, record, signal);
          await symlink(volumes, join(directory, 'volumes'));
          await symlink(deployRoot, join(directory, 'release'));
          const hasRelease = await pathExists(release);
          const paths = [
            ...['app.json', 'certificates.json', 'secrets'],
            ...names.map((volume) => join('volumes', volume)),
            ...(hasRelease ? [join('release', basename(release))] : []),
          ];
          const parent = backups.findLast((backup) => backup.app === app && backup.node === node)?.id;
          const version = record.settings?.variables?.version;
          const variableTags = version === undefined ? [] : [`${VARIABLES_TAG_PREFIX}${version}`];
          const renameTags = renameTagsOf(app, renames);
          const tags = [
            app,
            clusterTag(settings),
            ...savedImages.tags,
            ...variableTags,
            ...renameTags,
            ...writerTagsOf(settings),
          ];
          const root = join(await realpath(directory), 'volumes');
          const exclude = excludedBackupPaths(record).map((path) => join(root, path));
          const { limit } = settings;
          const input = { directory, paths, exclude, host: node, tags, at, parent, limit };
          const { id, bytes, sent } = await restic.save(repository, input, { signal, report });
          report(`${formatSize(sent)} of new data`, 100);
          const consequence =
            record.settings?.source?.kind === 'upload'
              ? 'this backup can restore only the data. Upload the directory again with `covey up`'
              : 'a restore fetches them from git';
          const message = `${node} does not have the files of the release, so ${consequence}.`;
          const warnings = [
            ...(hasRelease ? [] : [createWarning('backup-lacks-release', { node, message })]),
            ...secretWarnings,
            ...savedImages.warnings,
            ...(await retention.afterBackup(app, signal)),
          ];
          return { app, id, at, node, bytes, volumes: names, ...warningFields(warnings) };
        });
      return locked('store', () => retention.retryIfFull(app, work, { signal, report }), signal);
    });
  };

  /**
   * Downloads the volumes whose snapshots are missing. Snapshots are created only from complete
   * data.
   */
  async function loadVolumes(
    repository: Repository,
    backup: AppBackup & Pick<BackupToLoad, 'targets'>,
    options: Required<ResticOptions>,
  ): Promise<void> {
    const { signal, report } = options;
    const { volumes, at, targets } = backup;
    const names = backupSnapshotNames({ volumes: volumes.map((volume) => targets?.[volume] ?? volume), at });
    const present = await store.snapshots();
    const existing = new Set(present.map(({ name }) => name));
    const missing = volumes
      .map((volume, index) => ({ volume, name: assertSnapshotName(names[index] ?? '').name }))
      .filter(({ name }) => !existing.has(name));
    if (missing.length === 0) return;
    // Restic recreates the directories above the volumes.
    await onDisk(DOWNLOAD_DIR, async (directory) => {
      // Restic compares each file with the backup, and downloads only the parts that differ.
      const earlier = present.filter(
        ({ mark, subvolume }) => mark === FROM_BACKUP_LABEL && subvolume.readonly,
      );
      const bases = missing.map(({ name }) =>
        earlier
          .filter((each) => each.volume === assertSnapshotName(name).volume)
          .toSorted(bySnapshotDate)
          .at(-1),
      );
      for (const [index, { volume }] of missing.entries()) {
        const [base, target] = [bases[index], join(directory, volume)];
        if (base) await snapshotSubvolume(store.snapshotPath(base.name), target, { readonly: false, signal });
        else await createSubvolume(target, { signal });
      }
      const include = missing.map(({ volume }) => `/volumes/${volume}`);
      report(formatSize(backup.bytes ?? 0));
      await restic.load(
        repository,
        { id: backup.id, include, into: workRoot, deletesOthers: bases.some(Boolean) },
        options,
      );
      for (const { volume, name } of missing)
        await snapshotSubvolume(join(directory, volume), store.snapshotPath(name), {
          readonly: true,
          signal,
        });
    });
  }

  /**
   * Restores everything that `app` needs other than its data. Existing items are not overwritten.
   */
  async function loadRest(
    { repository, settings }: OpenBackupStore,
    { backup, app, withImages }: { backup: AppBackup; app: string; withImages: boolean },
    options: Required<ResticOptions>,
  ): Promise<LoadedBackup> {
    const { signal } = options;
    const { id } = backup;
    return withMemoryDirectory({ node, memory, name: app }, async (directory) => {
      const include = ['/app.json', '/certificates.json', '/secrets'];
      await restic.load(repository, { id, include, into: directory }, options);
      const appFile = appFileSchema.parse(JSON.parse(await readFile(join(directory, 'app.json'), 'utf8')));
      const { record } = appFile;
      const holder = { app, owner: record.owner };
      const present = await vault.list(holder, signal);
      const secrets = (await readdir(join(directory, 'secrets'))).filter((name) => !present.has(name));
      for (const name of secrets) {
        const value = await readFile(join(directory, 'secrets', name));
        await vault.set({ ...holder, name }, value, 'covey: restore', signal);
      }
      const certificatesJson = await readFile(join(directory, 'certificates.json'), 'utf8');
      // Another cluster has another root CA, and Caddy issues an internal certificate at once.
      for (const each of z.array(certificateSchema).parse(JSON.parse(certificatesJson)))
        if (!isInternalCertificate(each)) await certificates.store(each);
      const releaseOf = (name: string) => basename(deployDirectory(deployRoot, name, record));
      const names = { saved: releaseOf(savedNameOf(backup)), release: releaseOf(app) };
      await loadRelease(repository, { id, ...names }, options);
      const saved = { record, secrets, settings: appFile.settings, images: appFile.images };
      if (!withImages || appFile.images === undefined) return saved;
      const imagesRequest = { app, owner: record.owner || undefined, images: appFile.images };
      const { warnings } = await images.load({ repository, settings }, imagesRequest, options);
      return { ...saved, ...warningFields(warnings) };
    });
  }

  /**
   * Stores the commit of the backup's directory `saved` as the archived commit of `release`, where a
   * fetch finds it.
   */
  async function loadRelease(
    repository: Repository,
    { id, saved, release }: { id: string; saved: string; release: string },
    options: Required<ResticOptions>,
  ): Promise<void> {
    // A peer deletes leftover directories with such a name when it starts.
    const into = join(deployRoot, `.${release}.cloning-00000000`);
    try {
      await restic.load(repository, { id, include: [`/release/${saved}/.git`], into }, options);
      if (!(await pathExists(join(into, 'release', saved, '.git')))) return;
      await rename(join(into, 'release', saved), join(into, release));
      await archiveGitDir(deployRoot, join(into, release, '.git'));
    } finally {
      await rm(into, { recursive: true, force: true });
    }
  }

  return {
    save: (input, options) => locked(`app ${input.app}`, () => save(input, options), options.signal),

    // Downloads and uploads use separate locks, so that a restore does not wait for a backup.
    load: (input, options) => {
      const { app, id, volumes, targets = {}, into, whole: includesApp, images: withImages = false } = input;
      const work = async () => {
        const { signal } = options;
        const { settings, repository } = await backupStore.open(signal);
        const { backups } = await listStoredBackups(deps, { settings, repository }, signal);
        const backup = backups.find((each) => each.app === app && each.id === id);
        if (backup === undefined)
          throw new CoveyError('not-found', `The backup ${id} of ${app} no longer exists.`, {
            hint: `Run \`covey backup list ${app}\` to list its backups.`,
          });
        const requested = { ...backup, volumes: backup.volumes.filter((volume) => volumes.includes(volume)) };
        await loadVolumes(repository, { ...requested, targets }, options);
        if (!includesApp) return { secrets: [] };
        return loadRest({ repository, settings }, { backup, app: into || app, withImages }, options);
      };
      return locked('load', work, options.signal);
    },
  };
}
