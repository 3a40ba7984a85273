import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { holdKey, parseHold } from '../../../src/app/hold.ts';
import { JOURNAL_PREFIX, lockKey } from '../../../src/app/keys.ts';
import { type AppRecord, formatRecord } from '../../../src/app/record.ts';
import { createLocks } from '../../../src/consul/lock.ts';
import { runOperation } from '../../../src/engine/operations/operation.ts';
import { planDeploy } from '../../../src/engine/planner/deploy.ts';
import { planSnapshot } from '../../../src/engine/planner/snapshot.ts';
import type { Performer } from '../../../src/engine/runner.ts';
import type { Progress } from '../../../src/generated/covey/v1/Progress.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { consul, kv, useConsul } from '../../support/consul-fixture.ts';
import { fakeContext } from '../../support/context.ts';
import { fakePeers } from '../../support/peers.ts';
import { type App, identity, input, record } from '../../unit/engine/planner/cases.ts';
import { mortalCoordinator } from './mortal-coordinator.ts';

const APP = identity.name;
const KEY = holdKey(APP);
const { signal } = new AbortController();
const appOn = (master: string): App => ({
  master,
  caddyfile: 'foo.example.com {\n reverse_proxy foo-web-1\n}',
});

useConsul();
beforeEach(() => kv.put(`app/${APP}`, formatRecord(record(appOn('n1'), 'old'))));
afterEach(async () => {
  for (const key of [KEY, `app/${APP}`, `${JOURNAL_PREFIX}${APP}`]) await kv.remove(key);
});

const holdState = async () => parseHold((await kv.get(KEY))?.value ?? '')?.state ?? 'none';

interface Faults {
  /** The ID of a step that runs and then fails. */
  fails?: string;
  /** The fault points at which the coordinator dies, and at which it loses its lock. */
  dies?: string;
  loses?: string;
  /** The nodes that never acknowledge a generation, and a node that cannot apply the hold. */
  silent?: string[];
  refuses?: string;
}

/**
 * Simulates the nodes n1 to n4, with n4 as the coordinator. `did` lists the steps and undos, each
 * with the state of the hold at that time.
 */
function cluster({ fails, dies, loses, silent = [], refuses }: Faults = {}) {
  const did: string[] = [];
  const warnings: string[] = [];
  const coordinator = mortalCoordinator(kv, dies);
  const waited: (number | undefined)[] = [];
  const performer: Performer = {
    run: async ({ id, action }) => {
      if (action.kind === 'health') waited.push(action.waited);
      did.push(`${id} ${await holdState()}`);
      if (id === fails) throw new CoveyError('failed', 'web exited with 3');
      return { snapshots: {} };
    },
    undo: async ({ id }) => {
      coordinator.assertAlive();
      did.push(`undo ${id} ${await holdState()}`);
    },
  };
  const deps = fakeContext({
    node: 'n4',
    logger: createLogger({ level: 'silent' }),
    kv: coordinator.kv,
    acquire: createLocks(consul.client).acquire,
    members: async () => ['n1', 'n2', 'n3', 'n4'].map((name) => ({ name, address: '', state: 'alive' })),
    performerFor: () => performer,
    peer: fakePeers({
      AwaitGeneration: async (node, _, { signal: until }) => {
        const state = await holdState();
        if (silent.includes(node))
          await new Promise((_, reject) => until.addEventListener('abort', () => reject(until.reason)));
        if (state === 'returning') did.push(`${node} serves again`);
        return { error: node === refuses && state === 'held' ? 'no room' : '' };
      },
    }),
    timeouts: { undo: 10_000, acknowledge: 500, hold: 100, observe: 1_000 },
    observer: { operation: () => undefined },
    faults: {
      reach: async (point: string) => {
        if (point === loses) await kv.remove(lockKey(APP));
        await coordinator.reach(point);
      },
    },
  });
  const emit = ({ warning }: Progress) => void (warning && warnings.push(warning));
  const operation = (kind: 'deploy' | 'snapshot' | 'recover', body: Parameters<typeof runOperation>[2]) => {
    const request = { app: APP, kind, requestId: `${kind}-1`, by: 'alice' };
    return runOperation(deps, { ...request, signal, emit }, body);
  };
  const existing = async (now: AppRecord) => {
    const index = (await kv.get(`app/${APP}`))?.modifyIndex ?? 0;
    return { name: APP, record: now, index };
  };
  return {
    did,
    warnings,
    waited,
    deploy: (master: string) =>
      operation('deploy', async ({ execute }) => {
        const deployInput = input({ before: appOn('n1'), after: appOn(master) });
        const before = await existing(record(appOn('n1'), 'old'));
        const plan = planDeploy({ ...deployInput, existing: before });
        await execute(plan, before, { record: deployInput.record }, 'new');
      }),
    snapshot: () =>
      operation('snapshot', async ({ execute }) => {
        const { survey, root } = input({ before: appOn('n1'), after: appOn('n1') });
        const before = await existing(record(appOn('n1'), 'old'));
        const options = { coordinator: 'n4', root, project: identity.project, existing: before, survey };
        const plan = planSnapshot({ ...options, inMaintenance: false, volumes: [], stop: true });
        await execute(plan, before, 'unchanged', 'old');
      }),
    recover: () => {
      coordinator.life.dead = false;
      return operation('recover', async () => undefined);
    },
  };
}

