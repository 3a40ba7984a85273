import { randomUUID } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { type Hours, hoursSchema } from '../../../app/hours.ts';
import {
  BACKUP_PREFIX,
  BACKUP_STORE_KEY,
  BACKUP_UPKEEP_PREFIX,
  BACKUP_VERIFICATION_PREFIX,
  CLUSTER_APP_NAME,
  parseKeyValue,
} from '../../../app/keys.ts';
import type { Kv } from '../../../consul/kv.ts';
import { parseInterval, parseRetention } from '../../../lib/durations.ts';
import { asCoveyError, CoveyError, unlessInvalid } from '../../../lib/errors.ts';
import { isDirectory, withTemporaryDirectory } from '../../../lib/files.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import type { Vault } from '../../secrets/index.ts';
import { assertBackupStoreUrl } from '../restic/repository.ts';
import {
  BACKUP_STORE_CREDENTIALS,
  type Repository,
  type Restic,
  type ResticSnapshot,
} from '../restic/restic.ts';
import { resticFailureOf } from '../restic/restic-errors.ts';
import { sftpPortHint } from '../restic/sftp-hints.ts';
import { assertWriter, nextClaimIn, writerTagsOf } from './writer.ts';

/** The value of `covey/backup-store`: the settings of the backup store, without its secrets. */
const settingsSchema = z.looseObject({
  url: z.string(),
  /** This cluster's ID in the repository. It keeps other clusters from claiming these backups. */
  cluster: z.string(),
  /** The claim with which this cluster has adopted the repository. See writer.ts. */
  writer: z.string().optional(),
  /** The repository belongs to another cluster, whose ID is `cluster`. */
  readOnly: z.boolean().optional(),
  /** The name of the secret that contains the password and the store's credentials. */
  secret: z.string(),
  /** The interval between two backups of an app, or `off` for manual backups only. */
  every: z.string(),
  /** The interval at which each app's newest backup is verified, or `off` for manual runs only. */
  prove: z.string().default('off'),
  /** The retention pattern, in the same format as for snapshots. */
  keep: z.string(),
  /** When `keep` was last changed, in unix milliseconds. A change triggers a prune. */
  keepChanged: z.number().optional(),
  /** The maximum upload rate of a node in KiB per second, or 0 for no limit. */
  limit: z.number(),
  /** The hours in which scheduled backups may start. If unset, they start at any time. */
  hours: hoursSchema.nullish(),
  /** When the settings were last changed, in unix milliseconds, and by whom. */
  changed: z.number(),
  by: z.string(),
});

export type BackupStoreSettings = z.output<typeof settingsSchema>;

const secretSchema = z.object({ password: z.string(), credentials: z.record(z.string(), z.string()) });

/** By default, backups are manual and are retained for a year. */
const DEFAULT_SETTINGS = { every: 'off', prove: 'off', keep: '1d:1w:4w:1y', limit: 0 };

/** Starts the tag that distinguishes a cluster's backups from those of other clusters. */
const CLUSTER_TAG_PREFIX = 'cluster:';

export const clusterTag = ({ cluster }: Pick<BackupStoreSettings, 'cluster'>): string =>
  `${CLUSTER_TAG_PREFIX}${cluster}`;

/** Tags the backups of Consul's data. Not `clusterTag`, which identifies the backups of apps. */
export const consulDataTag = ({ cluster }: Pick<BackupStoreSettings, 'cluster'>): string =>
  `settings:${cluster}`;

export interface BackupStoreChange {
  /** If empty, the URL, the password and the credentials are unchanged. */
  url: string;
  password: string;
  credentials: Readonly<Record<string, string>>;
  /** If `every`, `prove` or `keep` is empty, that setting is unchanged. */
  every: string;
  prove: string;
  keep: string;
  /** If undefined, the limit is unchanged. */
  limit: number | undefined;
  /** If undefined, the hours are unchanged. Null removes them. */
  hours?: Hours | null | undefined;
  /** Takes over the backups of another cluster as this cluster's own. */
  adopt: boolean;
  /** Only reads the backups of another cluster. */
  readOnly?: boolean;
}

