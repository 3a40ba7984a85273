import { gitSourceOf } from '../../../app/settings/settings.ts';
import type { ExistingRecord } from '../../../cluster/records.ts';
import { statusProblem } from '../../../cluster/status-reasons.ts';
import type { Problem } from '../../../lib/problem.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { tenantOriginalOf } from '../../tenants/index.ts';

/** Returns a problem for each preview that runs a tenant's code without the tenant's limits. */
export function unconfinedPreviewProblems(apps: readonly ExistingRecord[]): Problem[] {
  return apps.flatMap((preview) => {
    const original = tenantOriginalOf(preview, apps);
    if (original === undefined) return [];
    const { branch } = gitSourceOf(preview.record);
    return statusProblem('preview-unconfined', {
      app: preview.name,
      message: `The preview ${preview.name} runs code of the tenant ${original.record.owner} without the tenant's limits, because an older version of covey created it.`,
      fix: `To apply the limits, deploy it again with \`covey app preview ${shellQuote(original.name)} ${shellQuote(branch)}\`.`,
    });
  });
}
