import { type AppOperation, runOperation } from '../../../engine/operations/operation.ts';
import { deployRelease } from '../deploy/deploy-release.ts';
import type { DeployDeps, RequestedRelease } from '../deploy/stages.ts';
import { rehearseRelease } from './rehearse.ts';
import { withRehearsedRelease } from './rehearsed-release.ts';

/** Runs a request of `Deploy` or `Up`: rehearses its release, deploys it, or deploys a rehearsed one. */
export async function deployOrRehearse(deps: DeployDeps, release: RequestedRelease): Promise<void> {
  const { request, rehearsal, isFinished } = release;
  if (rehearsal) return await rehearseRelease(deps, { ...release, rehearsal });
  await runOperation(deps, request, async (operation: AppOperation) => {
    if (await isFinished?.(operation)) return;
    const resolveSpec = withRehearsedRelease(deps.kv, release, request, (state) =>
      release.resolveSpec(state, operation),
    );
    await deployRelease(deps, operation, resolveSpec);
  });
}
