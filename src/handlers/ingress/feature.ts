import type { Core, Feature } from '../feature.ts';
import type { SecretsFeature } from '../secrets/index.ts';
import { createDnsRecords, type DnsRecords } from './dns/dns-records.ts';
import { createFloatingIp } from './floating-ip/floating-ip.ts';
import { createIngress, type Ingress } from './ingress.ts';
import { INGRESS_ACCESS_RULES } from './rules.ts';
import { withdrawTrafficHandler } from './withdrawal.ts';

export interface IngressFeature extends Feature, Pick<Ingress, 'publicAddresses'> {
  dns: Pick<DnsRecords, 'zones' | 'openProvider'>;
  floatingAddresses(): string[];
}

/** Directs clients to the serving nodes, with DNS records or a floating IP. */
export function ingressFeature(core: Core, secrets: SecretsFeature): IngressFeature {
  const ingress = createIngress(core);
  const dns = createDnsRecords(core, secrets, ingress);
  const floatingIp = createFloatingIp(core, secrets, ingress);
  return {
    dns,
    publicAddresses: ingress.publicAddresses,
    floatingAddresses: floatingIp.addresses,
    rules: INGRESS_ACCESS_RULES,
    handlers: {
      Cluster: {
        WithdrawTraffic: withdrawTrafficHandler(core.cluster, ingress.withdrawal),
        ...dns.handlers.Cluster,
        ...floatingIp.handlers.Cluster,
      },
      Peer: { ...floatingIp.handlers.Peer },
    },
    tasks: { ...ingress.tasks, ...dns.tasks, ...floatingIp.tasks },
    problems: (state) => [...dns.problems(state), ...floatingIp.problems(state)],
    trafficIfLost: (loss) => [...dns.trafficIfLost(loss), ...floatingIp.trafficIfLost(loss)],
  };
}
