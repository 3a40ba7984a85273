import { stat, symlink } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { projectOf } from '../../../../../src/app/identity.ts';
import { generatedVolumeKey } from '../../../../../src/app/settings/data/mount-paths.ts';
import { readFiles, writeFiles } from '../../../../support/file-trees.ts';
import { store, useStore } from '../../../../support/store-fixture.ts';
import { app, useNodes } from '../../containers/app-nodes.ts';
import { startCopyCluster } from './copy-nodes.ts';

useStore();
useNodes();

/** Starts a cluster whose app mounts the data file ./state at /state. */
async function startWithDataFile(format: 'sqlite' | 'other') {
  const key = generatedVolumeKey('./state');
  const name = `${projectOf(app)}_${key}`;
  const mount = { type: 'bind', source: `/deploy/a/.git/covey-volumes/${key}/state`, target: '/state' };
  const cluster = await startCopyCluster({
    compose: { config: async () => ({ services: { web: { volumes: [mount] } } }) },
  });
  const record = { volumes: [name], settings: { paths: [{ path: './state', use: 'data', file: format }] } };
  await cluster.setRecord(record);
  await store.create(name);
  await writeFiles(store.volumePath(name), { state: 'the old data', 'state-wal': 'old' });
  await writeFiles(cluster.local, { state: 'new' });
  return { ...cluster, record, volume: store.volumePath(name) };
}

test('a mounted data file is overwritten in place after a snapshot, but never by a link', async () => {
  const { local, volume, upload } = await startWithDataFile('other');
  const { ino } = await stat(`${volume}/state`);
  expect(await upload('state', '/state')).toMatchObject({ snapshot: expect.stringContaining('before-copy') });
  await symlink('state', `${local}/link`);
  await expect(upload('link', '/state', { keepLinks: true })).rejects.toMatchObject({ code: 'refused' });
  expect(await readFiles(volume)).toEqual({ state: 'new', 'state-wal': 'old' });
  expect(await stat(`${volume}/state`)).toMatchObject({ ino });
});

test('an SQLite database is replaced only in a stopped app, and its old log is emptied', async () => {
  const { volume, upload, setRecord, record } = await startWithDataFile('sqlite');
  await expect(upload('state', '/state')).rejects.toMatchObject({
    hint: expect.stringContaining('covey stop'),
  });
  await setRecord({ ...record, stopped: { by: 'alice', at: 1 } });
  await upload('state', '/state');
  expect(await readFiles(volume)).toEqual({ state: 'new', 'state-wal': '' });
});
