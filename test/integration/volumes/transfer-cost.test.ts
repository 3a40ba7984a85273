import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { expect, it, vi } from 'vitest';
import { secureContextOf } from '../../../src/rpc/tls.ts';
import { listStagingDirectories } from '../../../src/volumes/transfer/staging.ts';
import {
  cleanup,
  handOver,
  MB,
  snapshotNames,
  startPair,
  tls,
  useStores,
  writeRandomFile,
} from './transfer-nodes.ts';

useStores();

/** Returns a function that lists the programs that this process has started since its last call, except helpers. */
function watchProcesses(): () => string[] {
  const started: ChildProcess[] = [];
  const record = (message: unknown) => started.push((message as { process: ChildProcess }).process);
  subscribe('child_process', record);
  cleanup.add(() => unsubscribe('child_process', record));
  return () =>
    started
      .splice(0)
      .map(({ spawnfile }) => spawnfile)
      .filter((file) => file !== 'perl');
}

it('does not fork the peer for an increment, not even to read the copy-on-write attributes', async () => {
  const { one, two } = await startPair();
  await one.store.create('db', { copyOnWrite: false });
  const started = watchProcesses();
  const { snapshot } = await handOver(one, two);
  expect(started()).toContain('chattr');
  expect(await handOver(one, two)).toMatchObject({ parent: snapshot });
  expect(started()).toEqual([]);
});

it('estimates an increment only after it has run for a second', async () => {
  const { one, two } = await startPair();
  await one.store.create('db');
  await handOver(one, two);
  await writeRandomFile(one, 'table', MB);
  const estimated = Promise.withResolvers<object>();
  await handOver(one, two, {
    pace: () => estimated.promise.then(() => false),
    onProgress: ({ total, elapsedMs }) =>
      total !== null && estimated.resolve({ total, isLate: elapsedMs >= 1_000 }),
  });
  expect(await estimated.promise).toEqual({ total: MB, isLate: true });
});

it('confirms a snapshot after publishing it and before removing the staging directory', async () => {
  const { one, two } = await startPair();
  await one.store.create('db');
  const snapshot = await one.store.snapshot('db');
  // The sender calls this when it has the confirmation.
  const settle = vi.spyOn(one.pins, 'settle').mockImplementation(async () => {
    expect(await two.store.newest('db')).toMatchObject({ name: snapshot });
    expect(await listStagingDirectories(two.store)).toHaveLength(1);
  });
  await handOver(one, two, { snapshot });
  expect(settle).toHaveBeenCalledOnce();
  expect(await snapshotNames(two)).toEqual([snapshot]);
});

it('reuses the TLS context until the certificates change', () => {
  const keys = { ...tls.node1 };
  const first = secureContextOf(keys);
  expect(secureContextOf(keys)).toBe(first);
  expect(secureContextOf(Object.assign(keys, tls.node2))).not.toBe(first);
});
