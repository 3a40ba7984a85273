import { dataRisksOf } from '../../app/changes/data-risks.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Plan } from '../plan.ts';

/** Returns the error for a plan that drops data or ends its protection, or undefined. */
export function dataRiskError(
  { warnings, summary }: Plan,
  existing: ExistingRecord | undefined,
): CoveyError | undefined {
  const { settings, volumes = [] } = existing?.record ?? {};
  const risks = dataRisksOf({ warnings, paths: summary?.paths }, { paths: settings?.paths ?? [], volumes });
  if (risks.length === 0) return undefined;
  return new CoveyError('refused', joinSentences(['This deploy affects data.', ...risks]), {
    reason: 'data-risk',
    hint: 'Nothing was changed. To deploy anyway, repeat the request without `refuse_data_risks`.',
  });
}
