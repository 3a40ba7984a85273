import { restrictedSitesOf } from '../../../protection.ts';
import type { AppRecord } from '../../../record.ts';
import type { SiteLabel } from '../../summary.ts';
import { isProtectedSite } from './findings.ts';

export type UndecidedLabel = Pick<SiteLabel, 'site' | 'label'>;

/** Returns the labels that covey cannot apply, and that no protection rule replaces. */
export function undecidedLabelsOf(
  siteLabels: readonly SiteLabel[] | undefined,
  protection: AppRecord['protection'],
): UndecidedLabel[] {
  const protectedSites = restrictedSitesOf(protection);
  return (siteLabels ?? [])
    .filter(({ site, applied }) => !applied && !isProtectedSite(protectedSites, site))
    .map(({ site, label }) => ({ site, label }));
}
