import { describe, expect, it, vi } from 'vitest';
import {
  cleanup,
  locks,
  MB,
  POLL_OPTIONS,
  setUpReplication,
  startSlave,
  useNodes,
} from './replication-nodes.ts';
import { gateOf, putJournalOf } from './set-nodes.ts';

useNodes();

describe('scheduled replication', () => {
  it('sends the full volume first, then only changes, and nothing while the volume is unchanged', async () => {
    const { store, slave, start, bytes, write, snapshots, row } = await setUpReplication();
    const { replicas } = await start();
    await expect.poll(() => bytes, POLL_OPTIONS).toHaveLength(1);
    expect(bytes[0]).toBeGreaterThan(8 * MB);
    const first = replicas.of('db', 'node2');
    expect(await snapshots(slave.store)).toEqual([first.snapshot]);

    // In rounds without a change, only `equalAt` advances.
    await expect.poll(() => bytes.length, POLL_OPTIONS).toBeGreaterThanOrEqual(3);
    expect(bytes.slice(1).every((sent) => sent === 0)).toBe(true);
    expect(await snapshots(store)).toEqual([first.snapshot]);
    expect(replicas.of('db', 'node2').equalAt).toBeGreaterThan(first.equalAt);

    await write('two');
    await expect.poll(() => row(slave.store), POLL_OPTIONS).toBe('two');
    const sizes = () => bytes.filter((sent) => sent > 0);
    await expect.poll(sizes, POLL_OPTIONS).toHaveLength(2);
    expect(sizes()[1]).toBeLessThan(10_000);
    expect(await snapshots(slave.store)).toHaveLength(2);
  });

  it('resends an unchanged volume if the slave has lost its replica', async () => {
    const { slave, start, bytes, snapshots } = await setUpReplication();
    await start();
    await expect.poll(() => bytes, POLL_OPTIONS).toHaveLength(1);
    const [snapshot = ''] = await snapshots(slave.store);
    await slave.store.removeSnapshot(snapshot);
    await expect.poll(() => snapshots(slave.store), POLL_OPTIONS).toEqual([snapshot]);
  });

  it('keeps its interval across a restart', async () => {
    const { start, bytes } = await setUpReplication();
    const before = await start();
    await expect.poll(() => bytes, POLL_OPTIONS).toHaveLength(1);
    await before.stop();
    const { equalAt } = before.replicas.of('db', 'node2');
    const rounds = bytes.length;
    const { replicas } = await start();
    expect(replicas.of('db', 'node2').equalAt).toBe(equalAt);
    await expect.poll(() => bytes.length, POLL_OPTIONS).toBeGreaterThan(rounds);
    expect(replicas.of('db', 'node2').equalAt).toBeGreaterThanOrEqual(equalAt + 990);
  });

  it('continues during an operation, except while an undo would restore the volume', async () => {
    const { name, kv, slave, start, write, row } = await setUpReplication();
    const holder = { node: 'node3', operation: 'deploy', requestId: 'r', since: new Date().toISOString() };
    const options = { wait: false, signal: AbortSignal.timeout(30_000) };
    const lock = await locks.acquire(`lock/app/${name}`, holder, options);
    cleanup.add(() => lock.release());
    const gate = gateOf(kv);
    const pendingReverts = vi.fn(gate.pendingReverts);
    await putJournalOf(kv, name, 'build', false);
    await write('confirmed');
    await start({ ...gate, pendingReverts });
    await expect.poll(() => row(slave.store), POLL_OPTIONS).toBe('confirmed');

    await putJournalOf(kv, name, 'snapshot', false);
    await write('migrated');
    const refusals = () => pendingReverts.mock.settledResults.filter(({ value }) => value === null).length;
    await expect.poll(refusals, POLL_OPTIONS).toBeGreaterThan(1);
    expect(await row(slave.store)).toBe('confirmed');

    await putJournalOf(kv, name, 'snapshot', true);
    await expect.poll(() => row(slave.store), POLL_OPTIONS).toBe('migrated');
  });
});

describe('a failing replication', () => {
  it('is rejected while the record names another master, and resumes afterwards', async () => {
    const { name, slave, put, start, snapshots } = await setUpReplication();
    await put({ master: 'node3' });
    const { replicas } = await start();
    await expect
      .poll(() => replicas.of('db', 'node2').failure?.error, POLL_OPTIONS)
      .toBe(`node2: The master of ${name} is node3, not node1.`);
    expect(await snapshots(slave.store)).toEqual([]);
    await put();
    await expect.poll(() => replicas.of('db', 'node2').failure, POLL_OPTIONS).toBeNull();
    expect(await snapshots(slave.store)).toHaveLength(1);
  });

  it('is reported and retried without further snapshots while the slave is down', async () => {
    const { store, slave, second: slaveRoot, start, write, row, snapshots } = await setUpReplication();
    const { replicas } = await start();
    await expect.poll(() => replicas.of('db', 'node2').equalAt, POLL_OPTIONS).toBeGreaterThan(0);
    await slave.stop();
    await write('two');
    await expect.poll(() => replicas.of('db', 'node2').failure?.error, POLL_OPTIONS).toMatch(/node2/);
    const waitForFailures = async (count: number) => {
      for (let seen = 0; seen < count; seen++) {
        const { at } = replicas.of('db', 'node2').failure ?? { at: 0 };
        await expect.poll(() => replicas.of('db', 'node2').failure?.at, POLL_OPTIONS).toBeGreaterThan(at);
      }
    };
    // The first failed attempt may have snapshotted the file while it was half written.
    await waitForFailures(1);
    const snapshotsBefore = await snapshots(store);
    await waitForFailures(2);
    expect(await snapshots(store)).toEqual(snapshotsBefore);
    const restarted = await startSlave(slaveRoot, slave.port);
    await expect.poll(() => row(restarted.store), POLL_OPTIONS).toBe('two');
    await expect.poll(() => replicas.of('db', 'node2').failure, POLL_OPTIONS).toBeNull();
  });

  it('reports a volume that is missing from the store', async () => {
    const { store, start } = await setUpReplication();
    await store.remove('db');
    const { replicas } = await start();
    await expect
      .poll(() => replicas.of('db', 'node2').failure?.error, POLL_OPTIONS)
      .toMatch(/db is missing from the volume store/);
  });
});
