import { ownedVolumes } from './claims.ts';
import type { HostNeeds } from './definition/host-needs.ts';
import { appModelOf } from './model.ts';
import type { AppRecord, NamedRecord } from './record.ts';

/**
 * Returns what a node must have before an app may fail over to it. The failover and the check of the
 * slave both use this. Another app's volume is omitted, because it arrives with that app's failover.
 */
export function takeoverNeedsOf(
  { paths = [], ...host }: HostNeeds,
  record: Pick<AppRecord, 'settings'>,
  others: readonly NamedRecord[],
): HostNeeds {
  const isArriving = (volume: string) => others.some((other) => ownedVolumes(other).includes(volume));
  // An app without settings keeps starting on the empty directory that Docker creates.
  const required = paths.filter(({ isCreated }) => appModelOf(record).inspectsData || !isCreated);
  // The address may be the gateway of a network that does not exist yet.
  const hasOwnAddresses = host.networks.some(({ subnets }) => subnets);
  const addresses = hasOwnAddresses ? [] : host.ports.flatMap(({ address }) => address || []);
  return {
    ...host,
    external: host.external.filter(({ kind, name }) => !(kind === 'volume' && isArriving(name))),
    ...(required.length > 0 && { paths: required }),
    ...(addresses.length > 0 && { addresses: [...new Set(addresses)] }),
  };
}
