import { type AppRecord, type NamedRecord, siteUrls } from '../../app/record.ts';
import { type ClusterView, recordedAppsIn } from '../../cluster/view.ts';
import { serviceCheckUrls } from '../../consul/registration.ts';
import { memoizeByObject } from '../../lib/memoize.ts';
import { tlsSitesOf } from '../../render/caddyfile/site-traits.ts';
import { wildcardFor } from '../../render/wildcards.ts';

/** Limits the cost of an app with many domains, and the size of its gossip entry. */
const MAX_URLS_PER_APP = 20;

const parseUrls = (urls: readonly string[]): URL[] => urls.flatMap((url) => URL.parse(url) ?? []);

/** Returns the sites of all apps by host, with the longest path first. */
const sitesByHost = memoizeByObject((apps: ClusterView['apps']) => {
  const sites = recordedAppsIn({ apps })
    .flatMap(({ name, record }) => parseUrls(siteUrls(record)).map((url) => ({ app: name, url })))
    .toSorted((a, b) => b.url.pathname.length - a.url.pathname.length);
  return Map.groupBy(sites, ({ url }) => url.hostname);
});

/** Returns the sites of a host, or else those of its wildcard, with the longest path first. */
export function sitesOnHost({ apps }: Pick<ClusterView, 'apps'>, host: string): { app: string; url: URL }[] {
  const byHost = sitesByHost(apps);
  return byHost.get(host) ?? byHost.get(wildcardFor(host)) ?? [];
}

/** Returns the app whose site serves a URL, or undefined if the URL is not one of a site. */
export function appServingUrl(view: Pick<ClusterView, 'apps'>, target: URL): string | undefined {
  if (!['http:', 'https:'].includes(target.protocol)) return undefined;
  return sitesOnHost(view, target.hostname).find(
    ({ url }) => ['', url.port].includes(target.port) && target.pathname.startsWith(url.pathname),
  )?.app;
}

const declaredUrlsOf = memoizeByObject((record: AppRecord): { custom: URL[]; standard: URL[] } => {
  // Each TLS handshake could make Caddy order a certificate for a host that is not in use yet.
  const isOnDemand = tlsSitesOf(record).some((site) => site.isOnDemand);
  const addresses = siteUrls(record).filter(
    (url) => !url.includes('*') && !(isOnDemand && url.startsWith('https:')),
  );
  return {
    custom: parseUrls(serviceCheckUrls(record.service_json ?? '')),
    standard: parseUrls([...(record.check_urls ?? []), ...addresses]),
  };
});

/**
 * Returns the URLs to monitor: the HTTP checks in the app's `service.json`, or else its
 * CONSUL_CHECK_URLS and site addresses. URLs that the app's own sites do not serve are omitted.
 */
export function monitoredUrlsOf(view: Pick<ClusterView, 'apps'>, { name, record }: NamedRecord): URL[] {
  const { custom, standard } = declaredUrlsOf(record);
  const isOwn = (url: URL): boolean => appServingUrl(view, url) === name;
  const urls = (custom.some(isOwn) ? custom : standard).filter(isOwn);
  return [...new Map(urls.map((url) => [url.href, url])).values()].slice(0, MAX_URLS_PER_APP);
}
