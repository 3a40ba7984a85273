// The steps of a domain check that concern the host's addresses: `dns` and `cdn`.
import type { IncomingHttpHeaders } from 'node:http';
import type { CertificateStatus } from '../../generated/covey/v1/CertificateStatus.ts';
import type { HostDns__Output as HostDns } from '../../generated/covey/v1/HostDns.ts';
import { isPrivateAddress } from '../../lib/ip-addresses.ts';
import { issuerNameOf } from '../../proxy/certificates/x509.ts';
import {
  failedVerdict,
  okVerdict,
  type StepVerdict,
  skippedVerdict,
  warningVerdict,
} from '../../workflows/domain-steps.ts';
import { isFailureStatus } from '../sites/request.ts';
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
 * - `cluster`: a node, or NAT or a TCP load balancer through which the cluster's certificate arrives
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

/** @param served the certificate that the app's master serves */
export function identifyAddress(
  probe: AddressProbe,
  cluster: ClusterAddresses,
  served: CertificateStatus | undefined,
): IdentifiedAddress {
  const leaf = probe.site?.certificate;
  const isOwnCertificate =
    leaf && issuerNameOf(leaf) === served?.issuer && leaf.validToDate.getTime() === served.expiresAt;
  if (probe.node !== undefined || isOwnCertificate) return { ...probe, role: 'cluster' };
  if (cdnNameOf(probe) || isProxyAddress(probe.address, cluster)) return { ...probe, role: 'proxy' };
  const headers = headersOf(probe);
  // The response may be the cluster's, but the previous server may run Caddy too.
  const isCaddy = headers.some(({ server, via }) => /caddy/i.test(`${server} ${via}`));
  return { ...probe, role: headers.length === 0 || isCaddy ? 'unknown' : 'other' };
}

const addressesWith = (probes: readonly IdentifiedAddress[], ...roles: AddressRole[]): string[] =>
  probes.filter(({ role }) => roles.includes(role)).map(({ address }) => address);

export function dnsVerdict(
  { host, state, addresses, foreignAddresses }: HostDns,
  probes: readonly IdentifiedAddress[],
  { cluster, needsPublicAddress }: { cluster: ClusterAddresses; needsPublicAddress: boolean },
): StepVerdict {
  if (state === 'unknown')
    return failedVerdict(
      `The DNS query for ${host} failed or timed out.`,
      "Check the domain's name servers and DNSSEC settings, and the node's `/etc/resolv.conf`.",
    );
  if (state === 'missing') {
    const { message, fix } = missingRecordText(host, cluster);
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
      "Use the nodes' public addresses, or set `certificates: internal` for a private network.",
    );
  return okVerdict(`${host} resolves to ${listAddresses(addresses)}.`);
}

const FIREWALL_FIX =
  "Set the CDN's origin to the public address of a node, and allow TCP 80 and 443 from the CDN in the nodes' firewall.";
const CERTIFICATE_FIX = 'Fix the step `certificate`, or use an SSL mode that does not verify the origin.';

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
  525: ['the TLS handshake with the origin failed', 'Fix the step `certificate`.'],
  526: ["the origin's certificate is not trusted", CERTIFICATE_FIX],
  530: [
    'it cannot resolve the origin, or no tunnel is connected',
    "Check the CDN's DNS record of the origin, and that the tunnel's connector is running.",
  ],
};

/** @param isOriginFailing whether the site also fails without the proxy */
function proxyFault(probe: AddressProbe, name: string, isOriginFailing: boolean): StepVerdict | undefined {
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
  if (response?.headers['cf-mitigated'])
    return warningVerdict(
      `${name} responds with a challenge, so the request did not reach the cluster.`,
      'Open the site in a browser to test it.',
    );
  if (isOriginFailing || (response && !isFailureStatus(response.status))) return undefined;
  const result = response ? `responds with HTTP ${response.status}` : 'does not respond';
  return failedVerdict(`${name} ${result}, although the site works on its node.`, FIREWALL_FIX);
}

export function cdnVerdict(
  probes: readonly IdentifiedAddress[],
  { cluster, isOriginFailing }: { cluster: ClusterAddresses; isOriginFailing: boolean },
): StepVerdict {
  const proxies = probes.filter(({ role }) => role === 'proxy');
  const [first] = proxies;
  if (first === undefined) return skippedVerdict('No CDN or proxy was found in front of the nodes.');
  const nameOf = (probe: AddressProbe) => cdnNameOf(probe) ?? `The proxy at ${probe.address}`;
  const faults = proxies.flatMap((probe) => proxyFault(probe, nameOf(probe), isOriginFailing) ?? []);
  const fault = faults.find(({ state }) => state === 'failed') ?? faults[0];
  if (fault) return fault;
  const responding = proxies.find(({ site }) => site?.response);
  if (!responding) return skippedVerdict(`${nameOf(first)} was not tested, or did not respond.`);
  const message = `${nameOf(responding)} is in front of the site, and responds with HTTP ${responding.site?.response?.status}.`;
  if (cluster.proxies.length > 0) return okVerdict(message);
  return warningVerdict(
    `${message} The app sees its address instead of the client's.`,
    "Add the proxy's networks with `covey config set edge.trusted NETWORKS`.",
  );
}
