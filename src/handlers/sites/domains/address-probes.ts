import { isWithinScope } from '../../../lib/ip-addresses.ts';
import type { TcpConnection, TcpPortState } from '../../../lib/tcp-port.ts';
import { withTimeout } from '../../../lib/timeout.ts';
import type { Arrival } from '../../../proxy/arrival-probe.ts';
import type { Caller } from '../../../rpc/handler.ts';
import { redirectTargetOf, requestSite, type SiteExchange } from '../request.ts';
import type { ClusterAddresses } from './host-dns.ts';
import type { DomainTarget } from './target.ts';

interface PortProbe extends SiteExchange {
  port: number;
  url: URL;
  state: TcpPortState;
}

/** The requests that a node has sent to one address of a host. */
export interface AddressProbe {
  address: string;
  /** An empty string for a floating IP, and undefined if the address is not the cluster's. */
  node: string | undefined;
  /** The probes of port 80 and, unless the site has only HTTP, of port 443. */
  ports: PortProbe[];
  /** The probe of the port that serves the site. Undefined if the caller may not probe the address. */
  site: PortProbe | undefined;
  /** Which server a request to an address outside the cluster has reached, if it got a response. */
  arrival?: 'cluster' | 'other' | undefined;
}

export interface AddressProbeDeps {
  node: string;
  connect(address: string, port: number, signal: AbortSignal): Promise<TcpConnection>;
  probeArrival(target: { host: string; address: string }, signal: AbortSignal): Promise<Arrival>;
  /** Returns the values by which the Caddies of this cluster identify themselves. */
  arrivalIds(): string[];
  /** Returns the addresses of this machine's network interfaces. */
  localAddresses(): string[];
}

const MAX_FOREIGN_PROBES = 16;
const NODE_RESPONSE_TIMEOUT_MS = 10_000;
/** A CDN reports an origin that drops its packets only after about 20 s. */
const PROXY_RESPONSE_TIMEOUT_MS = 30_000;

/**
 * Whether a caller may make the node connect to an address outside the cluster. Anyone who controls
 * a host's DNS records chooses that address, so internal ones are for roles that can run any code.
 */
export function mayProbeAddress(address: string, { role }: Pick<Caller, 'role'>, isServed: boolean): boolean {
  if (role === 'admin' || role === 'operator' || role === 'peer') return isWithinScope(address, 'loopback');
  return isServed && isWithinScope(address, 'public');
}

/** Requests the site at each address. No redirect is followed. */
export function probeAddresses(
  deps: AddressProbeDeps,
  {
    target,
    addresses,
    cluster,
  }: { target: DomainTarget; addresses: readonly string[]; cluster: ClusterAddresses },
  { caller, signal }: { caller: Caller; signal: AbortSignal },
): Promise<AddressProbe[]> {
  const plainUrl = new URL(target.url.href.replace(/^https:/, 'http:'));
  const urls = target.url.protocol === 'https:' ? [plainUrl, target.url] : [plainUrl];
  const allowed = addresses
    .filter(
      (address) => !cluster.nodes.has(address) && mayProbeAddress(address, caller, target.app !== undefined),
    )
    .slice(0, MAX_FOREIGN_PROBES);

  async function probePort(address: string, url: URL, timeoutMs: number): Promise<PortProbe> {
    const port = url.protocol === 'https:' ? 443 : 80;
    const { state, socket } = await deps.connect(address, port, signal);
    const exchange =
      socket && (await withTimeout(timeoutMs, signal, (limit) => requestSite(socket, url, limit)));
    return { port, url, state, ...exchange };
  }

  async function findArrival(address: string): Promise<AddressProbe['arrival']> {
    const arrival = await deps.probeArrival({ host: target.url.hostname, address }, signal);
    if (arrival.kind === 'covey') return deps.arrivalIds().includes(arrival.id) ? 'cluster' : 'other';
    return arrival.kind === 'other' ? 'other' : undefined;
  }

  async function probeAddress(address: string): Promise<AddressProbe> {
    const node = cluster.nodes.get(address);
    if (node === undefined && !allowed.includes(address))
      return { address, node, ports: [], site: undefined };
    const timeoutMs = node === undefined ? PROXY_RESPONSE_TIMEOUT_MS : NODE_RESPONSE_TIMEOUT_MS;
    const [results, arrival] = await Promise.all([
      Promise.all(urls.map((url) => probePort(address, url, timeoutMs))),
      node === undefined ? findArrival(address) : undefined,
    ]);
    // Many NAT gateways do not send a machine's packets back to it.
    const isBehindNat = node === deps.node && !deps.localAddresses().includes(address);
    const isInconclusive = isBehindNat && results.every(({ state }) => state !== 'open');
    const ports = isInconclusive
      ? results.map((probe) => ({ ...probe, state: 'untested' as const }))
      : results;
    return { address, node, ports, site: ports.at(-1), arrival };
  }

  return Promise.all(addresses.map(probeAddress));
}

/** Whether the site's URL redirects to itself, directly or through its other scheme. */
export function isRedirectLoop({ ports, site }: AddressProbe): boolean {
  const next = (probe: PortProbe | undefined): PortProbe | undefined => {
    const { status = 0, headers = {} } = probe?.response ?? {};
    // A page may set a cookie and then reload itself once.
    if (!probe || (headers['set-cookie'] && status !== 301 && status !== 308)) return undefined;
    const target = redirectTargetOf(probe, probe.url);
    return ports.find(({ url }) => url.href === target?.href);
  };
  return site !== undefined && (next(site) === site || next(next(site)) === site);
}
