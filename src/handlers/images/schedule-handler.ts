import { assertUpdatable } from '../../app/description/automation-rows.ts';
import { withFields } from '../../app/description/row.ts';
import { changeUpdateOverrides, updateScheduleOf } from '../../app/update-schedule.ts';
import type { EngineContext } from '../../engine/context.ts';
import { configurationHandler } from '../../engine/operations/configure.ts';
import { updateScheduleText } from '../../lib/update-schedule-text.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

/** Handles `ScheduleUpdates`. It only commits the record, from which the master reads its jobs. */
export function scheduleUpdatesHandler(deps: EngineContext): RpcHandlers['Cluster']['ScheduleUpdates'] {
  return configurationHandler(deps, {
    validate: (request, app) => {
      changeUpdateOverrides(app.record, request, Date.now());
      assertUpdatable(app);
    },
    change: (request, current, { now }) => {
      const overrides = changeUpdateOverrides(current.record, request, now);
      const state = withFields(current, { update_overrides: overrides });
      const update = updateScheduleOf(state.record);
      const title = update ? `schedule updates ${updateScheduleText(update)}` : 'turn scheduled updates off';
      return { state, title };
    },
  });
}
