import type { ProtectionRule } from '../../../app/protection.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { ACCESS_STATUS } from '../../../proxy/caddy/access-subrequest.ts';
import { type AccessResponse, accessCookieName, setAccessCookie } from './responses.ts';
import { SIGNED_LIFETIMES_MS, type SiteSigner } from './signing.ts';
import { cookieValuesOf, credentialsOf, type SiteRequest } from './site-request.ts';

/** A request, with the app and the rule that protect it. */
export interface ProtectedRequest {
  request: SiteRequest;
  app: NamedRecord;
  rule: ProtectionRule;
  /** Without a signer there are no sessions, and each request needs credentials. */
  signer: SiteSigner | undefined;
}

export function admit(request: SiteRequest, headers: Record<string, string> = {}): AccessResponse {
  const { secret, hasToken } = credentialsOf(request);
  const isForCovey = secret !== undefined || hasToken;
  return { status: isForCovey ? ACCESS_STATUS.admitWithoutAuthorization : ACCESS_STATUS.admit, headers };
}

/** Returns the request's valid sessions for this site. */
export function sessionsOf({ request, rule, signer }: ProtectedRequest): { token?: string | undefined }[] {
  return cookieValuesOf(request, accessCookieName(request, rule.id))
    .flatMap((cookie) => signer?.open('session', cookie) ?? [])
    .filter((session) => session.origin === request.origin && session.rule === rule.id);
}

/** Returns the header that starts a session. It leaves the Authorization header free for the app. */
export function newSession(
  { request, rule, signer }: ProtectedRequest,
  token?: string,
): Record<string, string> {
  if (signer === undefined) return {};
  const value = signer.sign('session', { origin: request.origin, rule: rule.id, token });
  return setAccessCookie(request, { suffix: rule.id, value, lifetimeMs: SIGNED_LIFETIMES_MS.session });
}
