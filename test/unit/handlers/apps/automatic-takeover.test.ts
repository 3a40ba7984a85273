import { expect, it } from 'vitest';
import type { OperationEvent } from '../../../../src/engine/operations/log.ts';
import { takeOverByItself } from '../../../../src/handlers/apps/deploy/handler.ts';
import type { Deps } from '../../../../src/handlers/deps.ts';
import { createLogger } from '../../../../src/lib/logger.ts';

const takeover = { after: '10s', max_age: '1h' };
const record = (more: object) => ({
  repo_url: 'https://h/a',
  branch: 'm',
  master: 'node1',
  slave: 'node2',
  takeover,
  ...more,
});

/** What is under the lock may be other than what the slave went by. */
const notAnyMore =
  "The automatic failover of a from node1 to node2 no longer applies, because the app's record has changed.";
it.each<[string, object, string]>([
  ['has another master', { master: 'node3' }, notAnyMore],
  ['has another slave', { slave: 'node3' }, notAnyMore],
  ['is not to be taken over any more', { takeover: null }, notAnyMore],
  ['has its master back', {}, 'node1, the master of a, is alive.'],
])('an app that meanwhile %s is left alone', async (_what, more, message) => {
  const entry = { key: 'app/a', value: JSON.stringify(record(more)), modifyIndex: 1, createIndex: 1 };
  let released = 0;
  const told: string[] = [];
  const lock = {
    key: 'lock/app/a',
    fence: 1,
    signal: new AbortController().signal,
    guard: { op: 'check-session', key: 'lock/app/a', session: 's' },
    release: async () => {
      released += 1;
    },
  };
  const deps = {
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
    observer: { operation: ({ kind, phase }: OperationEvent) => told.push(`${kind} ${phase}`) },
    bounds: { undo: 1_000 },
  } as unknown as Deps;
  const fence = { kind: 'fence', holder: 'node1', incarnation: 'x', counter: 1, notBefore: 0 } as const;
  await expect(
    takeOverByItself(deps, { app: 'a', requestId: 'r', fence }, new AbortController().signal),
  ).rejects.toMatchObject({
    code: 'refused',
    message,
  });
  expect(released).toBe(1);
  expect(told).toEqual(['takeover started', 'takeover failed']);
});
