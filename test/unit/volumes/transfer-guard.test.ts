import { expect, it } from 'vitest';
import { createVolumeGuard } from '../../../src/volumes/transfer/guard.ts';

/** Returns work that runs until it is released. */
function pendingWork() {
  const { promise, resolve } = Promise.withResolvers<void>();
  return { work: () => promise, release: () => resolve() };
}

it('blocks the purge of a volume during its transfers, but not the purge of other volumes', async () => {
  const guard = createVolumeGuard();
  const [one, two] = [pendingWork(), pendingWork()];
  const transfers = [guard.transfer('db', one.work), guard.transfer('db', two.work)];
  const purge = (volume: string) => guard.purge(volume, async () => 'purged');
  expect([await purge('db'), await purge('files')]).toEqual([null, 'purged']);
  one.release();
  await transfers[0];
  expect(await purge('db')).toBeNull();
  two.release();
  await transfers[1];
  expect(await purge('db')).toBe('purged');
});

it('stops a running purge for a transfer, which starts after the purge has finished', async () => {
  const guard = createVolumeGuard();
  const log: string[] = [];
  const started = Promise.withResolvers<void>();
  const purge = guard.purge('db', async (yieldSignal) => {
    started.resolve();
    await new Promise((resolve) => yieldSignal.addEventListener('abort', resolve, { once: true }));
    log.push('purge ends');
  });
  await started.promise;
  expect(await guard.purge('db', async () => 'twice')).toBeNull();
  await guard.transfer('db', async () => log.push('transfer'));
  await purge;
  expect(log).toEqual(['purge ends', 'transfer']);
});

it('releases the volume after a purge or a transfer fails', async () => {
  const guard = createVolumeGuard();
  const fail = async () => {
    throw new Error('no');
  };
  await expect(guard.purge('db', fail)).rejects.toThrow('no');
  await expect(guard.transfer('db', fail)).rejects.toThrow('no');
  expect(await guard.purge('db', async () => 'purged')).toBe('purged');
});
