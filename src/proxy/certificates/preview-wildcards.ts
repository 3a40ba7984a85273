import { siteHosts } from '../../app/shared-hosts.ts';
import { type ClusterView, type RecordedApp, recordedAppsIn } from '../../cluster/view.ts';
import { isUnderWildcard, isWildcardHost, wildcardFor } from '../../render/wildcards.ts';

/** A host of a preview that may use the wildcard certificate of another app. */
export interface PreviewWildcard {
  preview: RecordedApp;
  host: string;
  wildcard: string;
  /** The master of the wildcard's app. */
  source: string;
}

/** Returns the hosts of previews that are under a wildcard of an app with the same owner. */
export function previewWildcardsOf(view: Pick<ClusterView, 'apps'>): PreviewWildcard[] {
  const apps = recordedAppsIn(view);
  const previews = apps.filter(({ record }) => record.trial);
  if (previews.length === 0) return [];
  const withWildcards = apps.filter(({ record }) => record.domains.some(isWildcardHost));
  return previews.flatMap((preview) =>
    siteHosts(preview).flatMap((host) => {
      const source = withWildcards.find(
        (app) =>
          (app.record.owner || '') === (preview.record.owner || '') &&
          siteHosts(app).some((each) => isUnderWildcard(host, each)),
      );
      return source ? [{ preview, host, wildcard: wildcardFor(host), source: source.record.master }] : [];
    }),
  );
}
