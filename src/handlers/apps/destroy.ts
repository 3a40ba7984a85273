import { protectedVolumes, withoutOthersVolumes } from '../../app/claims.ts';
import { projectOf } from '../../app/identity.ts';
import { findAppByRepo, loadRecords } from '../../cluster/records.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import { runOperation } from '../../engine/operations/operation.ts';
import { assertMasterAlive, assertMasterLost } from '../../engine/operations/placement.ts';
import { streamMessages } from '../../engine/operations/progress.ts';
import { commonRequestFields } from '../../engine/operations/request.ts';
import { surveyNode } from '../../engine/operations/survey.ts';
import { planDestroy } from '../../engine/planner/destroy.ts';
import type { DestroyRequest__Output } from '../../generated/covey/v1/DestroyRequest.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import type { StreamHandler } from '../../rpc/handler.ts';
import type { DeployDeps } from './deploy/stages.ts';
import { createLostMasterCheck } from './lost-master.ts';
import { removeSecretsOf } from './rehearsal/kept-rehearsal.ts';

/**
 * Handles `Destroy`, which removes an app from the cluster. Snapshots of its volumes are retained.
 */
export function destroyHandler(deps: DeployDeps): StreamHandler<DestroyRequest__Output, Progress> {
  return (request, call) =>
    streamMessages(async (emit) => {
      const baseRequest = commonRequestFields(call, request, emit);
      const found = findAppByRepo(await loadRecords(deps.kv, call.signal), request);
      const { name } = found;
      const isMasterLost = request.lost;
      const assertNotRunning = createLostMasterCheck(deps, call.signal);
      if (isMasterLost) await assertNotRunning(found, liveMemberNames(await deps.members()));
      await runOperation(
        deps,
        { ...baseRequest, app: name, kind: 'destroy', isMasterLost },
        async (operation) => {
          const records = await loadRecords(deps.kv, operation.signal);
          const existing = findAppByRepo(records, request);
          const others = records.readable.filter((each) => each.name !== name);
          const live = liveMemberNames(await deps.members());
          const { record } = existing;
          if (request.lost) assertMasterLost(existing, live);
          else assertMasterAlive(existing, live);
          if (isMasterLost) await assertNotRunning(existing, live);
          const project = projectOf(name);
          const { volumes } = record;
          const survey = request.lost ? null : await surveyNode(record.master, { operation, name, volumes });
          const plan = planDestroy({
            coordinator: deps.node,
            root: deps.deployRoot,
            project,
            existing: withoutOthersVolumes(existing, others),
            protectedVolumes: protectedVolumes([record], others),
            live,
            survey,
          });
          await operation.execute(plan, existing, null, record.deploy_id ?? '');
          // Other apps keep their secrets for a restore, but these are copies of the original's.
          if (record.trial?.rehearsal && !operation.dryRun)
            await removeSecretsOf(deps.vault, { app: name, owner: record.owner, signal: operation.signal });
        },
      );
    });
}
