import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runCommand } from '../../../src/lib/command.ts';
import { assertSubvolume } from '../../../src/volumes/btrfs.ts';
import { createVolumeDriver, type DriverSocket, serveVolumeDriver } from '../../../src/volumes/driver.ts';
import { openVolumeStore, type VolumeStore } from '../../../src/volumes/store.ts';
import { type BtrfsMount, makeBtrfs } from '../../support/btrfs.ts';

// The socket is not in Docker's plugin directory. Docker never forgets a driver that it has found,
// and would wait 15 s for it whenever it lists volumes. The lab's disposable Docker engines test
// the driver with real Docker.
let directory: string;
let disk: BtrfsMount;
let store: VolumeStore;
let driver: DriverSocket;

beforeAll(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'covey-driver-'));
  disk = await makeBtrfs();
  const root = path.join(disk.path, 'store');
  await mkdir(root);
  store = await openVolumeStore(root);
  const log = { info: () => undefined, error: () => undefined };
  const listener = createVolumeDriver({
    store,
    mayMount: async () => undefined,
    mayCreate: async () => undefined,
    log,
  });
  driver = await serveVolumeDriver('anybox/buttervolume:latest', listener, { directory });
}, 120_000);
afterAll(async () => {
  await driver.close();
  await disk.dispose();
  await rm(directory, { recursive: true });
});

function call(name: string, body: object): Promise<Record<string, unknown>> {
  return new Promise((resolve, reject) => {
    const outgoing = request(
      { socketPath: driver.socket, path: `/VolumeDriver.${name}`, method: 'POST' },
      (response) => {
        let text = '';
        response.on('data', (chunk) => {
          text += chunk;
        });
        response.on('end', () => resolve(JSON.parse(text)));
      },
    );
    outgoing.on('error', reject);
    outgoing.end(JSON.stringify(body));
  });
}

it("creates, mounts and removes a volume in Buttervolume's layout, and preserves its snapshots", async () => {
  const created = await Promise.all([
    call('Create', { Name: 'db' }),
    call('Create', { Name: 'db', Opts: {} }),
  ]);
  expect(created).toEqual([{ Err: '' }, { Err: '' }]);
  const Mountpoint = path.join(disk.path, 'store', 'volumes', 'db');
  expect(await call('Mount', { Name: 'db', ID: 'one' })).toEqual({ Err: '', Mountpoint });
  await writeFile(path.join(Mountpoint, 'row'), 'data');
  await call('Unmount', { Name: 'db', ID: 'one' });
  expect(await call('Create', { Name: 'db' })).toEqual({ Err: '' });
  expect(await readFile(path.join(Mountpoint, 'row'), 'utf8')).toBe('data');
  expect(await call('List', {})).toEqual({ Err: '', Volumes: [{ Name: 'db', Mountpoint }] });
  const snapshot = await store.snapshot('db');
  expect(await call('Remove', { Name: 'db' })).toEqual({ Err: '' });
  expect(await call('Get', { Name: 'db' })).toEqual({
    Err: expect.stringContaining('Volume db does not exist'),
  });
  expect((await store.snapshots('db')).map(({ name }) => name)).toEqual([snapshot]);
});

