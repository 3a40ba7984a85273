import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createSecretFiles } from '../../../../src/handlers/secrets/secret-files.ts';
import { generateSecretKey } from '../../../../src/handlers/secrets/vault/cipher.ts';
import { createVault } from '../../../../src/handlers/secrets/vault/vault.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeKv } from '../../../support/fake-kv.ts';

const { signal } = new AbortController();
const app = 'shop_master.ddb14';
const project = 'shopmasterddb14';

async function node() {
  const kv = fakeKv();
  const key = generateSecretKey();
  const keys = { of: async () => key, make: async () => key, spread: async () => [] };
  const memory = await mkdtemp('/dev/shm/covey-files-');
  const state = await mkdtemp(join(tmpdir(), 'covey-files-'));
  onTestFinished(async () => {
    for (const directory of [memory, state]) await rm(directory, { recursive: true });
  });
  let isBlocked = false;
  const get: typeof kv.get = async (...args) => {
    if (!isBlocked) return kv.get(...args);
    // Blocks the request, like a Consul server without a leader.
    return new Promise((_, reject) => {
      const cancel = () => reject(new CoveyError('cancelled', 'the request to Consul was cancelled'));
      args[1]?.signal?.addEventListener('abort', cancel);
    });
  };
  const vault = createVault({ node: 'node1', kv: { ...kv, get }, keys });
  const run = join(memory, 'covey');
  const files = createSecretFiles({
    node: 'node1',
    run,
    state,
    vault,
    view: () => undefined,
    hasContainers: async () => false,
    logger: createLogger({ level: 'trace' }, { write: () => undefined }),
  });
  const path = join(files.directory, project, 'key');
  const file = { path, name: 'key', uid: 0, gid: 0, mode: 0o444, optional: false };
  const read = () => readFile(path, 'utf8');
  const startWith = (options: { owner?: string; optional?: boolean } = {}) => {
    const { owner, ...overrides } = options;
    const request = { dir: `/deploy/${app}-1`, project, owner, files: [{ ...file, ...overrides }] };
    return files.withFiles(request, read, signal);
  };
  const start = (owner?: string) => startWith(owner === undefined ? {} : { owner });
  const hold = () => {
    isBlocked = true;
  };
  const missing = (first?: { owner?: string }) => files.missing(app, ['key'], signal, first);
  return { vault, startWith, start, hold, missing };
}

it('an app restarts with its cached secrets while Consul has no leader', { timeout: 20_000 }, async () => {
  const { vault, start, hold } = await node();
  await vault.set({ app, name: 'key' }, Buffer.from('horse'), 'alice', signal);
  expect(await start()).toBe('horse');
  hold();
  expect(await start()).toBe('horse');
});

it('the file of a removed optional secret is deleted on the next start', async () => {
  const { vault, startWith } = await node();
  await vault.set({ app, name: 'key' }, Buffer.from('horse'), 'alice', signal);
  expect(await startWith({ optional: true })).toBe('horse');
  await vault.remove({ app, name: 'key' }, signal);
  await expect(startWith({ optional: true })).rejects.toMatchObject({ code: 'ENOENT' });
});

it("a tenant's app does not receive the secrets that other owners stored under the same app name", async () => {
  const { vault, start, missing } = await node();
  await vault.set({ app, name: 'key' }, Buffer.from('horse'), 'alice', signal);
  await vault.set({ app, owner: 'bert', name: 'key' }, Buffer.from('goat'), 'bert', signal);
  await expect(start('anna')).rejects.toMatchObject({
    code: 'not-found',
    reason: 'missing-secret',
    message: `${app} needs the secret key, which is not set.`,
  });
  // The check before the start gives the same result.
  expect([await missing({ owner: 'anna' }), await missing({ owner: 'bert' })]).toEqual([['key'], []]);
  await vault.set({ app, owner: 'anna', name: 'key' }, Buffer.from('hen'), 'anna', signal);
  expect([await start('anna'), await start('bert'), await start()]).toEqual(['hen', 'goat', 'horse']);
  expect(await missing()).toEqual([]);
});
