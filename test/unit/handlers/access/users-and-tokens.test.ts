import { describe, expect, test } from 'vitest';
import type { SetUserRequest__Output } from '../../../../src/generated/covey/v1/SetUserRequest.ts';
import type { TenantDisk } from '../../../../src/generated/covey/v1/TenantDisk.ts';
import {
  makeTokenHandler,
  removeTokenHandler,
  tokensHandler,
} from '../../../../src/handlers/access/tokens.ts';
import {
  removeUserHandler,
  setUserHandler,
  usersHandler,
  whoAmIHandler,
} from '../../../../src/handlers/access/users.ts';
import type { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';
import { createCaCertificate } from '../../../support/ca-certificate.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { limits, ownApp, records } from '../../../support/tenants.ts';

const pem = await createCaCertificate();
const call: CallContext = { signal: new AbortController().signal, caller: { name: 'alice', role: 'admin' } };

function cluster({ ca = pem, tenants = [] }: { ca?: string; tenants?: TenantDisk[] } = {}) {
  const kv = fakeKv();
  const cached = fakeMemory({
    nodes: [{ name: 'n1', tenants }, { name: 'n2' }],
    records: Object.fromEntries(Object.entries(records).map(([name, each]) => [name, JSON.stringify(each)])),
  });
  let nodeReads = 0;
  const nodes = () => {
    nodeReads += 1;
    return cached.nodes();
  };
  const memory = { ...cached, nodes };
  const log: Record<string, unknown>[] = [];
  const logger = createLogger({ level: 'info' }, { write: (line) => log.push(JSON.parse(line)) });
  const deps = {
    kv,
    memory,
    logger,
    members: async () => [...memory.members()],
    authority: () => ca,
  };
  return {
    kv,
    log,
    nodeReads: () => nodeReads,
    whoAmI: (caller: CallContext['caller']) => whoAmIHandler(deps)({}, { ...call, caller }),
    list: async () => (await usersHandler(deps)({}, call)).users ?? [],
    set: async (user: object) =>
      (await setUserHandler(deps)({ user } as unknown as SetUserRequest__Output, call)).user ?? {},
    remove: (name: string) => removeUserHandler(deps)({ name }, call),
    tokens: async (user = '') => (await tokensHandler(deps)({ user }, call)).tokens ?? [],
    add: (user: string, overrides: object = {}) =>
      makeTokenHandler(deps)({ user, note: '', seconds: 0, ...overrides }, call),
    revoke: (id: string) => removeTokenHandler(deps)({ id }, call),
  };
}

const tenant = (limits: object = {}) => ({ name: 'agency', role: 'tenant', limits });

describe('a user', () => {
  test('can be created, changed and listed, and the change records who made it', async () => {
    const { set, list, log } = cluster();
    const { generation } = await set(tenant({ domains: ['*.Agency.example'], apps: 3, memoryBytes: 1024 }));
    expect(await list()).toMatchObject([
      {
        name: 'agency',
        role: 'tenant',
        by: 'alice',
        apps: [ownApp],
        tokens: 0,
        generation,
        limits: { domains: ['*.agency.example'], apps: 3, memoryBytes: 1024, cpus: 0, firstPort: 0 },
      },
    ]);
    await set({ name: 'agency', role: 'viewer', generation });
    expect(await list()).toMatchObject([{ role: 'viewer', limits: null }]);
    expect(log).toMatchObject([{ user: 'agency', by: 'alice' }, { role: 'viewer' }]);
  });

  test('who is a tenant has their resource usage reported to them and to an admin', async () => {
    const disk = { node: 'n1', tenant: 'agency', diskBytes: 2048, imageBytes: 1024 };
    const { set, list, whoAmI } = cluster({ tenants: [disk, { ...disk, tenant: 'rival' }] });
    await set(tenant({ memoryBytes: 4096 }));
    await set({ name: 'anna', role: 'viewer' });
    const use = { cpus: 1.5, memoryBytes: 1024, disks: [disk] };
    const caller = { name: 'agency', role: 'tenant', tenant: { name: 'agency', limits } } as const;
    expect(await whoAmI(caller)).toMatchObject({ limits: { apps: 2 }, apps: [ownApp], use });
    expect(await list()).toMatchObject([{ use }, { use: null }]);
  });

  test('list reads the node reports only once for several tenants', async () => {
    const { set, list, nodeReads } = cluster();
    for (const name of ['agency', 'rival', 'third']) await set({ ...tenant(), name });
    expect(await list()).toHaveLength(3);
    expect(nodeReads()).toBe(1);
  });

  test('is changed only if the request has the current generation', async () => {
    const { set, list } = cluster();
    const { generation = 0 } = await set({ name: 'anna', role: 'viewer' });
    await expect(set({ name: 'anna', role: 'admin' })).rejects.toThrow('The user anna already exists.');
    await set({ name: 'anna', role: 'operator', generation });
    await expect(set({ name: 'anna', role: 'admin', generation })).rejects.toThrow(
      'The user anna was changed or removed concurrently.',
    );
    expect(await list()).toMatchObject([{ role: 'operator' }]);
  });

  test.each([
    [{ name: 'a b', role: 'viewer' }, '"a b" is not a valid user name.'],
    [{ name: 'anna', role: 'king' }, '"king" is not a valid role.'],
    [
      { name: 'anna', role: 'viewer', limits: {} },
      'Only tenants have limits, and anna would have the role viewer.',
    ],
    [tenant({ repositories: ['x'] }), '"x" is not a valid repository pattern.'],
    [tenant({ domains: ['http://x'] }), '"http://x" is not a valid domain.'],
    [tenant({ nodes: ['n1', 'n3'] }), 'There is no node n3.'],
    [tenant({ apps: -1 }), "The tenant's limits are not valid: apps: "],
    [tenant({ firstPort: 0, lastPort: 5 }), "The tenant's limits are not valid: ports.0: "],
    [tenant({ firstPort: 9, lastPort: 5 }), '9-5 is not a valid port range.'],
  ])('request %o is rejected and changes nothing', async (user, message) => {
    const { set, kv } = cluster();
    await expect(set(user)).rejects.toMatchObject({
      code: 'invalid',
      message: expect.stringContaining(message),
    });
    expect(kv.entries.size).toBe(0);
  });

  test('with the name of a node cannot be created as blocked', async () => {
    const { set, kv } = cluster();
    const blockedNode = { name: 'n1', role: 'admin', blocked: true };
    await expect(set(blockedNode)).rejects.toMatchObject({
      code: 'refused',
      message: 'n1 is a node, and the certificate of a node cannot be blocked.',
    });
    expect(kv.entries.size).toBe(0);
    // An existing user who has the same name as a node can be blocked.
    const { generation } = await set({ name: 'n1', role: 'viewer' });
    expect(await set({ ...blockedNode, generation })).toMatchObject({ blocked: true });
  });

  test('whose entry is unreadable is listed with the error and can be replaced', async () => {
    const { set, list, kv } = cluster();
    kv.write('covey/users/anna', '{"role": "king"}');
    const [anna] = await list();
    expect(anna).toMatchObject({
      name: 'anna',
      error: expect.stringContaining('Cannot read the user anna: '),
    });
    await set({ name: 'anna', role: 'viewer', generation: anna?.generation });
    expect(await list()).toMatchObject([{ name: 'anna', role: 'viewer' }]);
  });

  test('who is removed keeps the runtime for their apps', async () => {
    const { set, list, remove, kv } = cluster();
    await set(tenant({ runtime: 'runsc', apps: 3 }));
    expect(await list()).toMatchObject([{ limits: { runtime: 'runsc', apps: 3 } }]);
    await remove('agency');
    const { limits } = JSON.parse(kv.entries.get('covey/users/agency')?.value ?? '');
    expect(limits).toEqual({ repositories: [], domains: [], nodes: [], runtime: 'runsc' });
  });

  test('is removed with their tokens, and does not get leftover tokens back when recreated', async () => {
    const { set, list, remove, add, tokens: all, kv } = cluster();
    await set(tenant());
    await set({ name: 'ci', role: 'viewer' });
    const [{ token }, other] = [await add('agency'), await add('ci')];
    expect(await remove('agency')).toEqual({ name: 'agency', apps: [ownApp], tokens: [token?.id] });
    expect(await list()).toMatchObject([{ name: 'ci' }]);
    expect(await all()).toMatchObject([{ id: other.token?.id }]);
    await expect(remove('agency')).rejects.toThrow('There is no user agency.');
    await expect(remove('')).rejects.toThrow('There is no user (no name given).');
    // Simulates a peer that died before it had revoked the tokens.
    kv.write('covey/tokens/late', '{"user": "agency", "hash": "x"}');
    await set(tenant());
    expect(await all('agency')).toEqual([]);
  });
});

describe('a token', () => {
  test('is stored only as a hash, has an expiry time, and can be revoked', async () => {
    const { set, add, tokens: all, revoke, kv, log } = cluster();
    await set({ name: 'ci', role: 'viewer' });
    const { text = '', token } = await add('ci', { note: 'for CI', seconds: 60 });
    const { id = '' } = token ?? {};
    expect(text).toContain(`covey_${id}_`);
    const stored = JSON.stringify([...kv.entries.values(), ...log]);
    expect(stored).toContain(id);
    expect(stored).not.toContain(text.split('_')[2]);
    const [listed] = await all();
    expect(listed).toMatchObject({ id, user: 'ci', note: 'for CI', by: 'alice' });
    expect(Number(listed?.until) - Number(listed?.since)).toBe(60_000);
    expect(await revoke(id)).toMatchObject({ token: { id } });
    expect(await all()).toEqual([]);
    await expect(revoke(id)).rejects.toThrow(`There is no token ${id}.`);
  });

  test('that is unreadable is listed with the error and can be revoked', async () => {
    const { tokens: all, revoke, kv } = cluster();
    kv.write('covey/tokens/abc', '{}');
    expect(await all()).toMatchObject([{ error: expect.stringContaining('Cannot read the token abc: ') }]);
    await revoke('abc');
    expect(await all()).toEqual([]);
  });

  test('is not created for an unknown or blocked user, with invalid options, or without TLS', async () => {
    const { set, add } = cluster();
    const errorOf = async (result: Promise<unknown>) =>
      await result.then(
        () => '',
        ({ code, message }: CoveyError) => `${code}: ${message}`,
      );
    expect(await errorOf(add('ci'))).toBe('not-found: There is no user ci.');
    await set({ name: 'ci', role: 'viewer', blocked: true });
    expect(await errorOf(add('ci'))).toBe('refused: Cannot create a token for ci: the user is blocked.');
    expect(await errorOf(add('ci', { note: 'x'.repeat(201) }))).toBe(
      'invalid: The note must have at most 200 characters, not 201.',
    );
    expect(await errorOf(add('ci', { seconds: -1 }))).toBe(
      'invalid: -1 seconds is not a valid token lifetime.',
    );
    const plain = cluster({ ca: '' });
    await plain.set({ name: 'ci', role: 'viewer' });
    expect(await errorOf(plain.add('ci'))).toContain(
      'Cannot create a token: the peers have no TLS certificates.',
    );
  });
});

describe('a site user', () => {
  const ben = { name: 'ben', role: 'site-user', sites: ['wiki.example.com'] };

  test('keeps their sites and address in a change that omits them, and loses the sites with the role', async () => {
    const { set } = cluster();
    const sites = ['https://Wiki.example.com/', '*.home.example/photos'];
    const added = await set({ ...ben, sites, email: 'ben@example.com' });
    const blocked = await set({ ...ben, sites: [], blocked: true, generation: added.generation });
    expect(blocked).toMatchObject({ sites: ['wiki.example.com', sites[1]], email: 'ben@example.com' });
    const viewer = await set({ name: 'ben', role: 'viewer', email: '', generation: blocked.generation });
    expect([viewer.sites, viewer.email]).toEqual([undefined, undefined]);
  });

  test.each([
    { sites: [] },
    { sites: ['*'] },
    { sites: ['wiki.example.com:8443'] },
    { sites: ['wiki.example.com/a/../b'] },
    { role: 'viewer' },
    { email: 'ben@example.com, root@example.com' },
    { email: 'ben@example.com\r\nRemote-User: root' },
  ])('is rejected with %j', async (fields) => {
    await expect(cluster().set({ ...ben, ...fields })).rejects.toMatchObject({ code: 'invalid' });
  });
});
