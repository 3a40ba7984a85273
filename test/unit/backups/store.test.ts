import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { BACKUP_STORE_KEY } from '../../../src/app/keys.ts';
import { knownBackups, noteBackup } from '../../../src/backups/last.ts';
import { assertUrl } from '../../../src/backups/place.ts';
import type { Kept, Repository, Restic } from '../../../src/backups/restic.ts';
import { createBackupStore, type StoreChange } from '../../../src/backups/store.ts';
import { newKey } from '../../../src/secrets/cipher.ts';
import { createVault } from '../../../src/secrets/vault.ts';
import { plainKv } from '../../support/plain-kv.ts';

const { signal } = new AbortController();
const CHANGE: StoreChange = {
  url: 's3:https://s3.example.com/covey',
  password: 'correct horse',
  credentials: {},
  every: '',
  prove: '',
  keep: '',
  limit: undefined,
  adopt: false,
};
let place: string;
beforeAll(async () => {
  place = await mkdtemp(join(tmpdir(), 'covey-store-'));
});
afterAll(() => rm(place, { recursive: true }));

/** A cluster, and the store that it shares with others. */
function world(kept: Kept[] = []) {
  const kv = plainKv();
  const key = newKey();
  const keys = { of: async () => key, make: async () => key, spread: async () => [] };
  const vault = createVault({ node: 'n1', kv, keys });
  let isThere = kept.length > 0;
  const restic = {
    exists: async () => isThere,
    create: async () => {
      isThere = true;
    },
    list: async () => kept,
    save: async (_: Repository, { tags, at, host }: Parameters<Restic['save']>[1]) => {
      kept.push({ id: `${kept.length}`, at, host, tags: [...tags], paths: [] });
      return { id: '', bytes: 0, sent: 0 };
    },
  } as unknown as Restic;
  const store = createBackupStore({ node: 'n1', kv, vault, restic, place });
  return {
    kv,
    kept,
    store,
    set: (more: Partial<StoreChange> = {}) => store.set({ ...CHANGE, ...more }, 'alice', signal),
  };
}

