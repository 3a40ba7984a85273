import { Resolver } from 'node:dns/promises';
import { afterAll, beforeAll } from 'vitest';
import { type DnsServer, startDnsServer } from '../../lab/dns-server.ts';
import * as lab from '../../lab/lab.ts';
import { covey, must, NODES, runOn } from './support.ts';

export const TTL_SECONDS = 5;
export let dns: DnsServer;
/** An unused address on the lab's network. */
export let floatingIp: string;

const resolver = new Resolver({ timeout: 1_000, tries: 1 });
const nodeByAddress = new Map<string, string>();

/** Runs a DNS server for the calling file. Afterwards, removes the zone and the floating IP from the cluster. */
export function useDnsServer(): void {
  beforeAll(async () => {
    dns = await startDnsServer();
    resolver.setServers([dns.server]);
    floatingIp = dns.address.replace(/\d+$/, '250');
    for (const node of NODES) nodeByAddress.set(await lab.address(node), node);
  });
  afterAll(async () => {
    await covey('node1', 'cluster', 'dns', 'remove', dns.zone);
    await covey('node1', 'cluster', 'floating-ip', 'remove');
    await dns.remove();
  });
}

/** Lets covey manage the address records of every name in the zone. */
export function manageZone() {
  const provider = ['--provider', 'rfc2136', '--server', dns.server];
  const records = ['--name', `*.${dns.zone}`, '--ttl', `${TTL_SECONDS}`];
  return runOn('node2', ['covey', 'cluster', 'dns', 'set', dns.zone, ...provider, ...records], {
    input: dns.credentialsText,
  });
}

export const nodesInDns = async () =>
  (await resolver.resolve4(`shop.${dns.zone}`)).map((each) => nodeByAddress.get(each)).sort();

/** Returns the nodes that have the floating IP on an interface. */
export async function holders(nodes: readonly string[] = NODES): Promise<string[]> {
  const outputs = await Promise.all(nodes.map((node) => must(node, 'ip', '-o', 'address')));
  return nodes.filter((_, index) => outputs[index]?.includes(` ${floatingIp}/`));
}
