import type { BtrfsAllocation, BtrfsErrorCounts } from '../../volumes/filesystem-health.ts';
import type { DiskForecast } from './forecast.ts';

/** The latest measurements of a node's disks, for metrics. A value is undefined until it is measured. */
export interface NodeDiskState {
  allocation: BtrfsAllocation | undefined;
  errors: BtrfsErrorCounts | undefined;
  /** The number of blocks that the last scrub could not repair. */
  damagedBlocks: number;
  forecasts: readonly [directory: string, forecast: DiskForecast][];
  /** The last successful run of each maintenance task, in Unix milliseconds. */
  successes: readonly [task: string, at: number][];
}
