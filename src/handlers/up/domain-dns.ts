import { Resolver } from 'node:dns/promises';
import { isIP } from 'node:net';
import { reportedPeers } from '../../cluster/node-support.ts';
import type { Member } from '../../consul/members.ts';
import type { HostDns__Output as HostDns } from '../../generated/covey/v1/HostDns.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { probeHostOf } from '../../render/wildcards.ts';
import type { DeployDeps } from '../apps/deploy/stages.ts';

/**
 * Returns the addresses of a host: none if DNS has no record, or undefined if DNS did not respond.
 * It never throws.
 */
export type ResolveHost = (host: string) => Promise<string[] | undefined>;

const DNS_TIMEOUT_MS = 1_500;
const NO_RECORD_CODES: readonly unknown[] = ['ENOTFOUND', 'ENODATA'];

/** Names that public DNS never resolves, and that clients resolve by other means. */
const LOCAL_HOST = /(^|\.)(localhost|local)$/;

/** Queries the node's name servers directly, because a call to `getaddrinfo` cannot be cancelled. */
export function createHostResolver(servers?: readonly string[]): ResolveHost {
  return async (host) => {
    const resolver = new Resolver();
    if (servers) resolver.setServers(servers);
    const timer = setTimeout(() => resolver.cancel(), DNS_TIMEOUT_MS);
    const results = await Promise.allSettled([resolver.resolve4(host), resolver.resolve6(host)]);
    clearTimeout(timer);
    const isConclusive = results.every(
      (result) => result.status === 'fulfilled' || NO_RECORD_CODES.includes(result.reason.code),
    );
    const addresses = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
    return isConclusive || addresses.length > 0 ? addresses : undefined;
  };
}

/**
 * Returns the DNS state of each host that public DNS can resolve.
 * @param hosts as `HOST[:PORT]`
 */
export async function checkHostDns(
  resolve: ResolveHost,
  hosts: readonly string[],
  nodeAddresses: readonly string[],
): Promise<HostDns[]> {
  const names = new Set(hosts.map((host) => host.replace(/:\d+$/, '')));
  const checked = [...names].filter((host) => host.includes('.') && !isIP(host) && !LOCAL_HOST.test(host));
  const states = checked.map(async (host) => {
    const addresses = await resolve(probeHostOf(host));
    if (!addresses?.length) return { host, state: addresses ? 'missing' : 'unknown', addresses: [] };
    const isPointed = addresses.some((address) => nodeAddresses.includes(address));
    return { host, state: isPointed ? 'cluster' : 'elsewhere', addresses };
  });
  return await Promise.all(states);
}

/** Returns a warning for each host whose DNS records lead to no node. */
export const domainDnsWarnings = (states: readonly HostDns[]): Problem[] =>
  states.flatMap(({ host, state, addresses }) => {
    if (state === 'missing') return noRecordWarning(host);
    return state === 'elsewhere' ? otherAddressWarning(host, addresses) : [];
  });

export interface DomainDnsDeps extends Pick<DeployDeps, 'gossip'> {
  resolveHost: ResolveHost;
  /** Returns the floating IPs and the nodes' public addresses. */
  publicAddresses(): string[];
}

/** Returns the addresses at which the cluster serves sites. */
export const siteAddressesOf = (deps: DomainDnsDeps, members: readonly Member[]): string[] => [
  ...deps.publicAddresses(),
  ...reportedPeers(deps.gossip, members).flatMap(({ member, peer }) => (peer?.witness ? [] : member.address)),
];

const noRecordWarning = (host: string): Problem =>
  createWarning('domain-not-pointed', {
    subject: host,
    message: `${host} has no DNS record, so clients cannot reach it and it cannot get a public certificate.`,
    fix: "Add an A or AAAA record with the public address of one or more of the cluster's nodes.",
  });

const otherAddressWarning = (host: string, addresses: readonly string[]): Problem =>
  createWarning('domain-not-pointed', {
    subject: host,
    message: `${host} resolves to ${addresses.slice(0, 4).join(', ')}, and no node uses such an address within the cluster.`,
    fix: "Point the DNS record at a node. No change is needed if the address is a node's public address, or if NAT or a load balancer forwards it to the nodes.",
  });
