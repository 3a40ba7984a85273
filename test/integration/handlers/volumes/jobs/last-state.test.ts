import { access, constants, open, readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { aptInstall } from '../../../../../lab/host/apt.ts';
import { createLastStateSender } from '../../../../../src/handlers/volumes/last-state/last-state.ts';
import { runCommand } from '../../../../../src/lib/command.ts';
import { volumeProtocol } from '../../../../../src/rpc/streams.ts';
import { createSubvolume, syncFilesystem } from '../../../../../src/volumes/btrfs.ts';
import { newestCompleteSet } from '../../../../../src/volumes/sets.ts';
import { usesCopyOnWrite } from '../../../../../src/volumes/transfer/copy-on-write.ts';
import { listStagingDirectories } from '../../../../../src/volumes/transfer/staging.ts';
import { makeBtrfs, whileWritesHang } from '../../../../support/btrfs.ts';
import { logger } from '../../../peer/support.ts';
import { cleanup, MB, openVolumes, POLL_OPTIONS, startSlave, useNodes } from './replication-nodes.ts';
import { SET_VOLUMES, setUpSetReplication } from './set-nodes.ts';

useNodes();
beforeAll(() => aptInstall(['rsync']));

const shell = async (directory: string, script: string) =>
  (await runCommand('bash', ['-ec', script], { cwd: directory, encoding: 'latin1' })).stdout;

/** Returns the metadata and the checksum of every file. */
const describeTree = (directory: string) =>
  shell(
    directory,
    `find . -printf '%p %y %m %U %G %T@ %l' \\( -type d -printf '\\n' -o -printf ' %n %s\\n' \\) | LC_ALL=C sort
     find . -type f -exec sha256sum {} + | LC_ALL=C sort`,
  );

async function setUp() {
  const disk = await makeBtrfs('1G');
  cleanup.add(disk.dispose);
  const scratch = path.join(disk.path, 'scratch');
  await createSubvolume(scratch);
  const nodes = await setUpSetReplication(disk);
  const { name, record, store, slave } = nodes;
  const sendLastState = createLastStateSender({ ...nodes, logger });
  const newestSet = async () => newestCompleteSet(await slave.store.snapshots(), SET_VOLUMES);
  return {
    ...nodes,
    disk,
    db: store.volumePath('db'),
    newestSet,
    send: (signal = AbortSignal.timeout(20_000)) => sendLastState({ name, record }, signal),
    sendWhileHanging: () =>
      whileWritesHang(disk.path, () =>
        sendLastState({ name, record }, AbortSignal.timeout(20_000), { isStoreHanging: true }),
      ),
    /** Aborts a transaction that has changed no volume. */
    async turnReadOnly() {
      await syncFilesystem(disk.path);
      await disk.failWrites();
      await writeFile(path.join(scratch, 'file'), '');
      await expect(syncFilesystem(disk.path)).rejects.toThrow();
      await expect(access(store.root, constants.W_OK)).rejects.toMatchObject({ code: 'EROFS' });
    },
    async expectReplicated() {
      const set = await newestSet();
      expect(set.map(({ volume }) => volume)).toEqual(SET_VOLUMES);
      for (const { volume, subvolume, name: snapshot } of set) {
        expect(await describeTree(subvolume.path)).toBe(await describeTree(store.volumePath(volume)));
        expect(nodes.replicas.of(volume, 'node2')).toMatchObject({ snapshot, pending: null });
      }
    },
    async expectRejected(sending: () => Promise<void>, message: string | RegExp) {
      const before = await slave.store.snapshots();
      await expect(sending()).rejects.toThrow(message);
      await expect.poll(() => listStagingDirectories(slave.store), POLL_OPTIONS).toEqual([]);
      expect((await slave.store.snapshots()).map((each) => each.name)).toEqual(
        before.map((each) => each.name),
      );
    },
  };
}

describe('the last state of an app on a writable store', () => {
  it('arrives as a set of snapshots that both nodes have', async () => {
    const { round, write, send, expectReplicated, newestSet, transfers } = await setUp();
    await round();
    await write('last');
    await send();
    await expectReplicated();
    for (const { name } of await newestSet()) expect(transfers.isShared(name, 'node2')).toBe(true);
  });

  it('arrives while a stuck freeze holds the locks of the volumes, even without a replica', async () => {
    const { store, write, send, expectReplicated } = await setUp();
    await write('last');
    const { promise: docker, resolve } = Promise.withResolvers<void>();
    const stuck = store.snapshotSet(SET_VOLUMES, { around: () => docker });
    await send().finally(resolve);
    await stuck;
    await expectReplicated();
  });

  it('is not sent if an interrupted operation may undo it', async () => {
    const { round, write, send, putJournal, expectRejected } = await setUp();
    await round();
    await write('last');
    await putJournal('snapshot', false);
    await expectRejected(send, 'an operation is changing it');
  });
});

it('the last state of an app arrives from a store whose writes hang', async () => {
  const { round, write, sendWhileHanging, expectReplicated } = await setUp();
  await round();
  await write('last');
  await sendWhileHanging();
  await expectReplicated();
});

describe('the last state of an app on a read-only store', () => {
  it('has every kind of change, and leaves the previous replica intact', async () => {
    const { db, store, slave, round, send, turnReadOnly, expectReplicated, newestSet } = await setUp();
    const outside = path.join(slave.store.root, 'outside');
    await writeFile(outside, '');
    const { mtimeMs } = await stat(outside);
    await shell(store.volumePath('files'), 'chattr +C .; head -c 1M /dev/urandom > nocow');
    await shell(
      db,
      `echo 1 > same; touch -d @5 same; echo 1 > a; ln a b; echo 1 > gone; mkdir dir; echo 1 > dir/x
       ln -s '${slave.store.root}' link; btrfs -q subvolume create nested; echo 1 > nested/x`,
    );
    await round();
    const previous = await newestSet();
    const trees = () => Promise.all(previous.map(({ subvolume }) => describeTree(subvolume.path)));
    const before = await trees();
    await shell(store.volumePath('files'), 'echo 2 | dd of=nocow conv=notrunc');
    await shell(
      db,
      `echo 2 > same; touch -d @5 same; rm a; echo 2 > a; ln a c; rm -r gone dir link; echo 2 > dir
       mkdir link; echo 2 > link/outside; echo 2 > nested/x; echo 2 > $'\\xff\\n'; chown 1234:99 b; chmod 4750 b
       mkfifo fifo; mknod null c 1 3; truncate -s 64M sparse
       dd if=/dev/zero of=big bs=1M seek=2 count=2 conv=notrunc; head -c 20M /dev/urandom > new`,
    );
    await using log = await open(path.join(db, 'log'), 'a');
    await log.write('acknowledged');
    await log.sync();
    await turnReadOnly();
    await send();
    await expectReplicated();
    expect(await trees()).toEqual(before);
    expect((await stat(outside)).mtimeMs).toBe(mtimeMs);
    const [data = '', files = ''] = (await newestSet()).map(({ subvolume }) => subvolume.path);
    expect((await stat(path.join(data, 'sparse'))).blocks * 512).toBeLessThan(MB);
    expect(await usesCopyOnWrite(files, undefined)).toBe(false);
  });

  it('follows a partly sent set, and returns to the repaired master as an increment', async () => {
    const nodes = await setUp();
    const { name, store, slave, disk, round, write, faults, send, put, record } = nodes;
    await round();
    await write('two');
    faults.set('files', new Error('The connection was lost.'));
    await expect(round()).rejects.toThrow();
    await write('last');
    await nodes.turnReadOnly();
    await send();
    await nodes.expectReplicated();
    await expect(round()).rejects.toThrow();
    await nodes.expectReplicated();

    await disk.repair();
    await put({ ...record, master: 'node2', slave: 'node1' });
    const repaired = await startSlave(store.root, 0, 'node1');
    await expect.poll(() => listStagingDirectories(slave.store), POLL_OPTIONS).toEqual([]);
    const { transfers } = await openVolumes('node2', slave.store.root, repaired.port);
    await slave.store.restore('db', null);
    const { snapshot, bytes } = await transfers.handOff('db', 'node1', {
      signal: AbortSignal.timeout(20_000),
      mandate: { app: name, fence: null, operation: 'replicate' },
      report: () => undefined,
    });
    expect(bytes).toBeLessThan(MB);
    expect((await repaired.store.newest('db'))?.name).toBe(snapshot);
    expect(await readFile(path.join(repaired.store.snapshotPath(snapshot), 'row'), 'utf8')).toBe('last');
  });

  it('arrives for an app without settings, after a restart of the peer', async () => {
    const nodes = await setUp();
    const { name, record, store, slave, write, row } = nodes;
    await nodes.round();
    await write('last');
    await nodes.turnReadOnly();
    const restarted = await openVolumes('node1', store.root, slave.port);
    const send = createLastStateSender({ ...nodes, ...restarted, logger });
    await send({ name, record: { ...record, settings: undefined } }, AbortSignal.timeout(20_000));
    expect(await row(slave.store)).toBe('last');
  });

  it('fails if the slave does not serve the protocol', async () => {
    const { slave, round, send, turnReadOnly, expectRejected } = await setUp();
    await round();
    await turnReadOnly();
    await slave.stop();
    await startSlave(slave.store.root, slave.port, 'node2', [volumeProtocol]);
    await expectRejected(send, 'node2');
  });

  it('is not used at all if one volume is unreadable', async () => {
    const { store, disk, round, write, send, expectRejected } = await setUp();
    await round();
    await write('last');
    await syncFilesystem(disk.path);
    await disk.failWrites();
    await writeFile(path.join(store.volumePath('files'), 'lost'), '');
    await expect(syncFilesystem(disk.path)).rejects.toThrow();
    await expectRejected(send, 'Input/output error');
  });

  it('leaves nothing on the slave after an abort, a rejection or a full disk', async () => {
    const { db, slave, round, send, put, record, turnReadOnly, expectRejected } = await setUp();
    await round();
    await shell(db, 'head -c 100M /dev/urandom > new');
    await turnReadOnly();
    const stop = new AbortController();
    const abortDuringCopy = async () => {
      const hasStarted = async () => {
        const [staging] = await listStagingDirectories(slave.store);
        await access(path.join(`${staging}`, 'db', 'new'));
        return true;
      };
      const aborting = expect.poll(hasStarted, { ...POLL_OPTIONS, interval: 5 }).toBe(true);
      await Promise.all([send(stop.signal), aborting.then(() => stop.abort())]);
    };
    await expectRejected(abortDuringCopy, 'was cancelled');

    await put({ ...record, slave: 'node3' });
    await expectRejected(send, 'does not accept its data');

    await put(record);
    await shell(slave.store.root, 'fallocate -l $(($(df --output=avail . | tail -1) - 50000))K filler');
    await expectRejected(send, /store is full|No space left/).finally(() =>
      shell(slave.store.root, 'rm filler'),
    );
  });
});
