import { beforeEach, describe, expect, it } from 'vitest';
import { createLocks } from '../../../../src/consul/lock.ts';
import { consul, kv, useConsul } from '../../../support/consul-fixture.ts';
import { disk, useDisk } from '../../../support/disk-fixture.ts';
import {
  after,
  before,
  cluster,
  config,
  data,
  MAINTENANCE,
  name,
  PROD,
  QUALIF,
  row,
  snapshotRow,
  stage,
} from './migrate-cluster.ts';

useConsul();
useDisk();
let staged: Awaited<ReturnType<typeof stage>>;
let count = 0;
beforeEach(async () => {
  await kv.remove(MAINTENANCE);
  staged = await stage(kv, disk.path, `stage${++count}`);
});

const createCluster = (options?: Parameters<typeof cluster>[3]) => cluster(consul, kv, staged, options);
const snapshots = async (node: string, volume: string) =>
  (await staged.of(node).snapshots(volume)).map(({ name }) => name);
const newest = async (node: string) => (await staged.of(node).newest(data.qualif))?.name ?? '';
const value = async (key: string) => (await kv.get(key))?.value;
const holder = (app: string) => createLocks(consul.client).holder(`lock/app/${app}`);

/** Returns the data of both apps and any leftovers of an operation. */
async function currentState() {
  const [n1, n2] = [staged.of('n1'), staged.of('n2')];
  return {
    prod: [await row(n1, data.prod), await row(n1, config.prod)],
    qualif: [await row(n2, data.qualif), await row(n2, config.qualif)],
    /** Snapshots of prod's volume on n2, which has no role in that app. */
    foreign: await snapshots('n2', data.prod),
    maintenance: await value(MAINTENANCE),
    journal: await value(`covey/journal/${QUALIF}`),
    locks: [await holder(PROD), await holder(QUALIF)],
  };
}

describe('a migration', () => {
  it('copies the common volumes except nonmigrable ones, and replicates them to the slave at once', async () => {
    const { migrate, did, states } = createCluster();
    const outcome = (await migrate({ requestId: 'one' })).at(-1)?.outcome;
    expect(await currentState()).toEqual(after);
    expect(outcome?.snapshots).toEqual([expect.stringMatching(/^shopqualifddb14_data@.*@\+before-migrate$/)]);
    expect(await snapshotRow(staged.of('n2'), outcome?.snapshots?.[0] ?? '')).toBe('qualif');
    expect(await snapshotRow(staged.of('n4'), await newest('n4'))).toBe('prod');
    expect(await newest('n4')).toBe(await newest('n2'));
    expect(await staged.scriptOutput()).toBe(
      '<-R><https://h/shop><-B><prod><-r><https://h/shop><-b><qualif><-r><https://h/shop><-b><qualif>',
    );
    expect([...states.values()]).toEqual(['running', 'running']);
    // Steps on the source are fenced by the source's lock. The data arrives on behalf of the
    // target.
    expect(did.filter((each) => each.includes(PROD)).map((each) => each.split(' ')[0])).toEqual(
      ['inspect', 'survey', 'keep-source', 'send-source'].map((kind) => `${kind}@n1`),
    );
    expect(did).toContain(`${data.prod} to n2 for ${QUALIF}, passing`);
    expect(JSON.parse((await value(`app/${QUALIF}`)) ?? '').migrated).toMatchObject({
      id: 'one',
      source: PROD,
    });
  });

  it('does nothing if its request ID is repeated', async () => {
    await createCluster().migrate({ requestId: 'one' });
    const { migrate, did } = createCluster();
    const outcome = (await migrate({ requestId: 'one' })).at(-1)?.outcome;
    expect([did, outcome?.app]).toEqual([[], QUALIF]);
  });

  it('accepts apps by repository and branch, and skips update.sh with noUpdate', async () => {
    const source = { name: '', repo: 'https://h/shop.git', branch: 'prod' };
    const target = { name: '', repo: '', branch: 'qualif' };
    await createCluster().migrate({ source, target, noUpdate: true });
    expect(await currentState()).toEqual(after);
    await expect(staged.scriptOutput()).rejects.toThrow('ENOENT');
  });

  it('sends nothing within one node, and leaves the snapshot with the source', async () => {
    const record = JSON.parse((await value(`app/${QUALIF}`)) ?? '');
    await kv.put(`app/${QUALIF}`, JSON.stringify({ ...record, master: 'n1', slave: null }));
    const n1 = staged.of('n1');
    for (const volume of [data.qualif, config.qualif]) await n1.create(volume);
    await createCluster().migrate();
    expect(await row(n1, data.qualif)).toBe('prod');
    expect(await snapshots('n1', data.prod)).toHaveLength(1);
  });

  it("to the source's slave retains the replica there", async () => {
    const record = JSON.parse((await value(`app/${PROD}`)) ?? '');
    await kv.put(`app/${PROD}`, JSON.stringify({ ...record, slave: 'n2' }));
    const { migrate, did } = createCluster();
    await migrate();
    expect(await snapshots('n2', data.prod)).toHaveLength(1);
    expect(did).toContain(`${data.prod} to n2 for ${QUALIF}`);
  });

  it('changes nothing in a dry run', async () => {
    const { migrate, did } = createCluster();
    const plan = (await migrate({ planOnly: true })).at(-1)?.plan;
    expect(plan).toMatchObject({ app: QUALIF, operation: 'migrate' });
    expect(plan?.warningDetails?.[0]).toMatchObject({
      reason: 'volume-replaced',
      volume: data.qualif,
      subject: data.prod,
    });
    expect(did.every((each) => /^(inspect|survey)@/.test(each))).toBe(true);
    expect([await currentState(), await snapshots('n1', data.prod)]).toEqual([before, []]);
  });

  it("releases the source's lock as soon as the data is restored", async () => {
    const seen: unknown[] = [];
    const meanwhile = async (point: string) => {
      if (['begin:restore@n2', 'begin:start@n2'].includes(point))
        seen.push((await holder(PROD)) !== undefined);
      if (point === 'begin:stop@n2') seen.push((await value(MAINTENANCE)) !== undefined);
    };
    await createCluster({ meanwhile }).migrate();
    expect(seen).toEqual([true, true, false]);
  });

  it('preserves a maintenance mode that an operator has set before or during the migration', async () => {
    await kv.put(MAINTENANCE, 'by hand');
    await createCluster().migrate();
    await expect(createCluster({ fails: 'health@n2' }).migrate()).rejects.toThrow(
      'The operation was undone.',
    );
    expect(await currentState()).toEqual({ ...after, maintenance: 'by hand' });
    await kv.remove(MAINTENANCE);
    const meanwhile = async (point: string) => {
      if (point === 'begin:health@n2') await kv.put(MAINTENANCE, '{"by": "alice"}');
    };
    await createCluster({ meanwhile }).migrate();
    expect(await value(MAINTENANCE)).toBe('{"by": "alice"}');
  });
});

