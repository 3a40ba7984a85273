import { MAINTENANCE_PREFIX } from '../../app/keys.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Lock } from '../../consul/lock.ts';
import { lockLostError } from '../journal.ts';

/** Turns maintenance mode on and off for an operation. A key that an operator has set stays. */
export function createMaintenanceSwitch(kv: Kv, lock: Lock, app: string, operation: string) {
  const key = `${MAINTENANCE_PREFIX}${app}`;

  /** Whether only the key's condition failed. The first operation is the lock's guard. */
  const isKeyConflict = (failures: readonly { op: number }[]) => failures.every(({ op }) => op > 0);

  return {
    /** Does nothing if the app is in maintenance. Errors: `conflict` if the lock is lost. */
    begin: async (signal: AbortSignal): Promise<void> => {
      const value = JSON.stringify({ by: 'migrate', operation, since: new Date().toISOString() });
      const ops = [lock.guard, { op: 'check-not-exists', key }, { op: 'set', key, value }] as const;
      const written = await kv.transaction(ops, signal);
      if (!written.ok && !isKeyConflict(written.failures)) throw lockLostError(app);
    },
    /** Removes the key if this operation has set it. Errors: as `begin`. */
    end: async (signal: AbortSignal): Promise<void> => {
      const found = await kv.get(key, { signal, consistent: true });
      if (!found || !isSetBy(operation, found.value)) return;
      const ops = [lock.guard, { op: 'delete-cas', key, index: found.modifyIndex }] as const;
      const removed = await kv.transaction(ops, signal);
      // If the key has changed since it was read, an operator owns it now.
      if (!removed.ok && !isKeyConflict(removed.failures)) throw lockLostError(app);
    },
  };
}

/** Returns whether an app is in maintenance, by a consistent read. */
export async function isInMaintenance(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal,
): Promise<boolean> {
  return (await kv.get(`${MAINTENANCE_PREFIX}${app}`, { signal, consistent: true })) !== undefined;
}

function isSetBy(operation: string, value: string): boolean {
  try {
    return (JSON.parse(value) as { operation?: unknown } | null)?.operation === operation;
  } catch {
    return false; // a key that was set manually need not be JSON
  }
}
