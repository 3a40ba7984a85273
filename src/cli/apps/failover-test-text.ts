import type { FailoverTest__Output as FailoverTest } from '../../generated/covey/v1/FailoverTest.ts';
import { formatDuration, formatElapsed } from '../../lib/durations.ts';
import { formatTable, sanitizeLine } from '../output.ts';

const COMPARISON_TEXTS: Record<string, string> = {
  equal: 'the replica equals the master',
  damaged: 'damage found',
  repaired: 'damage found and repaired',
  skipped: 'not compared',
};

function resultText(test: FailoverTest, now: number): string {
  const { when, node, tookMs, found, error, comparison } = test;
  if (when === 0) return 'none yet';
  const occasion = `${formatDuration(Math.max(0, now - when))} ago on ${node}`;
  if (!error && (comparison === 'damaged' || comparison === 'repaired'))
    return sanitizeLine(`found damage ${occasion}${comparison === 'repaired' ? ', since repaired' : ''}`);
  return sanitizeLine(
    error ? `failed ${occasion}: ${error}` : `passed ${occasion}, up in ${formatElapsed(tookMs)}: ${found}`,
  );
}

const scheduleText = ({ everyMs }: FailoverTest): string =>
  everyMs > 0 ? `every ${formatDuration(everyMs)}` : 'off';

function comparisonLines({ comparison, comparisonDetail }: FailoverTest): string[] {
  const text = COMPARISON_TEXTS[comparison];
  return text ? [sanitizeLine(`comparison: ${text}: ${comparisonDetail}`)] : [];
}

/** Describes the last failover test of one app, and its schedule. */
export const failoverTestLines = (test: FailoverTest, now = Date.now()): string[] => [
  `last test: ${resultText(test, now)}`,
  ...comparisonLines(test),
  `scheduled tests: ${scheduleText(test)}`,
];

/** Returns the table of failover tests in `covey status`. */
export function failoverTestsText(tests: readonly FailoverTest[], now = Date.now()): string {
  const rows = tests.map((test) => [test.app, scheduleText(test), resultText(test, now)]);
  return formatTable(['APP', 'SCHEDULE', 'LAST FAILOVER TEST'], rows, '');
}
