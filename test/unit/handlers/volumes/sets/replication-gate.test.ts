import { expect, it } from 'vitest';
import { createReplicationGate } from '../../../../../src/handlers/volumes/sets/replication-gate.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';

const record = { repo_url: 'r', branch: 'b', master: 'node1', slave: 'node2', volumes: ['db'] };
const { signal } = new AbortController();

/** Returns a gate that Consul has opened once, and the state that it reads afterwards. */
async function openedGate() {
  const state = { isDown: false, passCount: 3, covers: true, forbids: false };
  const gate = createReplicationGate({
    node: 'node1',
    kv: {
      get: async (key) => {
        if (state.isDown) throw new CoveyError('unavailable', 'Consul is down.');
        return key === 'app/shop'
          ? { key, value: JSON.stringify(record), modifyIndex: 1, createIndex: 1 }
          : undefined;
      },
    },
    fences: { passCount: () => state.passCount },
    lease: { covers: () => state.covers, forbids: () => state.forbids },
    consulHasLeader: () => undefined,
  });
  expect(await gate.isOpen('shop', signal)).toBe(true);
  state.isDown = true;
  return { gate, state };
}

it('an app with a valid lease replicates without Consul', async () => {
  expect(await (await openedGate()).gate.isOpen('shop', signal)).toBe(true);
});

it.each([
  ['an operation has run a step since', { passCount: 4 }],
  ['its lease has expired', { forbids: true }],
])('an app does not replicate without Consul if %s', async (_, change) => {
  const { gate, state } = await openedGate();
  Object.assign(state, change);
  await expect(gate.isOpen('shop', signal)).rejects.toMatchObject({ code: 'unavailable' });
});

it('an app without a lease replicates without Consul, but its rounds confirm no durable write', async () => {
  const { gate, state } = await openedGate();
  expect(await gate.isStillMaster('shop', signal)).toBe(true);
  state.covers = false;
  expect(await gate.isOpen('shop', signal)).toBe(true);
  await expect(gate.isStillMaster('shop', signal)).rejects.toMatchObject({ code: 'unavailable' });
});
