import { markdown } from '../markdown.ts';
import { median } from '../statistics.ts';
import type { Sample, TransferMethod } from './methods.ts';
import { MIB } from './options.ts';

/**
 * The samples of each method on one medium (disk, tmpfs or images), in the order of measurement.
 */
export interface MediumResult {
  name: string;
  /** A number is the rate of a shaped link, in Gbit/s. */
  link: 'loopback' | number;
  /** The size of the full copy, in MiB. */
  size: number;
  samples: Partial<Record<TransferMethod['name'], Sample[]>>;
}

type MethodName = TransferMethod['name'];

const labelOf = ({ name, link }: MediumResult) => (link === 'loopback' ? name : `${name}, ${link} Gbit/s`);
const format = (value: number, digits: number, unit = '') =>
  Number.isNaN(value) ? '' : `${value.toFixed(digits)}${unit}`;

/**
 * Returns how many times as fast `method` is as `other`, or NaN if either was not measured. It is
 * the median of the ratios within each round, because other load slows a round's methods equally.
 */
function speedRatio(
  { samples }: MediumResult,
  method: MethodName,
  other: MethodName,
  field: 'full' | 'increment' = 'full',
): number {
  const seconds = (name: MethodName, round: number) => samples[name]?.[round]?.[field] ?? Number.NaN;
  return median((samples[method] ?? []).map((_, round) => seconds(other, round) / seconds(method, round)));
}

const HEAD = 'Store,Method,Full copy,MiB/s,vs pipe or tcp,vs ssh,CPU,Increment,vs pipe,CPU,Sent,Memory';

/** Returns the medians of all methods as a Markdown table. */
export function resultTable(results: readonly MediumResult[]): string {
  const rows = results.flatMap((result) =>
    (Object.entries(result.samples) as [MethodName, Sample[]][]).map(([method, rounds]) => {
      const medianOf = (field: Exclude<keyof Sample, 'details'>) =>
        median(rounds.flatMap((round) => round[field] ?? []));
      const { details } = rounds[0] ?? {};
      const memory = (['sending', 'receiving'] as const)
        .map((side) => Math.max(...rounds.map((round) => round.details?.[side] ?? 0)))
        .filter((peak) => peak > 0);
      return [
        labelOf(result),
        method,
        format(medianOf('full'), 2, ' s'),
        format(result.size / medianOf('full'), 0),
        format(speedRatio(result, method, result.link === 'loopback' ? 'pipe' : 'tcp'), 2),
        format(speedRatio(result, method, 'ssh'), 2),
        format(medianOf('cpu'), 2, ' s'),
        format(1000 * medianOf('increment'), 0, ' ms'),
        format(speedRatio(result, method, 'pipe', 'increment'), 2),
        format(1000 * medianOf('incrementCpu'), 0, ' ms'),
        details ? `${details.bytes.map((bytes) => format(bytes / MIB, 1)).join(' + ')} MiB` : '',
        details ? `${memory.join(', ')} MiB` : '',
      ];
    }),
  );
  return markdown(HEAD.split(','), rows);
}

/** The minimum speed of a full copy with `handoff`, relative to another method. */
const TARGETS: { other: MethodName; minimum: number; appliesTo?: (result: MediumResult) => boolean }[] = [
  { other: 'pipe', minimum: 0.9 },
  { other: 'ssh', minimum: 1.2, appliesTo: ({ name }) => name !== 'disk' },
  { other: 'tcp', minimum: 0.9, appliesTo: ({ link }) => link === 1 },
];

/** Returns the targets that the results cover, and whether they are met, as a Markdown table. */
export function targetTable(results: readonly MediumResult[]): string {
  const rows = results.flatMap((result) =>
    TARGETS.filter(({ other, appliesTo }) => other in result.samples && (appliesTo?.(result) ?? true)).map(
      ({ other, minimum }) => {
        const ratio = speedRatio(result, 'handoff', other);
        return [
          labelOf(result),
          `${minimum} times the speed of ${other}`,
          format(ratio, 2),
          ratio >= minimum ? 'Met' : 'Missed',
        ];
      },
    ),
  );
  return markdown(['Store', 'Target', 'Measured', 'Result'], rows);
}
