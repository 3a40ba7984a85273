import { sleep } from '../lib/sleep.ts';

/** Docker responds to the start of a command before the runtime has created the process. */
const RUNTIME_START_MS = 1_000;

/** A freeze does not wait longer than this for commands that are starting. */
const MAX_WAIT_MS = 2_000;

/**
 * The runtime rejects a command in a frozen container. These maps, by container ID, keep the
 * commands that this process starts and its freezes from overlapping. One-off containers use the
 * name of their compose project as the ID.
 */
const holds = new Map<string, Promise<void>>();
const starts = new Map<Promise<unknown>, string>();

/** Starts a command in a container as soon as the container is not frozen. */
export async function startWhenThawed<T>(id: string, start: () => Promise<T>): Promise<T> {
  while (holds.has(id)) await holds.get(id);
  const starting = start();
  const settled = Promise.allSettled([starting]).then(() =>
    sleep(RUNTIME_START_MS, undefined, { ref: false }),
  );
  starts.set(settled, id);
  void settled.then(() => starts.delete(settled));
  return starting;
}

/**
 * Delays new commands in the containers until the result is disposed, and waits for the commands
 * that are starting. Holds of the same container must not overlap.
 */
export async function holdExecStarts(ids: readonly string[]): Promise<Disposable> {
  const { promise: released, resolve } = Promise.withResolvers<void>();
  for (const id of ids) holds.set(id, released);
  const pending = [...starts].filter(([, id]) => ids.includes(id)).map(([settled]) => settled);
  const waited = new AbortController();
  await Promise.race([Promise.all(pending), sleep(MAX_WAIT_MS, waited.signal)]);
  waited.abort();
  return {
    [Symbol.dispose]() {
      for (const id of ids) if (holds.get(id) === released) holds.delete(id);
      resolve();
    },
  };
}
