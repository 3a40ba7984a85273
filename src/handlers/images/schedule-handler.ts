import type { NamedRecord } from '../../app/record.ts';
import { deployCommandOf } from '../../app/suggested-commands.ts';
import { changeUpdateOverrides, updateScheduleOf } from '../../app/update-schedule.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import type { EngineContext } from '../../engine/context.ts';
import { runOperation } from '../../engine/operations/operation.ts';
import { streamMessages } from '../../engine/operations/progress.ts';
import { commonRequestFields } from '../../engine/operations/request.ts';
import { createPlanBuilder } from '../../engine/plan.ts';
import { CoveyError } from '../../lib/errors.ts';
import { updateScheduleText } from '../../lib/update-schedule-text.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

/** Handles `ScheduleUpdates`. It only commits the record, from which the master reads its jobs. */
export function scheduleUpdatesHandler(deps: EngineContext): RpcHandlers['Cluster']['ScheduleUpdates'] {
  return (request, call) =>
    streamMessages(async (emit) => {
      const found = findApp(await loadRecords(deps.kv, call.signal), request.app);
      const { name: app } = found;
      // This is repeated under the lock. A request that fails here leaves no history.
      changeUpdateOverrides(found.record, request, Date.now());
      assertDeployedByCovey(found);
      if (found.record.trial?.rehearsal)
        throw new CoveyError('refused', `${app} is a kept rehearsal, so it gets no updates.`, {
          hint: `Schedule the updates of ${found.record.trial.of} instead.`,
        });
      const fields = commonRequestFields(call, request, emit);
      await runOperation(deps, { ...fields, app, kind: 'configure' }, async (operation) => {
        const existing = findApp(await loadRecords(deps.kv, operation.signal), app);
        const overrides = changeUpdateOverrides(existing.record, request, Date.now());
        const record = { ...existing.record, update_overrides: overrides };
        const update = updateScheduleOf(record);
        const steps = createPlanBuilder(deps.node);
        steps.commit(
          update ? `schedule updates ${updateScheduleText(update)}` : 'turn scheduled updates off',
        );
        const plan = { app, operation: 'configure', steps: steps.list, warnings: [] } as const;
        await operation.execute(plan, existing, { record }, record.deploy_id ?? '');
      });
    });
}

/** An update deploys the running commit, as the user who last deployed the app. */
function assertDeployedByCovey({ name, record }: NamedRecord): void {
  if (record.commit !== undefined && record.deployed_by) return;
  throw new CoveyError(
    'refused',
    `Cannot schedule updates of ${name}, because its record does not name the commit and the user of its last deploy.`,
    { hint: `Deploy the app once with \`${deployCommandOf(record)}\`.` },
  );
}
