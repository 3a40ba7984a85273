import { median } from '../statistics.ts';
import { MIB } from './data.ts';
import type { Sample, TransferMethod } from './methods.ts';

/**
 * The samples of each method on one medium (disk, tmpfs or images), in the order of measurement.
 */
export interface MediumResult {
  name: string;
  /** The size of the full copy, in MiB. */
  size: number;
  samples: Partial<Record<TransferMethod['name'], Sample[]>>;
}

const HEAD =
  'stores on | way | full copy | MiB/s | to pipe | to ssh | CPU | increment | to ssh | sent | memory';
const ALIGN = '--- | --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---:';

/**
 * Returns the results as a Markdown table. Times are medians. A ratio is the median of the ratios
 * within each round, because other load on the machine slows all methods of a round equally.
 */
export function table(results: readonly MediumResult[]): string {
  const rows = results.flatMap(({ name: medium, size, samples }) =>
    Object.entries(samples).map(([method, rounds]) => {
      const full = median(rounds.map((round) => round.full));
      const ratio = (to: TransferMethod['name'], field: 'full' | 'increment' = 'full') => {
        const other = samples[to];
        if (!other) return '-';
        return median(rounds.map((round, index) => (other[index]?.[field] ?? 0) / round[field])).toFixed(2);
      };
      const cpu = rounds.flatMap((round) => round.cpu ?? []);
      const { details } = rounds[0] ?? {};
      const memory = (side: 'sending' | 'receiving') =>
        Math.max(...rounds.map((round) => round.details?.[side] ?? 0));
      return [
        medium,
        method,
        `${full.toFixed(2)} s`,
        (size / full).toFixed(0),
        ratio('pipe'),
        ratio('ssh'),
        cpu.length === 0 ? '' : `${median(cpu).toFixed(2)} s`,
        `${median(rounds.map((round) => round.increment)).toFixed(2)} s`,
        ratio('ssh', 'increment'),
        details
          ? details.bytes
              .map((bytes) => `${(bytes / MIB).toFixed(1)}`)
              .join(' + ')
              .concat(' MiB')
          : '',
        details
          ? `${details.sending === undefined ? '' : `${memory('sending')} and `}${memory('receiving')} MiB`
          : '',
      ].join(' | ');
    }),
  );
  return [HEAD, ALIGN, ...rows].map((row) => `| ${row} |`).join('\n');
}
