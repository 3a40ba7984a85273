import { writeFile } from 'node:fs/promises';
import { beforeEach, describe, expect, it } from 'vitest';
import { store } from '../../../support/store-fixture.ts';
import {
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

describe('a snapshot', () => {
  beforeEach(async () => {
    await store.create(DB);
    await write('now');
  });

  it('is taken while the app runs, and its name is returned', async () => {
    const { snapshot, did } = cluster();
    const created = outcomeOf(await snapshot({ volumes: ['db'] }))?.snapshots ?? [];
    expect([await readSnapshot(created[0] ?? ''), await newest()]).toEqual(['now', created[0]]);
    expect(did).toEqual(['survey@n1', 'keep@n1']);
    expect(await journal()).toBeUndefined();
  });

  it('with --stop is taken while the app is stopped', async () => {
    const { snapshot, did, state } = cluster();
    await snapshot({ stop: true });
    expect([did.slice(1), state()]).toEqual([['stop@n1', 'keep@n1', 'start@n1', 'health@n1'], 'running']);
  });

  it('is not restored under the running app if its coordinator dies', async () => {
    const { snapshot, recover } = cluster({ dies: 'end:keep@n1' });
    await expect(snapshot()).rejects.toThrow('has died');
    await write('later');
    await recover();
    expect([await read(), await journal()]).toEqual(['later', undefined]);
  });
});

it('a clone is writable, and never overwrites an existing volume', async () => {
  await store.create(DB);
  await write('now');
  const { clone } = cluster();
  await clone({ to: 'trial' });
  await writeFile(file('trial'), 'tried');
  expect(await read()).toBe('now');
  await expect(clone({ to: 'trial' })).rejects.toMatchObject({
    code: 'conflict',
    message: 'Volume trial already exists on n1.',
  });
  await expect(clone({ to: DB })).rejects.toMatchObject({ code: 'refused' });
  expect(await read('trial')).toBe('tried');
});
