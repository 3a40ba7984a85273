import { isIP } from 'node:net';
import { appChecksOf } from '../../../app/definition/checks.ts';
import { isAddressOnly, type ProtectionRule } from '../../../app/protection.ts';
import { type AppRecord, type NamedRecord, siteUrls } from '../../../app/record.ts';
import { type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import { serviceCheckUrls } from '../../../consul/registration.ts';
import {
  CHECK_PROOF_HEADER,
  type CheckProofKey,
  checkedAddressOf,
  isValidCheckProof,
} from '../../../lib/check-proof.ts';
import { isInNetworks } from '../../../lib/ip-addresses.ts';
import { memoizeByObject } from '../../../lib/memoize.ts';
import { ACCESS_STATUS } from '../../../proxy/caddy/access-subrequest.ts';
import { ADDRESS_REJECTION_TEXT } from '../../../proxy/caddy/address-rules.ts';
import { withNextSites } from '../../../proxy/cutover/next-sites.ts';
import { type AddressLists, resolveClientAddresses } from '../../../render/client-addresses.ts';
import { holdId } from '../../../render/haproxy/hold.ts';
import {
  coversHost,
  ruleForOwnCalls,
  rulesForHost,
  rulesForRequest,
  splitProtectedSite,
} from '../../../render/protection.ts';
import { checkCredentials, isAdmission } from './credentials.ts';
import type { OwnCallCheck } from './own-calls.ts';
import { createSitePasswordCheck } from './password-attempts.ts';
import { preflightResponse } from './preflight.ts';
import {
  ACCESS_UNAVAILABLE,
  type AccessResponse,
  CREDENTIALS_NEED_TLS,
  MALFORMED_REQUEST,
} from './responses.ts';
import { createSessionTransfer } from './session-transfer.ts';
import { admit } from './sessions.ts';
import type { SignInDeps } from './sign-in.ts';
import type { LoadSiteSigner } from './signing.ts';
import { credentialsOf, type SiteRequest } from './site-request.ts';

/** Returns the hosts and URIs of the app's HTTP checks, without schemes and ports. */
const checkedAddressesOf = memoizeByObject((record: AppRecord): ReadonlySet<string> => {
  // A stopped app has no Consul checks, but `covey domain check` still requests its sites.
  const { urls, definition } = appChecksOf({ ...record, stopped: undefined });
  const parsed = [...urls, ...serviceCheckUrls(definition)].flatMap((url) => URL.parse(url) ?? []);
  return new Set(parsed.map(checkedAddressOf));
});

export interface SiteAccessDeps extends SignInDeps {
  view: () => ClusterView | undefined;
  loadSigner: LoadSiteSigner;
  isOwnCall: OwnCallCheck;
  addressLists: () => AddressLists;
  checkProofKey: CheckProofKey;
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
  const credentialDeps = { ...deps, checkPassword: createSitePasswordCheck() };
  const transfer = createSessionTransfer();

  /** Decides on a request that its address alone does not admit to these rules. */
  async function checkClient(
    request: SiteRequest,
    { app, view, unmet }: { app: NamedRecord; view: ClusterView; unmet: readonly ProtectionRule[] },
  ): Promise<AccessResponse> {
    if (unmet.some((rule) => isAddressOnly(rule) || (rule.requires_both && !isListed(request, rule))))
      return { status: 403, body: ADDRESS_REJECTION_TEXT };
    if (!request.isSecure && isServedOverTls(request, app))
      return { status: 308, headers: { location: `https://${request.host}${request.uri}` } };
    if (!request.isSecure && !unmet.every(allowsPlainHttp)) return CREDENTIALS_NEED_TLS;
    const context = { request, app, signer: await deps.loadSigner() };
    const direct = preflightResponse(request, app, view) ?? transfer.continue(context);
    if (direct) return direct;
    const response = await checkCredentials(credentialDeps, context, unmet);
    if (isAdmission(response)) transfer.remember(context, unmet);
    // A browser that sends credentials has already shown the prompt.
    const isFirstPrompt = response.status === 401 && credentialsOf(request).secret === undefined;
    return (isFirstPrompt && transfer.start(context)) || response;
  }

  const isListed = (request: SiteRequest, { from }: ProtectionRule) =>
    from !== undefined && isFrom(request, resolveClientAddresses(from, deps.addressLists()));

  return async (request) => {
    const view = deps.view();
    const app = view && protectedAppsOf(view).get(request.appId);
    const all = app?.record.protection ?? [];
    // Caddy and the record disagree, so the request may be a protected one.
    if (!view || !app || rulesForHost(all, request.host).length === 0) return ACCESS_UNAVAILABLE;
    const rules = rulesForRequest(all, request.host, request.path);
    if (rules === 'ambiguous') return MALFORMED_REQUEST;
    // Caddy admits most listed clients itself, but not if it is unsure which rules apply.
    const unmet = rules.filter((rule) => rule.requires_both || !isListed(request, rule));
    if (unmet.length === 0) return admit(request);
    if (isHealthCheck(request, app.record, deps.checkProofKey)) return { status: ACCESS_STATUS.healthCheck };
    const response = await checkClient(request, { app, view, unmet });
    if (isAdmission(response)) return response;
    const mayBeOwnCall = unmet.every((rule) => rule === ruleForOwnCalls(all));
    return mayBeOwnCall && (await deps.isOwnCall(request, app)) ? admit(request) : response;
  };
}

/** Anyone on the network can read a password that is sent over plain HTTP, so it must not suffice. */
const allowsPlainHttp = (rule: ProtectionRule): boolean =>
  rule.password_hash !== undefined && rule.requires_both === true;

function isFrom({ clientAddress }: SiteRequest, networks: readonly string[]): boolean {
  const withPrefix = (network: string) =>
    network.includes('/') ? network : `${network}/${isIP(network) === 6 ? 128 : 32}`;
  return isIP(clientAddress) !== 0 && isInNetworks(clientAddress, networks.map(withPrefix));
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

/** Whether the request is one of the app's health checks, and the cluster has sent it. */
function isHealthCheck(
  { method, host, uri, headers }: SiteRequest,
  record: AppRecord,
  key: CheckProofKey,
): boolean {
  const [proof, address] = [headers[CHECK_PROOF_HEADER.toLowerCase()], `${host}${uri}`];
  return (
    typeof proof === 'string' &&
    ['GET', 'HEAD'].includes(method) &&
    checkedAddressesOf(record).has(address) &&
    isValidCheckProof(key(), address, proof)
  );
}
