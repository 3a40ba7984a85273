import { appsOfMaster } from '../../../cluster/app-queries.ts';
import { createCopyScheduler } from '../../containers/index.ts';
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
  const jobOf = createCopyScheduler({
    run: verify,
    retry,
    delayAfterFailureMs: DELAY_AFTER_FAILURE_MS,
    retriesErrors: false,
  });
  return {
    name: 'backup verification',
    hasOwnProblem: true,
    failure: 'Cannot verify the newest backup',
    concurrency: 1,
    jobs: (view) => {
      const { prove: every = 0, last, proofs: verifications } = backupState() ?? {};
      if (every === 0) return [];
      return appsOfMaster(node, view)
        .filter(({ name }) => last?.get(name)?.good)
        .map(({ name: app, record }) => {
          const { good, failed } = verifications?.get(app) ?? {};
          const lastAt = Math.max(good?.when ?? 0, failed?.when ?? 0);
          return jobOf(app, appJobKey(app, record), { every, lastAt, hasFailed: Boolean(failed) });
        });
    },
  };
}
