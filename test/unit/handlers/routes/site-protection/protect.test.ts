import { expect, test } from 'vitest';
import { joinObservers } from '../../../../../src/engine/operations/log.ts';
import type { ProtectRequest__Output as ProtectRequest } from '../../../../../src/generated/covey/v1/ProtectRequest.ts';
import { protectHandler } from '../../../../../src/handlers/routes/site-protection/protect.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';
import { fakePeers } from '../../../../support/peers.ts';

const PASSWORD = 'correct horse battery';
const signal = new AbortController().signal;

function createCluster({ isMasterDown = false, capabilities = ['app-settings'] } = {}) {
  const kv = fakeKv();
  const record = { repo_url: 'r', branch: 'b', master: 'n1', deploy_id: 'd1', domains: ['a.com', 'b.com'] };
  kv.write('app/shop', JSON.stringify(record));
  const entries = [{ key: 'peer', value: JSON.stringify({ version: '1', address: '', capabilities }) }];
  const guard = { op: 'check-not-exists', key: 'lock-lost' };
  const context = fakeContext({
    node: 'n1',
    kv,
    observer: joinObservers([], createLogger({ level: 'silent' })),
    acquire: async () => ({ signal, fence: 1, guard, release: async () => undefined }),
    members: async () => [{ name: 'n1', address: '10.0.0.1', state: 'alive' }],
    gossip: { states: () => new Map([['n1', { entries }]]), contacts: () => new Map() },
    performerFor: () => ({}),
    peer: fakePeers({
      AwaitGeneration: async () => {
        if (isMasterDown) throw new CoveyError('unavailable', 'The peer is down.');
        return { error: '' };
      },
    }),
    faults: { reach: async () => undefined },
    timeouts: { undo: 1_000, hold: 1_000, acknowledge: 1_000 },
  });
  const defaults = {
    app: 'shop',
    site: '',
    access: 'sign-in',
    password: '',
    wait: false,
    planOnly: false,
    requestId: '',
  };
  const call = { signal, caller: { name: 'anna', role: 'admin' } } as const;
  const stored = async () => JSON.parse((await kv.get('app/shop'))?.value ?? '');
  return {
    kv,
    stored,
    protect: (request: Partial<ProtectRequest>) =>
      Array.fromAsync(protectHandler(context)({ ...defaults, ...request }, call)),
  };
}

test('rules are added, replaced and removed without a new release, and no key has the password', async () => {
  const { kv, protect, stored } = createCluster();
  await protect({ site: 'a.com' });
  await protect({ site: 'b.com' });
  await protect({ site: 'https://A.com/', access: 'password', password: PASSWORD });
  expect(await stored()).toMatchObject({
    deploy_id: 'd1',
    protection: [{ site: 'b.com' }, { site: 'a.com', password_hash: expect.stringMatching(/^scrypt/) }],
  });
  expect(JSON.stringify(await kv.list(''))).not.toContain(PASSWORD);
  await protect({ site: 'a.com', access: 'public' });
  expect((await stored()).protection).toMatchObject([{ site: 'b.com' }]);
  await protect({ access: 'public' });
  expect((await stored()).protection).toEqual([]);
});

test.each<[Partial<ProtectRequest>, string]>([
  [{ app: 'other' }, 'There is no app other'],
  [{ site: 'c.com' }, 'no site on the host c.com'],
  [{ access: '' }, 'not a valid kind of access'],
  [{ access: 'password' }, '12 to 256 characters'],
  [{ password: PASSWORD }, 'A password cannot be used'],
  [{ site: 'a.com', access: 'public' }, 'no protected site a.com'],
])('the request %j is rejected and changes nothing', async (request, message) => {
  const { protect, stored } = createCluster();
  await expect(protect(request)).rejects.toThrow(message);
  expect(await stored()).not.toHaveProperty('protection');
});

test('protection is refused while a node has an older version', async () => {
  await expect(createCluster({ capabilities: [] }).protect({})).rejects.toThrow('needs a newer version');
});

test('the call fails if the master has not applied the stored protection', async () => {
  const { protect, stored } = createCluster({ isMasterDown: true });
  await expect(protect({})).rejects.toThrow('may still be public');
  expect((await stored()).protection).toHaveLength(1);
});
