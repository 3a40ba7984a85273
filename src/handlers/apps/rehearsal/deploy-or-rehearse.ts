import type { AppRecord } from '../../../app/record.ts';
import { findApp, loadRecords } from '../../../cluster/records.ts';
import { type AppOperation, runOperation } from '../../../engine/operations/operation.ts';
import type { EmitProgress } from '../../../engine/operations/progress.ts';
import { protectPreviews } from '../../routes/index.ts';
import { deployRelease } from '../deploy/deploy-release.ts';
import type { DeployDeps, RequestedRelease } from '../deploy/stages.ts';
import { rehearseRelease } from './rehearse.ts';
import { withRehearsedRelease } from './rehearsed-release.ts';

/** Runs a request of `Deploy` or `Up`: rehearses its release, deploys it, or deploys a rehearsed one. */
export async function deployOrRehearse(deps: DeployDeps, release: RequestedRelease): Promise<void> {
  const { request, rehearsal, isFinished } = release;
  if (rehearsal) return await rehearseRelease(deps, { ...release, rehearsal });
  let previous: AppRecord | undefined;
  let changesRules = false;
  const emit: EmitProgress = (progress) => {
    changesRules ||= progress.plan?.changes?.some(({ key }) => key === 'protect') ?? false;
    request.emit(progress);
  };
  await runOperation(deps, { ...request, emit }, async (operation: AppOperation) => {
    if (await isFinished?.(operation)) return;
    const resolveSpec = withRehearsedRelease(deps.kv, release, request, (state) => {
      previous = state.existing?.record;
      return release.resolveSpec(state, operation);
    });
    await deployRelease(deps, operation, resolveSpec);
  });
  if (!previous || !changesRules || request.dryRun) return;
  const { record: original } = findApp(await loadRecords(deps.kv, request.signal), request.app);
  await protectPreviews(deps, request, { previous, original });
}
