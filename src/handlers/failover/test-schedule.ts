import type { NamedRecord } from '../../app/record.ts';
import { isAppStopped } from '../../app/stopped.ts';
import { createAppFilter } from '../../cluster/app-queries.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import { formatDuration, HOUR_MS, MINUTE_MS } from '../../lib/durations.ts';
import type { Problem } from '../../lib/problem.ts';
import { createCopyScheduler } from '../containers/index.ts';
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
  const jobOf = createCopyScheduler({
    run: deps.test,
    retry: RETRY_MS,
    delayAfterFailureMs: DELAY_AFTER_FAILURE_MS,
    retriesErrors: true,
  });
  const ownApps = createAppFilter(({ record }) => record.master === deps.node && record.slave);
  return {
    name: 'failover test',
    hasOwnProblem: true,
    failure: 'The scheduled failover test failed',
    concurrency: 1,
    jobs: (view) =>
      ownApps(view).flatMap((existing) => {
        const { name: app, record } = existing;
        const { schedule, last } = failoverTestOf(deps.states(), existing);
        if (!schedule || !isDueOnSchedule(existing)) return [];
        const times = { every: schedule.every, lastAt: last?.when ?? 0, hasFailed: Boolean(last?.error) };
        return jobOf(app, `${app}@${record.created_at ?? 0}`, times);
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
