import type { AuthenticatedCaller } from '../../../access/authenticate.ts';
import type { ProtectionRule } from '../../../app/protection.ts';
import { SITE_LOGIN_NAME } from '../../../lib/site-login.ts';
import { ACCESS_COOKIE_PREFIX } from '../../../proxy/caddy/access-subrequest.ts';
import { IDENTITY_RESPONSE_HEADERS } from '../../../proxy/caddy/identity-headers.ts';
import { EVERY_SITE } from '../../../render/protection.ts';
import type { SiteRequest } from './site-request.ts';

/** The peer's response to Caddy. Unless it has an `ACCESS_STATUS`, the client receives it. */
export interface AccessResponse {
  status: number;
  headers?: Readonly<Record<string, string>>;
  /** The values of Set-Cookie headers. */
  cookies?: readonly string[];
  /** Plain text. */
  body?: string;
}

/** Returns the headers from which Caddy passes the signed-in user to the app. */
export function identityHeaders({
  user,
  email,
  fullName = user,
}: AuthenticatedCaller): Record<string, string> {
  return {
    [IDENTITY_RESPONSE_HEADERS.user]: user,
    // Node.js writes one byte for each character of a header, and apps expect UTF-8.
    [IDENTITY_RESPONSE_HEADERS.name]: Buffer.from(fullName).toString('latin1'),
    ...(email && { [IDENTITY_RESPONSE_HEADERS.email]: email }),
  };
}

/** Returns the name of a cookie. Over TLS, the prefix keeps other hosts from setting it. */
export const accessCookieName = ({ isSecure }: SiteRequest, suffix: string): string =>
  `${isSecure ? '__Host-' : ''}${ACCESS_COOKIE_PREFIX}${suffix}`;

/** Returns the value of a Set-Cookie header. Without a domain, only the request's host gets the cookie. */
export function accessCookie(
  request: SiteRequest,
  { name, value, lifetimeMs, domain }: { name: string; value: string; lifetimeMs: number; domain?: string },
): string {
  return [
    `${name}=${value}`,
    ...['Path=/', `Max-Age=${lifetimeMs / 1000}`, 'HttpOnly', 'SameSite=Lax'],
    ...(request.isSecure ? ['Secure'] : []),
    ...(domain === undefined ? [] : [`Domain=${domain}`]),
  ].join('; ');
}

/**
 * Makes the browser prompt for the password or a token. A form would be unsafe, because the app's
 * scripts and service workers could read a page on the app's own origin.
 */
export function credentialsPrompt({ site, password_hash: hash }: ProtectionRule): AccessResponse {
  // A browser caches credentials by the realm, so each password needs its own.
  const password =
    site === EVERY_SITE ? "the site's password" : `the password for ${site.replace(/^\*\//, '/')}`;
  const instruction =
    hash === undefined
      ? 'Sign in with your user name, and a covey token as the password'
      : `Sign in with the user name ${SITE_LOGIN_NAME} and ${password}`;
  return {
    status: 401,
    headers: { 'www-authenticate': `Basic realm="${instruction}", charset="UTF-8"` },
    body: `This site is private. ${instruction}.`,
  };
}

export const ACCESS_UNAVAILABLE: AccessResponse = {
  status: 503,
  headers: { 'retry-after': '10' },
  body: 'This site is private, and covey cannot check your access at the moment.',
};

export const TOO_MANY_ATTEMPTS: AccessResponse = {
  status: 429,
  headers: { 'retry-after': '60' },
  body: 'Too many wrong passwords. Try again in a minute.',
};

export const CREDENTIALS_NEED_TLS: AccessResponse = {
  status: 403,
  body: 'This site is private, and accepts passwords and tokens only over HTTPS.',
};

export const MALFORMED_REQUEST: AccessResponse = {
  status: 400,
  body: 'The host or the path of the request is not valid for this site.',
};
