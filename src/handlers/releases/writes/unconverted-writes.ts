import { deployDirectory, type NamedRecord } from '../../../app/record.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { writesIntoRelease } from '../../../cluster/release-writes.ts';
import { findReleaseWrites } from '../../../docker/release-writes.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import type { Fact } from '../../../observed/facts.ts';

/** Returns the files that unconverted apps have written into their releases. A failover would lose them. */
export async function listUnconvertedWrites(
  { deployRoot, logger }: Pick<ClusterContext, 'deployRoot' | 'logger'>,
  apps: readonly NamedRecord[],
  signal: AbortSignal,
): Promise<Map<string, Fact<'writes'>>> {
  const facts = new Map<string, Fact<'writes'>>();
  for (const { name: app, record } of apps.filter(({ record }) => writesIntoRelease(record))) {
    const paths = await findReleaseWrites(deployDirectory(deployRoot, app, record), [], signal).catch(
      (thrown) => {
        signal.throwIfAborted();
        logger.warn({ app }, `Cannot check the release directory: ${asCoveyError(thrown).message}`);
        // It is unknown what a failover would lose.
        return ['.'];
      },
    );
    if (paths?.length) facts.set(app, { app, deployId: record.deploy_id ?? '', paths, replaced: [] });
  }
  return facts;
}
