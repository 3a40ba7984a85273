// A conversion and the transfer of its result cannot be one atomic step. If the master is lost in between,
// the record names a release that cannot start on the slave's data. The same applies to its rollback.
import { conversionIdOf, findReleaseForReplicas } from '../../../app/databases/conversions.ts';
import type { ExistingRecord } from '../../../cluster/records.ts';
import { loadReleasesOrEmpty } from '../../../cluster/releases.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import { surveyNode } from '../../../engine/operations/survey.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import { rollbackSettings } from './adoption.ts';
import type { DeployDeps, ReleaseSpec } from './stages.ts';

/** Returns the spec of a failover with the release that can read the replicas. Other specs are unchanged. */
export async function withReleaseOfReplicas(
  { kv }: Pick<DeployDeps, 'kv'>,
  operation: AppOperation,
  spec: ReleaseSpec,
  existing: ExistingRecord | undefined,
): Promise<ReleaseSpec> {
  if (spec.data.from !== 'replicas' || !existing?.record.conversions) return spec;
  const { name, record } = existing;
  // `fetchRelease` reports an unreadable list.
  const releases = await loadReleasesOrEmpty(kv, name, { signal: operation.signal, warn: () => undefined });
  const volumes = record.volumes.filter((volume) =>
    releases.some((each) => conversionIdOf(each.record, volume) !== conversionIdOf(record, volume)),
  );
  if (volumes.length === 0) return spec;
  const title = 'compare the replicas with the last conversion';
  const { replicas } = await surveyNode(spec.master, { operation, name, volumes, title, replicas: true });
  const target = findReleaseForReplicas(record, releases, replicas);
  if (target === undefined) return spec;
  const warning = createWarning('release-rolled-back', {
    subject: target.record.deploy_id ?? '',
    message: `${spec.master} did not receive the databases of ${name} after their last conversion or its rollback, so the failover starts the release that can read its replicas.`,
    fix: 'Repeat the upgrade or the rollback.',
  });
  operation.emit(warningProgress(name, warning));
  return {
    ...spec,
    target,
    commit: target.record.commit ?? '',
    settings: rollbackSettings(record, target, releases).settings,
    images: { ...target.images, node: spec.master },
  };
}