describe('where backups go', () => {
  let one: ReturnType<typeof world>;
  beforeEach(() => {
    one = world();
  });

  it('is kept without what is secret of it, which opens it all the same', async () => {
    await one.set({ credentials: { AWS_SECRET_ACCESS_KEY: 'very secret' }, every: '1d' });
    const all = JSON.stringify([...one.kv.entries.values()]);
    expect(all).not.toMatch(/correct horse|very secret/);
    const { settings, repository } = await one.store.open(signal);
    expect(settings).toMatchObject({ every: '1d', keep: '1d:1w:4w:1y', by: 'alice' });
    expect(repository).toMatchObject({ password: 'correct horse' });
    expect(repository.credentials).toEqual({ AWS_SECRET_ACCESS_KEY: 'very secret' });
  });

  it('stays where only the times change, and leaves no old password', async () => {
    await one.set();
    await one.set({ password: 'battery staple' });
    await one.set({ url: '', password: '', every: '6h', prove: '7d', limit: 100 });
    const { settings, repository } = await one.store.open(signal);
    expect([settings.every, settings.prove, settings.limit]).toEqual(['6h', '7d', 100]);
    expect(repository.password).toBe('battery staple');
    expect([...one.kv.entries.keys()].filter((key) => key.startsWith('covey/secrets/'))).toHaveLength(1);
  });

  it('has hours in which backups begin, until they are lifted', async () => {
    const hours = { from: '22:00', to: '06:00', zone: 'UTC' };
    await one.set({ hours });
    await one.set({ url: '', every: '1d' });
    const known = () => knownBackups([...one.kv.entries.values()]);
    expect([(await one.store.find(signal))?.hours, known().hours]).toEqual([hours, hours]);
    await one.set({ url: '', hours: null });
    expect(known().hours).toBeUndefined();
  });

  it('is not where another cluster has its backups, unless that is meant', async () => {
    await one.set();
    const other = world(one.kept);
    await expect(other.set()).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringContaining('contains backups of another cluster. The newest one was created on '),
    });
    expect(await other.store.find(signal)).toBeUndefined();
    const adopted = await other.set({ adopt: true });
    expect(adopted.cluster).toBe((await one.store.find(signal))?.cluster);
  });

  it.each<[string, Partial<StoreChange>, string]>([
    [
      'a short password',
      { password: 'short' },
      'The password of the backup store must have at least 8 characters.',
    ],
    [
      'a credential nobody knows',
      { credentials: { LD_PRELOAD: 'x' } },
      '"LD_PRELOAD" is not a supported backup store credential.',
    ],
    [
      'a relative CA path',
      { credentials: { RESTIC_CACERT: 'ca.pem' } },
      '`RESTIC_CACERT` must be the absolute path',
    ],
    ['an interval that is none', { every: 'often' }, '"often" is not a valid interval'],
    ['a proof at no interval', { prove: 'weekly' }, '"weekly" is not a valid interval'],
    ['no place at all', { url: '' }, 'No backup store is configured.'],
    [
      'a folder that is not there',
      { url: '/nowhere/backups' },
      'The peer on n1 cannot find the directory /nowhere/backups.',
    ],
  ])('is not changed by %s', async (_, change, message) => {
    await expect(one.set(change)).rejects.toThrow(message);
    expect(one.kv.entries.has(BACKUP_STORE_KEY)).toBe(false);
  });

  it('is kept as whoever was first has set it', async () => {
    const { kv, store } = one;
    const early = createBackupStore({
      node: 'n1',
      restic: {} as Restic,
      place,
      vault: {} as Parameters<typeof createBackupStore>[0]['vault'],
      kv: { get: kv.get, cas: async () => undefined },
    });
    await one.set();
    const late = early.set({ ...CHANGE, url: '', every: '1d' }, 'bob', signal);
    await expect(late).rejects.toThrow('The settings of the backup store were changed concurrently.');
    expect((await store.find(signal))?.every).toBe('off');
  });

  it('says how to mend a password that is gone', async () => {
    await one.set();
    for (const key of one.kv.entries.keys()) if (key.startsWith('covey/secrets/')) one.kv.entries.delete(key);
    await expect(one.store.open(signal)).rejects.toMatchObject({
      message: 'Cannot read the password of the backup store from Consul: The secret is missing.',
      hint: `Set it again with \`covey backup-store ${CHANGE.url}\`.`,
    });
  });
});

it.each([
  ['/mnt/backups', true],
  ['sftp:backup@vault.example.com:/srv/covey', true],
  ['sftp://backup@vault.example.com:2222//srv/covey', true],
  ['rest:https://vault.example.com:8000/covey/', true],
  ['s3:https://s3.example.com/covey', true],
  ['s3:s3.amazonaws.com/covey', true],
  ['rest:https://anna:secret@vault.example.com/', false],
  ['sftp:-oProxyCommand=x@host:/srv', false],
  ['/mnt/../etc', false],
  ['rclone:remote:path', false],
  ['backups', false],
])('%s may be a place for backups: %s', (url, isGood) => {
  if (isGood) expect(() => assertUrl(url)).not.toThrow();
  else expect(() => assertUrl(url)).toThrow('is not a valid backup store URL.');
  if (!isGood) expect(() => assertUrl(url)).not.toThrow('secret');
});

it('how backups went is noted, also over what can’t be read', async () => {
  const kv = plainKv();
  kv.write('covey/backups/shop', 'broken');
  kv.write(BACKUP_STORE_KEY, 'broken');
  const known = () => knownBackups([...kv.entries.values()]);
  expect(known()).toEqual({ every: 0, prove: 0, since: 0, last: new Map(), proofs: new Map() });
  await noteBackup(kv, 'shop', { error: 'it is full' });
  await noteBackup(kv, 'shop', { error: 'it is full' });
  expect(known().last.get('shop')?.failed).toMatchObject({ tries: 2, error: 'it is full' });
  await noteBackup(kv, 'shop', { at: 1, node: 'n1' });
  expect(known().last.get('shop')).toEqual({ good: { at: 1, node: 'n1' } });
});
