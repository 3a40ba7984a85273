import { randomUUID } from 'node:crypto';
import { mkdir, mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { type Hours, hoursSchema } from '../app/hours.ts';
import { BACKUP_STORE_KEY, readKey } from '../app/keys.ts';
import type { Kv } from '../consul/kv.ts';
import { parseInterval, parseRetention } from '../lib/durations.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Vault } from '../secrets/vault.ts';
import { assertUrl } from './place.ts';
import { CREDENTIALS, type Repository, type Restic } from './restic.ts';
import { resticFailureOf } from './restic-errors.ts';

/** The value of `covey/backup-store`: where backups go, but for what is secret of it. */
const settingsSchema = z.looseObject({
  url: z.string(),
  /** What this cluster calls itself there, so that no other one takes its backups for its own. */
  cluster: z.string(),
  /** Name of the secret with the password and the store's credentials. */
  secret: z.string(),
  /** Between two backups of an app, as an interval; `off`: only by hand. */
  every: z.string(),
  /** How often the newest backup of each app is to come back and answer; `off`: only by hand. */
  prove: z.string().default('off'),
  /** Which backups stay, as a pattern like that of snapshots. */
  keep: z.string(),
  /** When `keep` was last changed, in unix milliseconds. A change triggers a prune. */
  keepChanged: z.number().optional(),
  /** KiB a second that one node sends at most; 0: as fast as it goes. */
  limit: z.number(),
  /** When backups begin by the clock; without them at any time. */
  hours: hoursSchema.nullish(),
  /** When, in unix milliseconds, and by whom it was last changed. */
  changed: z.number(),
  by: z.string(),
});

export type StoreSettings = z.output<typeof settingsSchema>;

const secretSchema = z.object({ password: z.string(), credentials: z.record(z.string(), z.string()) });

/** Before anybody says otherwise: by hand, and for a year. */
const FIRST = { every: 'off', prove: 'off', keep: '1d:1w:4w:1y', limit: 0 };

/** Holds the secrets of the cluster itself: no app has a name without a dot. */
export const OWN = 'covey';

/** The beginning of the tag by which a cluster's backups are told from those of others. */
const TAG = 'cluster:';

export const clusterTag = ({ cluster }: Pick<StoreSettings, 'cluster'>): string => `${TAG}${cluster}`;

/** Tags the backups of Consul's data. Not `clusterTag`, which identifies the backups of apps. */
export const consulDataTag = ({ cluster }: Pick<StoreSettings, 'cluster'>): string => `settings:${cluster}`;

export interface StoreChange {
  /** Empty: stays as it is, and so do password and credentials. */
  url: string;
  password: string;
  credentials: Readonly<Record<string, string>>;
  /** Empty: as it is. */
  every: string;
  prove: string;
  keep: string;
  /** Undefined: as it is. */
  limit: number | undefined;
  /** Undefined: as they are; null: none any more. */
  hours?: Hours | null | undefined;
  /** Goes on with the backups of another cluster as its own. */
  adopt: boolean;
}

/** Where the cluster's backups go. */
export interface BackupStore {
  find(signal: AbortSignal): Promise<StoreSettings | undefined>;
  /** With what opens it. Errors: `refused` where none is set. */
  open(signal: AbortSignal): Promise<{ settings: StoreSettings; repository: Repository }>;
  /**
   * Tries a place, and makes a repository where there is none, before it counts. Errors: those of
   * the driver; `refused` for the repository of another cluster, `conflict` where somebody else has
   * changed it meanwhile. A store that has this cluster's backups is accepted with a warning if it
   * is full or locked, and with `adopt` if it rejects writes for any reason.
   */
  set(change: StoreChange, by: string, signal: AbortSignal): Promise<StoreSettings & { warnings: string[] }>;
}

/** @throws CoveyError `invalid` */
export const parseSettings = (value: string): StoreSettings =>
  readKey(
    BACKUP_STORE_KEY,
    value,
    settingsSchema,
    'Correct the key. Or delete it, which discards the backup settings, and run `covey backup-store URL --adopt`.',
  );

export const noBackupStore = (): CoveyError =>
  new CoveyError('refused', 'No backup store is configured.', {
    hint: 'Run `covey backup-store URL` to configure one.',
  });

/** @param place a folder for what is sent to try it */
export function createBackupStore(deps: {
  node: string;
  kv: Pick<Kv, 'get' | 'cas'>;
  vault: Pick<Vault, 'find' | 'open' | 'set' | 'remove'>;
  restic: Restic;
  place: string;
}): BackupStore {
  const { node, kv, vault, restic, place } = deps;

  async function read(signal: AbortSignal) {
    const entry = await kv.get(BACKUP_STORE_KEY, { signal, consistent: true });
    return { index: entry?.modifyIndex ?? 0, settings: entry && parseSettings(entry.value) };
  }

  async function openAs(settings: StoreSettings, signal: AbortSignal): Promise<Repository> {
    const at = { app: OWN, name: settings.secret };
    try {
      const kept = await vault.find(at, signal);
      if (kept === undefined) throw new CoveyError('not-found', 'The secret is missing.');
      const value = await vault.open(at, kept, signal);
      return { url: settings.url, ...secretSchema.parse(JSON.parse(value.toString())) };
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (code !== 'invalid' && code !== 'not-found') throw thrown;
      throw new CoveyError(code, `Cannot read the password of the backup store from Consul: ${message}`, {
        hint: `Set it again with \`covey backup-store ${settings.url}\`.`,
      });
    }
  }

  /** Writes a small snapshot, which tests write access and tags the repository with the cluster. */
  async function testWrite(repository: Repository, cluster: string, signal: AbortSignal): Promise<void> {
    await mkdir(place, { recursive: true, mode: 0o700 });
    const folder = await mkdtemp(join(place, 'try-'));
    try {
      await writeFile(join(folder, 'covey.json'), `${JSON.stringify({ cluster })}\n`);
      const what = { folder, paths: ['covey.json'], host: node, at: Date.now(), limit: 0 };
      const options = { signal, lockWaitMs: 0, isProbe: true };
      await restic.save(repository, { ...what, tags: [`${TAG}${cluster}`] }, options);
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  }

  /** Opens or creates the repository, and returns the ID that the cluster has in it. */
  async function attempt(
    repository: Repository,
    { own, adopt }: { own: string | undefined; adopt: boolean },
    signal: AbortSignal,
  ): Promise<{ cluster: string; warnings: string[] }> {
    // Restic would make one, which may be on no disk that lasts: the peer runs in a container.
    if (repository.url.startsWith('/') && !(await isFolder(repository.url)))
      throw new CoveyError('not-found', `The peer on ${node} cannot find the directory ${repository.url}.`, {
        hint: `Create it and mount it into the peer's container on every node. See docs/guides/backups.md, "Store types and credentials".`,
      });
    const isThere = await restic.exists(repository, signal);
    if (!isThere) await restic.create(repository, signal);
    const kept = isThere ? await restic.list(repository, signal) : [];
    const others = kept.filter(({ tags }) =>
      tags.some((tag) => tag.startsWith(TAG) && tag !== `${TAG}${own}`),
    );
    const last = others.at(-1);
    if (last && !adopt) {
      const when = new Date(last.at).toISOString().slice(0, 10);
      throw new CoveyError(
        'refused',
        `${repository.url} contains backups of another cluster. The newest one was created on ${when} by its node ${last.host}.`,
        {
          hint: 'Use another URL. If that cluster no longer exists, or to restore its apps in this cluster, use `--adopt` to take over its backups.',
        },
      );
    }
    const cluster = last?.tags.find((tag) => tag.startsWith(TAG))?.slice(TAG.length) ?? own ?? randomUUID();
    try {
      await testWrite(repository, cluster, signal);
      return { cluster, warnings: [] };
    } catch (thrown) {
      const kind = resticFailureOf(thrown)?.kind;
      const hasBackups = kept.some(({ tags }) => tags.includes(`${TAG}${cluster}`));
      if (!hasBackups || kind === undefined || !(adopt || kind === 'full' || kind === 'locked')) throw thrown;
      const { message } = asCoveyError(thrown);
      return { cluster, warnings: [`Backups can be restored, but a test write failed: ${message}`] };
    }
  }

  return {
    find: async (signal) => (await read(signal)).settings,

    open: async (signal) => {
      const { settings } = await read(signal);
      if (settings) return { settings, repository: await openAs(settings, signal) };
      throw noBackupStore();
    },

    set: async (change, by, signal) => {
      const { url, password, credentials, every, prove, keep, limit, hours, adopt } = change;
      for (const interval of [every, prove]) if (interval !== '') parseInterval(interval);
      if (keep !== '') parseRetention(keep);
      const { settings: old, index } = await read(signal);
      if (url === '' && old === undefined) throw noBackupStore();
      const warnings: string[] = [];
      let place = old && { url: old.url, cluster: old.cluster, secret: old.secret };
      if (url !== '') {
        assertUrl(url);
        assertCredentials(password, credentials);
        const tried = await attempt({ url, password, credentials }, { own: old?.cluster, adopt }, signal);
        warnings.push(...tried.warnings);
        // Under a name of its own: what is in use stays until the settings name this one.
        const secret = `backups-${randomUUID()}`;
        const value = Buffer.from(JSON.stringify({ password, credentials }));
        await vault.set({ app: OWN, name: secret }, value, by, signal);
        place = { url, cluster: tried.cluster, secret };
      }
      const next = settingsSchema.parse({
        ...FIRST,
        ...old,
        ...place,
        changed: Date.now(),
        by,
        ...(every !== '' && { every }),
        ...(prove !== '' && { prove }),
        ...(keep !== '' && { keep }),
        ...(keep !== '' && old && keep !== old.keep && { keepChanged: Date.now() }),
        ...(limit !== undefined && { limit }),
        ...(hours !== undefined && { hours }),
      });
      const isSet = await kv.cas(BACKUP_STORE_KEY, JSON.stringify(next, null, 2), index, signal);
      const unused = isSet === undefined ? next.secret : old?.secret;
      if (unused !== undefined && url !== '') await vault.remove({ app: OWN, name: unused }, signal);
      if (isSet !== undefined) return { ...next, warnings };
      throw new CoveyError('conflict', 'The settings of the backup store were changed concurrently.', {
        hint: 'Run `covey backup-store` to see the current settings, then try again.',
      });
    },
  };
}

const isFolder = (path: string): Promise<boolean> =>
  stat(path).then(
    (found) => found.isDirectory(),
    () => false, // whatever is in the way, no backup can go there
  );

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
  const names: readonly string[] = CREDENTIALS;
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
