import { formatSize, GIB } from '../../lib/bytes.ts';
import { errorFinding, type Finding, okFinding, warningFinding } from '../../lib/check.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import type { BtrfsAllocation, BtrfsErrorCounts } from '../../volumes/filesystem-health.ts';

/**
 * @param damagedBlocks the number of blocks that the last scrub could not repair. It is independent
 * of the counters, which an operator can reset, and which a scrub may not update on every kernel.
 */
export function checkStoreErrors(root: string, counts: BtrfsErrorCounts, damagedBlocks: number): Finding {
  const checksumErrors = counts.corruption + counts.generation;
  const found = Object.entries({
    'checksum errors': checksumErrors,
    'I/O errors': counts.read + counts.write + counts.flush,
    'damaged blocks in the last scrub': damagedBlocks,
  }).flatMap(([name, count]) => (count > 0 ? [`${name}: ${count}`] : []));
  if (found.length === 0) return okFinding('BTRFS has recorded no checksum or I/O errors');
  return (checksumErrors + damagedBlocks > 0 ? errorFinding : warningFinding)(
    `the volume store has errors (${found.join(', ')})`,
    'Run `dmesg | grep -i btrfs` to find the affected files, and check the disk. After the repair, ' +
      `run \`btrfs device stats --reset ${shellQuote(root)}\`. See docs/guides/disk-health.md.`,
  );
}

export function checkStoreMetadata({ size, metadataFree, unusedInDataChunks }: BtrfsAllocation): Finding {
  const found = `${formatSize(metadataFree)} is free for BTRFS metadata`;
  const warningBytes = Math.min(GIB / 2, size * 0.05);
  if (metadataFree >= warningBytes) return okFinding(found);
  return (metadataFree < warningBytes / 4 ? errorFinding : warningFinding)(
    `only ${found}; without it, writes fail although data chunks have ${formatSize(unusedInDataChunks)} free`,
    'Enlarge the volume store with `covey cluster grow root@NODE --size SIZE`. See docs/guides/disk-health.md.',
  );
}
