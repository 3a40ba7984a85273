import { isServiceStopped, stopAfterStopping } from '../../../app/stopped.ts';
import type { EngineContext } from '../../../engine/context.ts';
import { planStop } from '../../../engine/planner/lifecycle.ts';
import type { Progress } from '../../../generated/covey/v1/Progress.ts';
import type { StopRequest__Output as StopRequest } from '../../../generated/covey/v1/StopRequest.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { StreamHandler } from '../../../rpc/handler.ts';
import { runLifecycleOperation, servicesAreText } from './operation.ts';

/** Handles `Stop`, which records that services are stopped, and then stops their containers. */
export function stopHandler(deps: EngineContext): StreamHandler<StopRequest, Progress> {
  return (request, call) =>
    runLifecycleOperation(deps, { kind: 'stop', request, call }, async (locked) => {
      const { operation, existing, services, by } = locked;
      const { record } = existing;
      const input = await locked.survey();
      const stopped = stopAfterStopping(record, request.services, { by, at: Date.now() });
      const isRecorded = stopped.services
        ? services.every((service) => isServiceStopped(record, service))
        : Boolean(record.stopped && !record.stopped.services);
      const isRunning = [input.survey, ...Object.values(input.additionalSurveys)].some(({ containers }) =>
        containers.some(({ service, imageId }) => imageId !== undefined && services.includes(service)),
      );
      if (isRecorded && !isRunning) {
        const message = `${servicesAreText(existing, services)} already stopped.`;
        return locked.finishUnchanged(createWarning('already-stopped', { message }));
      }
      const next = { ...record, stopped };
      const plan = planStop({ ...input, services }, next);
      await operation.execute(plan, existing, { record: next }, record.deploy_id ?? '');
    });
}
