import { expect, it } from 'vitest';
import { limitsSchema } from '../../../../src/access/people.ts';
import { formatRecord, recordSchema } from '../../../../src/app/record.ts';
import type { Release } from '../../../../src/app/release.ts';
import { withChangedSecrets } from '../../../../src/handlers/secrets/changed-secrets.ts';
import {
  removeSecretHandler,
  secretsHandler,
  setSecretHandler,
} from '../../../../src/handlers/secrets/secret-handlers.ts';
import { generateSecretKey } from '../../../../src/handlers/secrets/vault/cipher.ts';
import { createVault } from '../../../../src/handlers/secrets/vault/vault.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';
import { fakeKv } from '../../../support/fake-kv.ts';

const call: CallContext = {
  signal: new AbortController().signal,
  caller: { name: 'alice', role: 'operator' },
};
const [repo, branch, app] = ['https://git.example.com/shop', 'master', 'shop_master.a4309'];
const byName = { app, repo: '', branch: '' };
const secretValue = { value: Buffer.from('correct horse'), place: '' };

/** Simulates a cluster in which the running release uses the secrets `db-password` and `key`. */
function cluster({ deployed = true } = {}) {
  const kv = fakeKv();
  const key = generateSecretKey();
  const keys = { of: async () => key, make: async () => key, spread: async () => [] };
  const vault = createVault({ node: 'node1', kv, keys });
  const log: string[] = [];
  const logger = createLogger({ level: 'trace' }, { write: (line: string) => void log.push(line) });
  const usedSecrets = [
    { name: 'db-password', services: ['web', 'db'] },
    { name: 'key', services: ['web'] },
  ];
  const record = recordSchema.parse({ repo_url: repo, branch, master: 'node1', secrets: usedSecrets });
  if (deployed) kv.write(`app/${app}`, formatRecord(record));
  const openPlace = async (name: string) => (name === 'postgres' ? 'token' : undefined);
  const deps = { kv, vault, logger, openPlace };
  return {
    log,
    vault,
    record,
    set: setSecretHandler(deps),
    remove: removeSecretHandler(deps),
    list: async () => (await secretsHandler(deps)(byName, call)).secrets,
    listFor: async (context: CallContext) =>
      (await secretsHandler(deps)({ app: '', repo, branch }, context)).secrets,
  };
}

it('lists stored and missing secrets with their services, and never returns or logs a value', async () => {
  const { set, list, log } = cluster();
  const reply = await set({ ...byName, name: 'db-password', ...secretValue }, call);
  expect(reply).toEqual({ app, repo, branch, services: ['web', 'db'] });
  await set({ ...byName, name: 'spare', ...secretValue }, call);
  expect(await list()).toEqual([
    { name: 'db-password', changed: expect.any(Number), by: 'alice', services: ['web', 'db'] },
    { name: 'key', changed: 0, by: '', services: ['web'] },
    { name: 'spare', changed: expect.any(Number), by: 'alice', services: [] },
  ]);
  expect(log.join('')).toContain('Set the secret db-password');
  expect(log.join('') + JSON.stringify(await list())).not.toContain('horse');
});

it('secrets can be set before the first deploy, by repository and branch or by full app name', async () => {
  const { set, list } = cluster({ deployed: false });
  const reply = await set({ app: '', repo: `${repo}.git`, branch, name: 'a', ...secretValue }, call);
  expect(reply).toEqual({ app, repo: '', branch: '', services: [] });
  await set({ ...byName, name: 'b', ...secretValue }, call);
  expect((await list())?.map(({ name }) => name)).toEqual(['a', 'b']);
  const shortName = set({ ...byName, app: 'shop', name: 'b', ...secretValue }, call);
  await expect(shortName).rejects.toMatchObject({ code: 'not-found', message: 'There is no app shop.' });
});

