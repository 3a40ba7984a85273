import { isIP } from 'node:net';
import type { AppRecord } from '../../../app/record.ts';
import type { HostDns__Output as HostDns } from '../../../generated/covey/v1/HostDns.ts';
import { isInNetworks, isPrivateAddress } from '../../../lib/ip-addresses.ts';
import type { Problem } from '../../../lib/problem.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { withTimeout } from '../../../lib/timeout.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { isWildcardHost, probeHostOf } from '../../../render/wildcards.ts';
import { tlsHostsOf } from '../../certificates/index.ts';
import { allowsDnsChallenge, checkCaa, type IssuerSettings, usesClusterAcme } from './caa.ts';
import type { DomainResolver } from './resolver.ts';

/** The addresses through which clients can reach the cluster. */
export interface ClusterAddresses {
  /** The node of each address, or an empty string for a floating IP. */
  nodes: ReadonlyMap<string, string>;
  /** The addresses that a DNS record should have. */
  recommended: readonly string[];
  /** The addresses and networks of the configured CDNs and load balancers. */
  proxies: readonly string[];
}

export interface HostDnsDeps {
  resolver: DomainResolver;
  addresses(): ClusterAddresses;
  issuer(): IssuerSettings;
}

/** The checks that need only DNS, and are therefore fast enough for a deploy. They never throw. */
export interface HostDnsChecks {
  /**
   * Returns the DNS state of each host that public DNS can resolve.
   * @param hosts as `HOST[:PORT]`
   */
  resolveHosts(hosts: readonly string[]): Promise<HostDns[]>;
  /** Like `resolveHosts`, with a warning for each address or CAA record that blocks a host. */
  checkNewHosts(
    hosts: readonly string[],
    record: Pick<AppRecord, 'caddyfile'>,
  ): Promise<{ dns: HostDns[]; warnings: Problem[] }>;
}

const DEPLOY_DNS_TIMEOUT_MS = 1_500;
/** How long a deploy waits for CAA records once it has the addresses. */
const CAA_GRACE_MS = 100;
const MAX_LISTED_ADDRESSES = 8;

/** Returns false for addresses, and for names that clients resolve by other means than DNS. */
export const isInPublicDns = (host: string): boolean =>
  host.includes('.') && !isIP(host) && !/\.(localhost|local)$/.test(host);

export const listAddresses = (addresses: readonly string[]): string =>
  addresses.slice(0, MAX_LISTED_ADDRESSES).join(', ') +
  (addresses.length > MAX_LISTED_ADDRESSES ? ' and more' : '');

/** Names the records that have these addresses, as in "the AAAA record 2001:db8::1". */
export function describeRecords(addresses: readonly string[]): string {
  return [...Map.groupBy(addresses, (address) => (isIP(address) === 6 ? 'AAAA' : 'A'))]
    .map(([type, same]) => `the ${type} record${same.length > 1 ? 's' : ''} ${listAddresses(same)}`)
    .join(' and ');
}

export const isProxyAddress = (address: string, { proxies }: ClusterAddresses): boolean =>
  isInNetworks(
    address,
    proxies.map((proxy) => (proxy.includes('/') ? proxy : `${proxy}/${isIP(proxy) === 6 ? 128 : 32}`)),
  );

/** Resolves a host or a wildcard, and compares its addresses with the cluster's. */
export async function resolveHostDns(
  resolver: DomainResolver,
  host: string,
  cluster: ClusterAddresses,
  signal: AbortSignal,
): Promise<HostDns> {
  const addresses = await resolver.addresses(probeHostOf(host), signal);
  if (!addresses?.length)
    return { host, state: addresses ? 'missing' : 'unknown', addresses: [], foreignAddresses: [] };
  const others = addresses.filter((address) => !cluster.nodes.has(address));
  const foreignAddresses = others.filter((address) => !isProxyAddress(address, cluster));
  const dns = { host, addresses, foreignAddresses };
  if (foreignAddresses.length === 0) return { ...dns, state: others.length === 0 ? 'cluster' : 'proxy' };
  return { ...dns, state: foreignAddresses.length === addresses.length ? 'elsewhere' : 'mixed' };
}

