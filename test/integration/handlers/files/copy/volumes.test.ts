import {
  chmod,
  chown,
  link,
  mkdir,
  readFile,
  rm,
  stat,
  symlink,
  truncate,
  utimes,
  writeFile,
} from 'node:fs/promises';
import { describe, expect, test, vi } from 'vitest';
import { runCommand } from '../../../../../src/lib/command.ts';
import { COPY_CHUNK_BYTES } from '../../../../../src/lib/file-copy/entries.ts';
import { clusterMethods } from '../../../../../src/rpc/proto.ts';
import { readFiles, streamOf, writeFiles } from '../../../../support/file-trees.ts';
import { store, useStore } from '../../../../support/store-fixture.ts';
import { app, cleanup, useNodes } from '../../containers/app-nodes.ts';
import { startCopyCluster, VOLUME } from './copy-nodes.ts';

useStore();
useNodes();

describe.each(['node1', 'node2'] as const)('a replicated volume without containers, through %s', (via) => {
  const startCluster = (overrides: Parameters<typeof startCopyCluster>[0] = {}) =>
    startCopyCluster(overrides, via);

  test('a tree is unchanged after an upload and a download', async () => {
    const { local, volume, upload, download, staged, history } = await startCluster();
    const longPath = `${'d'.repeat(255)}/${'f'.repeat(255)}`;
    const files = { 'run.sh': 'x'.repeat(300_000), [longPath]: 'long', '-a b\n"é*': 'odd', empty: '' };
    await writeFiles(`${local}/theme`, files);
    await mkdir(`${local}/theme/nothing`, 0o555);
    await chmod(`${local}/theme/run.sh`, 0o4750);
    await utimes(`${local}/theme/run.sh`, 1_000, 2_000);
    await symlink('run.sh', `${local}/theme/soft`);
    await link(`${local}/theme/run.sh`, `${local}/theme/hard`);
    await chown(volume, 33, 34);
    const expected = await readFiles(`${local}/theme`);

    expect(await upload('theme', '/data')).toMatchObject({ path: '/data/theme', files: 6, snapshot: '' });
    await download('/data/theme', 'back');
    const attributes = { mode: 0o100750, nlink: 2, mtimeMs: 2_000_000 };
    for (const copy of [`${volume}/theme`, `${local}/back`]) {
      expect(await readFiles(copy)).toEqual(expected);
      expect(await stat(`${copy}/run.sh`)).toMatchObject(attributes);
      expect(await stat(`${copy}/nothing`)).toMatchObject({ mode: 0o40555 });
    }
    expect(await stat(`${volume}/theme/run.sh`)).toMatchObject({ uid: 33, gid: 34 });
    expect(await stat(`${local}/back/run.sh`)).toMatchObject({ uid: process.getuid?.() });
    expect(await staged()).toEqual([]);
    expect(await history()).toMatchObject([
      { operation: 'cp', by: 'alice', outcome: 'done', output: 'to /data' },
      { operation: 'cp', outcome: 'done', output: 'from /data/theme' },
    ]);

    const latin1 = (directory: string) => Buffer.from(`${directory}/caf\xe9`, 'latin1');
    await writeFile(latin1(`${local}/theme/nothing`), 'not UTF-8');
    await upload('theme/nothing/.', '/data');
    expect(await readFile(latin1(volume), 'utf8')).toBe('not UTF-8');
  });

  test('a replaced file is in the snapshot and retains its owner, unless an option sets one', async () => {
    const swept: unknown[] = [];
    const { local, volume, upload } = await startCluster({
      purger: { sweep: async (options) => void swept.push(options.volume) },
    });
    await writeFiles(volume, { a: 'old', other: 'stays' });
    await chown(`${volume}/a`, 70, 71);
    await writeFiles(local, { a: 'new' });
    await chown(`${local}/a`, 501, 20);
    const { snapshot, replaced } = await upload('a', '/data/');
    expect([snapshot, replaced]).toEqual([expect.stringMatching(/^shop_data@.*@\+before-copy$/), 1]);
    expect(await readFiles(store.snapshotPath(snapshot))).toEqual({ a: 'old', other: 'stays' });
    expect(await readFiles(volume)).toEqual({ a: 'new', other: 'stays' });
    expect(await stat(`${volume}/a`)).toMatchObject({ uid: 70, gid: 71 });
    await upload('a', '/data/b', { archive: true });
    expect(await stat(`${volume}/b`)).toMatchObject({ uid: 501, gid: 20 });
    await upload('a', '/data/c', { chown: '5:6' });
    expect(await stat(`${volume}/c`)).toMatchObject({ uid: 5, gid: 6 });
    expect(swept).toEqual(['shop_data']);
  });

  test('links never lead outside the destination, on either side', async () => {
    const { local, volume, upload, download, warnings } = await startCluster();
    await writeFiles(local, { 'outside/a': 'private', 'source/a': 'new', 'source/dir/a': 'new' });
    await symlink(`${local}/outside`, `${volume}/dir`);
    await symlink(`${local}/outside/a`, `${volume}/a`);
    await expect(upload('source/.', '/data')).rejects.toMatchObject({ code: 'conflict' });
    // The link's target is a path in the container, which does not exist.
    await expect(download('/data/dir/a', 'copy')).rejects.toMatchObject({ code: 'refused' });
    await runCommand('mkfifo', [`${volume}/pipe`]);
    expect(await download('/data', 'skipped')).toMatchObject({ files: 0, skipped: 3 });
    expect(warnings).toHaveLength(3);
    await download('/data', 'links', { keepLinks: true });

    await rm(`${volume}/dir`);
    await upload('source/.', '/data');
    expect(await readFile(`${volume}/a`, 'utf8')).toBe('new');
    await expect(download('/data/.', 'links')).rejects.toMatchObject({ code: 'conflict' });
    await download('/data/a', 'links');
    expect(await readFiles(`${local}/links`)).toEqual({ a: 'new', dir: `-> ${local}/outside` });
    expect(await readFiles(`${local}/outside`)).toEqual({ a: 'private' });

    await symlink('/data/dir', `${volume}/current`);
    expect(await upload('source/a', '/data/current/b')).toMatchObject({ path: '/data/dir/b' });
  });

  test('an unusable path is rejected, and nothing changes', async () => {
    const { local, volume, upload, download, setRecord } = await startCluster();
    await writeFiles(local, { a: 'a', 'dir/cache/a': 'a' });
    for (const [from, to, code, text] of [
      ['missing', '/data', 'not-found', 'missing'],
      ['a/', '/data', 'not-found', 'not a directory'],
      ['a', '/data/missing/a', 'not-found', '"/data/missing" does not exist'],
      ['a', '/read-only', 'refused', 'read-only'],
      ['a', '/var/data/cache/a', 'refused', 'memory'],
      ['dir/.', '/var/data', 'refused', 'separate mount'],
      ['a', '/etc/a', 'refused', 'has no container'],
    ] as const)
      await expect(upload(from, to)).rejects.toMatchObject({ code, message: expect.stringContaining(text) });
    await expect(download('/data/missing', 'b')).rejects.toMatchObject({ code: 'not-found' });
    await expect(download('/data', 'missing/b')).rejects.toMatchObject({ code: 'not-found' });
    await setRecord({ importing: { source: 'old:/srv' } });
    await expect(upload('a', '/data')).rejects.toThrow('is being imported');
    expect(await readFiles(volume)).toEqual({});
    expect(await readFiles(local)).toEqual({ a: 'a', 'dir/cache/a': 'a' });
  });

  test('a copy that exceeds a disk or the quota changes nothing', async () => {
    const cluster = await startCluster({ freeQuota: async () => 100_000 });
    const { local, volume, upload, download, connection } = cluster;
    await writeFiles(local, { huge: '', large: 'x'.repeat(200_000) });
    await truncate(`${local}/huge`, 1024 ** 4);
    await expect(upload('huge', '/data')).rejects.toThrow('does not fit on the volume store of node2');

    await upload('large', '/data');
    await mkdir(`${local}/small`);
    await runCommand('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'tmpfs', `${local}/small`]);
    cleanup.add(() => runCommand('umount', [`${local}/small`]));
    await writeFiles(local, { 'small/large': 'good' });
    await expect(download('/data/large', 'small')).rejects.toThrow('no space left on device');
    expect(await readFiles(`${local}/small`)).toEqual({ large: 'good' });

    await cluster.setRecord({ owner: 'agency' });
    await expect(upload('large', '/data/b')).rejects.toThrow('exceeds the disk quota of agency');
    const start = { app, path: '/data', sourceName: 'b', totalBytes: 1 };
    const understated = () => streamOf({ start }, { entry: { kind: 'FILE' as const, size: 200_000 } });
    const outputs = connection.exchange(clusterMethods.CopyIn, understated);
    await expect(Array.fromAsync(outputs)).rejects.toThrow('exceeds the disk quota of agency');
    expect(Object.keys(await readFiles(volume))).toEqual(['large']);
  });

  test('a copy that is interrupted, or during which the app moves, changes nothing', async () => {
    const { local, volume, upload, download, reporter, staged, setRecord, history } = await startCluster();
    await writeFiles(volume, { a: 'good' });
    await writeFiles(local, { a: 'x'.repeat(3 * COPY_CHUNK_BYTES) });
    const afterFirstChunk = (action: () => Promise<unknown>) => {
      reporter.track = async function* (items) {
        let count = 0;
        for await (const item of items) {
          yield item;
          if (++count === 2) await action();
        }
      };
    };
    const waitUntilStaged = () => vi.waitFor(async () => expect(await staged()).toHaveLength(1), 20_000);

    afterFirstChunk(() => waitUntilStaged().then(() => Promise.reject(new Error('The cable is cut.'))));
    await expect(upload('a', '/data')).rejects.toThrow('The cable is cut.');
    await vi.waitFor(async () => expect(await history()).toHaveLength(1), 20_000);
    expect(await staged()).toEqual([]);

    afterFirstChunk(() => waitUntilStaged().then(() => setRecord({ master: 'node1' })));
    await expect(upload('a', '/data')).rejects.toThrow('moved from node2 to node1');
    expect(await readFiles(volume)).toEqual({ a: 'good' });
    expect([await staged(), await store.snapshots(VOLUME)]).toEqual([[], []]);

    // The file is larger than all buffers, so the master is still reading it when the app moves.
    await truncate(`${volume}/a`, 256 * COPY_CHUNK_BYTES);
    afterFirstChunk(() => setRecord({ master: 'node2' }));
    await expect(download('/data/a', 'b')).rejects.toThrow('moved from node1 to node2');
    expect(Object.keys(await readFiles(local))).toEqual(['a']);
  });
});
