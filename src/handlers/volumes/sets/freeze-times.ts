import { Histogram, type Registry } from 'prom-client';
import { type AppFinding, type Check, combineAppFindings, errorFinding } from '../../../lib/check.ts';
import { formatDuration, MINUTE_MS } from '../../../lib/durations.ts';

/** A usual freeze takes less than 100 ms. */
const LONG_FREEZE_MS = 1_000;

/** Two long freezes among the last four are reported, so that a single one does not make status flap. */
const REPORTED = { long: 2, amongLast: 4 };

/** An app that no longer writes is not frozen again, so no short freeze would end its problem. */
const REPORTED_FOR_MS = 15 * MINUTE_MS;

const HINT =
  'Reduce the load on the disk of the volume store, or move the app to another node. A longer replication interval makes freezes less frequent.';

/** How long the apps of this master stand still for their snapshot sets. */
export interface FreezeTimes {
  record(app: string, frozenMs: number): void;
  /** Reports the apps with repeated long freezes, and forgets those that have left this node. */
  check: Check;
}

export function createFreezeTimes(registry: Registry, runsHere: (app: string) => boolean): FreezeTimes {
  const histogram = new Histogram({
    name: 'covey_freeze_duration_seconds',
    help: "How long the app's containers were frozen for a snapshot set on this node.",
    labelNames: ['app'],
    buckets: [0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    registers: [registry],
  });
  const recent = new Map<string, { frozenMs: number; at: number }[]>();

  function findingsOf(app: string): AppFinding[] {
    const long = (recent.get(app) ?? []).filter(({ frozenMs }) => frozenMs > LONG_FREEZE_MS);
    const isCurrent = long.some(({ at }) => performance.now() - at < REPORTED_FOR_MS);
    if (long.length < REPORTED.long || !isCurrent) return [];
    const longest = formatDuration(Math.max(...long.map(({ frozenMs }) => frozenMs)));
    const found = `${app} is repeatedly frozen for up to ${longest} while its volumes are snapshotted, and its requests wait meanwhile`;
    return [{ ...errorFinding(found, HINT), app, reason: 'freeze-long' }];
  }

  return {
    record(app, frozenMs) {
      histogram.observe({ app }, frozenMs / 1_000);
      const all = [...(recent.get(app) ?? []), { frozenMs, at: performance.now() }];
      recent.set(app, all.slice(-REPORTED.amongLast));
    },
    check: {
      name: 'freezes',
      hint: HINT,
      run: async () => {
        for (const app of [...recent.keys()].filter((each) => !runsHere(each))) {
          recent.delete(app);
          histogram.remove({ app });
        }
        return combineAppFindings([...recent.keys()].flatMap(findingsOf), 'no long freezes');
      },
    },
  };
}
