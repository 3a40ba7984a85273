// A conversion and the transfer of its result cannot be one atomic step. If the master is lost in between,
// the record names a release that cannot start on the slave's data. The same applies to its rollback.
import { conversionIdOf } from '../../../app/databases/conversions.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { PastRelease } from '../../../app/releases.ts';
import type { ExistingRecord } from '../../../cluster/records.ts';
import { loadReleasesOrEmpty } from '../../../cluster/releases.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import { surveyNode } from '../../../engine/operations/survey.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import { parseSnapshotName } from '../../../volumes/snapshot-name.ts';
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
    message: `${spec.master} did not receive the databases of ${name} after their last conversion or its rollback, so the failover starts the release that can read its data.`,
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

/**
 * Returns the past release that wrote a replica which the current release cannot read, or undefined.
 * @param replicas volume -> the time of its replica in Unix milliseconds
 */
export function findReleaseForReplicas(
  current: Pick<AppRecord, 'conversions'>,
  releases: readonly PastRelease[],
  replicas: Readonly<Record<string, { at: number }>>,
): PastRelease | undefined {
  for (const [volume, replica] of Object.entries(replicas)) {
    // The dates of a release's last snapshot and of its replicas come from the same node's clock.
    const writer = releases.find(({ ended }) => {
      const endedAtUs = parseSnapshotName(ended?.snapshots[volume] ?? '')?.at ?? 0;
      return replica.at <= endedAtUs / 1000;
    });
    if (writer && conversionIdOf(writer.record, volume) !== conversionIdOf(current, volume)) return writer;
  }
  return undefined;
}
