import { createAppQuery } from '../../../cluster/app-queries.ts';
import type { ViewedApp } from '../../../cluster/view.ts';
import { tlsHostsOf } from '../tls-hosts.ts';
import { type ChallengeZone, challengeZoneOf } from './zones.ts';

/** A host or wildcard of an app for which its master can order a certificate with a DNS-01 challenge. */
export interface DnsOrderSite {
  app: string;
  master: string;
  /** The tenant who owns the app. */
  owner: string | undefined;
  host: string;
  zone: ChallengeZone;
  /** The part of the lifetime that is left when Caddy renews a certificate of its own. */
  renewalRatio?: number;
}

/** Matches the hosts and wildcards that a CA accepts. */
const ORDERABLE_NAME = /^(?:\*\.)?(?:[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?(?:\.(?!$)|$)){2,}$/;

const orderableSitesIn = createAppQuery(({ name: app, record }) =>
  tlsHostsOf(record)
    .filter(({ host }) => ORDERABLE_NAME.test(host))
    .map(({ host, acceptsClusterAcme, renewalRatio }) => ({
      site: { app, master: record.master, owner: record.owner || undefined, host, renewalRatio },
      acceptsClusterAcme,
    })),
);

/** Returns the HTTPS hosts and wildcards that are in one of the zones and have no other certificate source. */
export function dnsOrderSitesOf(
  view: { apps: readonly ViewedApp[] },
  zones: readonly ChallengeZone[],
  internalCa: boolean,
): DnsOrderSite[] {
  if (zones.length === 0) return [];
  return orderableSitesIn(view).flatMap(({ site, acceptsClusterAcme }) => {
    const zone = challengeZoneOf(site.host, zones);
    return zone && acceptsClusterAcme(internalCa) ? [{ ...site, zone }] : [];
  });
}
