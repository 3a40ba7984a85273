import { networkInterfaces } from 'node:os';
import { cachedPeers } from '../../../cluster/node-support.ts';
import { canonicalAddress, isPrivateAddress } from '../../../lib/ip-addresses.ts';
import { connectToPort } from '../../../lib/tcp-port.ts';
import { arrivalIdOf, probeArrival } from '../../../proxy/arrival-probe.ts';
import { proxyPathsOf } from '../../../proxy/paths.ts';
import type { Core, Feature } from '../../feature.ts';
import type { IngressFeature } from '../../ingress/index.ts';
import { createSiteProbe } from '../probe.ts';
import { checkDomainHandler, probeSiteHandler } from './check-handler.ts';
import {
  type ClusterAddresses,
  createHostDnsChecks,
  type HostDnsChecks,
  type HostDnsDeps,
} from './host-dns.ts';
import { createDomainResolver } from './resolver.ts';

/** `covey domain check`, and the DNS checks that deploys and the web UI share with it. */
export function createDomainChecks(
  { config, consul, settings, gossip, peers, cluster, assembled }: Core,
  ingress: IngressFeature,
): HostDnsChecks & Pick<Feature, 'handlers'> {
  function addresses(): ClusterAddresses {
    const members = cachedPeers(gossip).flatMap(({ member, peer }) => (peer?.witness ? [] : member));
    const published = ingress.publicAddresses();
    const floating = ingress.floatingAddresses().map(canonicalAddress);
    const preferred = floating.length > 0 ? floating : published.map(({ address }) => address);
    const reachable = preferred.filter((address) => !isPrivateAddress(address));
    const { trusted, proxyProtocol } = settings.edge.get();
    return {
      nodes: new Map([
        ...members.map(({ name, address }) => [canonicalAddress(address), name] as const),
        ...published.map(({ node, address }) => [address, node] as const),
        ...floating.map((address) => [address, ''] as const),
      ]),
      recommended: reachable.length > 0 ? reachable : preferred,
      proxies: [...trusted, ...proxyProtocol],
    };
  }

  const dnsDeps: HostDnsDeps = {
    resolver: createDomainResolver(),
    addresses,
    issuer: () => ({
      internalCa: config.certificates === 'internal',
      acme: settings.acme.get(),
      dnsZones: (ingress.dns.zones.get() ?? []).map(({ zone }) => zone),
    }),
  };
  const CheckDomain = checkDomainHandler({
    ...cluster,
    ...dnsDeps,
    connect: connectToPort,
    probeArrival,
    arrivalIds: () => cachedPeers(gossip).map(({ member }) => arrivalIdOf(member.name, peers.tls?.ca)),
    localAddresses: () =>
      Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address)),
    siteCertificates: (request, call) => assembled().calls.SiteCertificates(request, call),
    expectsProxyHeader: () => settings.edge.get().proxyProtocol.length > 0,
  });
  return {
    ...createHostDnsChecks(dnsDeps),
    handlers: {
      Cluster: { CheckDomain },
      Peer: {
        ProbeSite: probeSiteHandler(
          cluster.memory,
          createSiteProbe(proxyPathsOf(config).haproxy, consul.checkProofKey),
        ),
      },
    },
  };
}
