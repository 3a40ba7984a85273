// The steps of a domain check that concern the host's addresses: `dns` and `cdn`.
import type { IncomingHttpHeaders } from 'node:http';
import type { CertificateStatus } from '../../../generated/covey/v1/CertificateStatus.ts';
import type { HostDns__Output as HostDns } from '../../../generated/covey/v1/HostDns.ts';
import { isPrivateAddress } from '../../../lib/ip-addresses.ts';
import { issuerNameOf } from '../../../proxy/certificates/x509.ts';
import {
  failedVerdict,
  okVerdict,
  type StepVerdict,
  skippedVerdict,
  warningVerdict,
} from '../../../workflows/domain-steps.ts';
import { isFailureStatus } from '../request.ts';
import { type AddressProbe, isRedirectLoop } from './address-probes.ts';
import {
  type ClusterAddresses,
  describeRecords,
  isProxyAddress,
  listAddresses,
  missingRecordText,
  staleRecordText,
} from './host-dns.ts';

/**
 * - `cluster`: a node, or NAT or a TCP load balancer that forwards connections to one
 * - `proxy`: a CDN, a tunnel or another load balancer
 * - `other`: a server that responds in place of the cluster
 * - `unknown`: it was not probed, or did not respond
 */
type AddressRole = 'cluster' | 'proxy' | 'other' | 'unknown';

export interface IdentifiedAddress extends AddressProbe {
  role: AddressRole;
}

/** The response header by which each CDN is recognized. */
const CDN_HEADERS: Readonly<Record<string, string>> = {
  'cf-ray': 'Cloudflare',
  'x-amz-cf-id': 'CloudFront',
  'x-azure-ref': 'Azure Front Door',
  'x-fastly-request-id': 'Fastly',
  'cdn-pullzone': 'Bunny',
};

const headersOf = ({ ports }: AddressProbe): IncomingHttpHeaders[] =>
  ports.flatMap(({ response }) => (response ? [response.headers] : []));

const cdnNameOf = (probe: AddressProbe): string | undefined =>
  Object.entries(CDN_HEADERS).find(([name]) => headersOf(probe).some((headers) => name in headers))?.[1];

/**
 * @param served the certificate that the app's master serves
 * @param isRoutable whether the cluster could have responded to the arrival probe
 */
export function identifyAddress(
  probe: AddressProbe,
  cluster: ClusterAddresses,
  { served, isRoutable }: { served: CertificateStatus | undefined; isRoutable: boolean },
): IdentifiedAddress {
  const leaf = probe.site?.certificate;
  const isOwnCertificate =
    leaf && issuerNameOf(leaf) === served?.issuer && leaf.validToDate.getTime() === served.expiresAt;
  if (probe.node !== undefined || isOwnCertificate) return { ...probe, role: 'cluster' };
  if (cdnNameOf(probe) || isProxyAddress(probe.address, cluster)) return { ...probe, role: 'proxy' };
  if (probe.arrival === 'cluster') return { ...probe, role: leaf ? 'proxy' : 'cluster' };
  return { ...probe, role: probe.arrival === 'other' && isRoutable ? 'other' : 'unknown' };
}

const addressesWith = (probes: readonly IdentifiedAddress[], ...roles: AddressRole[]): string[] =>
  probes.filter(({ role }) => roles.includes(role)).map(({ address }) => address);

export function dnsVerdict(
  { host, state, addresses, foreignAddresses }: HostDns,
  probes: readonly IdentifiedAddress[],
  {
    cluster,
    needsPublicAddress,
    hasDnsChallenge,
  }: { cluster: ClusterAddresses; needsPublicAddress: boolean; hasDnsChallenge: boolean },
): StepVerdict {
  if (state === 'unknown')
    return failedVerdict(
      `The DNS query for ${host} failed or timed out.`,
      "Check the domain's name servers and DNSSEC settings, and the node's `/etc/resolv.conf`.",
    );
  if (state === 'missing') {
    const { message, fix } = missingRecordText(host, cluster, hasDnsChallenge);
    return failedVerdict(message, fix);
  }
  const direct = addressesWith(probes, 'cluster');
  const stale = foreignAddresses.filter((address) => !direct.includes(address));
  if (direct.length > 0 && stale.length > 0) {
    const { message, fix } = staleRecordText(host, stale);
    return failedVerdict(message, fix);
  }
  const repoint = `Point ${host} at ${listAddresses(cluster.recommended)}.`;
  const others = addressesWith(probes, 'other');
  if (others.length > 0)
    return failedVerdict(
      `${host} has ${describeRecords(others)}, where a server other than this cluster responds.`,
      `${repoint} If that server is a proxy, make it forward to the nodes. After a change, resolvers return the old record until its TTL expires.`,
    );
  const unknown = addressesWith(probes, 'unknown');
  if (unknown.length > 0)
    return warningVerdict(
      `${host} has ${describeRecords(unknown)}, and covey cannot confirm that it leads to this cluster.`,
      `${repoint} No change is needed if NAT or a load balancer forwards the address to the nodes.`,
    );
  const internal = needsPublicAddress ? addresses.filter(isPrivateAddress) : [];
  if (internal.length > 0)
    return warningVerdict(
      `${host} has ${describeRecords(internal)}, which the CA and clients on the internet cannot reach.`,
      "Use the nodes' public addresses. For a private site, let covey manage the zone with `covey cluster dns set ZONE --provider NAME`, or set `certificates: internal`.",
    );
  const isPrivate = hasDnsChallenge && addresses.every(isPrivateAddress);
  const note = isPrivate ? ', which clients on the internet cannot reach' : '';
  return okVerdict(`${host} resolves to ${listAddresses(addresses)}${note}.`);
}

