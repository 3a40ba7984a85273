import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { parseBackupState } from '../../../../src/handlers/backups/backup-state.ts';
import {
  backupClusterHandler,
  restoreClusterHandler,
} from '../../../../src/handlers/backups/cluster-backup.ts';
import { createClusterBackups } from '../../../../src/handlers/backups/contents/cluster-data.ts';
import { createRestic } from '../../../../src/handlers/backups/restic/restic.ts';
import { createBackupStore } from '../../../../src/handlers/backups/store/store.ts';
import { openSettingsCache } from '../../../../src/handlers/config/node/cache.ts';
import { createSettingPartsLister } from '../../../../src/handlers/config/restore.ts';
import { createSettingsStore } from '../../../../src/handlers/config/store.ts';
import { generateSecretKey } from '../../../../src/handlers/secrets/vault/cipher.ts';
import { createVault } from '../../../../src/handlers/secrets/vault/vault.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { installRestic } from '../../../support/restic.ts';
import { MEMORY } from './backup-cluster.ts';

const { signal } = new AbortController();
const call = { signal, caller: { name: 'root', role: 'admin' } } as const;
const PASSWORD = 'correct horse battery';
const KEY = { app: 'shop_master.ddb14', name: 'key' };
const anna = JSON.stringify({ role: 'operator', by: 'root' });
const token = (more: object = {}) => JSON.stringify({ user: 'anna', hash: 'h', note: 'ci', ...more });

let workDir: string;
let count = 0;
beforeAll(async () => {
  await installRestic();
  workDir = await mkdtemp(join(tmpdir(), 'covey-cluster-'));
});
afterAll(async () => {
  for (const each of [workDir, MEMORY]) await rm(each, { recursive: true, force: true });
});

/** Creates a cluster with its own Consul and secrets key, and the real restic. */
async function cluster(url: string, more: object = {}) {
  const kv = fakeKv();
  const key = generateSecretKey();
  const of = async (fingerprint: string) => {
    if (fingerprint === key.fingerprint) return key;
    throw new CoveyError('unavailable', 'no node has that key');
  };
  const vault = createVault({ node: 'n1', kv, keys: { of, make: async () => key, spread: async () => [] } });
  const restic = createRestic({ workDir: join(workDir, 'own'), ssh: async () => 'ssh' });
  const where = createBackupStore({ node: 'n1', kv, vault, restic, workDir });
  const clock = { checkClock: null as string | null };
  const checkClock = () => clock.checkClock;
  const own = createClusterBackups({
    node: 'n1',
    kv,
    vault,
    restic,
    backupStore: where,
    memory: MEMORY,
    checkClock,
  });
  const backups = { ...where, own };
  const change = {
    password: PASSWORD,
    credentials: {},
    every: '',
    prove: '',
    keep: '',
    limit: undefined,
    adopt: false,
  };
  await where.set({ url, ...change, ...more }, 'root', signal);
  const deps = fakeContext({ kv, vault, backups, logger: createLogger({ level: 'silent' }) });
  const cache = await openSettingsCache(workDir, deps.logger);
  const settings = createSettingsStore({ kv, vault, cache, insecure: false, logger: deps.logger });
  const defaults = { at: '', id: '', overwrite: false, planOnly: false };
  return {
    kv,
    vault,
    own,
    settings,
    clock,
    backup: () => backupClusterHandler(deps)({}, call),
    restore: async (overrides: Partial<typeof defaults> = {}) =>
      restoreClusterHandler(deps, createSettingPartsLister(settings))({ ...defaults, ...overrides }, call),
    value: async (at: typeof KEY) => {
      const stored = await vault.find(at, signal);
      return stored && (await vault.open(at, stored, signal)).toString();
    },
  };
}

it("restores the data of a renamed app under its current name, and a missing app's former names", async () => {
  const url = join(workDir, `repository${++count}`);
  await mkdir(url);
  const { kv, vault, backup, restore, value } = await cluster(url);
  kv.write(`app/${KEY.app}`, '{}');
  kv.write('app/blog', JSON.stringify({ former_names: [{ name: 'diary', until: 5 }] }));
  await vault.set(KEY, Buffer.from('secret'), 'root', signal);
  await backup();
  await vault.remove(KEY, signal);
  for (const app of [KEY.app, 'blog']) kv.entries.delete(`app/${app}`);
  kv.write('app/store', JSON.stringify({ former_names: [{ name: KEY.app, until: Date.now() + 1_000 }] }));

  const { parts = [] } = await restore();
  expect(parts.map(({ kind, name }) => `${kind} ${name}`)).toEqual([
    'rename blog@5',
    'secret store key',
    'app blog',
  ]);
  expect([await value(KEY), await value({ ...KEY, app: 'store' })]).toEqual([undefined, 'secret']);
});

