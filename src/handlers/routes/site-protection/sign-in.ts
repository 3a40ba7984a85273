import type { AuthenticatedCaller } from '../../../access/authenticate.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { type AccessResponse, credentialsPrompt, identityHeaders, SIGN_IN_NEEDS_TLS } from './responses.ts';
import { admit, newSession, type ProtectedRequest, sessionsOf } from './sessions.ts';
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

/** The token behind a session is checked on each request, so a revocation takes effect at once. */
export function checkSignIn(deps: SignInDeps, protectedRequest: ProtectedRequest): AccessResponse {
  const { request, app, rule, signer } = protectedRequest;
  if (!request.isSecure) return SIGN_IN_NEEDS_TLS;
  const readerOfSession = ({ token }: { token?: string | undefined }) =>
    token === undefined ? undefined : readerOf(protectedRequest, () => deps.authenticateTokenId(token));
  if (signer && hasGrant(request)) {
    const grant = readGrant(request, rule.id, signer);
    if (grant === undefined || !readerOfSession(grant))
      return { status: 403, body: `The sign-in failed. Open ${request.origin} to try again.` };
    const session = newSession(protectedRequest, grant.token);
    return { status: 302, headers: { location: `${request.origin}${grant.uri}`, ...session } };
  }
  const signedIn = sessionsOf(protectedRequest).map(readerOfSession).find(Boolean);
  if (signedIn) return admit(request, identityHeaders(signedIn));
  const { secret } = credentialsOf(request);
  const reader =
    secret === undefined ? undefined : readerOf(protectedRequest, () => deps.authenticateToken(secret));
  if (reader)
    return admit(request, { ...identityHeaders(reader), ...newSession(protectedRequest, reader.tokenId) });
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
