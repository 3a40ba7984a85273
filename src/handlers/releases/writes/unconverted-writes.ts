import { deployDirectory, type NamedRecord } from '../../../app/record.ts';
import { writesIntoRelease } from '../../../cluster/release-writes.ts';
import { findReleaseWrites } from '../../../docker/release-writes.ts';
import type { Fact } from '../../../observed/facts.ts';

/** Returns the files that unconverted apps have written into their releases. A failover would lose them. */
export async function listUnconvertedWrites(
  deployRoot: string,
  apps: readonly NamedRecord[],
  signal: AbortSignal,
): Promise<Map<string, Fact<'writes'>>> {
  const facts = new Map<string, Fact<'writes'>>();
  for (const { name: app, record } of apps.filter(({ record }) => writesIntoRelease(record))) {
    const paths = await findReleaseWrites(deployDirectory(deployRoot, app, record), [], signal);
    if (paths?.length) facts.set(app, { app, deployId: record.deploy_id ?? '', paths, replaced: [] });
  }
  return facts;
}
