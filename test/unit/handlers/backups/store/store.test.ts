import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { BACKUP_STORE_KEY } from '../../../../../src/app/keys.ts';
import { parseBackupState, recordBackupOutcome } from '../../../../../src/handlers/backups/backup-state.ts';
import { assertBackupStoreUrl } from '../../../../../src/handlers/backups/restic/repository.ts';
import type {
  Repository,
  Restic,
  ResticSnapshot,
} from '../../../../../src/handlers/backups/restic/restic.ts';
import {
  type BackupStoreChange,
  createBackupStore,
} from '../../../../../src/handlers/backups/store/store.ts';
import { setBackupStoreHandler } from '../../../../../src/handlers/backups/store/store-handlers.ts';
import { generateSecretKey } from '../../../../../src/handlers/secrets/vault/cipher.ts';
import { createVault } from '../../../../../src/handlers/secrets/vault/vault.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';

const { signal } = new AbortController();
const CHANGE: BackupStoreChange = {
  url: 's3:https://s3.example.com/covey',
  password: 'correct horse',
  credentials: {},
  every: '',
  prove: '',
  keep: '',
  limit: undefined,
  adopt: false,
};
let workDir: string;
beforeAll(async () => {
  workDir = await mkdtemp(join(tmpdir(), 'covey-store-'));
});
afterAll(() => rm(workDir, { recursive: true }));

/** Sets up a cluster whose repository contains `snapshots`, which other clusters may share. */
function setUp(snapshots: ResticSnapshot[] = []) {
  const kv = fakeKv();
  const key = generateSecretKey();
  const keys = { of: async () => key, make: async () => key, spread: async () => [] };
  const vault = createVault({ node: 'n1', kv, keys });
  let exists = snapshots.length > 0;
  const restic = {
    exists: async () => exists,
    create: async () => {
      exists = true;
    },
    list: async () => snapshots,
    save: async (_: Repository, { tags, at, host }: Parameters<Restic['save']>[1]) => {
      snapshots.push({ id: `${snapshots.length}`, at, host, tags: [...tags], paths: [] });
      return { id: '', bytes: 0, sent: 0 };
    },
  } as unknown as Restic;
  const store = createBackupStore({ node: 'n1', kv, vault, restic, workDir });
  return {
    kv,
    kept: snapshots,
    handle: (request: object) =>
      setBackupStoreHandler(fakeContext({ backups: store }))(
        { ...CHANGE, between: '', zone: '', ...request } as never,
        { signal, caller: { name: 'alice', role: 'operator' } },
      ),
    store,
    set: (overrides: Partial<BackupStoreChange> = {}) =>
      store.set({ ...CHANGE, ...overrides }, 'alice', signal),
  };
}

