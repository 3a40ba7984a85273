import { expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import {
  type CoordinatedOperation,
  createCoordinator,
} from '../../../../src/engine/operations/coordinate.ts';
import type { Action, Step } from '../../../../src/engine/plan.ts';
import type { Performer } from '../../../../src/engine/runner.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';

const { signal } = new AbortController();
const options = { signal, report: () => undefined, results: new Map() };
const step = (kind: 'commit' | 'acknowledge') => ({ id: kind, action: { kind } }) as unknown as Step;

/** A coordinator for "shop" whose commit Consul rejects. Only node1 serves the new generation. */
function coordinator() {
  const deps = fakeContext({
    faults: { reach: async () => undefined },
    timeouts: { acknowledge: 1_000 },
    kv: { transaction: async () => ({ ok: false, failures: [] }) },
    members: async () => ['node1', 'node2', 'node3'].map((name) => ({ name, state: 'alive' })),
    peer: fakePeers({
      AwaitGeneration: async (node: string) => {
        if (node === 'node3') throw new Error('it hangs');
        return { error: node === 'node2' ? 'the port 25 is taken' : '' };
      },
    }),
  });
  const context = {
    app: 'shop',
    lock: { guard: {}, signal },
    change: {
      record: parseRecord('shop', JSON.stringify({ repo_url: 'r', branch: 'b', master: 'node1' })),
    },
    journal: { commitOps: () => [], inDoubt: () => false, resolve: async () => false },
  } as unknown as CoordinatedOperation;
  return createCoordinator(deps, context);
}

it('a commit that Consul rejects fails with a conflict', async () => {
  await expect(coordinator().performer.run(step('commit'), options)).rejects.toMatchObject({
    code: 'conflict',
    message: 'The record app/shop changed during the operation, or the operation lost its lock.',
  });
});

it('the acknowledge step names the nodes that do not serve the generation, with their reasons', async () => {
  const subject = coordinator();
  await expect(subject.performer.run(step('acknowledge'), options)).rejects.toMatchObject({
    code: 'unavailable',
    message:
      "node2 cannot apply the app's routes: the port 25 is taken. node3 has not confirmed the app's routes: it hangs.",
  });
  expect(subject.silentNodes()).toEqual(['node3']);
});

it("a commit without a record change requires that the record's index is unchanged", async () => {
  const asked: unknown[] = [];
  const deps = fakeContext({
    faults: { reach: async () => undefined },
    kv: {
      transaction: async (ops: unknown[]) => {
        asked.push(...ops);
        return { ok: true, indexes: new Map() };
      },
    },
  });
  const context = {
    app: 'shop',
    lock: { guard: 'guard', signal },
    existing: { index: 5 },
    change: 'unchanged',
    journal: { commitOps: () => ['journal'] },
  } as unknown as CoordinatedOperation;
  const subject = createCoordinator(deps, context);
  await subject.performer.run(step('commit'), options);
  expect(asked).toEqual(['guard', { op: 'check-index', key: 'app/shop', index: 5 }, 'journal']);
  expect(subject.generation()).toBe(5);
});

it('a record and its releases are written, or deleted, in one transaction', async () => {
  const asked: unknown[] = [];
  const deps = fakeContext({
    faults: { reach: async () => undefined },
    kv: {
      transaction: async (ops: { op: string; key: string }[]) => {
        asked.push(...ops.map(({ op, key }) => `${op} ${key}`));
        return { ok: true, indexes: new Map([['app/shop', 8]]) };
      },
    },
  });
  const results = new Map<string, unknown>([['snapshot@node1', { snapshots: { db: 'db@1' } }]]);
  const record = parseRecord('shop', JSON.stringify({ repo_url: 'r', branch: 'b', master: 'node1' }));
  const release = {
    releases: [],
    sources: { images: 'build@node1', data: { from: 'snapshot@node1', snapshots: {} } },
    survey: { images: {}, containers: [] },
  };
  // A change without `release` leaves the list of releases alone, as in a migrate.
  for (const change of [{ record, release }, { record }, null]) {
    const journal = { commitOps: () => [] };
    const context = {
      app: 'shop',
      lock: { guard: { op: 'check', key: 'lock' }, signal },
      existing: { index: 5, record },
    };
    const subject = createCoordinator(deps, {
      ...context,
      change,
      journal,
    } as unknown as CoordinatedOperation);
    await subject.performer.run(step('commit'), { ...options, results });
  }
  expect(asked).toEqual([
    'check lock',
    'cas app/shop',
    'delete covey/known/shop',
    'set covey/releases/shop',
    'delete covey/hold/shop',
    'check lock',
    'cas app/shop',
    'delete covey/known/shop',
    'delete covey/hold/shop',
    'check lock',
    'delete-cas app/shop',
    'delete maintenance/shop',
    'delete covey/cron/shop',
    'delete covey/follow/shop',
    'delete covey/failover-tests/shop',
    'delete covey/rehearsals/shop',
    'delete covey/image-ages/shop',
    'delete covey/durable/shop',
    'delete covey/releases/shop',
    'set covey/known/shop',
    'set covey/left/shop',
    'delete covey/destroyed/shop',
    'delete covey/hold/shop',
  ]);
});

/** A coordinator for "shop" that records the actions that it delegates to nodes. */
function delegatingCoordinator() {
  const did: unknown[] = [];
  const performer: Performer = {
    run: async ({ action }) => void did.push(action),
    undo: async () => undefined,
  };
  const deps = fakeContext({ faults: { reach: async () => undefined } });
  const subject = createCoordinator(deps, { app: 'shop', performer } as unknown as CoordinatedOperation);
  return { did, run: subject.performer.run };
}

it("a step is filled in from an earlier step's result, and fails if that result is missing", async () => {
  const { did, run } = delegatingCoordinator();
  const at = (action: Partial<Action>) => ({ id: 'x', action }) as Step;
  const results = new Map<string, unknown>([['before', { snapshots: { db: 'db@1' }, bytes: 7 }]]);
  const from = 'before';
  for (const kind of ['adopt', 'restore', 'send'] as const)
    await run(at({ kind, from }), { ...options, results });
  expect(did).toEqual([
    { kind: 'adopt', from, snapshots: { db: 'db@1' } },
    { kind: 'restore', from, kept: { db: 'db@1' } },
    { kind: 'send', from, snapshots: { db: 'db@1' } },
  ]);
  await expect(run(at({ kind: 'send', from }), options)).rejects.toMatchObject({
    code: 'failed',
    message: 'This step needs the result of step before, which has not finished.',
  });
});

it("a restore maps the source app's snapshots to the target's volumes", async () => {
  const { did, run } = delegatingCoordinator();
  const of = { from: 'keep', volumes: { shop_db: 'prod_db' } };
  const step = { id: 'x', action: { kind: 'restore', from: '', kept: {}, of } } as unknown as Step;
  const results = new Map([['keep', { snapshots: { prod_db: 'prod_db@1' } }]]);
  await run(step, { ...options, results });
  expect(did).toEqual([{ kind: 'restore', from: '', kept: {}, of, snapshots: { shop_db: 'prod_db@1' } }]);
});

/**
 * A coordinator for maintenance steps. The key has `value`, and Consul rejects the operations at
 * the indexes in `failures`.
 */
function maintenanceCoordinator(value: string | undefined, failures: number[] = []) {
  const sentOps: unknown[] = [];
  const deps = fakeContext({
    faults: { reach: async () => undefined },
    kv: {
      get: async () => (value === undefined ? undefined : { value, modifyIndex: 3 }),
      transaction: async (ops: { op: string }[]) => {
        sentOps.push(...ops.map(({ op }) => op));
        return failures.length > 0
          ? { ok: false, failures: failures.map((op) => ({ op })) }
          : { ok: true, indexes: new Map() };
      },
    },
  });
  const context = {
    app: 'shop',
    lock: { guard: { op: 'guard' }, signal },
  } as unknown as CoordinatedOperation;
  const at = (on: boolean) => ({ id: 'x', action: { kind: 'maintenance', on, operation: 'r1' } }) as Step;
  return { asked: sentOps, at, performer: createCoordinator(deps, context).performer };
}

it('the maintenance step sets the key under the lock, tolerates an existing key, and fails without the lock', async () => {
  const { asked, at, performer } = maintenanceCoordinator(undefined);
  await performer.run(at(true), options);
  expect(asked).toEqual(['guard', 'check-not-exists', 'set']);
  const alreadyOn = maintenanceCoordinator(undefined, [1]);
  await alreadyOn.performer.run(alreadyOn.at(true), options);
  const lost = maintenanceCoordinator(undefined, [0, 1]);
  await expect(lost.performer.run(lost.at(true), options)).rejects.toMatchObject({ code: 'conflict' });
});

it.each([
  ['names this operation', '{"operation": "r1"}', ['guard', 'delete-cas']],
  ['names another operation', '{"operation": "r2"}', []],
  ['is not JSON', 'by hand', []],
  ['is null', 'null', []],
  ['is missing', undefined, []],
])("ending maintenance deletes only the operation's own key: the key %s", async (_, value, expected) => {
  for (const method of ['run', 'undo'] as const) {
    const { asked, at, performer } = maintenanceCoordinator(value);
    if (method === 'run') await performer.run(at(false), options);
    else await performer.undo(at(true), undefined, options);
    expect(asked).toEqual(expected);
  }
});

it('ending maintenance tolerates a concurrent change of the key, but fails if the lock is lost', async () => {
  const changed = maintenanceCoordinator('{"operation": "r1"}', [1]);
  await changed.performer.run(changed.at(false), options);
  const lost = maintenanceCoordinator('{"operation": "r1"}', [0]);
  await expect(lost.performer.run(lost.at(false), options)).rejects.toMatchObject({ code: 'conflict' });
});

it('the unlock step logs a failure to release the lock, and succeeds', async () => {
  const logged: string[] = [];
  const deps = {
    faults: { reach: async () => undefined },
    logger: { warn: (text: string) => logged.push(text) },
  };
  const unlock = () => Promise.reject(new Error('no leader'));
  const subject = createCoordinator(fakeContext(deps), {
    app: 'shop',
    unlock,
  } as unknown as CoordinatedOperation);
  await subject.performer.run({ id: 'x', action: { kind: 'unlock', app: 'prod' } } as Step, options);
  expect(logged).toEqual([expect.stringContaining('no leader')]);
});
