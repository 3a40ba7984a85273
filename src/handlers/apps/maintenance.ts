import { randomUUID } from 'node:crypto';
import { maintenanceOperation, withOperation } from '../../app/history.ts';
import { APP_PREFIX, MAINTENANCE_MARK, MAINTENANCE_PREFIX } from '../../app/keys.ts';
import { markOfChange } from '../../app/maintained.ts';
import type { Kv, KvOp } from '../../consul/kv.ts';
import type { Lock } from '../../consul/lock.ts';
import { lost } from '../../engine/journal.ts';
import { noteOperation } from '../../engine/operations/log.ts';
import type { MaintenanceReply } from '../../generated/covey/v1/MaintenanceReply.ts';
import type { MaintenanceRequest__Output } from '../../generated/covey/v1/MaintenanceRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Handler } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';

/** Sets or removes an app's maintenance key. */
export function maintenance({
  kv,
  logger,
  node,
}: Deps): Handler<MaintenanceRequest__Output, MaintenanceReply> {
  return async ({ app, on }, { signal, caller }) => {
    const begun = Date.now();
    if (app === '' || !(await kv.get(`${APP_PREFIX}${app}`, { signal })))
      throw new CoveyError('not-found', app ? `There is no app ${app}.` : 'No app was specified.', {
        hint: 'Run `covey apps` to list the apps.',
      });
    const key = `${MAINTENANCE_PREFIX}${app}`;
    const was = (await kv.get(key, { signal, consistent: true })) !== undefined;
    const value = on ? JSON.stringify({ by: caller.name, since: new Date().toISOString() }) : undefined;
    await setMaintained(kv, app, value, signal);
    logger.info({ app, by: caller.name }, `Maintenance mode was turned ${on ? 'on' : 'off'} for the app`);
    if (was === on) return {};
    const ended = { id: randomUUID(), coordinator: node, begun, ended: Date.now(), by: caller.name };
    await noteOperation({ kv, logger, app }, (history) =>
      withOperation(history, {
        ...ended,
        operation: maintenanceOperation(on),
        outcome: 'done',
        pending: false,
      }),
    );
    return {};
  };
}

/**
 * Puts an app into maintenance, or takes it out where no value is given, and notes that covey has
 * changed it: an older backup of Consul is known by that.
 */
export async function setMaintained(
  kv: Pick<Kv, 'get' | 'transaction'>,
  app: string,
  value: string | undefined,
  signal: AbortSignal,
): Promise<void> {
  const key = `${MAINTENANCE_PREFIX}${app}`;
  const change: KvOp = value === undefined ? { op: 'delete', key } : { op: 'set', key, value };
  for (;;) {
    const mark = await kv.get(MAINTENANCE_MARK, { signal, consistent: true });
    const noted = { key: MAINTENANCE_MARK, value: markOfChange(mark, app, Date.now()) };
    const ops: KvOp[] = [{ op: 'cas', ...noted, index: mark?.modifyIndex ?? 0 }, change];
    if ((await kv.transaction(ops, signal)).ok) return;
    // Somebody else has changed another app at the same time.
  }
}

/** An app's maintenance, as an operation begins and ends it. What an operator has set stays. */
export function maintained(kv: Kv, lock: Lock, app: string, operation: string) {
  const key = `${MAINTENANCE_PREFIX}${app}`;

  /** Whether a write failed for the key alone; its first condition is the lock. */
  const isTaken = (failures: readonly { op: number }[]) => failures.every(({ op }) => op > 0);

  return {
    /** Does nothing where it is in maintenance. Errors: `conflict` when the lock is lost. */
    begin: async (signal: AbortSignal): Promise<void> => {
      const value = JSON.stringify({ by: 'migrate', operation, since: new Date().toISOString() });
      const ops = [lock.guard, { op: 'check-not-exists', key }, { op: 'set', key, value }] as const;
      const written = await kv.transaction(ops, signal);
      if (!written.ok && !isTaken(written.failures)) throw lost(app);
    },
    /** Ends what `begin` of this operation has begun, if it stands so. Errors: as of `begin`. */
    end: async (signal: AbortSignal): Promise<void> => {
      const found = await kv.get(key, { signal, consistent: true });
      if (!found || !isOf(operation, found.value)) return;
      const ops = [lock.guard, { op: 'delete-cas', key, index: found.modifyIndex }] as const;
      const removed = await kv.transaction(ops, signal);
      // Somebody has set or removed it since it was read: then it is his.
      if (!removed.ok && !isTaken(removed.failures)) throw lost(app);
    },
  };
}

/** Whether an app is in maintenance now, as Consul's leader knows it. */
export async function isMaintained(kv: Pick<Kv, 'get'>, app: string, signal: AbortSignal): Promise<boolean> {
  return (await kv.get(`${MAINTENANCE_PREFIX}${app}`, { signal, consistent: true })) !== undefined;
}

function isOf(operation: string, value: string): boolean {
  try {
    return (JSON.parse(value) as { operation?: unknown } | null)?.operation === operation;
  } catch {
    return false; // set by hand
  }
}