/** @param hasDnsChallenge whether the host gets its certificate without a record */
export function missingRecordText(
  host: string,
  { recommended }: ClusterAddresses,
  hasDnsChallenge: boolean,
): { message: string; fix: string } {
  const fix = `Add an A or AAAA record for ${host} with one or more of the cluster's addresses: ${listAddresses(recommended)}.`;
  if (!hasDnsChallenge)
    return {
      message: `${host} has no DNS record, so clients cannot reach it and it cannot get a public certificate.`,
      fix,
    };
  return {
    message: `${host} has no DNS record, so clients reach it only if their own DNS server has the name.`,
    fix: `${fix} For a private site, use a node's address in your VPN or LAN instead. The certificate needs no record.`,
  };
}

export const staleRecordText = (host: string, foreign: readonly string[]) => ({
  message: `${host} points at the cluster, but also has ${describeRecords(foreign)}. Clients and the CA may connect there instead.`,
  fix: `Remove ${describeRecords(foreign)}. If an address belongs to a node, add it to that node's \`publicAddresses\`.`,
});

function addressWarnings(
  { host, state, foreignAddresses }: HostDns,
  cluster: ClusterAddresses,
  hasDnsChallenge: boolean,
): Problem[] {
  const warn = (text: { message: string; fix: string }) => [
    createWarning('domain-not-pointed', { subject: host, ...text }),
  ];
  if (state === 'missing') return warn(missingRecordText(host, cluster, hasDnsChallenge));
  if (state === 'mixed') return warn(staleRecordText(host, foreignAddresses));
  if (state !== 'elsewhere') return [];
  const check = `After the deploy, \`covey domain check ${shellQuote(host)}\` tests that.`;
  // covey has only one of a node's private addresses, and must not suggest a public one for a private site.
  if (foreignAddresses.every(isPrivateAddress))
    return warn({
      message: `${host} resolves to ${listAddresses(foreignAddresses)}, which the cluster does not use itself.`,
      fix: `No change is needed if that private address leads to a node, for example in a VPN. ${check}`,
    });
  return warn({
    message: `${host} resolves to ${listAddresses(foreignAddresses)}, and no node has such an address.`,
    fix: `Point the DNS record at ${listAddresses(cluster.recommended)}, unless a CDN, a load balancer or NAT forwards it to the nodes. ${check}`,
  });
}

export function createHostDnsChecks({ resolver, addresses, issuer }: HostDnsDeps): HostDnsChecks {
  const namesOf = (hosts: readonly string[]): string[] =>
    [...new Set(hosts.map((host) => host.replace(/:\d+$/, '')))].filter(isInPublicDns);

  const resolveHosts: HostDnsChecks['resolveHosts'] = (hosts) =>
    withTimeout(DEPLOY_DNS_TIMEOUT_MS, undefined, (signal) => {
      const cluster = addresses();
      return Promise.all(namesOf(hosts).map((host) => resolveHostDns(resolver, host, cluster, signal)));
    });

  async function caaWarnings(host: string, signal: AbortSignal): Promise<Problem[]> {
    const { state, message, fix } = await checkCaa(resolver, host, issuer(), signal);
    return state === 'failed' ? [createWarning('domain-caa', { subject: host, message, fix })] : [];
  }

  return {
    resolveHosts,
    checkNewHosts: async (hosts, record) => {
      const names = namesOf(hosts);
      if (names.length === 0) return { dns: [], warnings: [] };
      const acmeSites = tlsHostsOf(record).filter(
        (site) => names.includes(site.host) && usesClusterAcme(site, issuer()),
      );
      // Which records apply to a wildcard depends on how its certificates will be ordered.
      const sites = acmeSites.filter(({ host }) => !isWildcardHost(host));
      const caaLimit = new AbortController();
      const caa = Promise.all(sites.map(({ host }) => caaWarnings(host, caaLimit.signal)));
      const dns = await resolveHosts(names);
      const timer = setTimeout(() => caaLimit.abort(), CAA_GRACE_MS);
      const forbidden = (await caa).flat();
      clearTimeout(timer);
      const cluster = addresses();
      const hasDnsChallenge = (name: string): boolean =>
        acmeSites.some(({ host }) => host === name) && allowsDnsChallenge(name, issuer());
      const unpointed = dns.flatMap((each) => addressWarnings(each, cluster, hasDnsChallenge(each.host)));
      return { dns, warnings: [...unpointed, ...forbidden] };
    },
  };
}
