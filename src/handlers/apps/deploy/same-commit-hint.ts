import type { AppRecord } from '../../../app/record.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';

/**
 * A move also deploys the branch's newest commit, which may be why it fails. Call `onFetched` with
 * the commit that is deployed; `explain` then adds `--same-commit` to the hint of an error.
 * @param requested `commit` is empty for the newest commit of the branch
 */
export function sameCommitHint(
  running: Pick<AppRecord, 'master' | 'commit'> | undefined,
  requested: { master: string; commit: string },
) {
  let advice: string | undefined;
  return {
    onFetched(commit: string): void {
      if (running?.commit === undefined || running.commit === commit) return;
      if (requested.commit !== '' || requested.master === running.master) return;
      advice = `The move also tried to deploy a newer commit, ${commit.slice(0, 10)}. To move the running commit ${running.commit.slice(0, 10)} instead, add \`--same-commit\`.`;
    },
    explain(thrown: unknown): unknown {
      const { code, message, hint } = asCoveyError(thrown);
      if (advice === undefined || code === 'cancelled') return thrown;
      // The message is that of the step that failed.
      return new CoveyError(code, message, { cause: thrown, hint: hint ? `${hint}\n${advice}` : advice });
    },
  };
}
