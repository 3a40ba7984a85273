import type { ResticRepository } from './repository.ts';
import { resticFailureOf } from './restic-errors.ts';
import type { ResticProcess } from './restic-process.ts';

export interface ResticLockOptions {
  signal: AbortSignal;
  report?: (detail: string, percent?: number) => void;
  /** How long to wait for the lock of another process. */
  lockWaitMs?: number;
}

const UNLOCK_TIMEOUT_MS = 60_000;

/** `--retry-lock` never removes a stale lock, so the wait is split into rounds. */
const WAIT_ROUND_MS = 120_000;

/** A prune can invalidate a read twice: when it replaces the index, and when it deletes packs. */
const READ_ATTEMPTS = 3;

/**
 * Returns a function that runs a command which needs a lock. If the repository is locked, it
 * removes stale locks and calls `command` again, with the flags that make restic wait.
 */
export function createResticLockWaiter(restic: ResticProcess, isClockWrong: () => boolean) {
  return async function withLock<T>(
    repository: ResticRepository,
    { signal, report, lockWaitMs = 0 }: ResticLockOptions,
    command: (flags: readonly string[]) => Promise<T>,
  ): Promise<T> {
    const deadline = performance.now() + lockWaitMs;
    let flags: string[] = [];
    for (;;) {
      try {
        return await command(flags);
      } catch (thrown) {
        const leftMs = Math.max(0, deadline - performance.now());
        if (resticFailureOf(thrown)?.kind !== 'locked' || (flags.length > 0 && leftMs === 0)) throw thrown;
        if (leftMs > 0) report?.('waiting for the lock on the repository');
        // To a clock that is ahead, live locks look expired.
        if (!isClockWrong())
          await restic.run(repository, ['unlock'], { signal, timeoutMs: UNLOCK_TIMEOUT_MS });
        flags = ['--retry-lock', `${Math.ceil(Math.min(leftMs, WAIT_ROUND_MS) / 1000)}s`];
      }
    }
  };
}

/** Whether a read without a lock that failed like this may have collided with a prune. */
export const mayRetryResticRead = (thrown: unknown, attempt: number): boolean =>
  attempt < READ_ATTEMPTS && resticFailureOf(thrown)?.kind === 'other';

/**
 * Runs a command that has `--no-lock`. A concurrent prune can make it fail, but cannot make it
 * return wrong data. The next attempt loads the new index.
 */
export async function retryResticRead<T>(command: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await command();
    } catch (thrown) {
      if (!mayRetryResticRead(thrown, attempt)) throw thrown;
    }
  }
}