describe("a backup of Consul's data", () => {
  let url: string;
  let old: Awaited<ReturnType<typeof cluster>>;

  beforeEach(async () => {
    url = join(workDir, `repository${++count}`);
    await mkdir(url);
    old = await cluster(url, { every: '1d', keep: '1d:1w' });
    const { kv, vault } = old;
    kv.write('covey/users/anna', anna);
    kv.write('covey/logins/anna', '{}');
    kv.write('covey/tokens/t1', token());
    kv.write('covey/tokens/t2', token({ until: '2020-01-01T00:00:00Z' }));
    kv.write('covey/tokens/login', token({ session: { role: 'admin' } }));
    kv.write('maintenance/shop_master.ddb14', 'x');
    kv.write('maintenance/.changed', '{}');
    const tests = { created_at: 1, schedule: { every: 3_600_000, since: 2 }, compared_at: 3 };
    kv.write('covey/failover-tests/shop_master.ddb14', JSON.stringify(tests));
    kv.write('app/shop_master.ddb14', '{"repo_url": "r"}');
    const webhook = { key: 'f'.repeat(64), id: 'i' };
    kv.write('covey/follow/shop_master.ddb14', JSON.stringify({ by: 'anna', role: 'operator', webhook }));
    await vault.set(KEY, Buffer.from('secret value'), 'anna', signal);
  });

  it('is restored into a new cluster as planned, except for the apps', async () => {
    expect((await old.backup()).warnings).toEqual([]);
    const fresh = await cluster(url, { adopt: true });
    const plan = await fresh.restore({ planOnly: true });
    const rows = (plan.parts ?? []).map(({ kind, name, about }) => [kind, name, about]);
    expect(rows).toEqual([
      ['login', 'anna', ''],
      ['user', 'anna', 'operator'],
      ['token', 't1', 'anna, ci'],
      ['follow', 'shop_master.ddb14', ''],
      ['maintenance', 'shop_master.ddb14', ''],
      ['failover-test', 'shop_master.ddb14', 'every 1 h'],
      ['secret', 'shop_master.ddb14 key', ''],
      ['backups', 'schedule', 'every 1d, keep 1d:1w'],
      ['app', 'shop_master.ddb14', 'restore it with `covey backup restore --all`'],
    ]);
    expect(fresh.kv.entries.has('covey/users/anna')).toBe(false);
    await fresh.restore({ id: plan.id ?? '' });
    const { entries } = fresh.kv;
    expect(entries.get('covey/users/anna')?.value).toBe(anna);
    expect(entries.get('covey/failover-tests/shop_master.ddb14')?.value).not.toContain('compared_at');
    expect([await fresh.value(KEY), entries.has('app/shop_master.ddb14')]).toEqual(['secret value', false]);
    // The webhook's secret is derived from a key that the new cluster does not have.
    expect(JSON.parse(entries.get('covey/follow/shop_master.ddb14')?.value ?? '')).not.toHaveProperty(
      'webhook',
    );
    expect(parseBackupState([...entries.values()]).every).toBe(86_400_000);
    expect(await readdir(`${MEMORY}/covey-backups`)).not.toContain('covey');
  });

  it('restores cluster settings with their secrets, and never mixes two identity providers', async () => {
    const login = { 'login.client': 'covey', 'login.sites': 'https://covey.test' };
    const saved = {
      ...login,
      'login.issuer': 'https://a.test',
      'login.secret': 's',
      'registry.r.test': 'u:p',
    };
    const own = { ...login, 'login.issuer': 'https://b.test', 'login.roles': '{"*": "admin"}' };
    await old.settings.change({ set: saved, unset: [] }, 'root', signal);
    await old.backup();
    const { settings, restore } = await cluster(url, { adopt: true });
    await settings.change({ set: own, unset: [] }, 'root', signal);
    const values = async () => {
      const all = Object.entries((await settings.list(signal)).settings);
      return Object.fromEntries(
        await Promise.all(all.map(async ([key, each]) => [key, await settings.reveal(key, each, signal)])),
      );
    };
    expect((await restore()).warnings).toEqual([]);
    expect(await values()).toEqual({ ...own, 'registry.r.test': 'u:p' });
    expect(
      (await restore({ overwrite: true })).parts?.filter(
        ({ kind }) => kind === 'setting' || kind === 'secret',
      ),
    ).toMatchObject([{ name: 'login', differs: true }]);
    expect(await values()).toEqual(saved);
  });

  it('restores the base domain', async () => {
    old.kv.write('covey/base-domain', 'apps.example.com');
    await old.backup();
    const fresh = await cluster(url, { adopt: true });
    const { parts } = await fresh.restore();
    expect(parts).toContainEqual({
      kind: 'setting',
      name: 'base-domain',
      differs: false,
      about: 'apps.example.com',
    });
    expect(fresh.kv.entries.get('covey/base-domain')?.value).toBe('apps.example.com');
  });

  it("does not expire old backups while other nodes disagree with this node's clock", async () => {
    await old.backup();
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 366 * 86_400_000 });
    onTestFinished(() => void vi.useRealTimers());
    old.clock.checkClock = 'its clock is 366 d ahead of n2';
    expect((await old.backup()).warnings).toEqual([
      'Expired backups were not removed: This node cannot determine the age of the backups: its clock is 366 d ahead of n2.',
    ]);
    expect(await old.own.list(signal)).toHaveLength(2);
    old.clock.checkClock = null;
    vi.setSystemTime(Date.now() + 1_000);
    await old.backup();
    expect((await old.own.list(signal)).map(({ at }) => at > Date.now() - 86_400_000)).toEqual([true, true]);
  });

  it('is restored with a warning for each key that Consul rejects', async () => {
    old.kv.write('covey/follow/broken', '{');
    await old.backup();
    const fresh = await cluster(url, { adopt: true });
    const { cas } = fresh.kv;
    fresh.kv.cas = async (key, ...more) => {
      if (key.startsWith('maintenance/')) throw new CoveyError('denied', 'not for this token');
      return cas(key, ...more);
    };
    const { warnings } = await fresh.restore();
    expect(warnings).toEqual(['Cannot restore maintenance shop_master.ddb14: not for this token']);
    expect([fresh.kv.entries.get('covey/follow/broken')?.value, await fresh.value(KEY)]).toEqual([
      '{',
      'secret value',
    ]);
  });

  it('overwrites existing values only on request', async () => {
    await old.backup();
    const now = JSON.stringify({ role: 'viewer' });
    old.kv.write('covey/users/anna', now);
    await old.vault.set(KEY, Buffer.from('newer'), 'anna', signal);
    const { parts } = await old.restore();
    expect(parts).toEqual([
      expect.objectContaining({ kind: 'user', differs: true }),
      expect.objectContaining({ kind: 'secret', differs: true }),
    ]);
    expect([old.kv.entries.get('covey/users/anna')?.value, await old.value(KEY)]).toEqual([now, 'newer']);
    await old.restore({ overwrite: true });
    expect([old.kv.entries.get('covey/users/anna')?.value, await old.value(KEY)]).toEqual([
      anna,
      'secret value',
    ]);
    expect((await old.restore()).parts).toEqual([]);
  });

  it('has a tag that no app can have, and its digest is recorded', async () => {
    await old.backup();
    const recorded = parseBackupState([...old.kv.entries.values()]).last.get('covey')?.good;
    expect(recorded).toMatchObject({ node: 'n1', digest: await old.own.digest(signal) });
    old.kv.write('covey/users/bob', anna);
    expect(await old.own.digest(signal)).not.toBe(recorded?.digest);
    const env = { RESTIC_REPOSITORY: url, RESTIC_PASSWORD: PASSWORD };
    const { stdout } = await runCommand('restic', ['snapshots', '--json', '--no-cache', '--no-lock'], {
      env,
    });
    const tags = (JSON.parse(stdout) as { tags: string[] }[]).map((each) => each.tags.join());
    // restic stores times to the second, so backups within one second may be listed in any order.
    expect(tags.toSorted()).toEqual([
      expect.stringMatching(/^cluster:/),
      expect.stringMatching(/^settings:/),
    ]);
  });

  it('reports a missing backup, and gives the time of the oldest one', async () => {
    const none = "There is no such backup of Consul's data.";
    await expect(old.restore()).rejects.toMatchObject({ code: 'not-found', message: none });
    await old.backup();
    await expect(old.restore({ at: '2020-01-01' })).rejects.toMatchObject({
      message: none,
      hint: expect.stringContaining('The oldest backup is from 20'),
    });
  });

  it('omits an unreadable secret with a warning', async () => {
    const key = `covey/secrets/${KEY.app}/-/${KEY.name}`;
    old.kv.write(key, 'broken');
    expect((await old.backup()).warnings).toEqual([
      expect.stringContaining(
        `The secret key of ${KEY.app} is not in the backup: The Consul key ${key} has an invalid value.`,
      ),
    ]);
  });
});
