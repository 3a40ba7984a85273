import { siteHosts } from '../../app/shared-hosts.ts';
import { appsWithWildcardIn, createAppFilter } from '../../cluster/app-queries.ts';
import type { ClusterView, RecordedApp } from '../../cluster/view.ts';
import { isUnderWildcard, wildcardFor } from '../../render/wildcards.ts';

/** A host of a preview that may use the wildcard certificate of another app. */
export interface PreviewWildcard {
  preview: RecordedApp;
  host: string;
  wildcard: string;
  /** The master of the wildcard's app. */
  source: string;
}

const previewsIn = createAppFilter(({ record }) => record.trial);

/** Returns the hosts of previews that are under a wildcard of an app with the same owner. */
export function previewWildcardsOf(view: Pick<ClusterView, 'apps'>): PreviewWildcard[] {
  const withWildcards = appsWithWildcardIn(view);
  return previewsIn(view).flatMap((preview) =>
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
