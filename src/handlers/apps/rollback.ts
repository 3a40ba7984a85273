import { projectOf } from '../../app/identity.ts';
import { idsOf, type PastRelease } from '../../app/releases.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import { loadReleases } from '../../cluster/releases.ts';
import { operate } from '../../engine/operations/operation.ts';
import { streamed } from '../../engine/operations/progress.ts';
import { askedBy } from '../../engine/operations/request.ts';
import type { Plan } from '../../engine/plan.ts';
import { planRestore } from '../../engine/planner/restore.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import type { RollbackRequest__Output } from '../../generated/covey/v1/RollbackRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { StreamHandler } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';
import { assertHeld, choicesOf, findTarget, heldOf } from '../releases/releases.ts';
import { assertAlone } from '../volumes/own-volumes.ts';
import { deployRelease } from './deploy/deploy-release.ts';
import type { AppState, ReleaseSpec } from './deploy/stages.ts';
import { passOver } from './follow.ts';
import { type Found, onMaster } from './on-master.ts';
import { assertMasterAlive } from './targets.ts';

/** Handles `Rollback`, which returns an app to the code, the data or both of an earlier release. */
export function rollback(deps: Deps): StreamHandler<RollbackRequest__Output, Progress> {
  return (request, call) => {
    const { app, codeOnly, dataOnly, wait, planOnly } = request;
    if (codeOnly && dataOnly)
      throw new CoveyError('invalid', '`--code-only` and `--data-only` cannot be used together.', {
        hint: 'Use one of them, or omit both to roll back the code and the data.',
      });
    if (dataOnly) {
      const baseRequest = { app, kind: 'rollback', wait, planOnly } as const;
      return onMaster(deps, baseRequest, call, (input) => planDataRollback(deps, request, input));
    }
    return streamed(async (emit) => {
      const { name } = findApp(await loadRecords(deps.kv, call.signal), app);
      const baseRequest = askedBy(call, request, emit);
      await operate(deps, { ...baseRequest, app: name, kind: 'rollback' }, (operation) =>
        deployRelease(deps, operation, async (state) => {
          const { signal, dryRun } = operation;
          const spec = await resolveRollbackSpec(deps, request, { ...state, app: name, signal });
          const { commit } = findApp(state.records, name).record;
          if (!dryRun && commit !== undefined && commit !== spec.commit)
            await passOver(deps.kv, name, commit, signal);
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
  deps: Deps,
  request: RollbackRequest__Output,
  { app, records, live, signal }: AppState & { app: string; signal: AbortSignal },
): Promise<ReleaseSpec> {
  const existing = findApp(records, app);
  assertMasterAlive(existing, live);
  const { repo_url: repoUrl, branch, master, slave } = existing.record;
  const target = findTarget(existing, await loadReleases(deps.kv, app, signal), request);
  const held = await deps.peer(master).Snapshots(heldOf(app, [target]), { signal });
  const choices = request.codeOnly ? [] : choicesOf(target, target.record.volumes);
  await assertHeld(deps, { existing, target, choices, held, live, signal });
  return {
    identity: { name: app, project: projectOf(app), repoUrl, branch },
    commit: target.record.commit ?? '',
    master,
    slave: slave ?? '',
    target,
    images: idsOf(target.images).length === 0 ? null : target.images,
    data: request.codeOnly ? { from: 'volumes' } : { from: 'snapshots', choices },
    update: false,
  };
}

/**
 * Plans a rollback of the data only, which restores the snapshots that were retained with the
 * release.
 */
async function planDataRollback(deps: Deps, request: RollbackRequest__Output, input: Found): Promise<Plan> {
  const { existing, live, signal } = input;
  const { name, record } = existing;
  const target: PastRelease = findTarget(existing, await loadReleases(deps.kv, name, signal), request);
  const choices = choicesOf(target, record.volumes);
  if (choices.length === 0) {
    const message = `Release ${target.record.deploy_id} has no snapshot of any current volume of ${name}.`;
    const hint = `Run \`covey snapshots ${name}\` to list all snapshots, and \`covey restore\` to restore one.`;
    throw new CoveyError('refused', message, { hint });
  }
  const replaced = choices.map(({ volume }) => volume);
  assertAlone(existing, replaced, input.records);
  const held = await deps.peer(record.master).Snapshots(heldOf(name, [target]), { signal });
  await assertHeld(deps, { existing, target, choices, held, live, signal });
  const plan = planRestore({ ...input, choices, now: Date.now() });
  return {
    ...plan,
    operation: 'rollback',
    target: target.record.deploy_id ?? '',
    current: record.deploy_id ?? '',
  };
}
