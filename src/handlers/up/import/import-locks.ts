import { randomUUID } from 'node:crypto';
import { lockKey } from '../../../app/keys.ts';
import type { Lock } from '../../../consul/lock.ts';
import type { EngineContext } from '../../../engine/context.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { createKeyedLock } from '../../../volumes/keyed-lock.ts';

/** One transfer's share of an app's lock. */
interface ImportLockShare {
  /** Aborts if the lock is lost. */
  signal: AbortSignal;
  /** The last share of an app releases the lock before it resolves. */
  release(): Promise<void>;
}

/** Errors: `locked` if an operation holds the app's lock, or another transfer has the volume. */
export type AcquireImportLock = (
  app: string,
  volume: string,
  signal: AbortSignal,
) => Promise<ImportLockShare>;

/** Lets the transfers into different volumes of an app hold its lock together. */
export function createImportLocks({
  node,
  acquire,
}: Pick<EngineContext, 'node' | 'acquire'>): AcquireImportLock {
  const held = new Map<string, { lock: Lock; volumes: Set<string> }>();
  const inTurn = createKeyedLock();

  async function acquireAppLock(app: string, signal: AbortSignal) {
    const holder = { node, operation: 'import', requestId: randomUUID(), since: new Date().toISOString() };
    const lock = await acquire(lockKey(app), holder, { wait: false, signal });
    const entry = { lock, volumes: new Set<string>() };
    held.set(app, entry);
    return entry;
  }

  return (app, volume, signal) =>
    inTurn(app, async () => {
      const { lock, volumes } = held.get(app) ?? (await acquireAppLock(app, signal));
      if (volumes.has(volume))
        throw new CoveyError('locked', `Another import is already copying data into volume ${volume}.`, {
          hint: 'Wait until it has finished, or stop it.',
        });
      volumes.add(volume);
      const release = () =>
        inTurn(app, async () => {
          volumes.delete(volume);
          if (volumes.size > 0) return;
          held.delete(app);
          await lock.release();
        });
      return { signal: lock.signal, release };
    });
}