/** A cluster's place in a repository. */
type Membership = Pick<BackupStoreSettings, 'cluster' | 'writer' | 'readOnly'>;

/** The settings of the backup store, and its repository with the secrets. */
export interface OpenBackupStore {
  settings: BackupStoreSettings;
  repository: Repository;
}

/** Reads and changes the configuration of the cluster's backup store. */
export interface BackupStore {
  find(signal: AbortSignal): Promise<BackupStoreSettings | undefined>;
  /** Errors: `refused` if no store is set. */
  open(signal: AbortSignal): Promise<OpenBackupStore>;
  /**
   * Changes the settings. A new URL takes effect only after a test write, and its repository is
   * created if necessary. A store that has this cluster's backups is accepted with a warning if it
   * is full or locked, and with `adopt` if it rejects writes for any reason.
   * Errors: those of `Restic`; `refused` for the repository of another cluster, `conflict` if the
   * settings were changed concurrently.
   */
  set(
    change: BackupStoreChange,
    by: string,
    signal: AbortSignal,
  ): Promise<BackupStoreSettings & { warnings: string[] }>;
  /**
   * Removes the settings, the secrets and the state of all backups from Consul, without contacting
   * the store. Returns its URL, or undefined if that is unknown. Errors: `conflict`.
   */
  remove(signal: AbortSignal): Promise<string | undefined>;
}

/** @throws CoveyError `invalid` */
export const parseBackupStoreSettings = (value: string): BackupStoreSettings =>
  parseKeyValue(
    BACKUP_STORE_KEY,
    value,
    settingsSchema,
    'Correct the key. Or discard the backup settings with `covey backup store --remove`, and run `covey backup store URL --adopt`.',
  );

export const noBackupStore = (): CoveyError =>
  new CoveyError('refused', 'No backup store is configured.', {
    hint: 'Run `covey backup store URL` to configure one.',
  });

