import { domainToASCII } from 'node:url';
import { RELAY_HOST_SUFFIX } from '../haproxy/shared-hosts.ts';
import { isWildcardHost } from '../wildcards.ts';
import type { Caddyfile, CaddySite, Word } from './ast.ts';
import { caddyfileError } from './lexer.ts';

/**
 * A site address. `host` is in lower case and in ASCII (punycode), and may start with `*.`. `path`
 * starts with `/`.
 */
export interface SiteAddress {
  readonly scheme: 'http' | 'https';
  readonly host: string;
  /** Undefined if the port is the scheme's default. */
  readonly port?: number;
  readonly path?: string;
}

const label = '[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?';
const hostname = new RegExp(`^${label}(\\.${label})*$`);
const defaultPorts = { http: 80, https: 443 } as const;

/**
 * Parses `http://host`, `https://host:8443/path`, `host` (https), `host:80` (http) and `host:8443`
 * (https).
 * @throws CoveyError `invalid` for a malformed address, and for one that a site in a shared cluster
 * must not claim: every host, a wildcard other than `*.example.com`, or a placeholder
 */
export function parseSiteAddress({ text, position }: Pick<Word, 'text' | 'position'>): SiteAddress {
  const fail = (reason: string, hint?: string) =>
    caddyfileError(position, `the site address "${text}" ${reason}`, hint);
  if (text.includes('{')) throw fail('contains a placeholder', 'Use a literal hostname.');
  const match = /^(?:([^:/]*):\/\/)?(\[[^\]]*\]|[^:/]*)(?::([^/]*))?(\/.*)?$/s.exec(text);
  if (match === null) throw fail('is not valid');
  const [, rawScheme, rawHost = '', rawPort, path] = match;
  const explicitScheme = rawScheme?.toLowerCase();
  if (explicitScheme !== undefined && explicitScheme !== 'http' && explicitScheme !== 'https')
    throw fail('has a scheme other than http:// or https://');
  const port = rawPort === undefined ? undefined : Number(rawPort);
  if (port !== undefined && !(/^\d{1,5}$/.test(rawPort ?? '') && port > 0 && port < 65536)) {
    throw fail(`has the invalid port "${rawPort}"`, 'Use a port from 1 to 65535.');
  }
  const scheme = explicitScheme ?? (port === 80 ? 'http' : 'https');
  if (port === defaultPorts[scheme === 'http' ? 'https' : 'http'])
    throw fail(`cannot use ${scheme} on port ${port}`);
  return {
    scheme,
    host: readHost(rawHost, fail),
    ...(port === undefined || port === defaultPorts[scheme] ? {} : { port }),
    ...(path === undefined || path === '/' ? {} : { path }),
  };
}

function readHost(raw: string, fail: (reason: string, hint?: string) => Error): string {
  if (raw === '' || raw === '*') throw fail('matches every host', 'Specify a hostname.');
  const isWildcard = isWildcardHost(raw);
  const name = isWildcard ? raw.slice('*.'.length) : raw;
  const parent = name.includes('*') ? undefined : readExactHost(name, raw, fail);
  if (parent === undefined || (isWildcard && !WILDCARD_PARENT.test(parent)))
    throw fail(
      'contains a wildcard that is not supported',
      'Use `*` only as the whole first label of a domain, as in `*.example.com`.',
    );
  if (parent.endsWith(isWildcard ? '.covey' : RELAY_HOST_SUFFIX))
    throw fail('has a hostname that covey reserves');
  return isWildcard ? `*.${parent}` : parent;
}

/** Matches a domain of at least two labels that is not an IP address. */
const WILDCARD_PARENT = /^(?=.{1,251}$)[^[]+\.(?!\d+$)[^.]+$/;

function readExactHost(name: string, raw: string, fail: (reason: string) => Error): string {
  const lower = name.toLowerCase();
  // `domainToASCII` drops line breaks and decodes "%", so apply it only to names that need it.
  const isAscii = /^[\x20-\x7e]*$/.test(lower);
  const host = isAscii || /[\s%]/.test(lower) ? lower : domainToASCII(lower);
  if (/^\[[0-9a-f:.]+\]$/.test(host)) return host;
  if (host.length > 253 || !hostname.test(host)) throw fail(`has the invalid hostname "${raw}"`);
  return host;
}

/**
 * Returns the canonical form of an address. Two addresses claim the same traffic if and only if
 * these strings are equal.
 */
export function formatSiteAddress({ scheme, host, port, path }: SiteAddress): string {
  return `${scheme}://${host}${port === undefined ? '' : `:${port}`}${path ?? ''}`;
}

/**
 * Returns the traffic that an address claims, which excludes the port. HAProxy sends all ports to
 * the same socket, and Caddy selects the site by host. `https://a` and `https://a:8443` are
 * therefore the same.
 */
function claimOf({ scheme, host, path }: SiteAddress): SiteAddress {
  return { scheme, host, ...(path === undefined ? {} : { path }) };
}

/**
 * Returns each site's addresses as they are passed to Caddy. Ports are removed, so that Caddy
 * rejects an address that two apps claim. If that makes addresses in the same file identical, the
 * one that had no port is used, or else the first one.
 */
export function servedAddresses(sites: readonly CaddySite[]): SiteAddress[][] {
  const parsed = sites.map(({ addresses }) => addresses.map(parseSiteAddress));
  const all = parsed.flat();
  const byPort = [
    ...all.filter(({ port }) => port === undefined),
    ...all.filter(({ port }) => port !== undefined),
  ];
  const chosen = new Map<string, SiteAddress>();
  for (const address of byPort) {
    const claim = formatSiteAddress(claimOf(address));
    if (!chosen.has(claim)) chosen.set(claim, address);
  }
  const served = new Set(chosen.values());
  return parsed.map((addresses) => addresses.filter((address) => served.has(address)).map(claimOf));
}

/**
 * Returns all site addresses of a file in order, without duplicates. Throws like `parseSiteAddress`.
 */
export function siteAddresses(file: Caddyfile): SiteAddress[] {
  const all = file.sites.flatMap((site) => site.addresses.map(parseSiteAddress));
  return [...new Map(all.map((address) => [formatSiteAddress(address), address])).values()];
}

/**
 * Returns the record's `urls` as a list, such as `http://host` and `https://host:8443`.
 * `http://host/path*` becomes `http://host/path`.
 */
export function urlsOfSiteAddresses(addresses: readonly SiteAddress[]): string[] {
  return addresses.map((address) => formatSiteAddress(address).replace(/\*$/, ''));
}

/** Returns the record's `domains`: host[:port] in order, without duplicates. */
export function domainsOfSiteAddresses(addresses: readonly SiteAddress[]): string[] {
  return [...new Set(addresses.map(({ host, port }) => (port === undefined ? host : `${host}:${port}`)))];
}
