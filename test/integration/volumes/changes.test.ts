import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { watchVolumeStore } from '../../../src/volumes/store.ts';
import { store, useStore } from '../../support/store-fixture.ts';

useStore();

let closeWatch: (() => void) | undefined;
afterEach(() => closeWatch?.());

/** Watches the store. The returned function waits for a notification since its previous call. */
function watch() {
  let calls = 0;
  const { close } = watchVolumeStore(store.root, {
    onChange: () => {
      calls++;
    },
    onError: (error) => {
      throw error;
    },
  });
  closeWatch = close;
  return async () => {
    await vi.waitFor(() => expect(calls).toBeGreaterThan(0), { timeout: 5_000, interval: 5 });
    calls = 0;
  };
}

it('notifies when a volume or a snapshot is created or removed', async () => {
  const expectNotification = watch();
  await store.create('db');
  await expectNotification();
  const snapshot = await store.snapshot('db');
  await expectNotification();
  await store.removeSnapshot(snapshot);
  await expectNotification();
  await writeFile(path.join(store.volumePath('db'), 'row'), 'x');
  await store.remove('db');
  await expectNotification();
});

it('passes the error to onError if the store cannot be watched', async () => {
  const errors: string[] = [];
  const { close } = watchVolumeStore('/nowhere', {
    onChange: () => undefined,
    onError: ({ message }) => errors.push(message),
  });
  expect(errors.join()).toContain('ENOENT');
  close();
});