const FIREWALL_FIX =
  "Set the CDN's origin to the public address of a node, and allow TCP 80 and 443 from the CDN in the nodes' firewall.";
const CERTIFICATE_FIX =
  'Fix the step `certificate`. To obtain the first one, turn off the CDN\'s own redirect to HTTPS ("Always Use HTTPS").';

/** The statuses with which Cloudflare reports a problem between itself and the origin. */
const ORIGIN_ERRORS: Readonly<Record<number, readonly [cause: string, fix: string]>> = {
  520: [
    'the origin sent an empty or invalid response',
    'Check that `edge.proxyProtocol` does not include the CDN.',
  ],
  521: ['the origin refused the connection', FIREWALL_FIX],
  522: ['the connection to the origin timed out', FIREWALL_FIX],
  523: ['the origin is unreachable', FIREWALL_FIX],
  524: ['the origin did not respond in time', 'Fix the step `container`.'],
  525: ['the TLS handshake with the origin failed', CERTIFICATE_FIX],
  526: [
    "the origin's certificate is not trusted",
    `${CERTIFICATE_FIX} An internal certificate needs the SSL mode Full.`,
  ],
  530: [
    'it cannot resolve the origin, or no tunnel is connected',
    "Check the CDN's DNS record of the origin, and that the tunnel's connector is running.",
  ],
};

/** Evaluates a proxy that responds, but has not passed the arrival probe on to the cluster. */
function otherOriginVerdict(name: string, status: number): StepVerdict {
  const fix =
    'Set its origin to the public address of a node, and exempt `/.well-known/acme-challenge/` from its login, bot check and cache.';
  // A login or a bot check responds with a redirect or a denial, and hides the origin.
  return status < 300 || status === 404
    ? failedVerdict(
        `${name} responds with HTTP ${status}, but a request through it did not reach this cluster.`,
        fix,
      )
    : warningVerdict(
        `${name} responds with HTTP ${status}, and covey cannot confirm that it forwards to this cluster.`,
        fix,
      );
}

/** The state of the site inside the cluster, which determines what a proxy's response shows. */
interface OriginState {
  /** Whether the site also fails without the proxy. */
  isOriginFailing: boolean;
  /** Whether the app's master would have responded to the arrival probe. */
  respondsToProbes: boolean;
}

function proxyFault(
  probe: AddressProbe,
  name: string,
  { isOriginFailing, respondsToProbes }: OriginState,
): StepVerdict | undefined {
  if (probe.site?.state !== 'open') return undefined; // The step `ports` reports this.
  const { url, certificate, response } = probe.site;
  const isInvalid = !certificate?.checkHost(url.hostname) || certificate.validToDate.getTime() < Date.now();
  // A TCP load balancer passes on the failed handshake of a site that has no certificate.
  if (url.protocol === 'https:' && isInvalid && (certificate || cdnNameOf(probe) || !isOriginFailing))
    return failedVerdict(
      `${name} has no valid certificate for ${url.hostname}.`,
      'Add a certificate for the host there. A wildcard certificate covers only one label.',
    );
  if (isRedirectLoop(probe))
    return failedVerdict(
      `${name} returns a redirect loop for ${url.href}. The usual cause is that it connects to the nodes over plain HTTP.`,
      "Make it connect over HTTPS, which is the SSL mode Full (strict) at Cloudflare, or add the proxy's addresses to `edge.trusted`.",
    );
  const [cause, fix] = ORIGIN_ERRORS[response?.status ?? 0] ?? [];
  if (cause && fix) return failedVerdict(`${name} responds with HTTP ${response?.status}: ${cause}.`, fix);
  if (response && !isFailureStatus(response.status))
    return probe.arrival === 'other' && respondsToProbes
      ? otherOriginVerdict(name, response.status)
      : undefined;
  if (isOriginFailing) return undefined;
  const result = response ? `responds with HTTP ${response.status}` : 'does not respond';
  return failedVerdict(`${name} ${result}, although the site works on its node.`, FIREWALL_FIX);
}

export function cdnVerdict(
  probes: readonly IdentifiedAddress[],
  cluster: ClusterAddresses,
  origin: OriginState,
): StepVerdict {
  const proxies = probes.filter(({ role }) => role === 'proxy');
  const [first] = proxies;
  if (first === undefined) return skippedVerdict('No CDN or proxy was found in front of the nodes.');
  const nameOf = (probe: AddressProbe) => cdnNameOf(probe) ?? `The proxy at ${probe.address}`;
  const faults = proxies.flatMap((probe) => proxyFault(probe, nameOf(probe), origin) ?? []);
  const fault = faults.find(({ state }) => state === 'failed') ?? faults[0];
  if (fault) return fault;
  const responding = proxies.find(({ site }) => site?.response);
  if (!responding) return skippedVerdict(`${nameOf(first)} was not tested, or did not respond.`);
  const message = `${nameOf(responding)} is in front of the site, and responds with HTTP ${responding.site?.response?.status}.`;
  if (cluster.proxies.length > 0) return okVerdict(message);
  return warningVerdict(
    `${message} The app sees its address instead of the client's.`,
    "Add the proxy's networks with `covey cluster config set edge.trusted NETWORKS`.",
  );
}
