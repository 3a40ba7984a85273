import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { duplexPair, Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { sendStep } from '../../../src/engine/actions/send.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { snapshotSubvolume } from '../../../src/volumes/btrfs.ts';
import {
  estimateMissingBytes,
  estimateSendBytes,
  listSnapshotIdentities,
} from '../../../src/volumes/transfer/estimate.ts';
import { createVolumeGuard } from '../../../src/volumes/transfer/guard.ts';
import { createTransferLink } from '../../../src/volumes/transfer/link.ts';
import type { TransferProgress } from '../../../src/volumes/transfer/progress.ts';
import { createRateLimiter } from '../../../src/volumes/transfer/rate-limiter.ts';
import { openVolumeReceiver } from '../../../src/volumes/transfer/receive.ts';
import type { StepFakes } from '../../support/steps.ts';
import { logger } from '../peer/support.ts';
import {
  cleanup,
  count,
  digest,
  disks,
  handOver,
  MB,
  snapshotNames,
  startNode,
  startPair,
  times,
  useStores,
  writeRandomFile,
} from './transfer-nodes.ts';

useStores();

describe('volume handoff', () => {
  it('sends a full copy first, then only the changes, in both directions', async () => {
    const { one, two } = await startPair();
    await one.store.create('db');
    await writeRandomFile(one, 'big', 32 * MB);
    const reports: TransferProgress[] = [];
    const first = await handOver(one, two, { onProgress: (report) => reports.push(report) });
    expect(first.parent).toBeNull();
    expect(first.bytes).toBeGreaterThan(32 * MB);
    expect(reports.at(-1)?.bytes).toBe(first.bytes);
    expect(Number(reports.at(-1)?.total) / first.bytes).toBeCloseTo(1, 2);
    expect(await snapshotNames(two)).toEqual([first.snapshot]);
    expect(await digest(two.store.snapshotPath(first.snapshot))).toBe(
      await digest(one.store.volumePath('db')),
    );

    await writeFile(path.join(one.store.volumePath('db'), 'row'), 'two');
    const second = await handOver(one, two);
    expect(second).toMatchObject({ parent: first.snapshot });
    expect(second.bytes).toBeLessThan(2_000);
    expect(await snapshotNames(two)).toEqual([first.snapshot, second.snapshot]);
    expect(await digest(two.store.snapshotPath(second.snapshot))).toBe(
      await digest(one.store.volumePath('db')),
    );

    // The other node continues from the snapshot, and sends back only its changes.
    await two.store.restore('db', null);
    await writeFile(path.join(two.store.volumePath('db'), 'row'), 'three');
    const back = await handOver(two, one);
    expect(back).toMatchObject({ parent: second.snapshot });
    expect(back.bytes).toBeLessThan(2_000);
    await one.store.restore('db', null);
    expect(await readFile(path.join(one.store.volumePath('db'), 'row'), 'utf8')).toBe('three');

    for (const [node, other] of [
      [one, 'node2'],
      [two, 'node1'],
    ] as const) {
      expect(node.pins.common('db', other)).toEqual([back.snapshot]);
      expect(node.pins.isPinned(back.snapshot)).toBe(true);
      expect(node.pins.isPinned(first.snapshot)).toBe(false);
    }
  });

  it('estimates the size of a transfer in advance', async () => {
    const { one, two } = await startPair();
    await one.store.create('db');
    await writeRandomFile(one, 'big', 32 * MB);
    const { signal } = new AbortController();
    const expected = async (from: typeof one, to: typeof one) =>
      estimateMissingBytes(from.store, await listSnapshotIdentities(to.store, ['db', 'gone']), signal);
    expect((await expected(one, two)) ?? 0).toBeCloseTo(32 * MB, -5);
    await handOver(one, two);
    expect(await expected(one, two)).toBe(0);
    await writeRandomFile(one, 'more', 4 * MB);
    expect((await expected(one, two)) ?? 0).toBeCloseTo(4 * MB, -5);
    await handOver(one, two);
    await two.store.restore('db', null);
    expect(await expected(two, one)).toBeLessThan(0.1 * MB);
    await writeRandomFile(two, 'back', 8 * MB);
    expect((await expected(two, one)) ?? 0).toBeCloseTo(8 * MB, -5);
  });

  it('sends a volume that is being written to in rounds, until little remains', async () => {
    const { one, two } = await startPair();
    await one.store.create('db');
    await writeRandomFile(one, 'big', 80 * MB);
    // The MiB that are written during each round.
    const writes = [24, 2];
    const rounds: Awaited<ReturnType<typeof handOver>>[] = [];
    const deps = {
      handOff: async () => {
        const mib = writes[rounds.length] ?? 0;
        // The write follows the snapshot that this round sends.
        const snapshot = await one.store.snapshot('db');
        if (mib > 0) await writeRandomFile(one, `more${mib}`, mib * MB);
        const sent = await handOver(one, two, { snapshot });
        rounds.push(sent);
        return sent;
      },
    } as unknown as StepFakes;
    const result = await sendStep.run(
      deps,
      { kind: 'send', volumes: ['db'], to: 'node2', rounds: 5 },
      {
        signal: new AbortController().signal,
        report: () => undefined,
        mandate: { app: 'shop', fence: 7, operation: 'o' },
      },
    );
    const [first, second, third, ...more] = rounds;
    expect(more).toEqual([]);
    expect(first).toMatchObject({ parent: null });
    expect(second).toMatchObject({ parent: first?.snapshot });
    expect(third).toMatchObject({ parent: second?.snapshot });
    expect(result).toMatchObject({ snapshots: { db: third?.snapshot } });
    expect(rounds.map(({ bytes }) => Math.floor(bytes / MB))).toEqual([80, 24, 2]);
    expect(await digest(two.store.snapshotPath(third?.snapshot ?? ''))).toBe(
      await digest(one.store.volumePath('db')),
    );
  });

  it('estimates the stream size accurately, and succeeds even if the estimate fails', async () => {
    const { one, two } = await startPair();
    await one.store.create('db');
    await writeRandomFile(one, 'big', 8 * MB);
    const parent = await one.store.snapshot('db');
    await writeRandomFile(one, 'more', 4 * MB);
    // This may advance the parent's generation without changing its content.
    await one.store.restore('db', parent, { to: 'copy' });
    const snapshot = await one.store.snapshot('db');
    const [old] = await one.store.snapshots('db');
    const { signal } = new AbortController();
    const at = one.store.snapshotPath(snapshot);
    const [all, increment] = [
      await estimateSendBytes(at, null, signal),
      await estimateSendBytes(at, old?.subvolume ?? null, signal),
    ];
    await handOver(one, two, { snapshot: parent });
    const reports: TransferProgress[] = [];
    // `btrfs subvolume find-new` rejects this generation, so the estimate fails.
    const withInvalidGeneration = async () =>
      (await one.store.snapshots('db')).map((each) => ({
        ...each,
        subvolume: { ...each.subvolume, createdAtGeneration: Number.POSITIVE_INFINITY },
      }));
    const withoutEstimate = { ...one, store: { ...one.store, snapshots: withInvalidGeneration } };
    const sent = await handOver(withoutEstimate, two, {
      // Only an increment that takes more than a second is estimated.
      pace: createRateLimiter(3 * MB),
      snapshot,
      onProgress: (report) => reports.push(report),
    });
    expect(sent).toMatchObject({ parent });
    expect(new Set(reports.map(({ total }) => total))).toEqual(new Set([null]));
    expect(increment / sent.bytes).toBeCloseTo(1, 2);
    expect(all).toBe(increment + 8 * MB);
  });

  it('sends a snapshot only once for repeated or concurrent requests', async () => {
    const { one, two } = await startPair();
    await one.store.create('db');
    await writeRandomFile(one, 'some', 8 * MB);
    const snapshot = await one.store.snapshot('db');
    const both = await Promise.all([handOver(one, two, { snapshot }), handOver(one, two, { snapshot })]);
    expect(both.map(({ bytes }) => bytes > 0).sort()).toEqual([false, true]);
    expect(await handOver(one, two, { snapshot })).toMatchObject({ snapshot, bytes: 0, parent: null });
    expect(await snapshotNames(two)).toEqual([snapshot]);
  });

  it('sends a full copy if the nodes have no common content, even if snapshot names match', async () => {
    const { one, two } = await startPair();
    for (const node of [one, two]) {
      await node.store.create('db');
      await writeRandomFile(node, 'own', 4 * MB);
    }
    const theirs = await two.store.snapshot('db');
    await snapshotSubvolume(one.store.volumePath('db'), one.store.snapshotPath(theirs), { readonly: true });
    await expect(handOver(one, two, { snapshot: theirs })).rejects.toMatchObject({
      code: 'conflict',
      message: expect.stringMatching(
        /^node2: Snapshot \S+ already exists on the receiving node with different content/,
      ),
    });
    const sent = await handOver(one, two);
    expect(sent.parent).toBeNull();
    expect(sent.bytes).toBeGreaterThan(4 * MB);
    expect(await snapshotNames(two)).toEqual([theirs, sent.snapshot]);
  });

  it.each([
    ['under its original name', (name: string) => name],
    ['renamed as a sent marker', (name: string) => `${name}@10.0.0.2`],
  ])('uses a snapshot that Buttervolume sent as the parent, %s', async (_, rename_) => {
    const { one, two } = await startPair();
    await one.store.create('db');
    await writeRandomFile(one, 'big', 16 * MB);
    const old = one.store.snapshotPath('db@2020-01-02T03:04:05.000006');
    await snapshotSubvolume(one.store.volumePath('db'), old, { readonly: true });
    await runCommand('sh', [
      '-c',
      'btrfs send -q "$0" | btrfs receive -q "$1"',
      old,
      path.join(two.store.root, 'snapshots'),
    ]);
    const renamed = rename_(path.basename(old));
    await rename(old, one.store.snapshotPath(renamed));
    await writeFile(path.join(one.store.volumePath('db'), 'row'), 'new');
    const sent = await handOver(one, two);
    expect(sent.parent).toBe(renamed);
    expect(sent.bytes).toBeLessThan(2_000);
  });

  it('accepts data that the sender sends immediately after the answer', async () => {
    const { one, two } = await startPair();
    await one.store.create('db');
    const snapshot = await one.store.snapshot('db');
    const [stored] = await one.store.snapshots('db');
    const stream = path.join(disks[0]?.path ?? '', `stream${count}`);
    await runCommand('btrfs', ['send', '-q', '-f', stream, one.store.snapshotPath(snapshot)]);
    const content = await readFile(stream);
    const [left, right] = duplexPair();
    const receive = await openVolumeReceiver({
      store: two.store,
      pins: two.pins,
      guard: createVolumeGuard(),
      log: logger,
      admit: async () => {},
    });
    const received = receive(right, { name: 'node1', role: 'peer' });
    const link = createTransferLink(left, { other: 'node2', times });
    const mandate = { app: 'shop', fence: 7, operation: 'op-1' };
    const announced = { volume: 'db', snapshot, identity: stored?.subvolume.uuid ?? '' };
    link.send({ kind: 'hello', version: 1, ...mandate, ...announced, parents: [] });
    await link.receive('answer');
    await link.sendAll(Readable.from([content]), () => undefined);
    link.send({ kind: 'end', bytes: content.length });
    await link.receive('verdict');
    link.send({ kind: 'settled' });
    expect(await received).toMatchObject({ snapshot, bytes: content.length });
    await link.close();
    expect(await snapshotNames(two)).toEqual([snapshot]);
  });

  it('sends no data if the receiver has the snapshot under another name', async () => {
    const { one, two } = await startPair();
    await one.store.create('db');
    await writeRandomFile(one, 'some', 4 * MB);
    const { snapshot } = await handOver(one, two);
    await rename(two.store.snapshotPath(snapshot), two.store.snapshotPath(`${snapshot}@+aside`));
    expect(await handOver(one, two, { snapshot })).toMatchObject({ bytes: 0 });
    expect(await snapshotNames(two)).toEqual([snapshot, `${snapshot}@+aside`]);
  });

  it('sends full copies to a store in which btrfs receive cannot find parents', async () => {
    const { one } = await startPair();
    const directory = path.join(disks[1]?.path ?? '', `plain${count}`, 'store');
    const mount = await mkdtemp(path.join(tmpdir(), 'covey-bind-'));
    await mkdir(directory, { recursive: true });
    await runCommand('mount', ['--bind', directory, mount]);
    cleanup.add(async () => {
      await runCommand('umount', [mount]);
      await rm(mount, { recursive: true });
    });
    const two = await startNode('node2', mount);
    await one.store.create('db');
    await writeRandomFile(one, 'some', 4 * MB);
    await handOver(one, two);
    const sent = await handOver(one, two);
    expect(sent.parent).toBeNull();
    expect(await snapshotNames(two)).toHaveLength(2);
  });
});

it('pins a temporary snapshot on neither node, and leaves the common snapshot pinned', async () => {
  const { one, two } = await startPair();
  await one.store.create('db');
  await writeRandomFile(one, 'some', 4 * MB);
  const common = await handOver(one, two);
  await writeRandomFile(one, 'more', 2 * MB);
  const passed = await handOver(one, two, { passing: true });
  expect(passed.parent).toBe(common.snapshot);
  expect(await digest(two.store.snapshotPath(passed.snapshot))).toBe(
    await digest(one.store.snapshotPath(passed.snapshot)),
  );
  for (const [node, peer] of [[one, 'node2'] as const, [two, 'node1'] as const])
    expect([node.pins.common('db', peer), node.pins.isPinned(passed.snapshot)]).toEqual([
      [common.snapshot],
      false,
    ]);
});
