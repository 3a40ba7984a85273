import { describe, expect, it } from 'vitest';
import { APP_PREFIX } from '../../../../src/app/keys.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import type { Kv } from '../../../../src/consul/kv.ts';
import { createLocks } from '../../../../src/consul/lock.ts';
import { type AppOperation, runOperation } from '../../../../src/engine/operations/operation.ts';
import type { OperationRequest } from '../../../../src/engine/operations/request.ts';
import type { Plan, Step } from '../../../../src/engine/plan.ts';
import type { Performer } from '../../../../src/engine/runner.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { consul, kv } from '../../../support/consul-fixture.ts';
import { fakeContext } from '../../../support/context.ts';
import { mortalCoordinator } from '../mortal-coordinator.ts';
import {
  APP,
  KEY,
  logger,
  moved,
  readHistory,
  record,
  signal,
  storeAppOnN1,
  useHistory,
} from './history-fixture.ts';

useHistory();

const step = (node: string, kind: 'stop' | 'commit'): Step => {
  const location = { folder: `/deploy/${APP}-x`, project: 'foo' };
  const action = kind === 'commit' ? ({ kind } as const) : { kind, ...location, images: {}, running: true };
  return { id: `${kind}@${node}`, node, title: kind, afterCommit: false, action };
};
const plan: Plan = {
  app: APP,
  operation: 'deploy',
  steps: [step('n1', 'stop'), step('n3', 'commit')],
  warnings: [],
};

/**
 * Simulates n3 as the coordinator of an app on n1. `world.fails` runs as the stop step on n1,
 * `world.away` makes its undo fail, and `life.dead` kills the coordinator.
 */
function cluster() {
  const world = { fails: () => {}, away: false, unwritable: false };
  const coordinator = mortalCoordinator(kv);
  const performer: Performer = {
    run: async () => world.fails(),
    undo: async () => {
      if (world.away) throw new CoveyError('unavailable', 'n1 does not answer');
    },
  };
  const flakyKv: Kv = {
    ...coordinator.kv,
    get: (key, options) =>
      world.unwritable && key === KEY
        ? Promise.reject(new CoveyError('unavailable', 'no answer'))
        : kv.get(key, options),
  };
  const depsOf = (node: string) =>
    fakeContext({
      node,
      logger,
      kv: flakyKv,
      acquire: createLocks(consul.client).acquire,
      members: async () => [{ name: 'n1', address: '', state: 'alive' }],
      performerFor: () => performer,
      timeouts: { undo: 1_000, acknowledge: 1_000, observe: 1_000 },
      observer: { operation: () => undefined },
      faults: { reach: async () => undefined },
    });
  const run = (
    overrides: Partial<OperationRequest>,
    body: (operation: AppOperation) => Promise<void>,
    node = 'n3',
  ) =>
    runOperation(
      depsOf(node),
      {
        app: APP,
        kind: 'deploy',
        requestId: 'r',
        by: 'alice',
        signal,
        emit: () => undefined,
        ...overrides,
      },
      body,
    );
  /** Moves the app from its current master to n2. */
  const move = async (operation: AppOperation) => {
    const found = await kv.get(`${APP_PREFIX}${APP}`);
    const existing = found && {
      name: APP,
      record: parseRecord(APP, found.value),
      index: found.modifyIndex,
    };
    await operation.execute(plan, existing, { record: record('n2', 'n1') }, 'r');
  };
  return {
    world,
    life: coordinator.life,
    deploy: (overrides: Partial<OperationRequest> = {}, body = move) => run(overrides, body),
    recover: () => run({ kind: 'recover', requestId: 'next', by: 'n4' }, async () => undefined, 'n4'),
  };
}

const common = { operation: 'deploy', id: 'r', by: 'alice', coordinator: 'n3' };

