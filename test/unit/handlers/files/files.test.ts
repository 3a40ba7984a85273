import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { FilesRequest__Output as FilesRequest } from '../../../../src/generated/covey/v1/FilesRequest.ts';
import { filesHandler, volumeFilesHandler } from '../../../../src/handlers/files/files.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { readVolumePath } from '../../../../src/volumes/read-path.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';
import { viewOfRecords } from '../../../support/records.ts';

const APP = 'shop_master.ddb14';
const VOLUME = 'shopmasterddb14_db';
const SNAPSHOT = `${VOLUME}@2026-03-01T09:00:00.000000`;
const call = { signal: new AbortController().signal, caller: { name: 'anna', role: 'operator' as const } };

let root: string;
beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-files-'));
  for (const [directory, text] of Object.entries({
    [VOLUME]: 'new',
    [SNAPSHOT]: 'old',
    [`${APP}-id-1`]: 'code',
  })) {
    await mkdir(join(root, directory));
    await writeFile(join(root, directory, 'orders'), text);
  }
});
afterAll(() => rm(root, { recursive: true }));

/** Simulates a cluster whose node n1 has the volume, and whose node `holder` has its snapshot. */
function cluster(state = 'alive', holder = 'n1') {
  const log: string[] = [];
  const record = {
    repo_url: 'https://h/shop',
    branch: 'master',
    master: 'n1',
    volumes: [VOLUME],
    deploy_id: 'id-1',
  };
  const nodeHandler = volumeFilesHandler({
    readPath: readVolumePath,
    view: () => viewOfRecords(new Map([[APP, record]])),
    deployRoot: root,
    compose: { config: async () => ({ services: {} }) },
    store: {
      volumePath: (name) => join(root, name),
      snapshotPath: (name) => join(root, name),
    },
  });
  const entry = { key: `app/${APP}`, value: JSON.stringify(record), modifyIndex: 1, createIndex: 1 };
  const deps = fakeContext({
    members: async () => [
      { name: 'n1', address: '', state },
      { name: 'n2', address: '', state: 'alive' },
    ],
    timeouts: { observe: 1_000 },
    kv: { list: async () => [entry] },
    peer: fakePeers({
      Snapshots: async (node) => ({ snapshots: node === holder ? [SNAPSHOT] : [] }),
      VolumeFiles: (node, request) =>
        node === ((request as FilesRequest).snapshot ? holder : 'n1')
          ? nodeHandler(request as FilesRequest, call)
          : [],
    }),
    backups: {
      list: async (app: string) =>
        app === APP ? [1, 2].map((at) => ({ app, id: `b${at}`, at, node: 'n1', volumes: [VOLUME] })) : [],
      browse: async function* (id: string, path: string) {
        yield Buffer.from(`${id} ${path}`);
      },
    },
    logger: createLogger({ level: 'info' }, { write: (line) => log.push(line) }),
  });
  const ask = (overrides: Partial<FilesRequest>) =>
    Array.fromAsync(
      filesHandler(deps)(
        {
          app: APP,
          volume: 'db',
          snapshot: '',
          path: '',
          release: false,
          fromBackup: false,
          at: '',
          ...overrides,
        },
        call,
      ),
    );
  return { ask, log };
}

test('reads a volume and its snapshots on the master, and logs the caller', async () => {
  const { ask, log } = cluster();
  const entry = {
    name: 'orders',
    kind: 'FILE',
    size: 3,
    modifiedAt: expect.any(Number),
    mode: expect.any(Number),
  };
  expect(await ask({})).toEqual([{ entry }]);
  expect(await ask({ path: 'orders' })).toEqual([{ data: Buffer.from('new') }]);
  expect(await ask({ volume: VOLUME, snapshot: SNAPSHOT, path: 'orders' })).toEqual([
    { data: Buffer.from('old') },
  ]);
  expect(JSON.parse(log.at(-1) ?? '')).toMatchObject({
    app: APP,
    volume: VOLUME,
    snapshot: SNAPSHOT,
    path: 'orders',
    caller: 'anna',
  });
});

test('a snapshot name may start with the short name of its volume', async () => {
  const snapshot = SNAPSHOT.replace(VOLUME, 'db');
  expect(await cluster().ask({ snapshot, path: 'orders' })).toEqual([{ data: Buffer.from('old') }]);
});

test('reads the running release, but rejects a path outside it or a volume in the same request', async () => {
  const { ask, log } = cluster();
  const release = { release: true, volume: '' };
  expect(await ask({ ...release, path: 'orders' })).toEqual([{ data: Buffer.from('code') }]);
  expect(JSON.parse(log.at(-1) ?? '')).toMatchObject({ app: APP, release: true, caller: 'anna' });
  await expect(ask({ ...release, path: `../${VOLUME}/orders` })).rejects.toMatchObject({ code: 'invalid' });
  for (const both of [{ volume: 'db' }, { snapshot: SNAPSHOT }])
    await expect(ask({ ...release, ...both })).rejects.toThrow('the release directory or a volume, not both');
});

test('rejects volumes and snapshots of other apps, and a master that is down', async () => {
  const { ask } = cluster();
  await expect(ask({ volume: 'blogmaster12345_db' })).rejects.toMatchObject({ code: 'refused' });
  await expect(ask({ volume: '' })).rejects.toMatchObject({ code: 'refused' });
  for (const snapshot of ['blogmaster12345_db@2026-03-01T09:00:00.000000', `../${SNAPSHOT}`, VOLUME])
    await expect(ask({ snapshot })).rejects.toThrow(`is not a snapshot of volume ${VOLUME}.`);
  await expect(cluster('failed').ask({})).rejects.toMatchObject({ code: 'refused' });
});

test('reads from a backup even if the master is down, and rejects what the backup does not contain', async () => {
  const { ask, log } = cluster('failed');
  const backup = { fromBackup: true };
  expect(await ask({ ...backup, path: 'a/b' })).toEqual([{ data: Buffer.from(`b2 ${VOLUME}/a/b`) }]);
  expect(await ask({ ...backup, at: '1970-01-01T00:00:00.001Z', volume: VOLUME })).toEqual([
    { data: Buffer.from(`b1 ${VOLUME}`) },
  ]);
  expect(JSON.parse(log.at(-1) ?? '')).toMatchObject({ app: APP, caller: 'anna' });
  await expect(ask({ ...backup, volume: 'other' })).rejects.toThrow('The backup does not contain other.');
  await expect(ask({ ...backup, path: '../x' })).rejects.toThrow('The backup does not contain db/../x.');
  await expect(ask({ ...backup, app: 'gone' })).rejects.toThrow('There is no backup of gone.');
  await expect(ask({ ...backup, release: true })).rejects.toThrow(
    'Cannot read a snapshot or a release directory from a backup.',
  );
});

test.each(['alive', 'failed'])(
  'reads a snapshot that only another node has if the master is %s',
  async (state) => {
    const events = await cluster(state, 'n2').ask({ snapshot: SNAPSHOT, path: 'orders' });
    expect(events).toContainEqual({ data: Buffer.from('old') });
  },
);
