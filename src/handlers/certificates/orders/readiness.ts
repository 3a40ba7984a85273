import { isPrivateAddress } from '../../../lib/ip-addresses.ts';
import type { Arrival } from '../../../proxy/arrival-probe.ts';
import { canonicalHost, isLocalOrMetadataHost } from '../../../render/hosts.ts';

/** Whether a CA's validation of a host would reach this node. */
export interface Readiness {
  /**
   * - `arrives`: a request to each address reached this node's Caddy.
   * - `own-address`: the addresses belong to the cluster, but a request did not confirm it.
   * - `unverified`: DNS or an address did not respond, as behind NAT without hairpinning.
   * - `elsewhere`: there is no record, or an address belongs to another server.
   * - `other-node`: the cluster routes the host's challenges to another node.
   */
  kind: 'arrives' | 'own-address' | 'unverified' | 'elsewhere' | 'other-node';
  /** Completes the sentence "HOST is waiting for DNS: …". Empty if DNS is not the obstacle. */
  cause: string;
  /** Set if the host has addresses, and none of them is on the internet. */
  isPrivate?: boolean;
}

/** Ranks the results. A rise cancels the backoff of failed orders. It is stored with each attempt. */
export const CONFIDENCE: Readonly<Record<Readiness['kind'], number>> = {
  'other-node': 0,
  elsewhere: 0,
  unverified: 1,
  'own-address': 2,
  arrives: 3,
};

export interface ReadinessDeps {
  arrivalId: string;
  /** Returns the addresses of the nodes, and the floating IPs. */
  clusterAddresses(): readonly string[];
  /** Returns the host's addresses in each view of DNS that the CA may have. */
  lookup(host: string): Promise<(string[] | undefined)[]>;
  isTenantHost(host: string): boolean;
  probe(target: { host: string; address: string }, signal: AbortSignal): Promise<Arrival>;
}

const MAX_PROBED_ADDRESSES = 16;
const MAX_NAMED_ADDRESSES = 4;

export async function checkReadiness(
  deps: ReadinessDeps,
  host: string,
  signal: AbortSignal,
): Promise<Readiness> {
  const local = await deps.probe({ host, address: '127.0.0.1' }, signal);
  if (local.kind === 'covey' && local.id !== deps.arrivalId) return { kind: 'other-node', cause: '' };
  const views = new Map((await deps.lookup(host)).map((addresses) => [String(addresses), addresses]));
  const results = await Promise.all(
    [...views.values()].map((each) => checkAddresses(deps, host, each, signal)),
  );
  const addresses = [...views.values()].flatMap((each) => each ?? []);
  return {
    ...results.reduce((best, each) => (CONFIDENCE[each.kind] > CONFIDENCE[best.kind] ? each : best)),
    isPrivate: addresses.length > 0 && addresses.every(isPrivateAddress),
  };
}

async function checkAddresses(
  { arrivalId, clusterAddresses, isTenantHost, probe }: ReadinessDeps,
  host: string,
  addresses: readonly string[] | undefined,
  signal: AbortSignal,
): Promise<Readiness> {
  if (addresses === undefined) return { kind: 'unverified', cause: 'its name servers are not responding' };
  if (addresses.length === 0) return { kind: 'elsewhere', cause: 'it has no A or AAAA record' };
  const own = new Set(clusterAddresses());

  async function classify(address: string): Promise<'arrives' | 'own' | 'silent' | 'foreign'> {
    // DNS records must not make the peer call its own machine, nor those of a tenant the private network.
    if (isLocalOrMetadataHost(canonicalHost(address) ?? address)) return own.has(address) ? 'own' : 'foreign';
    if (!own.has(address) && isPrivateAddress(address) && isTenantHost(host)) return 'silent';
    const arrival = await probe({ host, address }, signal);
    if (arrival.kind === 'covey' && arrival.id === arrivalId) return 'arrives';
    if (own.has(address)) return 'own';
    return arrival.kind === 'silent' ? 'silent' : 'foreign';
  }

  const probed = addresses.slice(0, MAX_PROBED_ADDRESSES);
  const classes = await Promise.all(probed.map(classify));
  const having = (name: (typeof classes)[number]) => probed.filter((_, index) => classes[index] === name);
  const list = (name: (typeof classes)[number]) => having(name).slice(0, MAX_NAMED_ADDRESSES).join(', ');
  if (classes.includes('foreign'))
    return { kind: 'elsewhere', cause: `requests to ${list('foreign')} do not reach this cluster` };
  // A node without IPv6 cannot test the IPv6 addresses of a CDN that it has reached by IPv4.
  const isForwarded = having('arrives').some((address) => !own.has(address));
  if (classes.includes('silent') && !isForwarded)
    return { kind: 'unverified', cause: `requests to ${list('silent')} get no response` };
  return { kind: classes.every((each) => each === 'arrives') ? 'arrives' : 'own-address', cause: '' };
}