/** Drops the entries before the drain step. */
const fromDrain = (did: readonly string[]) => did.slice(did.findIndex((line) => line.startsWith('drain@')));
const journal = () => kv.get(`${JOURNAL_PREFIX}${APP}`);

describe('held requests', () => {
  it.each(['n1', 'n2'])(
    'are released in the same transaction that commits a release on %s',
    async (master) => {
      const { did, deploy, warnings, waited } = cluster();
      await deploy(master);
      // The health step receives the time already spent, so that it fails before the hold expires.
      expect(waited).toEqual([expect.any(Number)]);
      expect(fromDrain(did).slice(0, 2)).toEqual(['drain@n1 held', 'stop@n1 held']);
      expect(did).toContain(`register@${master} held`);
      expect(await holdState()).toBe('open');
      const [hold, committed] = [await kv.get(KEY), await kv.get(`app/${APP}`)];
      expect(parseHold(hold?.value ?? '')).toMatchObject({ node: master, from: 'n1', operation: 'deploy-1' });
      expect(hold?.modifyIndex).toBe(committed?.modifyIndex);
      expect(warnings).toEqual([]);
    },
  );

  it('return to the same master after an operation that does not change the record', async () => {
    const { did, snapshot } = cluster();
    await snapshot();
    expect(did).toContain('keep@n1 held');
    expect(await holdState()).toBe('returned');
  });

  it('are released once the old release is back, if the new one fails its health check', async () => {
    const { did, deploy } = cluster({ fails: 'health@n1' });
    await expect(deploy('n1')).rejects.toThrow('The operation was undone.');
    expect(did.slice(did.indexOf('health@n1 held') + 1)).toEqual([
      'undo health@n1 held',
      'undo start@n1 held',
      'undo stop@n1 held',
      'undo drain@n1 held',
      'undo check@n1 returned',
      'undo build@n1 returned',
    ]);
    expect(await holdState()).toBe('returned');
  });

  it('are released once the old master serves again, if a move is undone', async () => {
    const { did, deploy } = cluster({ fails: 'health@n2' });
    await expect(deploy('n2')).rejects.toThrow('The operation was undone.');
    const undone = did.slice(did.indexOf('undo stop@n1 held'));
    expect(undone.slice(0, 4)).toEqual([
      'undo stop@n1 held',
      'undo drain@n1 held',
      'n1 serves again',
      'undo create@n2 returned',
    ]);
  });
});

describe('a move fails before it stops anything', () => {
  it.each<[string, Faults, string]>([
    ['the new master cannot hold requests', { refuses: 'n2' }, "n2 cannot apply the app's routes: no room"],
    ['the old master is unreachable', { silent: ['n1'] }, 'n1 has not confirmed'],
  ])('if %s', async (_, faults, reason) => {
    const { did, deploy } = cluster(faults);
    await expect(deploy('n2')).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringMatching(
        new RegExp(`Cannot hold the requests for \\S+: ${reason}.* The operation was undone\\.$`),
      ),
    });
    expect(did.filter((line) => /stop@|drain@/.test(line))).toEqual([]);
    expect(await holdState()).toBe('returned');
  });
});

it('a move between two nodes succeeds with a warning if a third node is unreachable', async () => {
  const { deploy, warnings } = cluster({ silent: ['n3'] });
  await deploy('n2');
  expect(warnings).toEqual([
    expect.stringMatching(/^n3 has not confirmed the app's routes: .* n3 still sends requests to n1/),
    expect.stringContaining('n3 has not confirmed'),
  ]);
  expect(await holdState()).toBe('open');
});

describe('recovery releases the held requests', () => {
  it.each([
    ['begin:drain@n1', 'n1', 'held'],
    ['begin:start@n2', 'n2', 'held'],
    ['begin:commit@n4', 'n2', 'held'],
  ])('if the coordinator dies at %s', async (dies, master, stateAfterCrash) => {
    const { did, deploy, recover } = cluster({ dies });
    await expect(deploy(master)).rejects.toThrow('the coordinator has died');
    expect([await holdState(), (await journal()) === undefined]).toEqual([stateAfterCrash, false]);
    await recover();
    expect([await holdState(), await journal()]).toEqual(['returned', undefined]);
    const last = did.filter((line) => /^undo (stop|drain)@/.test(line));
    expect(last.at(-1)).toBe('undo drain@n1 held');
  });

  it('if the coordinator loses its lock during the operation', async () => {
    const { deploy, recover } = cluster({ loses: 'end:stop@n1' });
    await expect(deploy('n2')).rejects.toThrow('The undo is incomplete');
    expect(await holdState()).toBe('held');
    await recover();
    expect([await holdState(), await journal()]).toEqual(['returned', undefined]);
  });
});
