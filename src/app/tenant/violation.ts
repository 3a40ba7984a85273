import { CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';

/** A violation of the tenant policy in a repository. */
export interface PolicyViolation {
  /** The path relative to the repository's root. */
  readonly file: string;
  /** The 1-based line number. Undefined if the violation concerns the whole file. */
  readonly line?: number | undefined;
  readonly what: string;
  /** A hint on what to do instead. */
  readonly instead: string;
}

export function formatPolicyViolation({ file, line, what, instead }: PolicyViolation): string {
  return joinSentences([`${file}${line === undefined ? '' : `:${line}`}: ${what}`, instead]);
}

/** Returns a single error that lists all violations for the tenant. */
export function policyViolationError(tenant: string, violations: readonly PolicyViolation[]): CoveyError {
  const lines = [...new Set(violations.map(formatPolicyViolation))];
  return new CoveyError(
    'denied',
    `The release uses settings that are not allowed for tenant ${tenant}:\n${lines.join('\n')}`,
    {
      hint: 'Correct these settings, commit, and deploy again. `covey check --as tenant` reports them before a push, and "Rules for tenant apps" in docs/reference/tenants.md lists what is allowed.',
    },
  );
}
