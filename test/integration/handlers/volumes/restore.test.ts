import { writeFile } from 'node:fs/promises';
import { beforeEach, describe, expect, it } from 'vitest';
import { OPERATIONS_PREFIX } from '../../../../src/app/keys.ts';
import type { RestoreRequest__Output } from '../../../../src/generated/covey/v1/RestoreRequest.ts';
import { kv } from '../../../support/consul-fixture.ts';
import { store } from '../../../support/store-fixture.ts';
import {
  APP,
  cluster,
  DB,
  file,
  journal,
  newest,
  outcomeOf,
  read,
  readSnapshot,
  useCluster,
  write,
} from './restore-cluster.ts';

useCluster();

describe('a restore', () => {
  let good = '';
  beforeEach(async () => {
    await store.create(DB);
    await write('good');
    good = await store.snapshot(DB);
    await write('bad');
  });

  it('uses the newest snapshot, saves the replaced data, and uses the same snapshot when repeated', async () => {
    const { restore, did, sent, state } = cluster();
    const outcome = outcomeOf(await restore());
    expect([await read(), state(), await newest()]).toEqual(['good+started', 'running', good]);
    expect(outcome?.snapshots).toEqual([expect.stringMatching(/@\+before-restore$/)]);
    const [saved = ''] = outcome?.snapshots ?? [];
    expect(await readSnapshot(saved)).toBe('bad');
    expect(sent).toEqual([`${good} to n2`]);
    expect(await journal()).toBeUndefined();
    expect(did.filter((id) => id.startsWith('undo'))).toEqual([]);
    const again = outcomeOf(await restore())?.snapshots ?? [];
    expect(await read()).toBe('good+started');
    expect(await readSnapshot(again[0] ?? '')).toBe('good+started');
    // No state is saved in two snapshots.
    expect((await store.snapshots(DB)).map(({ name }) => name)).toEqual([good, saved, ...again]);
    await restore({ snapshots: [saved] });
    expect(await read()).toBe('bad+started');
    expect(await readSnapshot((await newest()) ?? '')).toBe('bad');
  });

  it('explains how to choose an earlier snapshot, unless the request has chosen one', async () => {
    const { restore } = cluster();
    const warningOf = async (request: Partial<RestoreRequest__Output>) =>
      (await restore({ ...request, planOnly: true }))
        .flatMap(({ plan }) => plan?.warningDetails ?? [])
        .find(({ reason }) => reason === 'volume-restored');
    for (const request of [{}, { to: 'rescue' }])
      expect(await warningOf(request)).toMatchObject({
        message: expect.stringContaining('old. It is the newest snapshot'),
        fix: expect.stringContaining(`\`covey snapshot list ${APP}\``),
      });
    for (const request of [{ at: '2100-01-01' }, { snapshots: [good] }])
      expect((await warningOf(request))?.message).toMatch(/ old\.$/);
  });

  it('of an older snapshot makes its data the newest snapshot and sends that to the slave', async () => {
    const later = await store.snapshot(DB);
    const { restore, sent } = cluster();
    await restore({ snapshots: [good] });
    const now = (await newest()) ?? '';
    expect([await read(), await readSnapshot(now)]).toEqual(['good+started', 'good']);
    expect([good, later]).not.toContain(now);
    expect(sent).toEqual([`${now} to n2`]);
    await restore({ volumes: ['db'] });
    expect([await read(), await newest()]).toEqual(['good+started', now]);
  });

  it('with --at uses the newest snapshot up to that time', async () => {
    const date = good.split('@')[1] ?? '';
    await store.snapshot(DB);
    await cluster().restore({ at: date });
    expect(await read()).toBe('good+started');
    await expect(cluster().restore({ at: '2020-01-01' })).rejects.toMatchObject({
      code: 'not-found',
      message: `No live node has a snapshot of volume ${DB} from 2020-01-01T23:59:59.999Z or earlier.`,
    });
    await expect(cluster().restore({ at: 'soon' })).rejects.toMatchObject({ code: 'invalid' });
  });

  it('with --plan changes nothing and lists the snapshot that it would use', async () => {
    const { restore, did } = cluster();
    const [, , plan] = await restore({ planOnly: true });
    expect(plan?.plan).toMatchObject({ operation: 'restore', snapshots: [good] });
    expect([did, await read()]).toEqual([['survey@n1'], 'bad']);
  });

  it('is undone if the app does not become healthy', async () => {
    const { restore, did, state } = cluster({ fails: 'health@n1' });
    const failure = await restore().catch((thrown: Error) => thrown);
    const undone = (await store.snapshots(DB)).find(({ mark }) => mark === 'undone')?.name ?? '';
    expect(await readSnapshot(undone)).toBe('good+started');
    const undoMessage = `The operation was undone. n1 restored the earlier data, and saved volume ${DB} before the undo. To get that data back, run \`covey snapshot restore ${APP} --snapshot ${undone}\`.`;
    expect(failure).toMatchObject({
      message: expect.stringMatching(
        /^web exited with 3\. The step .* failed on n1\. The operation was undone/,
      ),
    });
    expect(failure).toMatchObject({ message: expect.stringContaining(undoMessage) });
    expect((await kv.get(`${OPERATIONS_PREFIX}${APP}`))?.value).toContain(undoMessage);
    expect([await read(), state(), await newest(), await journal()]).toEqual([
      'bad',
      'running',
      good,
      undefined,
    ]);
    expect(did.filter((id) => id.startsWith('undo'))).toEqual(
      ['health', 'start', 'restore', 'snapshot', 'stop'].map((kind) => `undo ${kind}@n1`),
    );
  });

  it.each([
    'begin:snapshot@n1',
    'end:snapshot@n1',
    'begin:restore@n1',
    'end:restore@n1',
    'end:health@n1',
    'begin:commit@n3',
  ])(
    'whose coordinator dies at %s is undone by recovery, even if the app was started meanwhile',
    async (dies) => {
      const { restore, recover, boot, state } = cluster({ dies });
      await expect(restore()).rejects.toThrow('has died');
      await boot();
      await recover();
      // The history names the snapshot of the data that the app had written by then.
      const undone = (await store.snapshots(DB)).filter(({ mark }) => mark === 'undone');
      const history = (await kv.get(`${OPERATIONS_PREFIX}${APP}`))?.value ?? '';
      expect(undone).toHaveLength(dies === 'end:health@n1' || dies === 'begin:commit@n3' ? 1 : 0);
      for (const { name } of undone)
        expect(history).toContain(`covey snapshot restore ${APP} --snapshot ${name}`);
      expect([await read(), state(), await newest(), await journal()]).toEqual([
        'bad',
        'running',
        good,
        undefined,
      ]);
    },
  );

  it.each(['end:commit@n3', 'begin:promote@n1', 'end:promote@n1', 'begin:send@n1'])(
    'whose coordinator dies at %s is finished by recovery',
    async (dies) => {
      await store.snapshot(DB);
      const { restore, recover, sent } = cluster({ dies });
      // After the commit, the failure is only a warning for the caller.
      await restore({ snapshots: [good] }).catch(() => undefined);
      expect(await journal()).toBeDefined();
      await recover();
      const now = (await newest()) ?? '';
      expect([await read(), await readSnapshot(now), await journal()]).toEqual([
        'good+started',
        'good',
        undefined,
      ]);
      expect(sent).toEqual([`${now} to n2`]);
    },
  );

  it('is refused and leaves the data unchanged if another container uses the volume', async () => {
    const { restore, others } = cluster();
    others.push('psql');
    await expect(restore()).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringMatching(/is still in use by psql, .*The operation was undone\.$/),
    });
    const saved = (await store.snapshots(DB)).map(({ kind }) => kind);
    expect([await read(), saved]).toEqual(['bad', ['plain', 'aside']]);
  });

  it('recreates a missing volume, and removes it again if the restore fails', async () => {
    await store.remove(DB);
    await expect(cluster({ fails: 'health@n1' }).restore()).rejects.toThrow('The operation was undone.');
    expect(await store.exists(DB)).toBe(false);
    await cluster({ slave: 'failed' }).restore();
    expect(await read()).toBe('good+started');
  });

  it('of a removed volume uses its last data by default, or the requested snapshot', async () => {
    await store.snapshot(DB, { label: 'removed' });
    await store.remove(DB);
    await cluster().restore({ planOnly: true });
    await cluster().restore();
    expect(await read()).toBe('bad+started');
    await store.remove(DB);
    await cluster().restore({ snapshots: [good] });
    expect(await read()).toBe('good+started');
  });

  it('into another volume does not stop the app, and saves the previous data of the target', async () => {
    const { restore, did, others } = cluster();
    await restore({ to: 'rescue' });
    await writeFile(file('rescue'), 'changed');
    const outcome = outcomeOf(await restore({ to: 'rescue' }));
    expect([await read('rescue'), await read()]).toEqual(['good', 'bad']);
    expect(await readSnapshot(outcome?.snapshots?.[0] ?? '')).toBe('changed');
    expect(did).not.toContain('stop@n1');
    others.push('psql');
    await expect(restore({ to: 'rescue' })).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringContaining(
        'Volume rescue is still in use by psql, which covey does not stop with the app.',
      ),
    });
  });

  it.each<[string, Partial<RestoreRequest__Output>, object]>([
    ['an unknown app', { app: 'none' }, { code: 'not-found', message: 'There is no app none.' }],
    [
      'a volume that is not replicated',
      { volumes: ['cache'] },
      { code: 'refused', message: `${APP} has no replicated volume "cache".` },
    ],
    [
      '--snapshot together with --at',
      { snapshots: [`${DB}@2026-01-01T00:00:00.000000`], at: '1h' },
      { code: 'invalid', message: '`--snapshot` cannot be used together with `--volume` or `--at`.' },
    ],
    ['a snapshot name that contains a path', { snapshots: [`${DB}@../../etc`] }, { code: 'invalid' }],
    ['a target that is a path', { to: '../x' }, { code: 'invalid' }],
    [
      'a target that is not a valid Docker volume name',
      { to: '_x' },
      { code: 'invalid', message: '"_x" is not a valid Docker volume name.' },
    ],
    [
      'a target that is a volume of an app',
      { to: DB },
      { code: 'refused', message: `Volume ${DB} belongs to ${APP}.` },
    ],
  ])('is rejected for %s', async (_, request, error) => {
    await expect(cluster().restore(request)).rejects.toMatchObject(error);
    expect([await read(), await journal()]).toEqual(['bad', undefined]);
  });

  it('is rejected for several volumes with --to, an unreadable record with --to, or no volumes', async () => {
    const record = JSON.parse((await kv.get(`app/${APP}`))?.value ?? '');
    await kv.put(`app/${APP}`, JSON.stringify({ ...record, volumes: [DB, 'other'] }));
    await store.create('other');
    await store.snapshot('other');
    await expect(cluster().restore({ to: 'rescue' })).rejects.toMatchObject({
      code: 'invalid',
      message: 'Only one volume can be restored into volume rescue, but 2 are selected.',
    });
    await kv.put('app/broken', '{');
    await expect(cluster().restore({ to: 'rescue', volumes: ['db'] })).rejects.toMatchObject({
      code: 'refused',
      message: 'Cannot check whether an app uses volume rescue: the record of broken cannot be read.',
    });
    await kv.remove('app/broken');
    await kv.put(`app/${APP}`, JSON.stringify({ ...record, volumes: [] }));
    await expect(cluster().restore()).rejects.toMatchObject({
      code: 'refused',
      message: `${APP} has no replicated volumes.`,
    });
  });

  it("is undone if the app's record changes in the meantime", async () => {
    const record = (await kv.get(`app/${APP}`))?.value ?? '';
    const meanwhile = async () => void (await kv.put(`app/${APP}`, record.replace('"id"', '"id2"')));
    const { restore, state } = cluster({ meanwhile });
    await expect(restore()).rejects.toMatchObject({ code: 'conflict' });
    expect([await read(), state(), await journal()]).toEqual(['bad', 'running', undefined]);
  });
});
