import { chmod, chown, link, mkdir, symlink, truncate, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { duplexPair, Writable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { runCommand } from '../../../src/lib/command.ts';
import { createTransferLink } from '../../../src/volumes/transfer/link.ts';
import type { TransferProgress } from '../../../src/volumes/transfer/progress.ts';
import {
  digest,
  handOver,
  MB,
  type Node,
  snapshotNames,
  startPair,
  startProxy,
  times,
  useStores,
} from './transfer-nodes.ts';

useStores();

const leastPart = 4 * MB;

/** Writes a file in which every MB is a separate extent, as in a growing database file. */
async function grow(node: Node, name: string, megabytes: number): Promise<void> {
  const file = path.join(node.store.volumePath('db'), name);
  await runCommand('dd', ['if=/dev/urandom', `of=${file}`, 'bs=1M', `count=${megabytes}`, 'oflag=dsync']);
}

/** Creates a volume of more than 40 MB with every kind of file and attribute. */
async function populate(node: Node): Promise<void> {
  await node.store.create('db');
  const at = (name: string) => path.join(node.store.volumePath('db'), name);
  await grow(node, 'first', 6);
  await grow(node, 'table', 20);
  await mkdir(at('mails/empty'), { recursive: true });
  for (let i = 0; i < 300; i++) await writeFile(at(`mails/${i}`), `mail ${i} `.repeat(i));
  await grow(node, 'owned', 6);
  await chown(at('owned'), 1000, 1001);
  await chmod(at('owned'), 0o4750);
  await link(at('first'), at('mails/first'));
  await link(at('owned'), at('mails/owned'));
  await symlink('owned', at('link'));
  await runCommand('mkfifo', [at('fifo')]);
  await mkdir(at('nocow'));
  await runCommand('chattr', ['+C', at('nocow')]);
  await grow(node, 'nocow/index', 6);
  await writeFile(at('log'), '');
  await runCommand('btrfs', ['property', 'set', at('log'), 'compression', 'zstd']);
  await writeFile(at('log'), 'a line of a log\n'.repeat(MB / 64));
  await runCommand('fallocate', ['--length', `${8 * MB}`, at('room')]);
  await grow(node, 'sparse', 1);
  await truncate(at('sparse'), 64 * MB);
  await grow(node, 'last', 4);
}

/**
 * Returns everything that distinguishes two trees: file types, modes, owners, times, links,
 * attributes, content, and disk usage other than preallocated space.
 */
async function describeTree(directory: string): Promise<string[]> {
  const facts = await runCommand('find', [directory, '-printf', '%P %y %m %U:%G %n %T@ %l %s\n']);
  const diskUsage = await runCommand('find', [
    directory,
    '-type',
    'f',
    '!',
    '-name',
    'room',
    '-printf',
    '%P %b\n',
  ]);
  // Without this option, tar would also record access and change times, and its own PID.
  const reproducible = '--pax-option=exthdr.name=%d/%f,delete=atime,delete=ctime';
  const archive = [
    '--create',
    '--xattrs',
    '--xattrs-include=*',
    '--numeric-owner',
    '--sort=name',
    reproducible,
  ];
  const sum = await runCommand('sh', [
    '-c',
    'tar "$@" . | sha256sum',
    'sh',
    ...archive,
    '--directory',
    directory,
  ]);
  return [...`${facts.stdout}\n${diskUsage.stdout}`.split('\n').sort(), sum.stdout];
}

/** Checks that no part remains. The receiver deletes its parts after its last message. */
async function expectOnly(nodes: Node[], snapshot: string): Promise<void> {
  for (const node of nodes)
    await expect.poll(() => snapshotNames(node), { timeout: 10_000 }).toEqual([snapshot]);
}

describe('an interrupted initial copy', () => {
  /** Starts a transfer and cuts the connection after `bytes`. */
  async function interruptTransfer(one: Node, two: Node, snapshot: string, bytes: number): Promise<void> {
    const port = await startProxy(two.port, (total, cut) => total > bytes && cut());
    await expect(handOver(one, two, { snapshot, port, leastPart })).rejects.toMatchObject({
      code: 'unavailable',
    });
  }

  it('resumes near the interruption each time, and produces an identical snapshot', async () => {
    const { one, two } = await startPair();
    await populate(one);
    const snapshot = await one.store.snapshot('db');
    await interruptTransfer(one, two, snapshot, 22 * MB);
    await interruptTransfer(one, two, snapshot, 12 * MB);
    expect(await two.store.newest('db')).toBeNull();
    const reports: TransferProgress[] = [];
    const sent = await handOver(one, two, {
      snapshot,
      leastPart,
      onProgress: (report) => reports.push(report),
    });
    expect(sent.parent).toMatch(/@\+part-/);
    expect(sent.bytes).toBeLessThan(24 * MB);
    expect(reports.at(-1)?.bytes).toBe(sent.bytes);
    expect(Number(reports.at(-1)?.total) / sent.bytes).toBeCloseTo(1, 1);
    expect(await describeTree(two.store.snapshotPath(snapshot))).toEqual(
      await describeTree(one.store.snapshotPath(snapshot)),
    );
    await expectOnly([one, two], snapshot);
  });

  it('resumes with a newer snapshot of the volume', async () => {
    const { one, two } = await startPair();
    await populate(one);
    await interruptTransfer(one, two, await one.store.snapshot('db'), 26 * MB);
    await grow(one, 'first', 2);
    await grow(one, 'newer', 5);
    const { snapshot, bytes } = await handOver(one, two, { leastPart });
    expect(bytes).toBeLessThan(35 * MB);
    expect(await describeTree(two.store.snapshotPath(snapshot))).toEqual(
      await describeTree(one.store.snapshotPath(snapshot)),
    );
    await expectOnly([two], snapshot);
    expect(await snapshotNames(one)).toHaveLength(2);
  });
});

/** Starts two nodes. The first has a volume of 20 MB without copy-on-write. */
async function pairWithData(): Promise<{ one: Node; two: Node }> {
  const nodes = await startPair();
  await nodes.one.store.create('db', { copyOnWrite: false });
  await grow(nodes.one, 'first', 10);
  await grow(nodes.one, 'last', 10);
  return nodes;
}

it('sends each part as an increment, even if an older replica uses copy-on-write and the volume does not', async () => {
  const { one, two } = await pairWithData();
  const old = await one.store.snapshot('db');
  // This is how a node of an older version received it.
  const receive = 'btrfs send -q "$0" | btrfs receive -q "$1"';
  await runCommand('sh', [
    '-c',
    receive,
    one.store.snapshotPath(old),
    path.dirname(two.store.snapshotPath(old)),
  ]);
  await grow(one, 'newer', 1);
  const { snapshot, bytes } = await handOver(one, two, { leastPart });
  expect(bytes).toBeLessThan(23 * MB);
  expect(await digest(two.store.snapshotPath(snapshot))).toBe(await digest(one.store.snapshotPath(snapshot)));
});

it('reuses the parts of an attempt that made no progress', async () => {
  const { one, two } = await pairWithData();
  const snapshot = await one.store.snapshot('db');
  const parts = async () =>
    (await one.store.snapshots('db', { parts: true })).flatMap(({ kind, name }) =>
      kind === 'part' ? [name] : [],
    );
  const partsByAttempt: string[][] = [];
  for (let i = 0; i < 2; i++) {
    const port = await startProxy(two.port, (total, cut) => total > MB && cut());
    await expect(handOver(one, two, { snapshot, port, leastPart })).rejects.toMatchObject({
      code: 'unavailable',
    });
    partsByAttempt.push(await parts());
  }
  expect(partsByAttempt[0]?.length).toBeGreaterThan(1);
  expect(partsByAttempt[1]).toEqual(partsByAttempt[0]);
  expect((await handOver(one, two, { snapshot, leastPart })).parent).toBeNull();
  expect(await parts()).toEqual([]);
});

it('sends a received snapshot in parts, and never mistakes a part for the complete snapshot', async () => {
  const { one, two } = await pairWithData();
  const { snapshot } = await handOver(one, two);
  await one.store.removeSnapshot(snapshot);
  const port = await startProxy(one.port, (total, cut) => total > 14 * MB && cut());
  await expect(handOver(two, one, { snapshot, port, leastPart })).rejects.toMatchObject({
    code: 'unavailable',
  });
  expect(await one.store.snapshots()).toEqual([]);
  const [part] = await one.store.snapshots('db', { parts: true });
  await expect(one.store.restore('db', part?.name ?? '')).rejects.toMatchObject({ code: 'not-found' });
  expect((await handOver(two, one, { snapshot, leastPart })).bytes).toBeLessThan(16 * MB);
  expect(await describeTree(one.store.snapshotPath(snapshot))).toEqual(
    await describeTree(two.store.snapshotPath(snapshot)),
  );
  await expectOnly([one, two], snapshot);
});

it('starts over if the copy cannot be resumed from a part', async () => {
  const { one, two } = await pairWithData();
  const snapshot = await one.store.snapshot('db');
  const port = await startProxy(two.port, (total, cut) => total > 14 * MB && cut());
  await expect(handOver(one, two, { snapshot, port, leastPart })).rejects.toMatchObject({
    code: 'unavailable',
  });
  // The parent path that `btrfs send` receives does not exist.
  const snapshotPath = (name: string) =>
    `${one.store.snapshotPath(name)}${name.includes('+') ? '.gone' : ''}`;
  const warnings: string[] = [];
  const log = { warn: (_fields: object, message: string) => warnings.push(message) };
  const broken = { ...one, store: { ...one.store, snapshotPath } };
  const sent = await handOver(broken, two, { snapshot, leastPart: 20 * MB, log });
  expect(warnings).toEqual([
    expect.stringMatching(/^Sending snapshot \S+ from the start because the transfer could not be resumed$/),
  ]);
  expect(sent).toMatchObject({ parent: null });
  expect(sent.bytes).toBeGreaterThan(20 * MB);
  await expectOnly([one, two], snapshot);
});

it('sends no parts to a node that does not announce support for them', async () => {
  const { one, two } = await pairWithData();
  const [ours, theirs] = duplexPair();
  const link = createTransferLink(theirs, { other: 'node1', times });
  const sent = handOver(one, two, { leastPart, open: async () => ours });
  const { snapshot, identity } = await link.receive('hello');
  const ended = link.receive('end', new Writable({ write: (_chunk, _encoding, done) => done() }));
  link.send({ kind: 'answer', have: false, parent: null });
  const { bytes, ...otherFields } = await ended;
  expect([bytes > 20 * MB, otherFields]).toEqual([true, { kind: 'end' }]);
  link.send({ kind: 'verdict', landed: snapshot, identity });
  await link.receive('settled');
  await Promise.all([sent, link.close()]);
  await expectOnly([one], snapshot);
});

it('sends an initial copy in one piece if a part cannot be created', async () => {
  const { one, two } = await pairWithData();
  const last = path.join(one.store.volumePath('db'), 'last');
  await runCommand('chattr', ['+i', last]);
  try {
    const warnings: string[] = [];
    const log = { warn: (_fields: object, message: string) => warnings.push(message) };
    const { snapshot, parent } = await handOver(one, two, { leastPart, log });
    expect(parent).toBeNull();
    expect(warnings).toEqual([
      expect.stringMatching(/^Sending snapshot \S+ in one piece because it could not be split into parts$/),
    ]);
    expect(await digest(two.store.snapshotPath(snapshot))).toBe(await digest(one.store.volumePath('db')));
    await expectOnly([one, two], snapshot);
  } finally {
    await runCommand('chattr', ['-i', last]);
  }
});
