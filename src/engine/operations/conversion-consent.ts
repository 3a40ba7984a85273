import { CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { hasReason } from '../../lib/warnings.ts';
import type { Plan } from '../plan.ts';
import type { OperationRequest } from './request.ts';

/** Returns the error for a plan that converts a database without the caller's consent, or undefined. */
export function conversionConsentError(
  { warnings }: Plan,
  { convertsDatabases, dryRun, deployScope }: OperationRequest,
): CoveyError | undefined {
  const conversions = warnings.filter((warning) => hasReason(warning, 'database-conversion'));
  if (conversions.length === 0 || convertsDatabases || dryRun) return undefined;
  const message = joinSentences(conversions.map((each) => each.message));
  if (deployScope)
    return new CoveyError('denied', `${message} A deploy token may not start that.`, {
      hint: 'Nothing was changed. Deploy this change once with your own certificate or token.',
    });
  return new CoveyError('refused', message, {
    reason: 'database-conversion',
    hint: `Nothing was changed. To confirm the conversion, deploy this change with the CLI, in a terminal or with \`--yes\`. ${conversions[0]?.fix}`,
  });
}
