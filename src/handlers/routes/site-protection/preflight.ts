import type { NamedRecord } from '../../../app/record.ts';
import { type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import { isUnderWildcard } from '../../../render/wildcards.ts';
import type { AccessResponse } from './responses.ts';
import type { SiteRequest } from './site-request.ts';

const MAX_AGE_SECONDS = 600;

/**
 * Returns the response to a CORS preflight from one of the app's own sites, or undefined for any other
 * request. A preflight has no credentials, so it must not reach the app. The request that follows is
 * checked like any other, and the browser still requires the app's CORS headers in its response.
 */
export function preflightResponse(
  { method, headers, isSecure }: SiteRequest,
  app: NamedRecord,
  view: ClusterView,
): AccessResponse | undefined {
  const requestedMethod = headers['access-control-request-method'];
  if (method !== 'OPTIONS' || requestedMethod === undefined) return undefined;
  const origin = URL.parse(headers.origin ?? '');
  if (origin?.protocol !== (isSecure ? 'https:' : 'http:') || !isOwnHost(origin.host, app, view))
    return undefined;
  return {
    status: 200,
    headers: {
      'access-control-allow-origin': origin.origin,
      'access-control-allow-credentials': 'true',
      'access-control-allow-methods': requestedMethod,
      'access-control-allow-headers': headers['access-control-request-headers'] ?? '',
      'access-control-max-age': String(MAX_AGE_SECONDS),
    },
  };
}

/** A host under the app's wildcard can belong to another app. */
function isOwnHost(host: string, { record }: NamedRecord, view: ClusterView): boolean {
  if (record.domains.includes(host)) return true;
  return (
    record.domains.some((domain) => isUnderWildcard(host, domain)) &&
    !recordedAppsIn(view).some((other) => other.record.domains.includes(host))
  );
}
