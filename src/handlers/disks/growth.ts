import { join } from 'node:path';
import { z } from 'zod';
import { formatSize } from '../../lib/bytes.ts';
import { type Finding, okFinding, warningFinding } from '../../lib/check.ts';
import { DAY_MS, HOUR_MS } from '../../lib/durations.ts';
import type { Logger } from '../../lib/logger.ts';
import { logStateLoss, openStateFile } from '../../lib/state-file.ts';
import { DISK_HISTORY_DAYS, type DiskForecast, type DiskSample, forecastDisk } from './forecast.ts';

/** A disk, identified by a directory on it. Sizes are in bytes. */
interface MeasuredDisk {
  directory: string;
  size: number;
  free: number;
}

export interface DiskGrowth {
  /** Updates the forecasts, and stores one sample of each disk per hour. */
  record(disks: readonly MeasuredDisk[], now: number): Promise<void>;
  /** Returns the forecasts of the growing disks, by directory. */
  forecasts(): [directory: string, forecast: DiskForecast][];
  check(): Finding;
}

const WARNING_MS = 7 * DAY_MS;

export async function openDiskGrowth(
  stateDirectory: string,
  logger: Pick<Logger, 'error'>,
): Promise<DiskGrowth> {
  const file = await openStateFile<Record<string, DiskSample[]>>(join(stateDirectory, 'disk-usage.json'), {
    schema: z.record(z.string(), z.array(z.tuple([z.number(), z.number()]))),
    empty: {},
    loss: logStateLoss(logger, 'there is no forecast of disk usage for up to three days.'),
  });
  const forecasts = new Map<string, DiskForecast>();
  const hourOf = (at: number): number => Math.floor(at / HOUR_MS);
  return {
    async record(disks, now) {
      const extended: Record<string, DiskSample[]> = {};
      forecasts.clear();
      for (const { directory, size, free } of disks) {
        const used = size - free;
        const history = (file.value()[directory] ?? []).filter(
          ([at]) => at <= now && now - at < DISK_HISTORY_DAYS * DAY_MS,
        );
        const forecast = forecastDisk(history, { size, used, now });
        if (forecast) forecasts.set(directory, forecast);
        if (!history.some(([at]) => hourOf(at) === hourOf(now)))
          extended[directory] = [...history, [now, used]];
      }
      if (Object.keys(extended).length > 0) await file.set({ ...file.value(), ...extended });
    },
    forecasts: () => [...forecasts],
    check() {
      const found = [...forecasts]
        .filter(([, { fullInMs }]) => fullInMs <= WARNING_MS)
        .map(([directory, { fullInMs, bytesPerDay }]) => {
          const time = fullInMs <= DAY_MS ? 'a day' : `${Math.ceil(fullInMs / DAY_MS)} days`;
          return `the disk of ${directory} will be full within ${time} at its current rate of ${formatSize(bytesPerDay)} per day`;
        });
      if (found.length === 0) return okFinding('no disk is expected to be full within a week');
      return warningFinding(
        found.join('; '),
        'Free up space, or enlarge the disk. For the volume store, use `covey cluster grow root@NODE --size SIZE`. See docs/guides/disk-space.md.',
      );
    },
  };
}
