import { isIP } from 'node:net';
import { appChecksOf, SITE_CHECK_USER_AGENTS } from '../../../app/definition/checks.ts';
import {
  findProtectionRule,
  isAddressOnly,
  type ProtectionRule,
  rulesForHost,
} from '../../../app/protection.ts';
import { type AppRecord, type NamedRecord, siteUrls } from '../../../app/record.ts';
import { type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import { serviceCheckUrls } from '../../../consul/registration.ts';
import { isInNetworks } from '../../../lib/ip-addresses.ts';
import { memoizeByObject } from '../../../lib/memoize.ts';
import { ACCESS_STATUS } from '../../../proxy/caddy/access-subrequest.ts';
import { ADDRESS_REJECTION_TEXT } from '../../../proxy/caddy/address-rules.ts';
import { withNextSites } from '../../../proxy/cutover/next-sites.ts';
import { type AddressLists, resolveClientAddresses } from '../../../render/client-addresses.ts';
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
  addressLists: () => AddressLists;
  /** Returns the addresses from which this node's health checks can arrive. */
  checkSources: () => readonly string[];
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
    // Caddy admits most of these clients itself, but not if it is unsure which rule applies.
    if (rule.from && isFrom(request, resolveClientAddresses(rule.from, deps.addressLists())))
      return admit(request);
    if (isHealthCheck(request, app.record) && (!isAddressOnly(rule) || isFrom(request, deps.checkSources())))
      return { status: ACCESS_STATUS.healthCheck };
    const admitOwnCallOr = async (response: AccessResponse) =>
      mayAdmitOwnCalls(app.record, rule) && (await deps.isOwnCall(request, app)) ? admit(request) : response;
    if (isAddressOnly(rule)) return await admitOwnCallOr({ status: 403, body: ADDRESS_REJECTION_TEXT });
    if (!request.isSecure && isServedOverTls(request, app))
      return { status: 308, headers: { location: `https://${request.host}${request.uri}` } };
    const protectedRequest = { request, app, rule, signer: await deps.loadSigner() };
    const response =
      rule.password_hash === undefined
        ? checkSignIn(deps, protectedRequest)
        : await checkPasswordSite(checkPassword, protectedRequest, rule.password_hash);
    return response.status < 300 ? response : await admitOwnCallOr(response);
  };
}

/** If the app's sites have different rules, a client of one could make the app fetch a page of another. */
const mayAdmitOwnCalls = ({ protection }: AppRecord, { site }: ProtectionRule): boolean =>
  site === EVERY_SITE && protection?.length === 1;

function isFrom({ clientAddress }: SiteRequest, networks: readonly string[]): boolean {
  const withPrefix = (network: string) =>
    network.includes('/') ? network : `${network}/${isIP(network) === 6 ? 128 : 32}`;
  return isIP(clientAddress) !== 0 && isInNetworks(clientAddress, networks.map(withPrefix));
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
  if (!SITE_CHECK_USER_AGENTS.includes(String(headers['user-agent'])) || !['GET', 'HEAD'].includes(method))
    return false;
  return checkedAddressesOf(record).has(`${host}${uri}`);
}
