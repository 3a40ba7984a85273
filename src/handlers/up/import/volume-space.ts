import type { Tenant } from '../../../access/people.ts';
import { formatSize } from '../../../lib/bytes.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { diskUsageOf } from '../../tenants/index.ts';

export const storeFullError = (volume: string): CoveyError =>
  new CoveyError('refused', `Cannot copy the data into volume ${volume}: the volume store is full.`, {
    hint: 'Free up space in the volume store or enlarge it, and run the command again to resume. See docs/guides/disk-space.md.',
  });

/**
 * @param directories the tenant's volumes on this node
 * @throws CoveyError `refused` if they exceed the tenant's disk quota
 */
export async function assertWithinDiskQuota(
  { name, limits }: Tenant,
  directories: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  if (limits.disk === undefined) return;
  const used = await diskUsageOf(directories, signal);
  if (used <= limits.disk) return;
  const usage = `the volumes of ${name} use ${formatSize(used)} of ${formatSize(limits.disk)} on this node`;
  throw new CoveyError('refused', `The imported data exceeds the disk quota: ${usage}.`, {
    hint: `An admin can raise the quota with \`covey user set ${name} --disk SIZE\`. Then run the command again to resume.`,
  });
}
