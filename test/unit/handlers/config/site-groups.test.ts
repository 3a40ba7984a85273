import { expect, test } from 'vitest';
import { configHandlers } from '../../../../src/handlers/config/handlers.ts';
import type { SettingsStore } from '../../../../src/handlers/config/store.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { OLDER_PEER } from '../../../support/older-peer.ts';
import { fakePeers } from '../../../support/peers.ts';

test('a group gets no sites while a node has an older version, but still gets a role', async () => {
  const changes: unknown[] = [];
  const store = {
    change: async ({ set }: { set: object }) => void changes.push(set),
    list: async () => ({ settings: {} }),
  } as unknown as SettingsStore;
  const { SetConfig } = configHandlers({
    node: 'n1',
    kv: fakeKv(),
    members: async () => [],
    peer: fakePeers({}),
    store,
    reportThisNode: async () => ({}),
    listPeers: () => [OLDER_PEER],
  });
  const call = { caller: { name: 'alice', role: 'admin' }, signal: new AbortController().signal } as const;
  const setRoles = (roles: string) => SetConfig({ set: { 'login.roles': roles }, unset: [] }, call);
  await expect(setRoles('{family: [wiki.example.com]}')).rejects.toThrow('newer version of covey on n2');
  await setRoles('{family: viewer}');
  expect(changes).toEqual([{ 'login.roles': '{family: viewer}' }]);
});