describe('removal of a volume by Docker', () => {
  const snapshotContents = async (volume: string) =>
    Promise.all(
      (await store.snapshots(volume)).map(async ({ name, mark }) => [
        mark,
        await readFile(path.join(store.snapshotPath(name), 'row'), 'utf8'),
      ]),
    );
  const write = (volume: string, text: string) => writeFile(path.join(store.volumePath(volume), 'row'), text);

  it('saves data that no snapshot contains in exactly one safety snapshot', async () => {
    await call('Create', { Name: 'orders' });
    await write('orders', 'one');
    await store.snapshot('orders');
    await write('orders', 'two');
    for (let i = 0; i < 2; i++) expect(await call('Remove', { Name: 'orders' })).toEqual({ Err: '' });
    expect(await store.exists('orders')).toBe(false);
    expect(await snapshotContents('orders')).toEqual([
      [null, 'one'],
      ['removed', 'two'],
    ]);
    // A restored volume needs no new snapshot until it is written to.
    const [, removed] = await store.snapshots('orders');
    await store.restore('orders', removed?.name ?? '');
    await call('Remove', { Name: 'orders' });
    expect(await snapshotContents('orders')).toHaveLength(2);
    await store.restore('orders', removed?.name ?? '');
    await write('orders', 'three');
    await call('Remove', { Name: 'orders' });
    expect((await snapshotContents('orders')).at(-1)).toEqual(['removed', 'three']);
  });

  it('creates no snapshot of an empty or a provisional volume', async () => {
    await call('Create', { Name: 'blank' });
    await call('Create', { Name: 'source' });
    await write('source', 'one');
    const snapshot = await store.snapshot('source');
    await store.restore('source', snapshot, { to: 'early', provisional: true });
    await write('early', 'two');
    for (const Name of ['blank', 'early']) {
      expect(await call('Remove', { Name })).toEqual({ Err: '' });
      expect(await store.snapshots(Name)).toEqual([]);
    }
  });
});

it('creates a volume without copy-on-write if copyonwrite is false', async () => {
  expect(await call('Create', { Name: 'nocow', Opts: { copyonwrite: 'false' } })).toEqual({ Err: '' });
  expect((await runCommand('lsattr', ['-d', store.volumePath('nocow')])).stdout.split(' ')[0]).toContain('C');
});

it('refuses to create, remove or mount a plain directory, and leaves it unchanged', async () => {
  const plain = path.join(disk.path, 'store', 'volumes', 'plain');
  await mkdir(plain);
  await writeFile(path.join(plain, 'data'), 'x');
  for (const name of ['Create', 'Remove']) {
    expect(await call(name, { Name: 'plain' })).toEqual({
      Err: expect.stringContaining('not a BTRFS subvolume'),
    });
  }
  expect(await call('Mount', { Name: 'plain' })).toEqual({
    Err: expect.stringContaining('Volume plain does not exist'),
  });
  expect(await readdir(plain)).toEqual(['data']);
});

describe('concurrent access to a volume', () => {
  const ROUNDS = 15;

  /** Repeats `change`, and returns the distinct results that `probe` had in the meantime. */
  async function resultsDuring(change: () => Promise<unknown>, probe: () => Promise<unknown>) {
    const results = new Set<unknown>();
    let isChanging = true;
    const probes = Array.from({ length: 4 }, async () => {
      while (isChanging) results.add(await probe());
    });
    try {
      for (let round = 0; round < ROUNDS; round++) await change();
    } finally {
      isChanging = false;
      await Promise.all(probes);
    }
    return [...results];
  }

  async function resultsDuringRestores(volume: string, probe: () => Promise<unknown>) {
    await store.create(volume);
    const snapshot = await store.snapshot(volume);
    return resultsDuring(() => store.restore(volume, snapshot, { keep: false }), probe);
  }

  // After one failed Get, Docker reports "no such volume" and forgets the volume's labels.
  it.each(['Get', 'Mount', 'Create'])('%s always succeeds during a restore', async (name) => {
    const Name = `restored-${name}`;
    expect(await resultsDuringRestores(Name, async () => (await call(name, { Name })).Err)).toEqual(['']);
  });

  it('a bind mount cannot create a directory at its path during a restore', async () => {
    const createSource = () => mkdir(store.volumePath('bound')).catch(({ code }) => code);
    expect(await resultsDuringRestores('bound', createSource)).toEqual(['EEXIST']);
  });

  it('a volume that is being created is not mistaken for a plain directory', async () => {
    const results = await resultsDuring(
      () => store.create('appearing').then(() => store.remove('appearing')),
      () => assertSubvolume(store.volumePath('appearing')).catch(({ code }) => code),
    );
    expect(results).not.toContain('conflict');
  });
});
