import { readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseOperations } from '../../../../src/app/history.ts';
import { OPERATIONS_PREFIX, RELEASES_PREFIX } from '../../../../src/app/keys.ts';
import { formatReleases } from '../../../../src/app/releases.ts';
import { listArchivedReleases } from '../../../../src/docker/release-cleanup.ts';
import { runOperation } from '../../../../src/engine/operations/operation.ts';
import { releasesHandler } from '../../../../src/handlers/releases/releases.ts';
import { listReleaseDirs } from '../../../../src/lib/release-dirs.ts';
import { kv } from '../../../support/consul-fixture.ts';
import { store } from '../../../support/store-fixture.ts';
import {
  app,
  journal,
  read,
  redeploy,
  releasesOf,
  rollBack,
  servedState,
  useReleases,
  warningsOf,
} from './rollback-app.ts';
import { call, name } from './rollback-cluster.ts';

useReleases();

describe('a rollback', () => {
  it('restores code, images and data, and a second one reverses the first', async () => {
    const before = await releasesOf();
    expect(before.map(({ record, ended }) => [record.deploy_id, ended === null])).toEqual([
      ['first', false],
      ['second', true],
    ]);
    await rollBack();
    expect([await servedState(), await read('old'), await store.exists(app.full('new'))]).toEqual([
      ['a', 'a', 'a'],
      'a',
      false,
    ]);
    expect(app.world.running).toBe(before[0]?.images.ids['shop-web']?.replace('sha256:', ''));
    expect((await releasesOf()).map(({ record: { commit: id } }) => id)).toEqual(['a', 'b', 'a']);
    // The newest snapshot has the restored data too, because a failover would start from it.
    const newest = await store.newest(app.full('db'));
    expect(await readFile(path.join(store.snapshotPath(newest?.name ?? ''), 'row'), 'utf8')).toBe('a');
    await rollBack();
    expect([await servedState(), await read('new'), await store.exists(app.full('old'))]).toEqual([
      ['b', 'b', 'b'],
      'b',
      false,
    ]);
    expect(await journal()).toBeUndefined();
  });

  it('keeps a protection goal that the earlier release did not have', async () => {
    const record = async () => JSON.parse((await kv.get(`app/${name}`))?.value ?? '');
    const goal = { replica: true, failover: true };
    await kv.put(`app/${name}`, JSON.stringify({ ...(await record()), protection_goal: goal }));
    await rollBack();
    expect(await record()).toMatchObject({ commit: 'a', protection_goal: goal });
  });

  it('does nothing if its request ID is repeated', async () => {
    await rollBack({ requestId: 'third' });
    const generation = (await kv.get(`app/${name}`))?.modifyIndex;
    expect(await rollBack({ requestId: 'third' })).toEqual([
      { outcome: expect.objectContaining({ deployId: 'third', generation }) },
    ]);
    expect([await servedState(), (await releasesOf()).length]).toEqual([['a', 'a', 'a'], 3]);
  });

  it('changes nothing in a dry run, and the list of releases shows their snapshots and images', async () => {
    const messages = await rollBack({ planOnly: true });
    expect(messages.at(-1)?.plan).toMatchObject({ operation: 'rollback', target: 'first', from: 'second' });
    expect(warningsOf(messages).join('\n')).toContain('The app loses the writes since');
    expect(await servedState()).toEqual(['b', 'b', 'b']);
    const { releases: rows = [] } = await releasesHandler(app.deps)({ app: name }, call);
    expect(rows.map(({ deployId, missing, hasImages }) => [deployId, missing, hasImages])).toEqual([
      ['first', [], true],
      ['second', [], true],
    ]);
  });

  it('skips the release that a move replaced, and fails if there is no earlier one', async () => {
    const [first, second] = await releasesOf();
    if (first === undefined || second === undefined) throw new Error('no releases');
    const moved = {
      ...first,
      record: { ...first.record, commit: second.record.commit, master: 'elsewhere' },
    };
    await kv.put(`${RELEASES_PREFIX}${name}`, formatReleases([moved, second]));
    const { releases: rows = [] } = await releasesHandler(app.deps)({ app: name }, call);
    expect(rows.map(({ movedTo }) => movedTo)).toEqual([second.record.master, '']);
    await expect(rollBack({ planOnly: true })).rejects.toMatchObject({ code: 'not-found' });
  });

  it('of the code only preserves the data, and one of the data only preserves the code', async () => {
    await rollBack({ codeOnly: true });
    expect(await servedState()).toEqual(['a', 'a', 'b']);
    await rollBack({ dataOnly: true, to: 'first' });
    expect(await servedState()).toEqual(['a', 'a', 'a']);
    expect(await releasesOf()).toHaveLength(3);
  });

  it('of the code only brings back a volume that a later release has removed', async () => {
    await rollBack({ codeOnly: true });
    expect([await read('db'), await read('old')]).toEqual(['b', 'a']);
  });

  it('brings back a removed volume of which version 0.4.0 has recorded no snapshot', async () => {
    const releases = await releasesOf();
    delete releases[0]?.ended?.snapshots[app.full('old')];
    await kv.put(`${RELEASES_PREFIX}${name}`, formatReleases(releases));
    await rollBack();
    expect([await read('db'), await read('old')]).toEqual(['a', 'a']);
  });

  it('to any retained release works without the git server', async () => {
    await redeploy('c', 'third');
    app.world.isGitAway = true;
    await rollBack({ to: 'first' });
    expect(await servedState()).toEqual(['a', 'a', 'a']);
    await rollBack({ to: 'third', codeOnly: true });
    await rollBack({ to: 'second' });
    expect(await servedState()).toEqual(['b', 'b', 'b']);
    // Only the git data of the other commits is retained.
    expect(await listReleaseDirs(store.root, name)).toHaveLength(1);
    expect(await listArchivedReleases(store.root, name)).toHaveLength(2);
  });

  it('reports where the files that the release wrote into its directory are now', async () => {
    const [ran = ''] = await listReleaseDirs(store.root, name);
    await writeFile(path.join(ran, 'photo'), 'p');
    const savedPath = path.join(store.root, '.written', path.basename(ran));
    const warnings = (await rollBack()).flatMap(({ warning = '' }) => warning);
    expect(warnings.join('\n')).toContain(`are now in ${savedPath}.`);
    expect(await readdir(savedPath)).toEqual(['photo']);
  });

  it('rebuilds images that no longer exist', async () => {
    app.world.images.clear();
    expect(warningsOf(await rollBack()).join()).toContain('built again');
    expect(await servedState()).toEqual(['a', 'a', 'a']);
  });

  it.each(['build@n1', 'restore@n1', 'health@n1'])('that fails at %s is undone', async (fails) => {
    const before = await releasesOf();
    app.world.fails = fails;
    await expect(rollBack()).rejects.toThrow('The operation was undone.');
    expect([await servedState(), await read('new'), await releasesOf()]).toEqual([
      ['b', 'b', 'b'],
      'b',
      before,
    ]);
  });

  it.each([
    ['end:snapshot@n1', 'b'],
    ['end:restore@n1', 'b'],
    ['begin:commit@n3', 'b'],
    ['end:commit@n3', 'a'],
    ['end:promote@n1', 'a'],
  ])('whose coordinator dies at %s is recovered by the next one, and commit %s runs', async (dies, runs) => {
    app.life.dies = dies;
    await rollBack().catch(() => undefined); // a failure after the commit is only a warning
    app.life.dead = false;
    const request = { app: name, kind: 'recover', requestId: 'next', wait: true } as const;
    const background = { by: 'n3', signal: call.signal, emit: () => undefined };
    await runOperation(app.deps, { ...request, ...background }, async () => undefined);
    expect([await servedState(), await journal()]).toEqual([[runs, runs, runs], undefined]);
    expect((await releasesOf()).at(-1)).toMatchObject({ record: { commit: runs }, ended: null });
    const history = await kv.get(`${OPERATIONS_PREFIX}${name}`);
    expect(parseOperations('', history?.value ?? '').at(-1)).toMatchObject({
      operation: 'rollback',
      by: 'alice',
      coordinator: 'n3',
      endedBy: 'n3',
      pending: false,

      outcome: runs === 'a' ? 'done' : 'failed',
      from: { master: 'n1' },
      to: { master: 'n1' },
      commit: 'a',
    });
  });
});
