// A redirect through another origin is bound to one browser by a random cookie, whose hash travels in the
// signed value. A link with that value therefore signs in nobody else.
import { createHash, randomBytes } from 'node:crypto';
import { accessCookie, accessCookieName } from './responses.ts';
import { cookieValuesOf, type SiteRequest } from './site-request.ts';

/** The suffix of the cookie's name. */
type StateCookie = 'state' | 'transfer';

/** A longer query is dropped from the URI to return to, because the signed value travels in a URL. */
const MAX_RETURN_URI_LENGTH = 2_000;

const hashOf = (state: string) => createHash('sha256').update(state).digest('base64url');

const statesOf = (request: SiteRequest, suffix: StateCookie): string[] =>
  cookieValuesOf(request, accessCookieName(request, suffix)).filter((state) => /^[\w-]{22}$/.test(state));

export const stateHashesOf = (request: SiteRequest, suffix: StateCookie): string[] =>
  statesOf(request, suffix).map(hashOf);

/** Returns the cookie for a redirect, and the fields to sign for the way back. */
export function startRedirect(request: SiteRequest, suffix: StateCookie, lifetimeMs: number) {
  // Several tabs may sign in at once, so they share the cookie.
  const [state = randomBytes(16).toString('base64url')] = statesOf(request, suffix);
  const uri = request.uri.length > MAX_RETURN_URI_LENGTH ? request.path : request.uri;
  return {
    cookie: accessCookie(request, { name: accessCookieName(request, suffix), value: state, lifetimeMs }),
    wayBack: { origin: request.origin, state: hashOf(state), uri },
  };
}
