import { beforeEach, describe, expect, it } from 'vitest';
import { createLocks } from '../../../../src/consul/lock.ts';
import { consul, kv, useConsul } from '../../../support/one-consul.ts';
import { disk, useDisk } from '../../../support/one-disk.ts';
import {
  after,
  before,
  cluster,
  config,
  data,
  kept,
  MAINTENANCE,
  name,
  PROD,
  QUALIF,
  row,
  stage,
} from './migrate-cluster.ts';

useConsul();
useDisk();
let on: Awaited<ReturnType<typeof stage>>;
let count = 0;
beforeEach(async () => {
  await kv.remove(MAINTENANCE);
  on = await stage(kv, disk.path, `stage${++count}`);
});

const made = (options?: Parameters<typeof cluster>[3]) => cluster(consul, kv, on, options);
const snapshots = async (node: string, volume: string) =>
  (await on.of(node).snapshots(volume)).map(({ name }) => name);
const newest = async (node: string) => (await on.of(node).newest(data.qualif))?.name ?? '';
const value = async (key: string) => (await kv.get(key))?.value;
const holder = (app: string) => createLocks(consul.client).holder(`lock/app/${app}`);

/** What both apps have, and what is left of an operation. */
async function now() {
  const [n1, n2] = [on.of('n1'), on.of('n2')];
  return {
    prod: [await row(n1, data.prod), await row(n1, config.prod)],
    qualif: [await row(n2, data.qualif), await row(n2, config.qualif)],
    /** Of prod's volumes on a node that has no role for it. */
    foreign: await snapshots('n2', data.prod),
    maintenance: await value(MAINTENANCE),
    journal: await value(`covey/journal/${QUALIF}`),
    locks: [await holder(PROD), await holder(QUALIF)],
  };
}

describe('a migrate', () => {
  it('takes the common volumes but those that the target keeps to itself, and the slave gets them at once', async () => {
    const { migrate, did, states } = made();
    const outcome = (await migrate({ requestId: 'one' })).at(-1)?.outcome;
    expect(await now()).toEqual(after);
    expect(outcome?.snapshots).toEqual([expect.stringMatching(/^shopqualifddb14_data@.*@\+before-migrate$/)]);
    expect(await kept(on.of('n2'), outcome?.snapshots?.[0] ?? '')).toBe('qualif');
    expect(await kept(on.of('n4'), await newest('n4'))).toBe('prod');
    expect(await newest('n4')).toBe(await newest('n2'));
    expect(await on.said()).toBe(
      '<-R><https://h/shop><-B><prod><-r><https://h/shop><-b><qualif><-r><https://h/shop><-b><qualif>',
    );
    expect([...states.values()]).toEqual(['running', 'running']);
    // What is about the source is fenced by its own lock, and lands on behalf of the target.
    expect(did.filter((each) => each.includes(PROD)).map((each) => each.split(' ')[0])).toEqual(
      ['inspect', 'survey', 'keep-source', 'send-source'].map((kind) => `${kind}@n1`),
    );
    expect(did).toContain(`${data.prod} to n2 for ${QUALIF}, passing`);
    expect(JSON.parse((await value(`app/${QUALIF}`)) ?? '').migrated).toMatchObject({
      id: 'one',
      source: PROD,
    });
  });

  it('asked for by the same id again is the same one', async () => {
    await made().migrate({ requestId: 'one' });
    const { migrate, did } = made();
    const outcome = (await migrate({ requestId: 'one' })).at(-1)?.outcome;
    expect([did, outcome?.app]).toEqual([[], QUALIF]);
  });

  it('names apps by where they come from as well, and leaves update.sh out if it is told so', async () => {
    const source = { name: '', repo: 'https://h/shop.git', branch: 'prod' };
    const target = { name: '', repo: '', branch: 'qualif' };
    await made().migrate({ source, target, noUpdate: true });
    expect(await now()).toEqual(after);
    await expect(on.said()).rejects.toThrow('ENOENT');
  });

  it('on one node sends nothing, and leaves the snapshot to the source', async () => {
    const record = JSON.parse((await value(`app/${QUALIF}`)) ?? '');
    await kv.put(`app/${QUALIF}`, JSON.stringify({ ...record, master: 'n1', slave: null }));
    const n1 = on.of('n1');
    for (const volume of [data.qualif, config.qualif]) await n1.create(volume);
    await made().migrate();
    expect(await row(n1, data.qualif)).toBe('prod');
    expect(await snapshots('n1', data.prod)).toHaveLength(1);
  });

  it('to the slave of the source leaves its replica there', async () => {
    const record = JSON.parse((await value(`app/${PROD}`)) ?? '');
    await kv.put(`app/${PROD}`, JSON.stringify({ ...record, slave: 'n2' }));
    const { migrate, did } = made();
    await migrate();
    expect(await snapshots('n2', data.prod)).toHaveLength(1);
    expect(did).toContain(`${data.prod} to n2 for ${QUALIF}`);
  });

  it('that only plans changes nothing', async () => {
    const { migrate, did } = made();
    const plan = (await migrate({ planOnly: true })).at(-1)?.plan;
    expect(plan).toMatchObject({ app: QUALIF, operation: 'migrate' });
    expect(plan?.warningDetails?.[0]).toMatchObject({
      reason: 'volume-replaced',
      volume: data.qualif,
      subject: data.prod,
    });
    expect(did.every((each) => /^(inspect|survey)@/.test(each))).toBe(true);
    expect([await now(), await snapshots('n1', data.prod)]).toEqual([before, []]);
  });

  it('gives the source back as soon as its data is there', async () => {
    const seen: unknown[] = [];
    const meanwhile = async (point: string) => {
      if (['begin:restore@n2', 'begin:start@n2'].includes(point))
        seen.push((await holder(PROD)) !== undefined);
      if (point === 'begin:stop@n2') seen.push((await value(MAINTENANCE)) !== undefined);
    };
    await made({ meanwhile }).migrate();
    expect(seen).toEqual([true, true, false]);
  });

  it('leaves a maintenance that an operator has set, before it or meanwhile', async () => {
    await kv.put(MAINTENANCE, 'by hand');
    await made().migrate();
    await expect(made({ fails: 'health@n2' }).migrate()).rejects.toThrow('The operation was undone.');
    expect(await now()).toEqual({ ...after, maintenance: 'by hand' });
    await kv.remove(MAINTENANCE);
    const meanwhile = async (point: string) => {
      if (point === 'begin:health@n2') await kv.put(MAINTENANCE, '{"by": "alice"}');
    };
    await made({ meanwhile }).migrate();
    expect(await value(MAINTENANCE)).toBe('{"by": "alice"}');
  });
});

