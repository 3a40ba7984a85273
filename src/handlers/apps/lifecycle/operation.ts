import type { HostNeeds } from '../../../app/definition/host-needs.ts';
import { projectOf } from '../../../app/identity.ts';
import type { AppRecord } from '../../../app/record.ts';
import { type ExistingRecord, findApp, loadRecords } from '../../../cluster/records.ts';
import { liveMemberNames } from '../../../cluster/view.ts';
import type { EngineContext } from '../../../engine/context.ts';
import { loadHistory } from '../../../engine/operations/log.ts';
import { isInMaintenance } from '../../../engine/operations/maintenance.ts';
import { type AppOperation, runOperation } from '../../../engine/operations/operation.ts';
import { assertMasterAlive } from '../../../engine/operations/placement.ts';
import { streamMessages } from '../../../engine/operations/progress.ts';
import { commonRequestFields } from '../../../engine/operations/request.ts';
import { surveyAdditionalNodes, surveyNode } from '../../../engine/operations/survey.ts';
import type { LifecycleInput } from '../../../engine/planner/lifecycle.ts';
import type { Progress } from '../../../generated/covey/v1/Progress.ts';
import type { StopRequest__Output as LifecycleRequest } from '../../../generated/covey/v1/StopRequest.ts';
import { asCoveyError, serviceNotFoundError } from '../../../lib/errors.ts';
import type { Problem } from '../../../lib/problem.ts';
import { warningProgress } from '../../../lib/warnings.ts';
import type { CallContext } from '../../../rpc/handler.ts';

type LifecycleKind = 'stop' | 'start' | 'restart';

/** A valid request to stop, start or restart services, with the app's state under its lock. */
export interface LockedLifecycle {
  operation: AppOperation;
  existing: ExistingRecord;
  /** The requested services, or all of the app's. */
  services: readonly string[];
  /** The requester, as in the history. */
  by: string;
  /**
   * Inspects the app's nodes for a plan.
   * Errors: `refused` if the master is down or, except for a stop, if a secret is not set.
   */
  survey(): Promise<Omit<LifecycleInput, 'services'>>;
  /** Finishes the operation without a plan, because the app is in the requested state. */
  finishUnchanged(reason: Problem): void;
}

/** Validates the request, locks the app and runs `body`, unless the request ID has succeeded before. */
export function runLifecycleOperation(
  deps: EngineContext,
  { kind, request, call }: { kind: LifecycleKind; request: LifecycleRequest; call: CallContext },
  body: (locked: LockedLifecycle) => Promise<void>,
): AsyncGenerator<Progress> {
  return streamMessages(async (emit) => {
    const baseRequest = commonRequestFields(call, request, emit);
    const records = await loadRecords(deps.kv, call.signal);
    const found = findApp(records, request.app);
    // This is repeated under the lock. A request that fails here leaves no history.
    requestedServices(found, request.services);
    await runOperation(deps, { ...baseRequest, app: found.name, kind }, async (operation) => {
      const existing = findApp(await loadRecords(deps.kv, operation.signal), found.name);
      const finish = () => operation.repeated(existing.record.deploy_id ?? '', existing.index);
      if (!operation.dryRun && (await hasSucceeded(deps, operation, kind))) return finish();
      await body({
        operation,
        existing,
        services: requestedServices(existing, request.services),
        by: baseRequest.by,
        survey: () => surveyApp(deps, operation, existing, kind),
        finishUnchanged: (reason) => {
          emit(warningProgress(existing.name, reason));
          finish();
        },
      });
    });
  });
}

/** @throws CoveyError `not-found` if the app does not have one of the services */
function requestedServices({ name, record }: ExistingRecord, requested: readonly string[]): string[] {
  const all = Object.keys(record.ct);
  const unknown = requested.find((service) => !all.includes(service));
  if (unknown === undefined) return requested.length === 0 ? all : [...new Set(requested)];
  throw serviceNotFoundError(name, JSON.stringify(unknown), all.toSorted());
}

async function hasSucceeded(
  { kv, logger }: EngineContext,
  { app, requestId, signal }: AppOperation,
  kind: LifecycleKind,
): Promise<boolean> {
  try {
    const history = (await loadHistory(kv, app, signal)) ?? [];
    return history.some(
      ({ id, operation, outcome }) => id === requestId && operation === kind && outcome === 'done',
    );
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    if (code !== 'invalid') throw thrown;
    // The operation starts a new history, so an unreadable one must not block it.
    logger.warn({ app }, `Cannot check whether the request is a repeated one: ${message}`);
    return false;
  }
}

async function surveyApp(
  deps: EngineContext,
  operation: AppOperation,
  existing: ExistingRecord,
  kind: LifecycleKind,
): Promise<Omit<LifecycleInput, 'services'>> {
  const { name, record } = existing;
  const live = liveMemberNames(await deps.members());
  assertMasterAlive(existing, live);
  const host = kind === 'stop' ? undefined : secretNeedsOf(record);
  const survey = await surveyNode(record.master, { operation, name, volumes: record.volumes, host });
  const query = { operation, name, old: record, record, volumes: [], live, host };
  return {
    coordinator: deps.node,
    root: deps.deployRoot,
    project: projectOf(name),
    existing,
    survey,
    live,
    additionalSurveys: await surveyAdditionalNodes(query),
    inMaintenance: await isInMaintenance(deps.kv, name, operation.signal),
  };
}

/** Every start provides all secrets of the release, whichever services use them. */
function secretNeedsOf({ secrets }: AppRecord): HostNeeds | undefined {
  if (!secrets?.length) return undefined;
  const external = secrets.map(({ name, services }) => ({ kind: 'secret' as const, name, services }));
  return { ports: [], networks: [], external };
}

/** Returns the start of a sentence: "shop is" for all services, or "Service web of shop is". */
export function servicesAreText({ name, record }: ExistingRecord, services: readonly string[]): string {
  if (Object.keys(record.ct).every((service) => services.includes(service))) return `${name} is`;
  const list = services.join(', ');
  return services.length === 1 ? `Service ${list} of ${name} is` : `Services ${list} of ${name} are`;
}
