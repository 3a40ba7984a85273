import { runCommand } from '../lib/command.ts';
import { CoveyError } from '../lib/errors.ts';
import { withOutput } from '../lib/output-block.ts';

/** How BTRFS has divided its devices into chunks for data and for metadata, in bytes. */
export interface BtrfsAllocation {
  size: number;
  /** The space that belongs to no chunk. Metadata can only grow into this space. */
  unallocated: number;
  /** The free space inside data chunks, which a balance can turn into unallocated space. */
  unusedInDataChunks: number;
  /** The amount of metadata that can still be written, without the kernel's reserve. */
  metadataFree: number;
}

/** The kernel's error counters by type, summed over all devices. They persist across mounts. */
export type BtrfsErrorCounts = Record<'read' | 'write' | 'flush' | 'corruption' | 'generation', number>;

export async function readBtrfsAllocation(root: string, signal: AbortSignal): Promise<BtrfsAllocation> {
  const { stdout } = await runCommand('btrfs', ['filesystem', 'usage', '--raw', root], { signal });
  const overall = (label: string): number => sumMatches(stdout, `^\\s+${label}:\\s+([\\d.]+)`);
  const unusedIn = (type: string): number =>
    sumMatches(stdout, `^\\S*${type}\\S*: Size:(\\d+)`) -
    sumMatches(stdout, `^\\S*${type}\\S*: .*Used:(\\d+)`);
  const unallocated = overall('Device unallocated');
  const growth = Math.floor(unallocated / overall('Metadata ratio'));
  return {
    size: overall('Device size'),
    unallocated,
    unusedInDataChunks: unusedIn('Data'),
    metadataFree: Math.max(0, unusedIn('Metadata') + growth - overall('Global reserve')),
  };
}

export async function readBtrfsErrorCounts(root: string, signal: AbortSignal): Promise<BtrfsErrorCounts> {
  const { stdout } = await runCommand('btrfs', ['device', 'stats', root], { signal });
  const count = (name: string): number => sumMatches(stdout, `\\]\\.${name}_errs\\s+(\\d+)`);
  return {
    read: count('read_io'),
    write: count('write_io'),
    flush: count('flush_io'),
    corruption: count('corruption'),
    generation: count('generation'),
  };
}

/** Adds up the numbers that a pattern captures. Errors: `internal` if there is no match. */
function sumMatches(output: string, pattern: string): number {
  const matches = [...output.matchAll(new RegExp(pattern, 'gm'))];
  if (matches.length > 0) return matches.reduce((sum, [, value]) => sum + Number(value), 0);
  throw new CoveyError('internal', withOutput('Cannot parse the output of `btrfs`.', output));
}
