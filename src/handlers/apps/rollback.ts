import { receivingVolumesOf, restorableVolumesOf } from '../../app/former-volumes.ts';
import { projectOf } from '../../app/identity.ts';
import { type PastRelease, releaseImageIds } from '../../app/releases.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import { loadReleases } from '../../cluster/releases.ts';
import { type MasterPlanInput, operateOnMaster } from '../../engine/operations/on-master.ts';
import { runOperation } from '../../engine/operations/operation.ts';
import { assertMasterAlive } from '../../engine/operations/placement.ts';
import { streamMessages } from '../../engine/operations/progress.ts';
import { commonRequestFields } from '../../engine/operations/request.ts';
import type { Plan } from '../../engine/plan.ts';
import { planRestore } from '../../engine/planner/restore.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import type { RollbackRequest__Output } from '../../generated/covey/v1/RollbackRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { StreamHandler } from '../../rpc/handler.ts';
import { skipCommit } from '../follow/index.ts';
import { findRollbackTarget, locateReleaseSnapshots, releaseSnapshotChoices } from '../releases/index.ts';
import { assertVolumesNotShared } from '../volumes/index.ts';
import { rollbackSettings } from './deploy/adoption.ts';
import { deployRelease } from './deploy/deploy-release.ts';
import type { DeployDeps, LockedAppState, ReleaseSpec } from './deploy/stages.ts';

/** Handles `Rollback`, which returns an app to the code, the data or both of an earlier release. */
export function rollbackHandler(deps: DeployDeps): StreamHandler<RollbackRequest__Output, Progress> {
  return (request, call) => {
    const { app, codeOnly, dataOnly, wait, planOnly } = request;
    if (codeOnly && dataOnly)
      throw new CoveyError('invalid', '`--code-only` and `--data-only` cannot be used together.', {
        hint: 'Use one of them, or omit both to roll back the code and the data.',
      });
    if (dataOnly) {
      const baseRequest = { app, kind: 'rollback', wait, planOnly } as const;
      return operateOnMaster(deps, baseRequest, call, (input) => planDataRollback(deps, request, input));
    }
    return streamMessages(async (emit) => {
      const { name } = findApp(await loadRecords(deps.kv, call.signal), app);
      const baseRequest = commonRequestFields(call, request, emit);
      await runOperation(deps, { ...baseRequest, app: name, kind: 'rollback' }, (operation) =>
        deployRelease(deps, operation, async (state) => {
          const { signal, dryRun } = operation;
          const spec = await resolveRollbackSpec(deps, request, { ...state, app: name, signal });
          const { commit } = findApp(state.records, name).record;
          if (!dryRun && commit !== undefined && commit !== spec.commit)
            await skipCommit(deps.kv, name, commit, signal);
          return spec;
        }),
      );
    });
  };
}

/**
 * Returns the spec that deploys an earlier release on the app's current nodes, with its images and
 * data.
 */
async function resolveRollbackSpec(
  deps: DeployDeps,
  request: RollbackRequest__Output,
  { app, records, live, signal }: LockedAppState & { app: string; signal: AbortSignal },
): Promise<ReleaseSpec> {
  const existing = findApp(records, app);
  assertMasterAlive(existing, live);
  const { repo_url: repoUrl, branch, master, slave } = existing.record;
  const releases = await loadReleases(deps.kv, app, signal);
  const target = findRollbackTarget(existing, releases, request);
  const { settings, volumes } = rollbackSettings(existing.record, target, releases);
  const chosen = request.codeOnly ? [] : releaseSnapshotChoices(target, volumes);
  const choices = await locateReleaseSnapshots(deps, existing, { target, choices: chosen }, signal);
  return {
    identity: { name: app, project: projectOf(app), repoUrl, branch },
    commit: target.record.commit ?? '',
    master,
    slave: slave ?? '',
    target,
    settings,
    images: releaseImageIds(target.images).length === 0 ? null : target.images,
    data: request.codeOnly ? { from: 'volumes' } : { from: 'snapshots', choices },
    update: false,
  };
}

/**
 * Plans a rollback of the data only, which restores the snapshots that were retained with the
 * release.
 */
async function planDataRollback(
  deps: DeployDeps,
  request: RollbackRequest__Output,
  input: MasterPlanInput,
): Promise<Plan> {
  const { existing, signal } = input;
  const { name } = existing;
  const target: PastRelease = findRollbackTarget(
    existing,
    await loadReleases(deps.kv, name, signal),
    request,
  );
  const choices = releaseSnapshotChoices(target, restorableVolumesOf(existing));
  if (choices.length === 0) {
    const message = `Release ${target.record.deploy_id} has no snapshot of any current volume of ${name}.`;
    const hint = `Run \`covey snapshot list ${name}\` to list all snapshots, and \`covey snapshot restore ${name} --snapshot NAME\` to restore one.`;
    throw new CoveyError('refused', message, { hint });
  }
  const replaced = choices.map(({ volume }) => volume);
  assertVolumesNotShared(existing, receivingVolumesOf(existing, replaced), input.records);
  const located = await locateReleaseSnapshots(deps, existing, { target, choices }, signal);
  return planRestore({ ...input, choices: located, now: Date.now() }, target.record);
}
