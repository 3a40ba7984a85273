import { CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';

/** Something that a tenant's repository may not have. */
export interface Refusal {
  /** Below the top of the repository. */
  readonly file: string;
  /** From 1 on; undefined where it is about the whole file. */
  readonly line?: number | undefined;
  readonly what: string;
  /** The way to do it right. */
  readonly instead: string;
}

export function formatRefusal({ file, line, what, instead }: Refusal): string {
  return joinSentences([`${file}${line === undefined ? '' : `:${line}`}: ${what}`, instead]);
}

/** One error of all of them, which `who` gets. */
export function refusedTo(who: string, refusals: readonly Refusal[]): CoveyError {
  const lines = [...new Set(refusals.map(formatRefusal))];
  return new CoveyError(
    'denied',
    `The release uses settings that are not allowed for tenant ${who}:\n${lines.join('\n')}`,
    {
      hint: 'Correct these settings, commit, and deploy again. `covey check --as tenant` reports them before a push, and docs/reference/tenants.md lists what is allowed.',
    },
  );
}