describe('a migrate that fails', () => {
  it.each(['send-source@n1', 'script-post_migrate@n2', 'health@n2'])('at %s is undone', async (fails) => {
    const { migrate, states } = made({ fails });
    await expect(migrate()).rejects.toThrow(/The operation was undone\.$/);
    expect(await now()).toEqual(before);
    expect([...states.values()]).toEqual(['running', 'running']);
  });

  it.each(['expect@n2', 'send-source@n1', 'maintenance@n2', 'restore@n2', 'unlock@n2', 'health@n2'])(
    'with its coordinator at the end of %s is undone by the next',
    async (step) => {
      const { migrate, recover, states } = made({ dies: `end:${step}` });
      await expect(migrate()).rejects.toThrow('has died');
      await recover();
      expect(await now()).toEqual(before);
      expect([...states.values()]).toEqual(['running', 'running']);
    },
  );

  it.each(['end:commit@n3', 'begin:maintenance-end@n2', 'end:keep@n2', 'begin:drop@n2'])(
    'with its coordinator at %s is finished by the next',
    async (dies) => {
      const { migrate, recover } = made({ dies });
      await migrate().catch(() => undefined); // what comes after the commit is a warning to whoever asked
      await recover();
      expect(await now()).toEqual(after);
      expect(await kept(on.of('n4'), await newest('n4'))).toBe('prod');
    },
  );

  it('leaves no maintenance behind when another node takes over from a master that died as well', async () => {
    const dead: string[] = [];
    const { migrate, recover } = made({ dies: 'end:stop@n2', dead });
    await expect(migrate()).rejects.toThrow('has died');
    dead.push('n2');
    await recover({ isMasterLost: true });
    expect([await value(MAINTENANCE), (await now()).journal]).toEqual([undefined, undefined]);
  });

  it.each([PROD, QUALIF])('since it lost the lock of %s is undone', async (app) => {
    const meanwhile = async (point: string) => {
      if (point === 'begin:send-source@n1') await kv.remove(`lock/app/${app}`);
    };
    await expect(made({ meanwhile }).migrate()).rejects.toThrow();
    await made().recover();
    expect(await now()).toEqual(before);
  });
});

it('two in opposite directions come one after the other', async () => {
  const other = { source: name(QUALIF), target: name(PROD) };
  await Promise.all([made().migrate({ wait: true }), made().migrate({ ...other, wait: true })]);
  const { prod, qualif } = await now();
  // Whichever was first, the other took the same data back.
  expect(prod[0]).toBe(qualif[0]);
});
