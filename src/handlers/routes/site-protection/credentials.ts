import type { ProtectionRule } from '../../../app/protection.ts';
import type { CheckSitePassword } from './password-attempts.ts';
import {
  ACCESS_UNAVAILABLE,
  type AccessResponse,
  credentialsPrompt,
  TOO_MANY_ATTEMPTS,
} from './responses.ts';
import { admit, missingCookiesOf, newSession, type ProtectedRequest, sessionsOf } from './sessions.ts';
import { checkSignIn, type SignInDeps, signedInSessionOf } from './sign-in.ts';
import { credentialsOf } from './site-request.ts';

export const isAdmission = ({ status }: AccessResponse): boolean => status < 300;

/**
 * Checks a request against rules that need credentials. A request has only one Authorization header, so
 * each rule that it satisfies starts a session, and the client is asked for the next one. The sign-in
 * comes first, then the passwords from the widest rule to the narrowest.
 * @param rules the most specific first
 */
export async function checkCredentials(
  deps: SignInDeps & { checkPassword: CheckSitePassword },
  context: Omit<ProtectedRequest, 'rule'>,
  rules: readonly ProtectionRule[],
): Promise<AccessResponse> {
  const signIns = rules
    .filter(({ password_hash: hash }) => hash === undefined)
    .map((rule) => ({ ...context, rule }));
  // One sign-in satisfies all of these rules, so only the first one without a session asks for it.
  const signIn = signIns.find(
    (each, index) => index === signIns.length - 1 || !signedInSessionOf(deps, each),
  );
  const responses = signIn ? [checkSignIn(deps, signIn)] : [];
  for (const rule of rules.toReversed())
    if (rule.password_hash !== undefined)
      responses.push(await checkPassword(deps.checkPassword, { ...context, rule }, rule.password_hash));
  const cookies = responses.flatMap((response) => response.cookies ?? []);
  const rejection = responses.find((response) => !isAdmission(response));
  if (rejection === undefined)
    return admit(context.request, { cookies, headers: responses[0]?.headers ?? {} });
  // Without sessions, the browser would ask for the two credentials in turn forever.
  if (context.signer === undefined && responses.some(isAdmission)) return ACCESS_UNAVAILABLE;
  return { ...rejection, cookies };
}

async function checkPassword(
  check: CheckSitePassword,
  protectedRequest: ProtectedRequest,
  hash: string,
): Promise<AccessResponse> {
  const { request, rule } = protectedRequest;
  const [session] = sessionsOf(protectedRequest);
  if (session) return admit(request, { cookies: missingCookiesOf(protectedRequest, session) });
  const { secret } = credentialsOf(request);
  if (secret === undefined) return credentialsPrompt(rule);
  const verdict = await check(secret, hash, request.clientAddress);
  if (verdict === 'correct')
    return admit(request, { cookies: missingCookiesOf(protectedRequest, newSession(protectedRequest)) });
  return verdict === 'limited' ? TOO_MANY_ATTEMPTS : credentialsPrompt(rule);
}