describe('backup store settings', () => {
  let one: ReturnType<typeof setUp>;
  beforeEach(() => {
    one = setUp();
  });

  it('store no plaintext secret in Consul, and still open the repository', async () => {
    await one.set({ credentials: { AWS_SECRET_ACCESS_KEY: 'very secret' }, every: '1d' });
    const all = JSON.stringify([...one.kv.entries.values()]);
    expect(all).not.toMatch(/correct horse|very secret/);
    const { settings, repository } = await one.store.open(signal);
    expect(settings).toMatchObject({ every: '1d', keep: '1d:1w:4w:1y', by: 'alice' });
    expect(repository).toMatchObject({ password: 'correct horse' });
    expect(repository.credentials).toEqual({ AWS_SECRET_ACCESS_KEY: 'very secret' });
  });

  it('keep the repository if only the schedule changes, and keep no old password', async () => {
    await one.set();
    await one.set({ password: 'battery staple' });
    await one.set({ url: '', password: '', every: '6h', prove: '7d', limit: 100 });
    const { settings, repository } = await one.store.open(signal);
    expect([settings.every, settings.prove, settings.limit]).toEqual(['6h', '7d', 100]);
    expect(repository.password).toBe('battery staple');
    expect([...one.kv.entries.keys()].filter((key) => key.startsWith('covey/secrets/'))).toHaveLength(1);
  });

  it('restrict backups to the given hours until the hours are removed', async () => {
    const hours = { from: '22:00', to: '06:00', zone: 'UTC' };
    await one.set({ hours });
    await one.set({ url: '', every: '1d' });
    const state = () => parseBackupState([...one.kv.entries.values()]);
    expect([(await one.store.find(signal))?.hours, state().hours]).toEqual([hours, hours]);
    await one.set({ url: '', hours: null });
    expect(state().hours).toBeUndefined();
  });

  it('reject a repository with the backups of another cluster, unless adopt is set', async () => {
    await one.set();
    const other = setUp(one.kept);
    await expect(other.set()).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringContaining('contains backups of another cluster. The newest one was created on '),
    });
    expect(await other.store.find(signal)).toBeUndefined();
    const adopted = await other.set({ adopt: true });
    expect(adopted.cluster).toBe((await one.store.find(signal))?.cluster);
  });

  it.each<[string, Partial<BackupStoreChange>, string]>([
    [
      'a short password',
      { password: 'short' },
      'The password of the backup store must have at least 8 characters.',
    ],
    [
      'an unsupported credential',
      { credentials: { LD_PRELOAD: 'x' } },
      '"LD_PRELOAD" is not a supported backup store credential.',
    ],
    [
      'a relative CA path',
      { credentials: { RESTIC_CACERT: 'ca.pem' } },
      '`RESTIC_CACERT` must be the absolute path',
    ],
    ['an invalid backup interval', { every: 'often' }, '"often" is not a valid interval'],
    ['an invalid verification interval', { prove: 'weekly' }, '"weekly" is not a valid interval'],
    ['a missing URL', { url: '' }, 'No backup store is configured.'],
    [
      'a directory that does not exist',
      { url: '/nowhere/backups' },
      'The peer on n1 cannot find the directory /nowhere/backups.',
    ],
  ])('reject %s and store nothing', async (_, change, message) => {
    await expect(one.set(change)).rejects.toThrow(message);
    expect(one.kv.entries.has(BACKUP_STORE_KEY)).toBe(false);
  });

  it('reject a concurrent change and keep the first one', async () => {
    const { kv, store } = one;
    const early = createBackupStore({
      node: 'n1',
      restic: {} as Restic,
      workDir,
      vault: {} as Parameters<typeof createBackupStore>[0]['vault'],
      kv: { get: kv.get, cas: async () => undefined },
    });
    await one.set();
    const late = early.set({ ...CHANGE, url: '', every: '1d' }, 'bob', signal);
    await expect(late).rejects.toThrow('The settings of the backup store were changed concurrently.');
    expect((await store.find(signal))?.every).toBe('off');
  });

  it('explain how to fix a missing password', async () => {
    await one.set();
    for (const key of one.kv.entries.keys()) if (key.startsWith('covey/secrets/')) one.kv.entries.delete(key);
    await expect(one.store.open(signal)).rejects.toMatchObject({
      message: 'Cannot read the password of the backup store from Consul: The secret is missing.',
      hint: `Set it again with \`covey backup store ${CHANGE.url}\`.`,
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
])('validates the backup store URL %s (valid: %s)', (url, isValid) => {
  if (isValid) expect(() => assertBackupStoreUrl(url)).not.toThrow();
  else expect(() => assertBackupStoreUrl(url)).toThrow('is not a valid backup store URL.');
  if (!isValid) expect(() => assertBackupStoreUrl(url)).not.toThrow('secret');
});

it('records the outcome of backups, and overwrites an unreadable key', async () => {
  const kv = fakeKv();
  kv.write('covey/backups/shop', 'broken');
  kv.write(BACKUP_STORE_KEY, 'broken');
  const state = () => parseBackupState([...kv.entries.values()]);
  expect(state()).toEqual({ every: 0, prove: 0, since: 0, last: new Map(), proofs: new Map() });
  await recordBackupOutcome(kv, 'shop', { error: 'it is full' });
  await recordBackupOutcome(kv, 'shop', { error: 'it is full' });
  expect(state().last.get('shop')?.failed).toMatchObject({ tries: 2, error: 'it is full' });
  await recordBackupOutcome(kv, 'shop', { at: 1, node: 'n1' });
  expect(state().last.get('shop')).toEqual({ good: { at: 1, node: 'n1' } });
});

describe('the URL off', () => {
  it('removes the settings, the password and the backup state, and names the command that returns to the store', async () => {
    const { kv, kept, handle } = setUp();
    await handle({});
    for (const key of ['backups/shop', 'backup-proofs/shop', 'backup-upkeep/check'])
      kv.write(`covey/${key}`, '{}');
    const { warnings } = await handle({ url: 'off' });
    expect([...kv.entries.keys()].filter((key) => key.includes('backup'))).toEqual([]);
    expect(warnings).toEqual([expect.stringContaining(`\`covey backup store ${CHANGE.url} --adopt\``)]);
    expect(await handle({ url: 'off' })).toEqual({ warnings: [] });
    await handle({ adopt: true });
    expect(kept.at(-1)?.tags).toEqual([kept[0]?.tags[0], expect.stringMatching(/^writer:000001:/)]);
  });

  it('is rejected together with another option', async () => {
    const { kv, handle } = setUp();
    await handle({});
    await expect(handle({ url: 'off', every: '1d' })).rejects.toMatchObject({ code: 'invalid' });
    expect(kv.entries.has(BACKUP_STORE_KEY)).toBe(true);
  });
});

it('warns if a working SFTP URL has a directory that looks like a port', async () => {
  const { warnings } = await setUp().handle({ url: 'sftp:backup@vault:2222/covey' });
  expect(warnings).toEqual([expect.stringContaining('sftp://backup@vault:2222//covey')]);
});
