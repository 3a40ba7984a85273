import type { AuthenticatedCaller } from '../../../access/authenticate.ts';
import { READERS } from '../../../access/rules.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { type AccessResponse, credentialsPrompt, SIGN_IN_NEEDS_TLS } from './responses.ts';
import { admit, newSession, type ProtectedRequest, sessionsOf } from './sessions.ts';
import { hasGrant, isPageNavigation, readGrant, redirectToWebUi } from './single-sign-on.ts';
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
  const isReader = (token: string | undefined) =>
    token !== undefined && readerOf(app, () => deps.authenticateTokenId(token)) !== undefined;
  if (signer && hasGrant(request)) {
    const grant = readGrant(request, rule.id, signer);
    if (grant === undefined || !isReader(grant.token))
      return { status: 403, body: `The sign-in failed. Open ${request.origin} to try again.` };
    const session = newSession(protectedRequest, grant.token);
    return { status: 302, headers: { location: `${request.origin}${grant.uri}`, ...session } };
  }
  if (sessionsOf(protectedRequest).some(({ token }) => isReader(token))) return admit(request);
  const { secret } = credentialsOf(request);
  const reader = secret === undefined ? undefined : readerOf(app, () => deps.authenticateToken(secret));
  if (reader) return admit(request, newSession(protectedRequest, reader.tokenId));
  const webUi = deps.webUi();
  if (signer && webUi !== undefined && isPageNavigation(request))
    return redirectToWebUi(request, { webUi, app: app.name, rule: rule.id, signer });
  return credentialsPrompt(rule);
}

/** Returns the authenticated user, or undefined if they are rejected or may not read the app. */
function readerOf(
  { record }: NamedRecord,
  authenticate: () => AuthenticatedCaller,
): AuthenticatedCaller | undefined {
  try {
    const caller = authenticate();
    if (caller.deployScope) return undefined;
    const isStaff = ['admin', ...READERS].includes(caller.role);
    const isOwner = caller.tenant !== undefined && caller.tenant.name === record.owner;
    return isStaff || isOwner ? caller : undefined;
  } catch (thrown) {
    if (['denied', 'invalid'].includes(asCoveyError(thrown).code)) return undefined;
    throw thrown;
  }
}