/** @param workDir the directory for the file that the test write uploads */
export function createBackupStore(deps: {
  node: string;
  kv: Pick<Kv, 'get' | 'cas' | 'list' | 'remove'>;
  vault: Pick<Vault, 'find' | 'open' | 'set' | 'remove'>;
  restic: Restic;
  workDir: string;
}): BackupStore {
  const { node, kv, vault, restic, workDir } = deps;

  async function read(signal: AbortSignal) {
    const entry = await kv.get(BACKUP_STORE_KEY, { signal, consistent: true });
    return { index: entry?.modifyIndex ?? 0, settings: entry && parseBackupStoreSettings(entry.value) };
  }

  async function repositoryFor(settings: BackupStoreSettings, signal: AbortSignal): Promise<Repository> {
    const secretId = { app: CLUSTER_APP_NAME, name: settings.secret };
    try {
      const stored = await vault.find(secretId, signal);
      if (stored === undefined) throw new CoveyError('not-found', 'The secret is missing.');
      const value = await vault.open(secretId, stored, signal);
      return { url: settings.url, ...secretSchema.parse(JSON.parse(value.toString())) };
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (code !== 'invalid' && code !== 'not-found') throw thrown;
      throw new CoveyError(code, `Cannot read the password of the backup store from Consul: ${message}`, {
        hint: `Set it again with \`covey backup store ${shellQuote(settings.url)}\`.`,
      });
    }
  }

  /** Writes a small snapshot, which tests write access and tags the repository with the cluster. */
  async function testWrite(
    repository: Repository,
    { cluster, writer }: Membership,
    signal: AbortSignal,
  ): Promise<void> {
    await mkdir(workDir, { recursive: true, mode: 0o700 });
    return await withTemporaryDirectory(join(workDir, 'try-'), async (directory) => {
      await writeFile(join(directory, 'covey.json'), `${JSON.stringify({ cluster })}\n`);
      const source = { directory, paths: ['covey.json'], host: node, at: Date.now(), limit: 0 };
      const options = { signal, lockWaitMs: 0, isProbe: true };
      await restic.save(
        repository,
        { ...source, tags: [clusterTag({ cluster }), ...writerTagsOf({ writer })] },
        options,
      );
    });
  }

  /** Opens or creates the repository, and returns the cluster's place in it. */
  async function prepareRepository(
    repository: Repository,
    { old, adopt, readOnly }: { old: Membership | undefined } & Pick<BackupStoreChange, 'adopt' | 'readOnly'>,
    signal: AbortSignal,
  ): Promise<{ membership: Membership; warnings: string[] }> {
    const own = old?.readOnly ? undefined : old;
    const ownId = own?.cluster;
    // Restic would create the directory, possibly inside the peer's container, where it would not
    // last.
    if (repository.url.startsWith('/') && !(await isDirectory(repository.url)))
      throw new CoveyError('not-found', `The peer on ${node} cannot find the directory ${repository.url}.`, {
        hint: `Create it and mount it into the peer's container on every node. See docs/guides/backups.md, "Store types and credentials".`,
      });
    const exists = await restic.exists(repository, signal);
    if (!exists && !readOnly) await restic.create(repository, signal);
    const snapshots = exists ? await restic.list(repository, signal) : [];
    if (readOnly) return { membership: readerIn(repository.url, snapshots), warnings: [] };
    const last = snapshots.findLast((each) => ![undefined, ownId].includes(clusterIdOf(each)));
    if (last && !adopt) {
      const when = new Date(last.at).toISOString().slice(0, 10);
      throw new CoveyError(
        'refused',
        `${repository.url} contains backups of another cluster. The newest one was created on ${when} by its node ${last.host}.`,
        {
          hint: 'Use another URL. To restore its apps in this cluster, use `--read-only`. If that cluster no longer exists, use `--adopt` to take over its backups.',
        },
      );
    }
    const cluster = (last && clusterIdOf(last)) ?? ownId ?? randomUUID();
    const membership = { cluster, writer: adopt ? nextClaimIn(snapshots) : own?.writer };
    assertWriter({ url: repository.url, ...membership }, snapshots);
    try {
      await testWrite(repository, membership, signal);
      return { membership, warnings: [] };
    } catch (thrown) {
      const kind = resticFailureOf(thrown)?.kind;
      const hasBackups = snapshots.some(({ tags }) => tags.includes(clusterTag({ cluster })));
      if (!hasBackups || kind === undefined || !(adopt || kind === 'full' || kind === 'locked')) throw thrown;
      const { message } = asCoveyError(thrown);
      return { membership, warnings: [`Backups can be restored, but a test write failed: ${message}`] };
    }
  }

  return {
    find: async (signal) => (await read(signal)).settings,

    open: async (signal) => {
      const { settings } = await read(signal);
      if (settings) return { settings, repository: await repositoryFor(settings, signal) };
      throw noBackupStore();
    },

    set: async (change, by, signal) => {
      const {
        url,
        password,
        credentials,
        every,
        prove: verifyInterval,
        keep,
        limit,
        hours,
        adopt,
        readOnly,
      } = change;
      if (readOnly && (adopt || url === ''))
        throw new CoveyError('invalid', '`--read-only` needs a URL, and cannot be used with `--adopt`.');
      for (const interval of [every, verifyInterval]) if (interval !== '') parseInterval(interval);
      if (keep !== '') parseRetention(keep);
      const { settings: old, index } = await read(signal);
      if (url === '' && old === undefined) throw noBackupStore();
      const warnings: string[] = [];
      let location = {};
      const prepare = async (repository: Repository) => {
        const prepared = await prepareRepository(
          repository,
          { old, adopt, ...(readOnly && { readOnly }) },
          signal,
        );
        warnings.push(...prepared.warnings);
        return { writer: undefined, readOnly: undefined, ...prepared.membership };
      };
      if (url !== '') {
        assertBackupStoreUrl(url);
        assertCredentials(password, credentials);
        const membership = await prepare({ url, password, credentials });
        const portHint = url === old?.url ? undefined : sftpPortHint(url);
        if (portHint) warnings.push(portHint);
        // The secret gets a new name, so the current one stays valid until the settings refer to
        // this one.
        const secret = `backups-${randomUUID()}`;
        const value = Buffer.from(JSON.stringify({ password, credentials }));
        await vault.set({ app: CLUSTER_APP_NAME, name: secret }, value, by, signal);
        location = { url, secret, ...membership };
      } else if (old && adopt) location = await prepare(await repositoryFor(old, signal));
      const next = settingsSchema.parse({
        ...DEFAULT_SETTINGS,
        ...old,
        ...location,
        changed: Date.now(),
        by,
        ...(every !== '' && { every }),
        ...(verifyInterval !== '' && { prove: verifyInterval }),
        ...(keep !== '' && { keep }),
        ...(keep !== '' && old && keep !== old.keep && { keepChanged: Date.now() }),
        ...(limit !== undefined && { limit }),
        ...(hours !== undefined && { hours }),
      });
      const isSet = await kv.cas(BACKUP_STORE_KEY, JSON.stringify(next, null, 2), index, signal);
      const unused = isSet === undefined ? next.secret : old?.secret;
      if (unused !== undefined && url !== '')
        await vault.remove({ app: CLUSTER_APP_NAME, name: unused }, signal);
      if (isSet !== undefined) return { ...next, warnings };
      throw changedConcurrently();
    },

    remove: async (signal) => {
      const options = { signal, consistent: true };
      const entry = await kv.get(BACKUP_STORE_KEY, options);
      // Unreadable settings are removed too.
      const old = entry && unlessInvalid(() => parseBackupStoreSettings(entry.value));
      if (entry && !(await kv.remove(BACKUP_STORE_KEY, entry.modifyIndex, signal)))
        throw changedConcurrently();
      if (old) await vault.remove({ app: CLUSTER_APP_NAME, name: old.secret }, signal);
      // Otherwise status would report backups that the cluster cannot read, even with a new store.
      for (const prefix of [BACKUP_PREFIX, BACKUP_VERIFICATION_PREFIX, BACKUP_UPKEEP_PREFIX])
        for (const { key } of await kv.list(prefix, options)) await kv.remove(key, undefined, signal);
      return old?.url;
    },
  };
}