it('the secrets of one owner are not visible to another owner of the same app name', async () => {
  const { set, remove, listFor } = cluster({ deployed: false });
  const place = { app: '', repo, branch, name: 'key' };
  const limits = limitsSchema.parse({});
  const anna: CallContext = {
    ...call,
    caller: { name: 'anna', role: 'tenant', tenant: { name: 'anna', limits } },
  };
  await set({ ...place, ...secretValue }, call);
  expect(await listFor(anna)).toEqual([]);
  await expect(remove({ ...place, force: true }, anna)).rejects.toMatchObject({ code: 'not-found' });
  await set({ ...place, ...secretValue }, anna);
  expect([await listFor(anna), await listFor(call)]).toMatchObject([[{ by: 'anna' }], [{ by: 'alice' }]]);
});

it.each([
  [{ name: '../x' }, '"../x" is not a valid secret name.'],
  [{ value: Buffer.alloc(0) }, 'The value of the secret a is empty.'],
  [{ value: Buffer.alloc(512_001) }, 'The value of the secret a is larger than 500 KiB.'],
  [{ repo: '-x', branch }, 'Invalid repository URL "-x": it starts with a dash.'],
])('rejects a request with %j', async (overrides, message) => {
  const { set, list } = cluster({ deployed: false });
  await expect(set({ ...byName, name: 'a', ...secretValue, ...overrides }, call)).rejects.toMatchObject({
    message,
  });
  expect(await list()).toEqual([]);
});

it('a secret that the running release uses is removed only with --force', async () => {
  const { set, remove, list } = cluster();
  const target = { ...byName, name: 'db-password' };
  await set({ ...target, ...secretValue }, call);
  await expect(remove({ ...target, force: false }, call)).rejects.toMatchObject({
    code: 'refused',
    message: `The running release of ${app} uses the secret db-password in these services: web, db.`,
  });
  await remove({ ...target, force: true }, call);
  expect((await list())?.[0]).toMatchObject({ name: 'db-password', changed: 0 });
  await expect(remove({ ...target, force: true }, call)).rejects.toMatchObject({
    code: 'not-found',
    message: `${app} has no secret db-password.`,
  });
});

it('a start-first deploy recreates a service whose secret was set since the last deploy', async () => {
  const { set, vault, record } = cluster();
  const release = {
    swap: { services: ['web'], kept: ['db', 'cache'], changed: [], asked: true },
    host: { external: [{ kind: 'secret', name: 'db-password', services: ['db'] }] },
  } as unknown as Release;
  const changed = async (date: string) => {
    const old = { ...record, deploy_date: date };
    return (await withChangedSecrets(vault, release, { app, old }, call.signal)).swap?.changed;
  };
  await set({ ...byName, name: 'db-password', ...secretValue }, call);
  expect(await changed('2026-01-01T000000.000000')).toEqual(['db']);
  expect(await changed('2999-01-01T000000.000000')).toEqual([]);
});

it('a secret can be a Consul token for a valid prefix, which tenants may not request', async () => {
  const { set, vault } = cluster();
  const withoutValue = { ...byName, name: 'key', value: Buffer.alloc(0) };
  const place = { app, owner: undefined, name: 'key' };
  const storedValue = async () => {
    const found = await vault.find(place, call.signal);
    return found && String(await vault.open(place, found, call.signal));
  };
  await set({ ...withoutValue, place: 'postgres' }, call);
  expect(await storedValue()).toBe('token');
  await set({ ...withoutValue, place: 'of-a-consul-without-tokens' }, call);
  expect(await storedValue()).toBe('none');
  const tenant = { name: 'agency', limits: limitsSchema.parse({}) };
  await expect(
    set({ ...withoutValue, place: 'postgres' }, { ...call, caller: { ...call.caller, tenant } }),
  ).rejects.toMatchObject({ code: 'denied' });
  for (const place of ['../app', 'a/b', 'A', '-', 'a"b'])
    await expect(set({ ...withoutValue, place }, call)).rejects.toMatchObject({ code: 'invalid' });
  expect(await storedValue()).toBe('none');
});
