import { formatDuration } from './durations.ts';

/** Example: `at "30 3 * * 1" (Europe/Paris), after a rehearsal, with images at least 3 d old`. */
export function updateScheduleText(update: {
  schedule: string;
  timezone: string;
  minAgeMs: number;
  rehearses: boolean;
}): string {
  const { schedule, timezone, minAgeMs, rehearses } = update;
  const age = minAgeMs > 0 ? `, with images at least ${formatDuration(minAgeMs)} old` : '';
  return `at "${schedule}" (${timezone}), ${rehearses ? 'after' : 'without'} a rehearsal${age}`;
}
