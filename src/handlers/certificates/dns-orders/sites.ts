import { appsWithWildcardIn } from '../../../cluster/app-queries.ts';
import type { ViewedApp } from '../../../cluster/view.ts';
import { acceptsWildcardCertificate } from '../../../render/caddyfile/on-demand.ts';
import { tlsHostsOf } from '../tls-hosts.ts';
import { type ChallengeZone, challengeZoneOf } from './zones.ts';

/** A wildcard of an app for which its master orders a certificate. */
export interface DnsOrderSite {
  app: string;
  master: string;
  /** The tenant who owns the app. */
  owner: string | undefined;
  host: string;
  zone: ChallengeZone;
}

/** Matches the wildcards that a CA accepts. */
const ORDERABLE_WILDCARD = /^\*(?:\.[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?){2,}$/;

/** Returns the HTTPS wildcards that are in one of the zones and have no other certificate source. */
export function dnsOrderSitesOf(
  view: { apps: readonly ViewedApp[] },
  zones: readonly ChallengeZone[],
  internalCa: boolean,
): DnsOrderSite[] {
  return appsWithWildcardIn(view).flatMap(({ name: app, record }) =>
    tlsHostsOf(record).flatMap(({ host, directives }) => {
      const zone = ORDERABLE_WILDCARD.test(host) ? challengeZoneOf(host, zones) : undefined;
      if (zone === undefined || !acceptsWildcardCertificate(directives, internalCa)) return [];
      return [{ app, master: record.master, owner: record.owner || undefined, host, zone }];
    }),
  );
}
