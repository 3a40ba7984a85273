import { snapshottedVolumes } from '../../app/definition/schedules.ts';
import { projectOf } from '../../app/identity.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { ifAvailable } from '../../cluster/memory.ts';
import { type AppRecords, type ExistingRecord, findApp, loadRecords } from '../../cluster/records.ts';
import { assertQuorumWithoutMaster } from '../../cluster/services.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import type { CallContext } from '../../rpc/handler.ts';
import type { EngineContext } from '../context.ts';
import type { OperationName, Plan } from '../plan.ts';
import type { VolumePlanInput } from '../planner/snapshot.ts';
import { isInMaintenance } from './maintenance.ts';
import { type AppOperation, runOperation } from './operation.ts';
import { assertMasterAlive } from './placement.ts';
import { streamMessages } from './progress.ts';
import { commonRequestFields } from './request.ts';
import { surveyNode } from './survey.ts';

/** The input for a plan on an app's master, all read under the app's lock. */
export interface MasterPlanInput extends VolumePlanInput {
  records: AppRecords;
  /** Names of the live members. */
  live: string[];
  signal: AbortSignal;
}

/**
 * Runs an operation on the data of an app's master, without changing the app's record.
 * @param request `alsoHeld` lists additional volumes to survey on the master
 * @param plan returns the plan, or throws a CoveyError if the request cannot be fulfilled
 */
export function operateOnMaster(
  deps: EngineContext,
  request: {
    app: string;
    kind: OperationName;
    action?: string;
    wait: boolean;
    planOnly: boolean;
    alsoHeld?: string[];
  },
  call: CallContext,
  plan: (input: MasterPlanInput) => Plan | Promise<Plan>,
): AsyncGenerator<Progress> {
  return streamMessages(async (emit) => {
    const { kind, action, alsoHeld } = request;
    const { name } = findApp(await loadRecords(deps.kv, call.signal), request.app);
    const baseRequest = commonRequestFields(call, request, emit);
    await runOperation(deps, { ...baseRequest, app: name, kind, action }, (operation) =>
      planOnMaster(deps, operation, plan, alsoHeld),
    );
  });
}

/** Like `operateOnMaster`, within an operation that the caller has already started. */
export async function planOnMaster(
  deps: EngineContext,
  operation: AppOperation,
  plan: (input: MasterPlanInput) => Plan | Promise<Plan>,
  extraVolumes: readonly string[] = [],
): Promise<void> {
  const { app: name, signal } = operation;
  const records = await loadRecords(deps.kv, signal);
  const existing = findApp(records, name);
  const { record } = existing;
  const live = liveMemberNames(await deps.members());
  assertMasterAlive(existing, live);
  const project = projectOf(name);
  const volumes = [...snapshottedVolumes(record), ...extraVolumes];
  const survey = await surveyNode(record.master, { operation, name, volumes });
  const inMaintenance = await isInMaintenance(deps.kv, name, signal);
  const { node: coordinator, deployRoot: root } = deps;
  const base = { coordinator, root, project, existing, survey, inMaintenance };
  const planned = await plan({ ...base, records, live, signal });
  assertStoppable(deps, existing, planned);
  await operation.execute(planned, existing, 'unchanged', record.deploy_id ?? '');
}

/** @throws CoveyError `refused` if the plan stops a member on the master that the quorum needs */
export function assertStoppable(
  deps: Pick<ClusterContext, 'memory'>,
  app: ExistingRecord,
  { steps }: Plan,
): void {
  if (!app.record.balanced?.quorum || !steps.some(({ action }) => action.kind === 'stop')) return;
  const nodes = ifAvailable(() => deps.memory.nodes());
  assertQuorumWithoutMaster(app, nodes);
}
