import type { AuthenticatedCaller } from '../../../access/authenticate.ts';
import { READERS } from '../../../access/rules.ts';
import { appChecksOf, SITE_CHECK_USER_AGENT } from '../../../app/definition/checks.ts';
import { findProtectionRule, type ProtectionRule, rulesForHost } from '../../../app/protection.ts';
import { type AppRecord, type NamedRecord, siteUrls } from '../../../app/record.ts';
import { type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import { serviceCheckUrls } from '../../../consul/registration.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { memoizeByObject } from '../../../lib/memoize.ts';
import { ACCESS_STATUS } from '../../../proxy/caddy/protection.ts';
import { withNextSites } from '../../../proxy/cutover/next-sites.ts';
import { holdId } from '../../../render/haproxy/hold.ts';
import { coversHost, EVERY_SITE, splitProtectedSite } from '../../../render/protection.ts';
import type { OwnCallCheck } from './own-calls.ts';
import { type CheckSitePassword, createSitePasswordCheck } from './password-attempts.ts';
import {
  ACCESS_UNAVAILABLE,
  type AccessResponse,
  accessCookieName,
  credentialsPrompt,
  MALFORMED_REQUEST,
  SIGN_IN_NEEDS_TLS,
  setAccessCookie,
  TOO_MANY_ATTEMPTS,
} from './responses.ts';
import { type LoadSiteSigner, SIGNED_LIFETIMES_MS, type SiteSigner } from './signing.ts';
import { hasGrant, isPageNavigation, readGrant, redirectToWebUi } from './single-sign-on.ts';
import { cookieValuesOf, credentialsOf, type SiteRequest } from './site-request.ts';

const CHECK_USER_AGENTS = ['Consul Health Check', SITE_CHECK_USER_AGENT];

/** Returns the hosts and URIs of the app's HTTP checks, without schemes and ports. */
const checkedAddressesOf = memoizeByObject((record: AppRecord): ReadonlySet<string> => {
  const { urls, definition } = appChecksOf(record);
  const parsed = [...urls, ...serviceCheckUrls(definition)].flatMap((url) => URL.parse(url) ?? []);
  return new Set(parsed.map(({ hostname, pathname, search }) => `${hostname}${pathname}${search}`));
});

export interface SiteAccessDeps {
  view: () => ClusterView | undefined;
  loadSigner: LoadSiteSigner;
  /** Both functions throw a CoveyError if the token is not valid. */
  authenticateToken: (token: string) => AuthenticatedCaller;
  authenticateTokenId: (id: string) => AuthenticatedCaller;
  /** The URL of the web UI, if single sign-on is configured. */
  webUi: () => string | undefined;
  isOwnCall: OwnCallCheck;
}

/** Decides on a request. It throws if it cannot decide, and the request is then rejected. */
export type CheckSiteAccess = (request: SiteRequest) => Promise<AccessResponse>;

/** A request, with the app and the rule that protect it. */
interface ProtectedRequest {
  request: SiteRequest;
  app: NamedRecord;
  rule: ProtectionRule;
  /** Without a signer there are no sessions, and each request needs credentials. */
  signer: SiteSigner | undefined;
}

const protectedAppsIn = (view: ClusterView): NamedRecord[] =>
  recordedAppsIn(view).filter(({ record }) => record.protection?.length);

/**
 * Maps each `holdId` to its app. Requests that were held during a rename have the former one. An app
 * can call its own sites before its first protected record is committed.
 */
const protectedAppsOf = memoizeByObject((view: ClusterView) => {
  const apps = [...protectedAppsIn(withNextSites(view)), ...protectedAppsIn(view)];
  const renamed = apps.flatMap((app) => {
    const former = app.record.former_names?.at(-1)?.name;
    const isFree = former !== undefined && !view.apps.some(({ name }) => name === former);
    return isFree ? [[holdId(former), app] as const] : [];
  });
  return new Map([...renamed, ...apps.map((app) => [holdId(app.name), app] as const)]);
});

export function createSiteAccessCheck(deps: SiteAccessDeps): CheckSiteAccess {
  const checkPassword = createSitePasswordCheck();
  return async (request) => {
    const view = deps.view();
    const app = view && protectedAppsOf(view).get(request.appId);
    const rules = rulesForHost(app?.record.protection ?? [], request.host);
    // Caddy and the record disagree, so the request may be a protected one.
    if (app === undefined || rules.length === 0) return ACCESS_UNAVAILABLE;
    const rule = findProtectionRule(rules, request.host, request.path);
    if (rule === 'ambiguous') return MALFORMED_REQUEST;
    if (rule === undefined) return admit(request);
    if (isHealthCheck(request, app.record)) return { status: ACCESS_STATUS.healthCheck };
    if (!request.isSecure && isServedOverTls(request, app))
      return { status: 308, headers: { location: `https://${request.host}${request.uri}` } };
    const protectedRequest = { request, app, rule, signer: await deps.loadSigner() };
    const response =
      rule.password_hash === undefined
        ? checkSignIn(deps, protectedRequest)
        : await checkPasswordSite(checkPassword, protectedRequest, rule.password_hash);
    // If the app's sites have different rules, a client of one could make the app fetch a page of another.
    const hasOneRule = rule.site === EVERY_SITE && app.record.protection?.length === 1;
    if (response.status < 300 || !hasOneRule) return response;
    return (await deps.isOwnCall(request, app)) ? admit(request) : response;
  };
}

async function checkPasswordSite(
  checkPassword: CheckSitePassword,
  protectedRequest: ProtectedRequest,
  hash: string,
): Promise<AccessResponse> {
  const { request, rule } = protectedRequest;
  if (sessionsOf(protectedRequest).length > 0) return admit(request);
  const { secret } = credentialsOf(request);
  if (secret === undefined) return credentialsPrompt(rule);
  const verdict = await checkPassword(secret, hash, request.clientAddress);
  if (verdict === 'correct') return admit(request, newSession(protectedRequest));
  return verdict === 'limited' ? TOO_MANY_ATTEMPTS : credentialsPrompt(rule);
}

/** The token behind a session is checked on each request, so a revocation takes effect at once. */
function checkSignIn(deps: SiteAccessDeps, protectedRequest: ProtectedRequest): AccessResponse {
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

function admit(request: SiteRequest, headers: Record<string, string> = {}): AccessResponse {
  const { secret, hasToken } = credentialsOf(request);
  const isForCovey = secret !== undefined || hasToken;
  return { status: isForCovey ? ACCESS_STATUS.admitWithoutAuthorization : ACCESS_STATUS.admit, headers };
}

/** Returns the request's valid sessions for this site. */
function sessionsOf({ request, rule, signer }: ProtectedRequest): { token?: string | undefined }[] {
  return cookieValuesOf(request, accessCookieName(request, rule.id))
    .flatMap((cookie) => signer?.open('session', cookie) ?? [])
    .filter((session) => session.origin === request.origin && session.rule === rule.id);
}

/** Returns the header that starts a session. It leaves the Authorization header free for the app. */
function newSession({ request, rule, signer }: ProtectedRequest, token?: string): Record<string, string> {
  if (signer === undefined) return {};
  const value = signer.sign('session', { origin: request.origin, rule: rule.id, token });
  return setAccessCookie(request, { suffix: rule.id, value, lifetimeMs: SIGNED_LIFETIMES_MS.session });
}

/** Whether one of the app's HTTPS sites has the request's address. */
function isServedOverTls(request: SiteRequest, { record }: NamedRecord): boolean {
  return siteUrls(record)
    .filter((url) => url.startsWith('https://'))
    .map((url) => splitProtectedSite(url.slice('https://'.length)))
    .some(
      ({ host, path }) =>
        coversHost(host.replace(/:\d+$/, ''), request.host) && request.path.startsWith(path),
    );
}

/**
 * Whether the request is one of the app's health checks. Any client can imitate one, and then learns
 * only whether that URL responds with an error.
 */
function isHealthCheck({ method, host, uri, headers }: SiteRequest, record: AppRecord): boolean {
  if (!CHECK_USER_AGENTS.includes(String(headers['user-agent'])) || !['GET', 'HEAD'].includes(method))
    return false;
  return checkedAddressesOf(record).has(`${host}${uri}`);
}
