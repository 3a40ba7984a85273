// Runs the peer's background tasks by name, and reports those that keep failing.
import { AsyncLocalStorage } from 'node:async_hooks';
import { type Check, combineFindings, errorFinding, okFinding } from './check.ts';
import type { CoveyError } from './errors.ts';

/** A failure is reported once it has occurred this often, over at least this time. */
const LASTING = { count: 3, ms: 2 * 60_000 };

/** A restarted task has recovered once it has run for this long. */
const RECOVERY_MS = 60_000;

interface Failure {
  task: string;
  message: string;
  count: number;
  since: number;
  lastAt: number;
  /** Set if the failure counts as resolved after this time. */
  expiresAt?: number;
}

/** Receives the outcomes of one loop. */
export interface LoopHealth extends Disposable {
  failed(error: CoveyError): void;
  succeeded(): void;
}

export interface BackgroundTasks {
  /** Runs `work` as the named task. The loops that it starts report to this registry. */
  run<T>(name: string, work: () => Promise<T>): Promise<T>;
  /** Call if a task has thrown, and is restarted. */
  restarted(name: string, error: Error): void;
  check: Check;
}

const currentTask = new AsyncLocalStorage<(name?: string) => LoopHealth>();

/**
 * Returns undefined outside of a background task.
 * @param name replaces the name of the task in the status
 */
export const openLoopHealth = (name?: string): LoopHealth | undefined => currentTask.getStore()?.(name);

/** @param isClusterHealthy most tasks fail without Consul, which has its own problem in the status */
export function createBackgroundTasks(
  isClusterHealthy: () => boolean,
  now: () => number = () => performance.now(),
): BackgroundTasks {
  const failures = new Map<unknown, Failure>();
  const isResolved = ({ expiresAt = Number.POSITIVE_INFINITY }: Failure) => now() > expiresAt;

  function note(key: unknown, fields: Pick<Failure, 'task' | 'message' | 'expiresAt'>): void {
    const earlier = failures.get(key);
    const { count = 0, since = now() } = earlier && !isResolved(earlier) ? earlier : {};
    if (isClusterHealthy()) failures.set(key, { ...fields, count: count + 1, since, lastAt: now() });
  }

  function healthOf(task: string): LoopHealth {
    const key = Symbol(task);
    const succeeded = () => void failures.delete(key);
    return {
      succeeded,
      [Symbol.dispose]: succeeded,
      failed({ code, message }) {
        // These are faults of another node or service, which are reported as such.
        if (code === 'unavailable' || code === 'timeout') succeeded();
        else note(key, { task, message });
      },
    };
  }

  const hint = 'Run `docker logs covey-peer` to find the cause. The task is retried.';
  async function check() {
    const findings = [...failures.values()]
      .filter(
        (each) => !isResolved(each) && each.count >= LASTING.count && each.lastAt - each.since >= LASTING.ms,
      )
      .map(({ task, message }) => errorFinding(`the task "${task}" keeps failing: ${message}`, hint));
    return combineFindings([...findings, okFinding('no task keeps failing')]);
  }

  return {
    run: (name, work) => currentTask.run((own = name) => healthOf(own), work),
    restarted: (task, { message }) => note(task, { task, message, expiresAt: now() + RECOVERY_MS }),
    check: { name: 'background tasks', hint, run: check },
  };
}
