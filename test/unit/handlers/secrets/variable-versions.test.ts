import { expect, it, onTestFinished, vi } from 'vitest';
import type { VariablesReference } from '../../../../src/app/settings/settings.ts';
import type { RequestedVariableChanges } from '../../../../src/app/settings/variables.ts';
import {
  createAppVariables,
  parseVariableSet,
  secretNameOfVersion,
} from '../../../../src/handlers/secrets/variable-versions.ts';
import { generateSecretKey } from '../../../../src/handlers/secrets/vault/cipher.ts';
import { createVault } from '../../../../src/handlers/secrets/vault/vault.ts';
import { fakeKv } from '../../../support/fake-kv.ts';

const { signal } = new AbortController();
const holder = { app: 'shop' };
const pairs = (values: Record<string, string | Buffer>) =>
  Object.entries(values).map(([name, value]) => ({ name, value }));
const dotEnv = (values: Record<string, string>) => ({ files: [{ path: '.env', variables: pairs(values) }] });

function cluster() {
  const kv = fakeKv();
  const key = generateSecretKey();
  const keys = { of: async () => key, make: async () => key, spread: async () => [] };
  const vault = createVault({ node: 'node1', kv, keys });
  const variables = createAppVariables({ kv, vault });
  const change = (current: VariablesReference | undefined, changes: Partial<RequestedVariableChanges>) =>
    variables.change(
      holder,
      current,
      { files: [], set: [], unset: [], generate: [], ...changes },
      'alice',
      signal,
    );
  const read = async (reference: VariablesReference | undefined, app = holder.app) => {
    const id = { app, name: secretNameOfVersion(reference?.version ?? '') };
    const stored = await vault.find(id, signal);
    const set = stored && parseVariableSet(holder.app, await vault.open(id, stored, signal));
    return set?.variables.map(({ file, name, value }) => `${file}:${name}=${value}`);
  };
  return { kv, vault, variables, change, read };
}

it('a change creates a new version, and leaves the previous one as it was', async () => {
  const { change, read } = cluster();
  const first = await change(undefined, { ...dotEnv({ A: '1', B: '2' }), set: pairs({ A: 'named' }) });
  const second = await change(first, dotEnv({ A: '3' }));
  expect(await read(first)).toEqual([':A=named', '.env:A=1', '.env:B=2']);
  expect(await read(second)).toEqual([':A=named', '.env:A=3']);
  expect(await change(second, dotEnv({ A: '3' }))).toBe(second);
  expect(await change(second, { unset: ['A'] })).toBeUndefined();
});

it('generates a value only for a variable that has none or an empty one', async () => {
  const { change, read } = cluster();
  const changes = { ...dotEnv({ EMPTY: '', SET: 'x' }), generate: ['EMPTY', 'NEW', 'SET'] };
  const first = await change(undefined, changes);
  expect(await read(first)).toEqual([
    expect.stringMatching(/^:EMPTY=[A-Za-z0-9]{32}$/),
    expect.stringMatching(/^:NEW=[A-Za-z0-9]{32}$/),
    '.env:EMPTY=',
    '.env:SET=x',
  ]);
  expect(await change(first, changes)).toBe(first);
});

it("a service's variable is set, generated and removed independently of the app's variable", async () => {
  const { change, read } = cluster();
  const first = await change(undefined, { set: pairs({ A: '1', 'web:A': '2' }), generate: ['db:A'] });
  expect(await read(first)).toEqual([':A=1', expect.stringMatching(/^:db:A=\w{32}$/), ':web:A=2']);
  expect(await read(await change(first, { unset: ['A', 'db:A'] }))).toEqual([':web:A=2']);
});

const many = (count: number, value: string) =>
  Array.from({ length: count }, (_, index) => ({ name: `V${index}`, value }));

