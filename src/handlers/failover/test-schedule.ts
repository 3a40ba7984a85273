import type { NamedRecord } from '../../app/record.ts';
import { isAppStopped } from '../../app/stopped.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import { recordedAppsIn } from '../../cluster/view.ts';
import { formatDuration, HOUR_MS, MINUTE_MS } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import type { JobKind } from '../job.ts';
import { type FailoverTestStates, failoverTestOf } from './test-state.ts';

const RETRY_MS = { first: MINUTE_MS, longest: HOUR_MS };

/** A failed test is a problem until one passes, so it is repeated before the interval is over. */
const DELAY_AFTER_FAILURE_MS = HOUR_MS;

/** The time that a due test gets to wait for other copies and to run, before it is reported as late. */
const LATE_GRACE_MS = HOUR_MS;

/** A stopped app must not run unasked, even as a copy. */
const isDueOnSchedule = ({ record }: NamedRecord): boolean => !isAppStopped(record) && !record.importing;

/**
 * Tests the apps whose master is this node. No scheduled test therefore starts while the master is
 * lost and the slave is about to take over.
 */
export function failoverTestJobs(deps: {
  node: string;
  states: () => FailoverTestStates;
  test: (app: string, signal: AbortSignal) => Promise<void>;
}): JobKind {
  /** When the tests that were started here passed. This bridges the delay until Consul reports them. */
  const passedAt = new Map<string, number>();

  async function run(app: string, key: string, signal: AbortSignal): Promise<'done' | 'soon'> {
    try {
      await deps.test(app, signal);
    } catch (thrown) {
      if (asCoveyError(thrown).code === 'locked') return 'soon';
      throw thrown;
    }
    passedAt.set(key, Date.now());
    return 'done';
  }

  return {
    failure: 'The scheduled failover test failed',
    concurrency: 1,
    jobs: (view) =>
      recordedAppsIn(view).flatMap((existing) => {
        const { name: app, record } = existing;
        const { schedule, last } = failoverTestOf(deps.states(), existing);
        if (!schedule || record.master !== deps.node || !record.slave || !isDueOnSchedule(existing))
          return [];
        const key = `${app}@${record.created_at ?? 0}`;
        const at = Math.max(last?.when ?? 0, passedAt.get(key) ?? 0);
        const wait = last?.error ? Math.min(schedule.every, DELAY_AFTER_FAILURE_MS) : schedule.every;
        // A clock that was set back must not postpone the test.
        const due = at === 0 ? 0 : Math.min(at, Date.now()) + wait;
        return { key, subject: { app }, due, retry: RETRY_MS, run: (signal) => run(app, key, signal) };
      }),
  };
}

/** Returns a problem for each app whose last test failed, and a notice if scheduled tests do not run. */
export function failoverTestProblems(
  states: FailoverTestStates,
  apps: readonly NamedRecord[],
  now: number,
): Problem[] {
  return apps.flatMap((existing) => {
    const { name: app } = existing;
    const { schedule, last } = failoverTestOf(states, existing);
    if (last?.error)
      return statusProblem('failover-test-failed', {
        app,
        node: last.node,
        message: `The last failover test of ${app} failed on ${last.node}: ${last.error}`,
        fix: `Fix the cause and run \`covey failover test ${app}\`. If the app cannot start in isolation, run \`covey failover test ${app} --every off\`.`,
      });
    if (!schedule || !isDueOnSchedule(existing)) return [];
    const untestedMs = now - Math.max(schedule.since, last?.when ?? 0);
    if (untestedMs <= schedule.every + LATE_GRACE_MS) return [];
    return statusProblem('failover-test-late', {
      app,
      message: `No scheduled failover test of ${app} has run for ${formatDuration(untestedMs)}.`,
      fix: `Run \`covey failover test ${app}\` to see why.`,
    });
  });
}
