// A session is a cookie for one host. If the app has further hosts in the same domain, the client also
// gets a shared cookie for that domain, which those hosts exchange for their own session. Servers outside
// the cluster can receive the shared cookie, so it is valid only from the client's address.
import { createHash } from 'node:crypto';
import type { ProtectionRule } from '../../../app/protection.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { ACCESS_COOKIE_PREFIX, ACCESS_STATUS } from '../../../proxy/caddy/access-subrequest.ts';
import { type AccessResponse, accessCookie, accessCookieName } from './responses.ts';
import { sharedDomainsOf } from './shared-domains.ts';
import { SIGNED_LIFETIMES_MS, type SiteSigner } from './signing.ts';
import { cookieValuesOf, credentialsOf, type SiteRequest } from './site-request.ts';

/** A request, with its app and one of the rules that protect it. */
export interface ProtectedRequest {
  request: SiteRequest;
  app: NamedRecord;
  rule: ProtectionRule;
  /** Without a signer there are no sessions, and each request needs credentials. */
  signer: SiteSigner | undefined;
}

/** What a client has proven. */
export interface Session {
  /** The ID of the rule for which it sent credentials. */
  rule: string;
  /** The IDs of the app's other rules that these credentials satisfied at that time. */
  others?: string[] | undefined;
  /** The ID of the user's token, for covey's sign-in. */
  token?: string | undefined;
  /** Absent for a session that starts now. */
  until?: number | undefined;
}

export function admit(request: SiteRequest, fields: Omit<AccessResponse, 'status'> = {}): AccessResponse {
  const { secret, hasToken } = credentialsOf(request);
  const isForCovey = secret !== undefined || hasToken;
  return { status: isForCovey ? ACCESS_STATUS.admitWithoutAuthorization : ACCESS_STATUS.admit, ...fields };
}

/** Returns the IDs of the rules that take the same credentials as this one, including its own. */
export const equivalentRuleIds = ({ app, rule }: ProtectedRequest): string[] => [
  ...new Set([
    rule.id,
    ...(app.record.protection ?? []).flatMap(({ id, password_hash: hash }) =>
      hash === rule.password_hash ? id : [],
    ),
  ]),
];

/** Returns the session of a client that has just sent the rule's credentials. */
export function newSession(protectedRequest: ProtectedRequest, token?: string): Session {
  const others = equivalentRuleIds(protectedRequest).slice(1);
  return { rule: protectedRequest.rule.id, token, ...(others.length > 0 && { others }) };
}

/** Returns the request's valid sessions for its rule, those of its own host first. */
export function sessionsOf(protectedRequest: ProtectedRequest): Session[] {
  const ids = equivalentRuleIds(protectedRequest);
  return [
    ...ids.flatMap((id) => hostSessionsOf(protectedRequest, id)),
    ...ids.flatMap((id) =>
      domainsFor(protectedRequest, ids).flatMap((domain) => sharedSessionsOf(protectedRequest, id, domain)),
    ),
  ].filter(({ rule, others = [] }) => [rule, ...others].includes(protectedRequest.rule.id));
}

/**
 * Returns the cookies of a session that the request does not have yet. With a cookie, the Authorization
 * header is free for the app.
 */
export function missingCookiesOf(protectedRequest: ProtectedRequest, session: Session): string[] {
  const { request, signer } = protectedRequest;
  if (signer === undefined) return [];
  const { rule, others, token, until } = session;
  const isPresent = (found: readonly Session[]) => found.some((each) => each.until === until);
  const lifetimeMs = SIGNED_LIFETIMES_MS.session;
  const hostCookie = () => {
    const value = signer.sign('session', { origin: request.origin, rule, others, token }, until);
    return accessCookie(request, { name: accessCookieName(request, rule), value, lifetimeMs });
  };
  const sharedCookie = (domain: string) => {
    const value = signer.sign('shared', { client: clientOf(request), rule, others, token }, until);
    return accessCookie(request, { name: sharedCookieName(rule, domain), value, lifetimeMs, domain });
  };
  return [
    ...(isPresent(hostSessionsOf(protectedRequest, rule)) ? [] : [hostCookie()]),
    ...domainsFor(protectedRequest, [rule, ...(others ?? [])])
      .filter(
        (domain) => until === undefined || sharedSessionsOf(protectedRequest, rule, domain).length === 0,
      )
      .map(sharedCookie),
  ];
}

const hostSessionsOf = ({ request, signer }: ProtectedRequest, id: string): Session[] =>
  cookieValuesOf(request, accessCookieName(request, id))
    .flatMap((cookie) => signer?.open('session', cookie) ?? [])
    .filter(({ origin }) => origin === request.origin);

const sharedSessionsOf = ({ request, signer }: ProtectedRequest, id: string, domain: string): Session[] =>
  cookieValuesOf(request, sharedCookieName(id, domain))
    .flatMap((cookie) => signer?.open('shared', cookie) ?? [])
    .filter(({ client }) => client === clientOf(request));

const domainsFor = ({ request, app }: ProtectedRequest, ids: readonly string[]): string[] =>
  request.isSecure ? sharedDomainsOf(app.record, ids, request.host) : [];

const sharedCookieName = (id: string, domain: string): string =>
  `${ACCESS_COOKIE_PREFIX}${id}-${domain.split('.').length}`;

/** The clients behind a proxy that covey does not trust differ only in X-Forwarded-For. */
const clientOf = ({ clientAddress, forwardedFor }: SiteRequest): string =>
  createHash('sha256').update(`${clientAddress} ${forwardedFor}`).digest('base64url');