describe('a failed migration', () => {
  it.each(['send-source@n1', 'script-post_migrate@n2', 'health@n2'])(
    'is undone if the step %s fails',
    async (fails) => {
      const { migrate, states } = createCluster({ fails });
      await expect(migrate()).rejects.toThrow(/The operation was undone\.$/);
      expect(await currentState()).toEqual(before);
      expect([...states.values()]).toEqual(['running', 'running']);
    },
  );

  it.each(['expect@n2', 'send-source@n1', 'maintenance@n2', 'restore@n2', 'unlock@n2', 'health@n2'])(
    'is undone by the next coordinator if its own dies after %s',
    async (step) => {
      const { migrate, recover, states } = createCluster({ dies: `end:${step}` });
      await expect(migrate()).rejects.toThrow('has died');
      await recover();
      expect(await currentState()).toEqual(before);
      expect([...states.values()]).toEqual(['running', 'running']);
    },
  );

  it.each(['end:commit@n3', 'begin:maintenance-end@n2', 'end:keep@n2', 'begin:drop@n2'])(
    'is finished by the next coordinator if its own dies at %s',
    async (dies) => {
      const { migrate, recover } = createCluster({ dies });
      await migrate().catch(() => undefined); // a failure after the commit is only a warning
      await recover();
      expect(await currentState()).toEqual(after);
      expect(await snapshotRow(staged.of('n4'), await newest('n4'))).toBe('prod');
    },
  );

  it('leaves no maintenance mode behind if the master also dies and another node takes over', async () => {
    const dead: string[] = [];
    const { migrate, recover } = createCluster({ dies: 'end:stop@n2', dead });
    await expect(migrate()).rejects.toThrow('has died');
    dead.push('n2');
    await recover({ isMasterLost: true });
    expect([await value(MAINTENANCE), (await currentState()).journal]).toEqual([undefined, undefined]);
  });

  it.each([PROD, QUALIF])('is undone if it loses the lock of %s', async (app) => {
    const meanwhile = async (point: string) => {
      if (point === 'begin:send-source@n1') await kv.remove(`lock/app/${app}`);
    };
    await expect(createCluster({ meanwhile }).migrate()).rejects.toThrow();
    await createCluster().recover();
    expect(await currentState()).toEqual(before);
  });
});

it('two migrations in opposite directions run one after the other', async () => {
  const other = { source: name(QUALIF), target: name(PROD) };
  await Promise.all([
    createCluster().migrate({ wait: true }),
    createCluster().migrate({ ...other, wait: true }),
  ]);
  const { prod, qualif } = await currentState();
  // Whichever ran first, the second copied the same data back.
  expect(prod[0]).toBe(qualif[0]);
});
