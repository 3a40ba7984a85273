import type { AuthenticatedCaller } from '../../../access/authenticate.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { type AccessResponse, credentialsPrompt, identityHeaders } from './responses.ts';
import {
  admit,
  equivalentRuleIds,
  missingCookiesOf,
  newSession,
  type ProtectedRequest,
  type Session,
  sessionsOf,
} from './sessions.ts';
import { hasGrant, isPageNavigation, readGrant, redirectToWebUi } from './single-sign-on.ts';
import { mayOpenSite } from './site-permission.ts';
import { credentialsOf } from './site-request.ts';

export interface SignInDeps {
  /** Both functions throw a CoveyError if the token is not valid. */
  authenticateToken: (token: string) => AuthenticatedCaller;
  authenticateTokenId: (id: string) => AuthenticatedCaller;
  /** The URL of the web UI, if single sign-on is configured. */
  webUi: () => string | undefined;
}

/** Returns a valid session with its user. Its token is checked each time, so a revocation takes effect at once. */
export function signedInSessionOf(
  deps: SignInDeps,
  protectedRequest: ProtectedRequest,
): { session: Session; user: AuthenticatedCaller } | undefined {
  for (const session of sessionsOf(protectedRequest)) {
    const { token } = session;
    const user = token && readerOf(protectedRequest, () => deps.authenticateTokenId(token));
    if (user) return { session, user };
  }
  return undefined;
}

export function checkSignIn(deps: SignInDeps, protectedRequest: ProtectedRequest): AccessResponse {
  const { request, app, rule, signer } = protectedRequest;
  if (signer && hasGrant(request)) {
    const grant = readGrant(request, equivalentRuleIds(protectedRequest), signer);
    if (grant === undefined || !readerOf(protectedRequest, () => deps.authenticateTokenId(grant.token)))
      return { status: 403, body: `The sign-in failed. Open ${request.origin} to try again.` };
    const cookies = missingCookiesOf(protectedRequest, newSession(protectedRequest, grant.token));
    return { status: 302, headers: { location: `${request.origin}${grant.uri}` }, cookies };
  }
  const admitAs = (user: AuthenticatedCaller, session: Session) =>
    admit(request, { headers: identityHeaders(user), cookies: missingCookiesOf(protectedRequest, session) });
  const signedIn = signedInSessionOf(deps, protectedRequest);
  if (signedIn) return admitAs(signedIn.user, signedIn.session);
  const { secret } = credentialsOf(request);
  const reader =
    secret === undefined ? undefined : readerOf(protectedRequest, () => deps.authenticateToken(secret));
  if (reader) return admitAs(reader, newSession(protectedRequest, reader.tokenId));
  const webUi = deps.webUi();
  if (signer && webUi !== undefined && isPageNavigation(request))
    return redirectToWebUi(request, { webUi, app: app.name, rule: rule.id, signer });
  return credentialsPrompt(rule);
}

/** Returns the authenticated user, or undefined if they are rejected or may not open the address. */
function readerOf(
  { app, request }: ProtectedRequest,
  authenticate: () => AuthenticatedCaller,
): AuthenticatedCaller | undefined {
  try {
    const caller = authenticate();
    return mayOpenSite(caller, app.record, request) ? caller : undefined;
  } catch (thrown) {
    if (['denied', 'invalid'].includes(asCoveyError(thrown).code)) return undefined;
    throw thrown;
  }
}
