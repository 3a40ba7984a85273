import { isIP } from 'node:net';
import { z } from 'zod';
import { CoveyError } from '../../../lib/errors.ts';
import type { AddressScope } from '../../../lib/ip-addresses.ts';
import { readJson } from '../../../lib/json.ts';
import {
  type ConnectionRules,
  type RegistryRequest,
  type RegistryResponse,
  sendRegistryRequest,
} from './http.ts';
import type { RegistryLogin } from './logins.ts';

const MAX_REDIRECTS = 5;
const REDIRECT_STATUSES = [301, 302, 303, 307, 308];

const tokenSchema = z.object({ token: z.string().nullish(), access_token: z.string().nullish() });

export interface RegistryEndpoint extends ConnectionRules {
  url: URL;
  login: RegistryLogin | undefined;
}

/** Sends a request, authenticates it and follows its redirects. Errors: as `sendRegistryRequest`. */
export type RegistrySession = (request: RegistryRequest) => Promise<RegistryResponse>;

/**
 * Returns the most internal kind of address at which an app's registry may be. A tenant chooses the
 * names of their images, so a private address needs the login that an operator has stored for them.
 * They may also control the DNS records of that host, which therefore cannot lead to loopback.
 */
export function registryScopeOf(
  { hostname }: URL,
  tenant: string | undefined,
  login: RegistryLogin | undefined,
): AddressScope {
  if (tenant === undefined) return 'loopback';
  if (login === undefined) return 'public';
  return isIP(hostname) === 0 ? 'private' : 'loopback';
}

/**
 * Opens a session for reading one repository. The login goes only to the endpoint and to the token
 * service that the endpoint itself names. No redirect, link or token service may have a more
 * internal address than the endpoint.
 */
export function openRegistrySession(
  endpoint: RegistryEndpoint,
  repository: string,
  signal: AbortSignal,
): RegistrySession {
  const authorizationByOrigin = new Map<string, string>();
  let endpointScope: AddressScope | undefined;

  async function send(request: RegistryRequest): Promise<RegistryResponse> {
    const rules = { ...endpoint, scope: endpointScope ?? endpoint.scope };
    const response = await sendRegistryRequest(request, rules, signal);
    endpointScope ??= response.scope;
    return response;
  }

  function sendAuthorized(request: RegistryRequest): Promise<RegistryResponse> {
    const authorization = authorizationByOrigin.get(request.url.origin);
    return send({ ...request, headers: { ...request.headers, ...(authorization && { authorization }) } });
  }

  /** Responds to a challenge once. A token may also expire between two pages. */
  async function sendAuthenticated(request: RegistryRequest): Promise<RegistryResponse> {
    const response = await sendAuthorized(request);
    if (response.status !== 401) return response;
    const { origin } = request.url;
    const login = origin === endpoint.url.origin ? endpoint.login : undefined;
    const challenge = response.headers['www-authenticate'] ?? '';
    if (/^Bearer\b/i.test(challenge)) {
      const granted = await send(tokenRequest(challenge, repository, login));
      if (granted.status >= 400) return granted;
      const reply = readJson(granted.body, tokenSchema);
      const token = reply?.token || reply?.access_token;
      if (!token) throw new CoveyError('failed', `The token service ${granted.url.host} returned no token.`);
      authorizationByOrigin.set(origin, `Bearer ${token}`);
    } else if (login && 'basic' in login) authorizationByOrigin.set(origin, `Basic ${login.basic}`);
    else return response;
    return await sendAuthorized(request);
  }

  return async (request) => {
    let { url } = request;
    for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
      const response = await sendAuthenticated({ ...request, url });
      const { location } = response.headers;
      const target = location === undefined ? null : URL.parse(location, url.href);
      if (!REDIRECT_STATUSES.includes(response.status) || target === null) return response;
      url = target;
    }
    throw new CoveyError('failed', `${endpoint.url.host} redirects more than ${MAX_REDIRECTS} times.`);
  };
}

/** Returns the request for a pull token from the service that a `Bearer` challenge names. */
function tokenRequest(
  challenge: string,
  repository: string,
  login: RegistryLogin | undefined,
): RegistryRequest {
  const parameter = (name: string) => new RegExp(`\\b${name}="([^"]*)"`, 'i').exec(challenge)?.[1];
  const url = URL.parse(parameter('realm') ?? '');
  if (url === null) throw new CoveyError('failed', 'The registry names no valid token service.');
  const service = parameter('service');
  const fields = { ...(service !== undefined && { service }), scope: `repository:${repository}:pull` };
  if (login && 'identityToken' in login) {
    const grant = { grant_type: 'refresh_token', refresh_token: login.identityToken, client_id: 'covey' };
    const body = new URLSearchParams({ ...fields, ...grant }).toString();
    return { url, method: 'POST', headers: { 'content-type': 'application/x-www-form-urlencoded' }, body };
  }
  for (const [name, value] of Object.entries(fields)) url.searchParams.set(name, value);
  return { url, method: 'GET', headers: login ? { authorization: `Basic ${login.basic}` } : {} };
}
