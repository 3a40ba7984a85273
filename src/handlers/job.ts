import type { ClusterView } from '../cluster/view.ts';
import type { BackoffRange } from '../lib/retry.ts';

export interface ScheduledJob {
  /** Identifies the job within its kind. A job never runs twice at the same time. */
  key: string;
  /**
   * The job's log fields. If `app` is set, the job does not start while that app's lock is held or
   * Consul is unavailable.
   */
  subject: { app?: string; volume?: string; to?: string; master?: string };
  /** Set to false to run the job regardless of the app's lock. */
  waitsForLock?: boolean;
  /** Returns whether the job may start while Consul is unavailable. Default: if it ignores the lock. */
  needsNoConsul?: () => boolean;
  /**
   * Set to true to let a run finish even if the job is no longer listed. A job needs this if its
   * own work removes it from the list.
   */
  runsToCompletion?: boolean;
  /** Changes with the job's input. A new version resets the back-off. */
  version?: number;
  /** When the job should start, in Unix milliseconds. */
  due: number;
  /**
   * Runs the job once. It must advance `due` itself. After `later` or an error, the job is retried
   * with a delay that grows within `retry`. After `soon`, which reports a brief obstacle, it is
   * retried after `retry.first`.
   */
  run(signal: AbortSignal): Promise<'done' | 'soon' | 'later'>;
  retry: BackoffRange;
}

export interface JobKind {
  /** Names a job that keeps failing in the status. */
  name: string;
  /** True if the feature reports the failures of these jobs with a problem of its own. */
  hasOwnProblem?: boolean;
  /** The log message for a failed job. The cause is appended. */
  failure: string;
  concurrency: number;
  /** Lists all current jobs. Called after each change and whenever a job finishes. */
  jobs(view: ClusterView): Promise<readonly ScheduledJob[]> | readonly ScheduledJob[];
  /** Yields when another input of `jobs` changes, so that the jobs are listed again. */
  changes?: (signal: AbortSignal) => AsyncIterable<unknown>;
}
