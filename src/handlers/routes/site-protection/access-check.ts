import { appChecksOf, SITE_CHECK_USER_AGENT } from '../../../app/definition/checks.ts';
import { findProtectionRule, rulesForHost } from '../../../app/protection.ts';
import { type AppRecord, type NamedRecord, siteUrls } from '../../../app/record.ts';
import { type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import { serviceCheckUrls } from '../../../consul/registration.ts';
import { memoizeByObject } from '../../../lib/memoize.ts';
import { ACCESS_STATUS } from '../../../proxy/caddy/access-subrequest.ts';
import { withNextSites } from '../../../proxy/cutover/next-sites.ts';
import { holdId } from '../../../render/haproxy/hold.ts';
import { coversHost, EVERY_SITE, splitProtectedSite } from '../../../render/protection.ts';
import type { OwnCallCheck } from './own-calls.ts';
import { type CheckSitePassword, createSitePasswordCheck } from './password-attempts.ts';
import {
  ACCESS_UNAVAILABLE,
  type AccessResponse,
  credentialsPrompt,
  MALFORMED_REQUEST,
  TOO_MANY_ATTEMPTS,
} from './responses.ts';
import { admit, newSession, type ProtectedRequest, sessionsOf } from './sessions.ts';
import { checkSignIn, type SignInDeps } from './sign-in.ts';
import type { LoadSiteSigner } from './signing.ts';
import { credentialsOf, type SiteRequest } from './site-request.ts';

const CHECK_USER_AGENTS = ['Consul Health Check', SITE_CHECK_USER_AGENT];

/** Returns the hosts and URIs of the app's HTTP checks, without schemes and ports. */
const checkedAddressesOf = memoizeByObject((record: AppRecord): ReadonlySet<string> => {
  const { urls, definition } = appChecksOf(record);
  const parsed = [...urls, ...serviceCheckUrls(definition)].flatMap((url) => URL.parse(url) ?? []);
  return new Set(parsed.map(({ hostname, pathname, search }) => `${hostname}${pathname}${search}`));
});

export interface SiteAccessDeps extends SignInDeps {
  view: () => ClusterView | undefined;
  loadSigner: LoadSiteSigner;
  isOwnCall: OwnCallCheck;
}

/** Decides on a request. It throws if it cannot decide, and the request is then rejected. */
export type CheckSiteAccess = (request: SiteRequest) => Promise<AccessResponse>;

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
