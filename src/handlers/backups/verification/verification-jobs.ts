import { recordedAppsIn } from '../../../cluster/view.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import type { JobKind } from '../../job.ts';
import { appJobKey, type BackupState } from '../backup-state.ts';

/** The retry delays. `first` applies while another backup is being verified. */
const RETRY_MS = { first: 5 * 60_000, longest: 60 * 60_000 };

/**
 * A full restore is expensive, and its failure usually needs an operator, so it is retried late.
 */
const DELAY_AFTER_FAILURE_MS = 24 * 60 * 60_000;

/**
 * Verifies the newest backup of each app whose master is this node. The test restore itself may run
 * on another node.
 */
export function verificationJobs(deps: {
  node: string;
  backupState: () => BackupState | undefined;
  verify: (app: string, signal: AbortSignal) => Promise<unknown>;
  retry?: typeof RETRY_MS;
}): JobKind {
  const { node, backupState, verify, retry = RETRY_MS } = deps;
  /**
   * When the verifications started here finished. This bridges the delay until Consul reports them.
   */
  const finishedAt = new Map<string, number>();

  async function verifyApp(app: string, key: string, signal: AbortSignal): Promise<'done' | 'soon'> {
    try {
      await verify(app, signal);
    } catch (thrown) {
      if (asCoveyError(thrown).code === 'locked') return 'soon';
      finishedAt.set(key, Date.now());
      throw thrown;
    }
    finishedAt.set(key, Date.now());
    return 'done';
  }

  return {
    failure: 'Cannot verify the newest backup',
    concurrency: 1,
    jobs: (view) => {
      const { prove: every = 0, last, proofs: verifications } = backupState() ?? {};
      if (every === 0) return [];
      return recordedAppsIn(view)
        .filter(({ name, record }) => record.master === node && last?.get(name)?.good)
        .map(({ name: app, record }) => {
          const key = appJobKey(app, record);
          const { good, failed } = verifications?.get(app) ?? {};
          const at = Math.max(good?.when ?? 0, failed?.when ?? 0, finishedAt.get(key) ?? 0);
          const wait = failed ? Math.min(every, DELAY_AFTER_FAILURE_MS) : every;
          // A clock that was set back must not postpone the verification.
          const due = Math.min(at, Date.now()) + wait;
          return { key, subject: { app }, due, retry, run: (signal) => verifyApp(app, key, signal) };
        });
    },
  };
}
