import { CoveyError } from './errors.ts';

/** The hint for background work that was killed with SIGKILL. `node/priorities` makes it the OOM killer's first choice. */
export const KILLED_WORK_HINT =
  'If the node runs out of memory, the kernel kills builds, backups and transfers before any app. Check `dmesg` on the node for "Out of memory", then free memory and try again.';

/** The last line of BuildKit and of the legacy builder after a step was killed. */
const KILLED_BUILD_STEP = /(exit|non-zero) code: 137\b|did not complete successfully: cannot allocate memory/;

/** Adds `KILLED_WORK_HINT` to the error of a build whose step was killed. */
export function explainKilledBuild(thrown: unknown): unknown {
  if (!(thrown instanceof CoveyError) || !KILLED_BUILD_STEP.test(thrown.message)) return thrown;
  return new CoveyError(thrown.code, thrown.message, { hint: KILLED_WORK_HINT });
}
