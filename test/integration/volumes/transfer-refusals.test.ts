import { describe, expect, it } from 'vitest';
import { createSubvolume } from '../../../src/volumes/btrfs.ts';
import { startServer } from '../peer/support.ts';
import {
  cleanup,
  handOver,
  MB,
  snapshotNames,
  startPair,
  startProxy,
  tls,
  useStores,
  writeRandomFile,
} from './transfer-nodes.ts';

useStores();

describe('a transfer is rejected', () => {
  it('if the sender is not a peer', async () => {
    const { one, two } = await startPair();
    await one.store.create('db');
    await expect(handOver(one, two, { as: tls.operator })).rejects.toMatchObject({
      code: 'denied',
      message: 'node2: someone (operator) is not allowed to send volumes.',
    });
    expect(await snapshotNames(two)).toEqual([]);
  });

  it("if the receiver's certificate names another node", async () => {
    const { one, two } = await startPair();
    await one.store.create('db');
    await expect(handOver(one, { ...two, name: 'node3' })).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining('is for the node "node2", not "node3"'),
    });
  });

  it('if the receiving peer supports only gRPC', async () => {
    const { one } = await startPair();
    await one.store.create('db');
    const server = await startServer(tls.node2, {});
    cleanup.add(() => server.stop(0));
    await expect(handOver(one, { ...one, name: 'node2', port: server.port })).rejects.toMatchObject({
      code: 'not-found',
    });
  });

  it('if the operation has lost its lock', async () => {
    const { one, two } = await startPair();
    await one.store.create('db');
    two.fence = 8;
    await expect(handOver(one, two, { fence: 7 })).rejects.toMatchObject({
      code: 'refused',
      message: 'node2: Another operation has begun',
    });
    expect(await snapshotNames(two)).toEqual([]);
    await handOver(one, two, { fence: 8 });
  });

  it('and stores no snapshot if the operation loses its lock during the transfer', async () => {
    const { one, two } = await startPair();
    await one.store.create('db');
    await writeRandomFile(one, 'big', 16 * MB);
    const port = await startProxy(two.port, (total) => {
      if (total > 4 * MB) two.fence = 8;
    });
    await expect(handOver(one, two, { port, fence: 7 })).rejects.toMatchObject({
      code: 'refused',
      message: 'node2: Another operation has begun',
    });
    expect(two.admissionChecks).toBe(2);
    expect(await snapshotNames(two)).toEqual([]);
  });

  it('if the volume or the snapshot is missing, or the snapshot is incomplete', async () => {
    const { one, two } = await startPair();
    await expect(handOver(one, two)).rejects.toMatchObject({ code: 'not-found' });
    await one.store.create('db');
    await expect(handOver(one, two, { snapshot: 'db@2020-01-01T00:00:00.000000' })).rejects.toMatchObject({
      code: 'not-found',
    });
    const incomplete = 'db@2021-01-01T00:00:00.000000';
    await createSubvolume(one.store.snapshotPath(incomplete));
    await expect(handOver(one, two, { snapshot: incomplete })).rejects.toMatchObject({
      code: 'conflict',
      message: `Snapshot ${incomplete} is writable, so it may be incomplete and cannot be sent.`,
    });
  });
});
