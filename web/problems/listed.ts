import type { Problem__Output as Problem } from '../../src/generated/covey/v1/Problem.ts';
import type { Severity } from '../../src/lib/problem.ts';

/** An entry of a reply's `problems` or `notices`. */
export interface ListedProblem {
  text: string;
  /** Null if the peer is older and sends only the text. */
  problem: Problem | null;
}

/** Pairs each of `texts` with its entry in `details`. A peer sends both in the same order. */
export function listProblems(
  texts: readonly string[],
  details: readonly Problem[] | undefined,
  severity: Severity,
): ListedProblem[] {
  const problems = (details ?? []).filter((problem) => problem.severity === severity);
  return texts.map((text, index) => ({ text, problem: problems[index] ?? null }));
}
