export interface DrillSite {
  readonly scheme: 'http' | 'https';
  /** In lower case and without a port, because routing ignores the port. */
  readonly host: string;
  readonly path: string;
}

/**
 * Selects the first HTTP and the first HTTPS site among an app's site addresses. `path` defaults to
 * the path in the address. Addresses that a client cannot request by name, such as a bare IP
 * address, are skipped, so the result can be empty.
 */
export function selectDrillSites(urls: readonly string[], path?: string): DrillSite[] {
  const all = urls.flatMap((url) => parseSite(url, path) ?? []);
  return (['http', 'https'] as const).flatMap((scheme) => all.find((site) => site.scheme === scheme) ?? []);
}

export const drillSiteUrl = ({ scheme, host, path }: DrillSite): string => `${scheme}://${host}${path}`;

function parseSite(text: string, path: string | undefined): DrillSite | undefined {
  // Records written by covey's predecessor also contain addresses without a scheme, which mean
  // HTTPS.
  const url = URL.parse(text.includes('://') ? text : `https://${text}`);
  if (url === null || !/^[a-z0-9._-]+$/.test(url.hostname)) return undefined;
  // The server name in a TLS handshake cannot be an IP address.
  if (/^[\d.]+$/.test(url.hostname)) return undefined;
  const scheme = url.protocol === 'http:' ? 'http' : url.protocol === 'https:' ? 'https' : undefined;
  return scheme && { scheme, host: url.hostname, path: path ?? url.pathname };
}
