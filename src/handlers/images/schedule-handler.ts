import { assertUpdatable } from '../../app/description/automation-rows.ts';
import { withFields } from '../../app/description/row.ts';
import { changeUpdateOverrides, updateScheduleOf } from '../../app/update-schedule.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import type { EngineContext } from '../../engine/context.ts';
import { configureApp } from '../../engine/operations/configure.ts';
import { streamMessages } from '../../engine/operations/progress.ts';
import { commonRequestFields } from '../../engine/operations/request.ts';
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
      assertUpdatable(found);
      const fields = { ...commonRequestFields(call, request, emit), app, kind: 'configure' } as const;
      await configureApp(deps, fields, (current, { now }) => {
        const state = withFields(current, {
          update_overrides: changeUpdateOverrides(current.record, request, now),
        });
        const update = updateScheduleOf(state.record);
        return {
          state,
          title: update ? `schedule updates ${updateScheduleText(update)}` : 'turn scheduled updates off',
        };
      });
    });
}
