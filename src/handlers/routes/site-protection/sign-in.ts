import type { AuthenticatedCaller } from '../../../access/authenticate.ts';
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
import type { SignedInConnections } from './signed-in-connections.ts';
import { hasGrant, isPageNavigation, readGrant, redirectToWebUi } from './single-sign-on.ts';
import { permittedUserOf } from './site-permission.ts';
import { credentialsOf } from './site-request.ts';

export interface SignInDeps {
  /** Both functions throw a CoveyError if the token is not valid. */
  authenticateToken: (token: string) => AuthenticatedCaller;
  authenticateTokenId: (id: string) => AuthenticatedCaller;
  /** The URL of the web UI, if single sign-on is configured. */
  webUi: () => string | undefined;
  onSignedIn: SignedInConnections['add'];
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
  const admitAs = (user: AuthenticatedCaller, session: Session) => {
    deps.onSignedIn(request, app.name, user);
    const cookies = missingCookiesOf(protectedRequest, session);
    return admit(request, { headers: identityHeaders(user), cookies });
  };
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

const readerOf = ({ app, request }: ProtectedRequest, authenticate: () => AuthenticatedCaller) =>
  permittedUserOf(authenticate, app.record, request);
