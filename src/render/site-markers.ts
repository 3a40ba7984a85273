/**
 * The Caddy variable in which each site of an app lists the app's rules (`formatSiteMarkers`).
 * `proxy/caddy/protection.ts` adds the access check in front of all directives of the site.
 */
export const PROTECTED_SITES_VARIABLE = 'covey_protected';

/** The Caddy variable with the `holdId` of a protected site that serves the maintenance page. */
export const CLOSED_APP_VARIABLE = 'covey_closed_app';

/** A rule as Caddy needs it. */
export interface SiteMarker {
  readonly site: string;
  readonly adds?: boolean;
  readonly public?: boolean;
  /** Absent if the rule has no addresses. */
  readonly addresses?: {
    readonly networks: readonly string[];
    /** `only`: there are no credentials. `also`: either admits a client. `both`: a client needs both. */
    readonly kind: 'only' | 'also' | 'both';
  };
}

/**
 * Returns the value of `PROTECTED_SITES_VARIABLE`. An entry is `SITE` or `SITE|KIND|NETWORKS`. It starts
 * with `+` if the rule adds to the wider ones, and with `!` if it is public.
 */
export const formatSiteMarkers = (markers: readonly SiteMarker[]): string =>
  markers
    .map(({ site, addresses, ...marker }) => {
      const prefix = marker.public ? '!' : marker.adds ? '+' : '';
      return [`${prefix}${site}`, ...(addresses ? [addresses.kind, addresses.networks.join()] : [])].join(
        '|',
      );
    })
    .join(' ');

/** The inverse of `formatSiteMarkers`. */
export const parseSiteMarkers = (text: string): SiteMarker[] =>
  text.split(' ').map((entry) => {
    const [name = '', kind, networks] = entry.split('|');
    return {
      site: name.replace(/^[+!]/, ''),
      ...(name.startsWith('+') && { adds: true }),
      ...(name.startsWith('!') && { public: true }),
      ...(networks !== undefined && {
        addresses: {
          networks: networks.split(',').filter(Boolean),
          kind: kind === 'also' || kind === 'both' ? kind : 'only',
        },
      }),
    };
  });