it.each([
  ['a name with a value', { set: pairs({ 'A=horse': '' }) }, 'not a valid variable name'],
  ['a reserved name', { generate: ['COVEY_INTERNAL_A'] }, 'not a valid variable name'],
  ['a reserved name for a service', { generate: ['web:COVEY_INTERNAL_A'] }, 'not a valid variable name'],
  ['an empty service', { generate: [':A'] }, 'not a valid variable name'],
  ['two services', { generate: ['web:db:A'] }, 'not a valid variable name'],
  ['a service in an env file', dotEnv({ 'web:A': 'horse' }), 'not a valid variable name'],
  ['a NUL byte', { set: pairs({ A: 'horse\0' }) }, 'NUL'],
  ['invalid UTF-8', { set: pairs({ A: Buffer.from([0xff]) }) }, 'UTF-8'],
  ['a large value', { set: many(1, 'x'.repeat(65_537)) }, '64 KiB'],
  ['too many variables', { set: many(401, '') }, 'the limit is 400'],
  ['too much in total', { set: many(5, 'x'.repeat(60_000)) }, '256 KiB'],
  ['a path outside the source', { files: [{ path: '../.env', variables: [] }] }, 'not a valid path'],
])('rejects %s, and stores and quotes no value', async (_, changes, message) => {
  const { change, vault } = cluster();
  const error = await change(undefined, changes).catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'invalid', message: expect.stringContaining(message) });
  expect(error.message).not.toContain('horse');
  expect((await vault.list(holder, signal)).size).toBe(0);
});

it('removes a version after an hour, unless a record, release or journal names it', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const { kv, change, read } = cluster();
  const needed = [];
  for (const key of ['app/shop', 'covey/releases/shop', 'covey/journal/shop', 'covey/known/shop']) {
    const reference = await change(undefined, dotEnv({ A: key }));
    kv.write(key, JSON.stringify({ settings: { variables: reference } }));
    needed.push(reference);
  }
  const planned = await change(undefined, dotEnv({ A: 'planned' }));
  await change(undefined, {});
  expect(await read(planned)).toBeDefined();
  vi.setSystemTime(Date.now() + 61 * 60_000);
  await change(undefined, {});
  expect(await read(planned)).toBeUndefined();
  for (const reference of needed) expect(await read(reference)).toHaveLength(1);
});

it('repeated plans leave at most nine versions', async () => {
  const { vault, change } = cluster();
  for (let count = 0; count < 20; count += 1) await change(undefined, { generate: ['A'] });
  expect((await vault.list(holder, signal)).size).toBe(9);
});

it('gives a preview only the values that are meant for previews, in the files of the originals', async () => {
  const { variables, change, read } = cluster();
  const original = await change(undefined, {
    files: [{ path: 'db.env', variables: pairs({ PASSWORD: 'live', TOKEN: 'live' }) }],
    set: pairs({ COVEY_PREVIEW_PASSWORD: 'test', COVEY_PREVIEW_BANNER: 'on' }),
  });
  const preview = { app: 'shop_cart.12345' };
  const copy = await variables.copyForPreview(holder, original, preview, 'alice', signal);
  expect(await read(copy, preview.app)).toEqual([':BANNER=on', ':PASSWORD=test', 'db.env:PASSWORD=test']);
  const plain = await change(undefined, dotEnv({ PASSWORD: 'live' }));
  expect(await variables.copyForPreview(holder, plain, preview, 'alice', signal)).toBeUndefined();
});

it.each([
  [{}, undefined],
  [{ COVEY_PREVIEW_KEY: 'test' }, [':KEY=test', ':web:KEY=test']],
  [{ 'web:COVEY_PREVIEW_BANNER': 'on' }, [':web:BANNER=on']],
  [{ COVEY_PREVIEW_KEY: 'test', 'web:COVEY_PREVIEW_KEY': 'own' }, [':KEY=test', ':web:KEY=own']],
])("replaces a service's variable in a preview, if the app has %j", async (values, expected) => {
  const { variables, change, read } = cluster();
  const original = await change(undefined, { set: pairs({ 'web:KEY': 'live', ...values }) });
  const preview = { app: 'shop_cart.12345' };
  const copy = await variables.copyForPreview(holder, original, preview, 'alice', signal);
  expect(await read(copy, preview.app)).toEqual(expected);
});

it('a value differs only if the version has other values for its name, which are not empty', async () => {
  const { change, variables } = cluster();
  const changes = { ...dotEnv({ A: '1', B: '1', C: '', D: '1' }), set: pairs({ A: '2' }) };
  const version = (await change(undefined, changes)) as VariablesReference;
  const values = pairs({ A: '1', B: '2', C: '2', D: '', NEW: '2' });
  expect(await variables.findDiffering(holder, version, values, signal)).toEqual(['B']);
});
