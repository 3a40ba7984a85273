import { expect, it } from 'vitest';
import { limitsSchema } from '../../../../src/access/people.ts';
import { formatRecord, recordSchema } from '../../../../src/app/record.ts';
import type { Release } from '../../../../src/app/release.ts';
import { withChangedSecrets } from '../../../../src/handlers/secrets/changed.ts';
import { removeSecret, secrets, setSecret } from '../../../../src/handlers/secrets/secrets.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';
import { newKey } from '../../../../src/secrets/cipher.ts';
import { createVault } from '../../../../src/secrets/vault.ts';
import { plainKv } from '../../../support/plain-kv.ts';

const call: CallContext = {
  signal: new AbortController().signal,
  caller: { name: 'alice', role: 'operator' },
};
const [repo, branch, app] = ['https://git.example.com/shop', 'master', 'shop_master.a4309'];
const byName = { app, repo: '', branch: '' };
const given = { value: Buffer.from('correct horse'), place: '' };

/** A cluster in which the running release asks for `db-password` and `key`. */
function cluster({ deployed = true } = {}) {
  const kv = plainKv();
  const key = newKey();
  const keys = { of: async () => key, make: async () => key, spread: async () => [] };
  const vault = createVault({ node: 'node1', kv, keys });
  const said: string[] = [];
  const logger = createLogger({ level: 'trace' }, { write: (line: string) => void said.push(line) });
  const asks = [
    { name: 'db-password', services: ['web', 'db'] },
    { name: 'key', services: ['web'] },
  ];
  const record = recordSchema.parse({ repo_url: repo, branch, master: 'node1', secrets: asks });
  if (deployed) kv.write(`app/${app}`, formatRecord(record));
  const openPlace = async (name: string) => (name === 'postgres' ? 'token' : undefined);
  const deps = { kv, vault, logger, openPlace };
  return {
    said,
    vault,
    record,
    set: setSecret(deps),
    remove: removeSecret(deps),
    list: async () => (await secrets(deps)(byName, call)).secrets,
    listFor: async (who: CallContext) => (await secrets(deps)({ app: '', repo, branch }, who)).secrets,
  };
}

it('lists who asks for what, what is missing, and no value', async () => {
  const { set, list, said } = cluster();
  const reply = await set({ ...byName, name: 'db-password', ...given }, call);
  expect(reply).toEqual({ app, repo, branch, services: ['web', 'db'] });
  await set({ ...byName, name: 'spare', ...given }, call);
  expect(await list()).toEqual([
    { name: 'db-password', changed: expect.any(Number), by: 'alice', services: ['web', 'db'] },
    { name: 'key', changed: 0, by: '', services: ['web'] },
    { name: 'spare', changed: expect.any(Number), by: 'alice', services: [] },
  ]);
  expect(said.join('')).toContain('Set the secret db-password');
  expect(said.join('') + JSON.stringify(await list())).not.toContain('horse');
});

it('an app may get its secrets before its first deploy, by repository and branch or by its name', async () => {
  const { set, list } = cluster({ deployed: false });
  const reply = await set({ app: '', repo: `${repo}.git`, branch, name: 'a', ...given }, call);
  expect(reply).toEqual({ app, repo: '', branch: '', services: [] });
  await set({ ...byName, name: 'b', ...given }, call);
  expect((await list())?.map(({ name }) => name)).toEqual(['a', 'b']);
  const strange = set({ ...byName, app: 'shop', name: 'b', ...given }, call);
  await expect(strange).rejects.toMatchObject({ code: 'not-found', message: 'There is no app shop.' });
});

it('what was kept for an app stays with whose it was, whoever has the name next', async () => {
  const { set, remove, listFor } = cluster({ deployed: false });
  const place = { app: '', repo, branch, name: 'key' };
  const limits = limitsSchema.parse({});
  const anna: CallContext = {
    ...call,
    caller: { name: 'anna', role: 'tenant', tenant: { name: 'anna', limits } },
  };
  await set({ ...place, ...given }, call);
  expect(await listFor(anna)).toEqual([]);
  await expect(remove({ ...place, force: true }, anna)).rejects.toMatchObject({ code: 'not-found' });
  await set({ ...place, ...given }, anna);
  expect([await listFor(anna), await listFor(call)]).toMatchObject([[{ by: 'anna' }], [{ by: 'alice' }]]);
});

it.each([
  [{ name: '../x' }, '"../x" is not a valid secret name.'],
  [{ value: Buffer.alloc(0) }, 'The value of the secret a is empty.'],
  [{ value: Buffer.alloc(512_001) }, 'The value of the secret a is larger than 500 KB.'],
  [{ repo: '-x', branch }, 'Invalid repository URL "-x": it starts with a dash.'],
])('refuses %j', async (wrong, message) => {
  const { set, list } = cluster({ deployed: false });
  await expect(set({ ...byName, name: 'a', ...given, ...wrong }, call)).rejects.toMatchObject({ message });
  expect(await list()).toEqual([]);
});

it('what the running release asks for is removed by force alone', async () => {
  const { set, remove, list } = cluster();
  const about = { ...byName, name: 'db-password' };
  await set({ ...about, ...given }, call);
  await expect(remove({ ...about, force: false }, call)).rejects.toMatchObject({
    code: 'refused',
    message: `The running release of ${app} uses the secret db-password in these services: web, db.`,
  });
  await remove({ ...about, force: true }, call);
  expect((await list())?.[0]).toMatchObject({ name: 'db-password', changed: 0 });
  await expect(remove({ ...about, force: true }, call)).rejects.toMatchObject({
    code: 'not-found',
    message: `${app} has no secret db-password.`,
  });
});

it('a service whose secret is new does not run on beside a deploy', async () => {
  const { set, vault, record } = cluster();
  const release = {
    swap: { services: ['web'], kept: ['db', 'cache'], changed: [], asked: true },
    host: { external: [{ kind: 'secret', name: 'db-password', services: ['db'] }] },
  } as unknown as Release;
  const changed = async (date: string) => {
    const old = { ...record, deploy_date: date };
    return (await withChangedSecrets(vault, release, { app, old }, call.signal)).swap?.changed;
  };
  await set({ ...byName, name: 'db-password', ...given }, call);
  expect(await changed('2026-01-01T000000.000000')).toEqual(['db']);
  expect(await changed('2999-01-01T000000.000000')).toEqual([]);
});

it('may be a token for a place in Consul, which operators alone give', async () => {
  const { set, vault } = cluster();
  const nothing = { ...byName, name: 'key', value: Buffer.alloc(0) };
  const place = { app, owner: undefined, name: 'key' };
  const kept = async () => {
    const found = await vault.find(place, call.signal);
    return found && String(await vault.open(place, found, call.signal));
  };
  await set({ ...nothing, place: 'postgres' }, call);
  expect(await kept()).toBe('token');
  await set({ ...nothing, place: 'of-a-consul-without-tokens' }, call);
  expect(await kept()).toBe('none');
  const tenant = { name: 'agency', limits: limitsSchema.parse({}) };
  await expect(
    set({ ...nothing, place: 'postgres' }, { ...call, caller: { ...call.caller, tenant } }),
  ).rejects.toMatchObject({ code: 'denied' });
  for (const place of ['../app', 'a/b', 'A', '-', 'a"b'])
    await expect(set({ ...nothing, place }, call)).rejects.toMatchObject({ code: 'invalid' });
  expect(await kept()).toBe('none');
});