describe('the history entry of an operation', () => {
  it('has the user, the kind, the times and the old and new nodes after a success', async () => {
    await storeAppOnN1();
    const before = Date.now();
    await cluster().deploy();
    const [entry, ...others] = await readHistory();
    const generation = (await kv.get(`${APP_PREFIX}${APP}`))?.modifyIndex;
    expect(entry).toEqual({
      ...common,
      ...moved,
      generation,
      outcome: 'done',
      pending: false,
      begun: expect.any(Number),
      ended: expect.any(Number),
    });
    expect(entry?.begun).toBeGreaterThanOrEqual(before);
    expect(entry?.ended).toBeGreaterThanOrEqual(Number(entry?.begun));
    expect(others).toEqual([]);
  });

  it('has no previous nodes for a new app, and marks a failover as such', async () => {
    await cluster().deploy({ isTakeover: true });
    const [entry] = await readHistory();
    expect(entry).toMatchObject({ to: moved.to, takeover: true });
    expect(entry).not.toHaveProperty('from');
  });

  it('has the error if the operation fails before it has a plan', async () => {
    const refused = () => Promise.reject(new CoveyError('conflict', 'The address is taken.'));
    await expect(cluster().deploy({}, refused)).rejects.toThrow('The address is taken.');
    expect(await readHistory()).toMatchObject([
      {
        ...common,
        outcome: 'failed',
        pending: false,
        error: { code: 'conflict', message: 'The address is taken.' },
      },
    ]);
  });

  it('is "failed" after a failure and "cancelled" after a cancellation', async () => {
    await storeAppOnN1();
    const { world, deploy } = cluster();
    world.fails = () => {
      throw new CoveyError('failed', 'web exited with 3');
    };
    await expect(deploy()).rejects.toThrow('web exited with 3');
    const controller = new AbortController();
    world.fails = () => controller.abort(new CoveyError('cancelled', 'The caller is gone'));
    await expect(deploy({ requestId: 's', signal: controller.signal })).rejects.toThrow('is gone');
    expect(await readHistory()).toMatchObject([
      { ...common, ...moved, outcome: 'failed', pending: false, error: { code: 'failed' } },
      { ...common, ...moved, id: 's', outcome: 'cancelled', pending: false },
    ]);
  });

  it('is pending after an incomplete undo, until another node completes the undo', async () => {
    await storeAppOnN1();
    const { world, deploy, recover } = cluster();
    world.away = true;
    world.fails = () => {
      throw new CoveyError('failed', 'web exited with 3');
    };
    await expect(deploy()).rejects.toThrow('The undo is incomplete and will be retried.');
    expect(await readHistory()).toMatchObject([{ ...common, outcome: 'failed', pending: true }]);
    world.away = false;
    await recover();
    const error = { code: 'failed', message: expect.stringContaining('web exited with 3') };
    expect(await readHistory()).toMatchObject([
      { ...common, ...moved, outcome: 'failed', pending: false, endedBy: 'n4', error },
    ]);
  });

  it('is written with the original user by the recovering node if the coordinator dies', async () => {
    await storeAppOnN1();
    const { world, life, deploy, recover } = cluster();
    world.fails = () => {
      life.dead = true;
    };
    await expect(deploy()).rejects.toThrow('dead');
    expect(await readHistory()).toEqual([]);
    life.dead = false;
    await recover();
    const message = 'The coordinator n3 was lost before the operation finished.';
    expect(await readHistory()).toMatchObject([
      { ...common, ...moved, outcome: 'failed', endedBy: 'n4', error: { code: 'unavailable', message } },
    ]);
  });

  it("is not written for a dry run, an operation with nothing to do, or a node's own cleanup", async () => {
    const noop = async () => undefined;
    const { deploy } = cluster();
    await deploy({ dryRun: true }, () => Promise.reject(new CoveyError('conflict', 'no'))).catch(noop);
    await deploy({}, noop);
    await deploy({ kind: 'leave' }, () => Promise.reject(new CoveyError('failed', 'no'))).catch(noop);
    expect(await kv.get(KEY)).toBeUndefined();
  });

  it('does not fail the operation if the history cannot be read or written', async () => {
    await storeAppOnN1();
    const { world, deploy } = cluster();
    world.unwritable = true;
    await deploy();
    expect(await kv.get(KEY)).toBeUndefined();
    world.unwritable = false;
    await kv.put(KEY, '{');
    await deploy({ requestId: 's' });
    expect(await readHistory()).toMatchObject([{ id: 's', outcome: 'done' }]);
    expect(await createLocks(consul.client).holder(`lock/app/${APP}`)).toBeUndefined();
  });
});
