import { expect, it } from 'vitest';
import type { OperationEvent } from '../../../../src/engine/operations/log.ts';
import { failOverAutomatically } from '../../../../src/handlers/apps/deploy/automatic-failover.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeContext } from '../../../support/context.ts';

const takeover = { after: '10s', max_age: '1h' };
const record = (overrides: object) => ({
  repo_url: 'https://h/a',
  branch: 'm',
  master: 'node1',
  slave: 'node2',
  takeover,
  ...overrides,
});

/** The record that is read under the lock may differ from the one on which the slave decided. */
const NO_LONGER_APPLIES =
  "The automatic failover of a from node1 to node2 no longer applies, because the app's record has changed.";
it.each<[string, object, string]>([
  ['has another master', { master: 'node3' }, NO_LONGER_APPLIES],
  ['has another replica', { slave: 'node3' }, NO_LONGER_APPLIES],
  ['no longer enables automatic failover', { takeover: null }, NO_LONGER_APPLIES],
  ['has a live master again', {}, 'node1, the master of a, is alive.'],
])('an automatic failover is rejected if the app meanwhile %s', async (_what, overrides, message) => {
  const entry = { key: 'app/a', value: JSON.stringify(record(overrides)), modifyIndex: 1, createIndex: 1 };
  let released = 0;
  const events: string[] = [];
  const lock = {
    key: 'lock/app/a',
    fence: 1,
    signal: new AbortController().signal,
    guard: { op: 'check-session', key: 'lock/app/a', session: 's' },
    release: async () => {
      released += 1;
    },
  };
  const deps = fakeContext({
    node: 'node2',
    logger: createLogger({ level: 'silent' }),
    acquire: async () => lock,
    members: async () => [{ name: 'node1', address: '10.0.0.1', state: 'alive' }],
    performerFor: () => ({}),
    kv: {
      get: async () => undefined,
      list: async (prefix: string) => (prefix === 'app/' ? [entry] : []),
      cas: async () => 1,
      transaction: async () => ({ ok: true, indexes: new Map() }),
    },
    observer: { operation: ({ kind, phase }: OperationEvent) => events.push(`${kind} ${phase}`) },
    timeouts: { undo: 1_000 },
  });
  const fence = { kind: 'fence', holder: 'node1', incarnation: 'x', counter: 1, notBefore: 0 } as const;
  await expect(
    failOverAutomatically(deps, { app: 'a', requestId: 'r', fence }, new AbortController().signal),
  ).rejects.toMatchObject({
    code: 'refused',
    message,
  });
  expect(released).toBe(1);
  expect(events).toEqual(['takeover started', 'takeover failed']);
});
