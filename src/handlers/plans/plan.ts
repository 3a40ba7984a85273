import type { PlanReply } from '../../generated/covey/v1/PlanReply.ts';
import type { PlanRequest__Output } from '../../generated/covey/v1/PlanRequest.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { CallContext, RpcHandlers, UnaryHandler } from '../../rpc/handler.ts';

/** The operations that have a plan. */
type PlannableHandlers = Pick<
  RpcHandlers['Cluster'],
  'Deploy' | 'Destroy' | 'Snapshot' | 'Restore' | 'Clone' | 'Migrate' | 'Rollback' | 'Up'
> &
  Pick<RpcHandlers['Cluster'], 'Stop' | 'Start' | 'Restart'>;

/**
 * Handles `Plan`. It calls the operation's own handler with `planOnly`, so it rejects the same
 * requests as the operation.
 */
export function planHandler(operations: PlannableHandlers): UnaryHandler<PlanRequest__Output, PlanReply> {
  return async (request, call) => {
    const reply: PlanReply = { warnings: [], warningDetails: [] };
    for await (const progress of startDryRun(operations, request, call)) {
      if (progress.plan) reply.plan = progress.plan;
      if (progress.warning) reply.warnings?.push(progress.warning);
      if (progress.warningDetail) reply.warningDetails?.push(progress.warningDetail);
    }
    return reply;
  };
}

function startDryRun(
  operations: PlannableHandlers,
  request: PlanRequest__Output,
  call: CallContext,
): AsyncIterable<Progress> {
  const { deploy, destroy, snapshot, restore, clone, migrate, rollback, up } = request;
  const planOnly = true;
  if (deploy?.rehearsal || up?.rehearsal)
    throw new CoveyError('invalid', 'A rehearsal has no plan of its own.', {
      hint: 'Send it to Deploy or Up, or omit the field `rehearsal`.',
    });
  if (deploy) return operations.Deploy({ ...deploy, planOnly }, call);
  if (destroy) return operations.Destroy({ ...destroy, planOnly }, call);
  if (snapshot) return operations.Snapshot({ ...snapshot, planOnly }, call);
  if (restore) return operations.Restore({ ...restore, planOnly }, call);
  if (clone) return operations.Clone({ ...clone, planOnly }, call);
  if (migrate) return operations.Migrate({ ...migrate, planOnly }, call);
  if (rollback) return operations.Rollback({ ...rollback, planOnly }, call);
  if (up) return operations.Up({ ...up, planOnly }, call);
  const { stop, start, restart } = request;
  if (stop) return operations.Stop({ ...stop, planOnly }, call);
  if (start) return operations.Start({ ...start, planOnly }, call);
  if (restart) return operations.Restart({ ...restart, planOnly }, call);
  throw new CoveyError('invalid', 'The request does not specify an operation to plan.', {
    hint: 'Set one of the fields `deploy`, `destroy`, `snapshot`, `restore`, `clone`, `migrate`, `rollback`, `up`, `stop`, `start` or `restart`.',
  });
}