const clusterIdOf = ({ tags }: ResticSnapshot): string | undefined =>
  tags.find((tag) => tag.startsWith(CLUSTER_TAG_PREFIX))?.slice(CLUSTER_TAG_PREFIX.length);

/** @throws CoveyError `not-found` if no cluster has used the repository */
function readerIn(url: string, snapshots: readonly ResticSnapshot[]): Membership {
  const cluster = snapshots.map(clusterIdOf).findLast(Boolean);
  if (cluster !== undefined) return { cluster, readOnly: true };
  throw new CoveyError('not-found', `${url} contains no backups of covey.`, {
    hint: 'Check the URL. `covey backup store` prints it on the cluster that has created the backups.',
  });
}

const changedConcurrently = (): CoveyError =>
  new CoveyError('conflict', 'The settings of the backup store were changed concurrently.', {
    hint: 'Run `covey backup store` to see the current settings, then try again.',
  });

/** @throws CoveyError `invalid` */
function assertCredentials(password: string, credentials: Readonly<Record<string, string>>): void {
  if (password.length < 8)
    throw new CoveyError('invalid', 'The password of the backup store must have at least 8 characters.', {
      hint: 'Generate one with `openssl rand -hex 32`. Store it outside the cluster, because no backup can be read without it.',
    });
  const { RESTIC_CACERT: ca } = credentials;
  if (ca !== undefined && !/^\/[^,]+$/.test(ca))
    throw new CoveyError('invalid', '`RESTIC_CACERT` must be the absolute path of one file.', {
      hint: 'Copy the PEM file to /etc/covey on every node, and use that path.',
    });
  const names: readonly string[] = BACKUP_STORE_CREDENTIALS;
  const unknown = Object.keys(credentials).find((name) => !names.includes(name));
  if (unknown === undefined) return;
  throw new CoveyError(
    'invalid',
    `${JSON.stringify(unknown.slice(0, 100))} is not a supported backup store credential.`,
    {
      hint: `Use only these variables: RESTIC_PASSWORD, ${names.join(', ')}.`,
    },
  );
}
