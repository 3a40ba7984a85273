import { DAY_MS, HOUR_MS } from '../../../lib/durations.ts';

/** What an app's replication costs and achieves, since its master's peer started. */
export interface RoundStatistics {
  recordBytes(bytes: number): void;
  /** @param lagMs the time from a write until the slave had it */
  recordLag(lagMs: number): void;
  /** `lagMs` is the median of the recent writes, or 0 if there were none. */
  read(): { bytesPerDay: number; lagMs: number };
}

const LAG_SAMPLES = 15;

export function createRoundStatistics(now: () => number): RoundStatistics {
  const startedAt = now();
  const bytesByHour = new Map<number, number>();
  const currentHour = () => Math.floor((now() - startedAt) / HOUR_MS);
  let lags: number[] = [];
  return {
    recordBytes(bytes) {
      bytesByHour.set(currentHour(), (bytesByHour.get(currentHour()) ?? 0) + bytes);
    },
    recordLag(lagMs) {
      lags = [...lags, lagMs].slice(-LAG_SAMPLES);
    },
    read() {
      const firstHour = Math.max(0, currentHour() - DAY_MS / HOUR_MS);
      for (const hour of bytesByHour.keys()) if (hour < firstHour) bytesByHour.delete(hour);
      const bytes = [...bytesByHour.values()].reduce((sum, each) => sum + each, 0);
      // The first minutes say little about a day.
      const observedMs = Math.max(HOUR_MS, now() - startedAt - firstHour * HOUR_MS);
      return {
        bytesPerDay: Math.round((bytes * DAY_MS) / observedMs),
        lagMs: Math.ceil(lags.toSorted((a, b) => a - b)[Math.floor(lags.length / 2)] ?? 0),
      };
    },
  };
}
