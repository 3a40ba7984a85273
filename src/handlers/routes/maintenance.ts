import { randomUUID } from 'node:crypto';
import { maintenanceOperation, withOperation } from '../../app/history.ts';
import { APP_PREFIX, MAINTENANCE_MARK, MAINTENANCE_PREFIX } from '../../app/keys.ts';
import { maintenanceMarkAfterChange } from '../../app/maintenance.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import type { Kv, KvEntry, KvOp } from '../../consul/kv.ts';
import { updateKey } from '../../consul/update-key.ts';
import { updateHistory } from '../../engine/operations/log.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { ProblemSource } from '../feature.ts';

/** Handles `Maintenance`, which sets or removes an app's maintenance key. */
export function maintenanceHandler({
  kv,
  logger,
  node,
}: Pick<ClusterContext, 'kv' | 'logger' | 'node'>): RpcHandlers['Cluster']['Maintenance'] {
  return async ({ app, on }, { signal, caller }) => {
    const begun = Date.now();
    if (app === '' || !(await kv.get(`${APP_PREFIX}${app}`, { signal })))
      throw new CoveyError('not-found', app ? `There is no app ${app}.` : 'No app was specified.', {
        hint: 'Run `covey app list` to list the apps.',
      });
    const key = `${MAINTENANCE_PREFIX}${app}`;
    const wasOn = (await kv.get(key, { signal, consistent: true })) !== undefined;
    const value = on ? JSON.stringify({ by: caller.name, since: new Date().toISOString() }) : undefined;
    await setMaintained(kv, app, value, signal);
    logger.info({ app, by: caller.name }, `Maintenance mode was turned ${on ? 'on' : 'off'} for the app`);
    if (wasOn === on) return {};
    const entry = { id: randomUUID(), coordinator: node, begun, ended: Date.now(), by: caller.name };
    await updateHistory({ kv, logger, app }, (history) =>
      withOperation(history, {
        ...entry,
        operation: maintenanceOperation(on),
        outcome: 'done',
        pending: false,
      }),
    );
    return {};
  };
}

/**
 * Turns an app's maintenance mode on, or off if `value` is undefined. It also updates the
 * maintenance mark, by which nodes detect that Consul was restored from an older backup.
 */
export async function setMaintained(
  kv: Pick<Kv, 'get' | 'transaction'>,
  app: string,
  value: string | undefined,
  signal: AbortSignal,
): Promise<void> {
  const key = `${MAINTENANCE_PREFIX}${app}`;
  const change: KvOp = value === undefined ? { op: 'delete', key } : { op: 'set', key, value };
  const nextMark = (mark: KvEntry | undefined) => maintenanceMarkAfterChange(mark, app, Date.now());
  await updateKey(kv, MAINTENANCE_MARK, nextMark, { signal, others: [change] });
}

/** Returns a notice for each app whose maintenance state was written back after Consul lost it. */
export const maintenanceProblemSource: ProblemSource = ({ view: { apps, kept = [], maintenance } }) => [
  apps
    .filter(({ name }) => kept.includes(name))
    .map(({ name: app }) => {
      const [state, opposite] = maintenance.has(app) ? ['on', 'off'] : ['off', 'on'];
      return statusProblem('maintenance-restored', {
        app,
        message: `Consul lost the last change to the maintenance mode of ${app}, so covey turned it ${state} again.`,
        fix: `To turn it ${opposite}, run \`covey app maintenance ${opposite} ${app}\`.`,
      });
    }),
];
