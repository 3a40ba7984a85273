import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { openReplicationStates } from '../../../src/volumes/replicas.ts';

const INITIAL_STATE = { equalAt: 0, snapshot: null, failure: null, pending: null };

let directory: string;
let errors: string[];
const logger = { error: (message: string) => errors.push(message) };
beforeEach(async () => {
  errors = [];
  directory = await mkdtemp(path.join(tmpdir(), 'covey-replicas-'));
});
afterEach(() => rm(directory, { recursive: true }));

it('stores the state for each volume and peer across a restart', async () => {
  const replicas = await openReplicationStates(directory, logger);
  await Promise.all([
    replicas.recordPending('db', 'node2', { snapshot: 'db@2', at: 20 }),
    replicas.recordFailure('db', 'node2', { at: 25, error: 'no route' }),
    replicas.recordInSync('db', 'node3', { at: 10, snapshot: 'db@1' }),
  ]);
  const again = await openReplicationStates(directory, logger);
  expect(again.of('db', 'node2')).toEqual({
    ...INITIAL_STATE,
    failure: { at: 25, error: 'no route' },
    pending: { snapshot: 'db@2', at: 20 },
  });
  expect(again.of('db', 'node3')).toEqual({ ...INITIAL_STATE, equalAt: 10, snapshot: 'db@1' });
  expect(again.of('other', 'node2')).toEqual(INITIAL_STATE);
});

it('clears the failure and the pending snapshot after a successful replication', async () => {
  const replicas = await openReplicationStates(directory, logger);
  await replicas.recordPending('db', 'node2', { snapshot: 'db@2', at: 20 });
  await replicas.recordFailure('db', 'node2', { at: 25, error: 'no route' });
  await replicas.recordInSync('db', 'node2', { at: 20, snapshot: 'db@2' });
  expect(replicas.of('db', 'node2')).toEqual({ ...INITIAL_STATE, equalAt: 20, snapshot: 'db@2' });
});

it('calls onChange for every change, including a forgotten node', async () => {
  let changes = 0;
  const replicas = await openReplicationStates(directory, logger, () => {
    changes += 1;
  });
  await replicas.recordPending('db', 'node2', { snapshot: 'db@2', at: 20 });
  expect(changes).toBe(1);
  await replicas.forget('node2');
  expect(changes).toBe(2);
});

it('resets a wrong sync time but retains the common snapshot', async () => {
  const replicas = await openReplicationStates(directory, logger);
  await replicas.recordInSync('db', 'node2', { at: 20, snapshot: 'db@2' });
  await replicas.resetSyncTime('db', 'node2');
  expect(replicas.of('db', 'node2')).toEqual({ ...INITIAL_STATE, snapshot: 'db@2' });
});

it('lists the common and pending snapshots of a volume for all peers', async () => {
  const replicas = await openReplicationStates(directory, logger);
  expect(replicas.snapshots('db')).toEqual([]);
  await replicas.recordInSync('db', 'node2', { at: 10, snapshot: 'db@1' });
  await replicas.recordPending('db', 'node2', { snapshot: 'db@2', at: 20 });
  await replicas.recordPending('db', 'node3', { snapshot: 'db@3', at: 30 });
  await replicas.recordInSync('files', 'node2', { at: 10, snapshot: 'files@1' });
  expect(replicas.snapshots('db').sort()).toEqual(['db@1', 'db@2', 'db@3']);
});

it('drops the state of volumes that are not retained', async () => {
  const replicas = await openReplicationStates(directory, logger);
  await replicas.recordInSync('db', 'node2', { at: 1, snapshot: 'db@1' });
  await replicas.recordInSync('files', 'node2', { at: 2, snapshot: 'files@1' });
  await replicas.retain(new Set(['files']));
  expect(Object.keys(JSON.parse(await readFile(path.join(directory, 'replication.json'), 'utf8')))).toEqual([
    'files',
  ]);
});

it('applies a change in memory even if the file cannot be written', async () => {
  const replicas = await openReplicationStates(path.join(directory, 'file'), logger);
  await writeFile(path.join(directory, 'file'), '');
  await expect(replicas.recordInSync('db', 'node2', { at: 1, snapshot: 'db@1' })).rejects.toMatchObject({
    code: 'failed',
  });
  expect(replicas.of('db', 'node2').equalAt).toBe(1);
});

it('starts empty and logs the consequence if the file is unreadable', async () => {
  await writeFile(path.join(directory, 'replication.json'), '{"db": 1}');
  expect((await openReplicationStates(directory, logger)).of('db', 'node2')).toEqual(INITIAL_STATE);
  expect(errors).toEqual([
    `${path.join(directory, 'replication.json')} is corrupt or has an unexpected format. As a result, every volume will be replicated again, incrementally`,
  ]);
});

it('forgets a node that has left, and keeps the state of the others', async () => {
  const replicas = await openReplicationStates(directory, logger);
  await replicas.recordInSync('db', 'node2', { at: 10, snapshot: 'db@1' });
  await replicas.recordInSync('db', 'node3', { at: 20, snapshot: 'db@2' });
  await replicas.recordInSync('files', 'node2', { at: 20, snapshot: 'files@2' });
  expect(replicas.peers().sort()).toEqual(['node2', 'node3']);
  await replicas.forget('node2');
  const again = await openReplicationStates(directory, logger);
  expect(again.peers()).toEqual(['node3']);
  expect([again.snapshots('db'), again.snapshots('files')]).toEqual([['db@2'], []]);
});
