import {
  type AppRecord,
  assertNoVolumeLost,
  type NamedRecord,
  parseDeployDate,
} from '../../../app/record.ts';
import { assertNotImporting, isServiceStopped, stopAfterStarting } from '../../../app/stopped.ts';
import { receivesRequests } from '../../../cluster/services.ts';
import type { KnownServiceImages } from '../../../engine/actions/health.ts';
import type { NodeSurvey } from '../../../engine/actions/survey.ts';
import type { EngineContext } from '../../../engine/context.ts';
import { recordAppCall } from '../../../engine/operations/call-history.ts';
import type { RecordChange } from '../../../engine/operations/change.ts';
import { planStart } from '../../../engine/planner/lifecycle.ts';
import type { Progress } from '../../../generated/covey/v1/Progress.ts';
import type { StartRequest__Output as StartRequest } from '../../../generated/covey/v1/StartRequest.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { StreamHandler } from '../../../rpc/handler.ts';
import { runLifecycleOperation, servicesAreText } from './operation.ts';

/** Handles `Start`, which starts services and removes their recorded stop once they are healthy. */
export function startHandler(deps: EngineContext): StreamHandler<StartRequest, Progress> {
  return (request, call) => {
    const begun = Date.now();
    const { finishImport } = request;
    if (finishImport && request.services.length > 0)
      throw new CoveyError('invalid', '`finish_import` cannot be used together with `services`.', {
        hint: 'Omit `services`: finishing an import starts the whole app.',
      });
    return runLifecycleOperation(deps, { kind: 'start', request, call }, async (locked) => {
      const { operation, existing } = locked;
      const { record } = existing;
      if (!finishImport) assertNotImporting(existing, 'start');
      const input = await locked.survey();
      const services = servicesToStart(record, input.survey, request.services);
      if (services.length === 0) {
        const message = `${servicesAreText(existing, locked.services)} already running.`;
        return locked.finishUnchanged(createWarning('already-running', { message }));
      }
      assertVolumesPresent(existing, input.survey);
      const isRecorded = record.importing || services.some((service) => isServiceStopped(record, service));
      const next = isRecorded ? recordAfterStart(record, request.services) : undefined;
      const plan = planStart({ ...input, services }, { next, known: knownServices(record, services) });
      await operation.execute(plan, existing, changeTo(next), record.deploy_id ?? '');
      if (!record.importing || operation.dryRun) return;
      const { source, rehearsal } = record.importing;
      const summary = `${rehearsal ? 'rehearsal ' : ''}from ${source}`;
      await recordAppCall(deps, { app: existing.name, operation: 'import', by: locked.by, begun, summary });
    });
  };
}

/**
 * Returns the requested services that are stopped or down. Starting a running service could
 * recreate its container without holding requests, and a finished task runs again only if it is
 * named or the whole app is down.
 */
function servicesToStart(
  record: AppRecord,
  { containers, running }: Pick<NodeSurvey, 'containers' | 'running'>,
  requested: readonly string[],
): string[] {
  const isNamed = requested.length > 0;
  const mayBeTask = (service: string) => running && !isNamed && !receivesRequests(record, service);
  const isDown = (service: string) =>
    !containers.some(
      (each) =>
        each.service === service && (each.imageId !== undefined || (each.completed && mayBeTask(service))),
    );
  const services = isNamed ? [...new Set(requested)] : Object.keys(record.ct);
  return services.filter((service) => isServiceStopped(record, service) || isDown(service));
}

/** A record of the original Python deployer may list volumes that never existed, so it is skipped. */
function assertVolumesPresent({ name, record }: NamedRecord, { volumes }: NodeSurvey): void {
  if (record.commit !== undefined) assertNoVolumeLost({ name, record }, record.volumes, volumes);
}

function recordAfterStart(record: AppRecord, requested: readonly string[]): AppRecord {
  return {
    ...record,
    stopped: stopAfterStarting(record, requested),
    ...(record.importing && { importing: null }),
  };
}

/** A release that was deployed while the app was stopped has not run yet. */
function knownServices(
  { stopped, deploy_date: date }: AppRecord,
  services: readonly string[],
): KnownServiceImages {
  const hasRun = !stopped || stopped.at > (parseDeployDate(date) ?? 0);
  return hasRun ? Object.fromEntries(services.map((service) => [service, null])) : {};
}

function changeTo(record: AppRecord | undefined): RecordChange {
  if (record === undefined) return 'unchanged';
  // A deploy of a stopped app has no `health` step, which is the one that finds anonymous volumes.
  if (record.unnamed !== null) return { record };
  return { record, unnamed: { stepId: `health@${record.master}`, known: [], driver: undefined } };
}
