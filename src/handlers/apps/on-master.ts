import { snapshotted } from '../../app/definition/schedules.ts';
import { projectOf } from '../../app/identity.ts';
import type { Existing } from '../../cluster/records.ts';
import { findApp, loadRecords, type Records } from '../../cluster/records.ts';
import { liveNames } from '../../cluster/view.ts';
import { isMaintained } from '../../engine/operations/maintenance.ts';
import { type Operation, operate } from '../../engine/operations/operation.ts';
import { streamed } from '../../engine/operations/progress.ts';
import { askedBy } from '../../engine/operations/request.ts';
import type { OperationName, Plan } from '../../engine/plan.ts';
import type { OnMaster } from '../../engine/planner/snapshot.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import type { CallContext } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';
import { ifHeard } from '../status/happen.ts';
import { assertMasterSpared } from '../status/services.ts';
import { lookAt } from './look.ts';
import { assertMasterAlive } from './targets.ts';

/** The input for a plan on an app's master, all read under the app's lock. */
export interface Found extends OnMaster {
  records: Records;
  /** Names of the live members. */
  live: string[];
  signal: AbortSignal;
}

/**
 * Runs an operation on the data of an app's master, without changing the app's record.
 * @param request `alsoHeld` lists additional volumes to survey on the master
 * @param plan returns the plan, or throws a CoveyError if the request cannot be fulfilled
 */
export function onMaster(
  deps: Deps,
  request: { app: string; kind: OperationName; wait: boolean; planOnly: boolean; alsoHeld?: string[] },
  call: CallContext,
  plan: (input: Found) => Plan | Promise<Plan>,
): AsyncGenerator<Progress> {
  return streamed(async (emit) => {
    const { kind, alsoHeld } = request;
    const { name } = findApp(await loadRecords(deps.kv, call.signal), request.app);
    const baseRequest = askedBy(call, request, emit);
    await operate(deps, { ...baseRequest, app: name, kind }, (operation) =>
      planOnMaster(deps, operation, plan, alsoHeld),
    );
  });
}

/** Like `operateOnMaster`, within an operation that the caller has already started. */
export async function planOnMaster(
  deps: Deps,
  operation: Operation,
  plan: (input: Found) => Plan | Promise<Plan>,
  extraVolumes: readonly string[] = [],
): Promise<void> {
  const { app: name, signal } = operation;
  const records = await loadRecords(deps.kv, signal);
  const existing = findApp(records, name);
  const { record } = existing;
  const live = liveNames(await deps.members());
  assertMasterAlive(existing, live);
  const project = projectOf(name);
  const volumes = [...snapshotted(record), ...extraVolumes];
  const survey = await lookAt(record.master, { operation, name, volumes });
  const inMaintenance = await isMaintained(deps.kv, name, signal);
  const { node: coordinator, deployRoot: root } = deps;
  const base = { coordinator, root, project, existing, survey, inMaintenance };
  const planned = await plan({ ...base, records, live, signal });
  assertStoppable(deps, existing, planned);
  await operation.execute(planned, existing, 'unchanged', record.deploy_id ?? '');
}

/** @throws CoveyError `refused` if the plan stops a member on the master that the quorum needs */
export function assertStoppable(deps: Pick<Deps, 'memory'>, app: Existing, { steps }: Plan): void {
  if (!app.record.balanced?.quorum || !steps.some(({ action }) => action.kind === 'stop')) return;
  const nodes = ifHeard(() => deps.memory.nodes());
  assertMasterSpared(app, nodes);
}
