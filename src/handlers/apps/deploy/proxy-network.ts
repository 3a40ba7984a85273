import type { AppRecord } from '../../../app/record.ts';
import type { AppSettings } from '../../../app/settings/settings.ts';
import { hasVersion, type ReportedPeer } from '../../../cluster/node-support.ts';
import type { ReleaseSpec } from './stages.ts';

interface ProxyNetworkChoice {
  spec: Pick<ReleaseSpec, 'master' | 'target' | 'ran'>;
  old: Pick<AppRecord, 'master' | 'settings'> | undefined;
  peers: readonly Pick<ReportedPeer, 'peer' | 'isDown'>[];
}

/**
 * Returns the settings of a deploy with `own_proxy_network`, unless an app of 0.5.0 must stay on
 * `cluster_default` for now. The switch changes the proxy's address and ends calls from other apps, so a
 * move, a failover, a rollback or a rename does not cause it. None of them reverts it either.
 */
export function withOwnProxyNetwork(
  settings: AppSettings | undefined,
  { spec, old, peers }: ProxyNetworkChoice,
): AppSettings | undefined {
  if (settings === undefined) return undefined;
  const isNewRelease = spec.master === old?.master && !spec.target && !spec.ran;
  // A failover to an older peer would bring the old address back.
  const hasOwn = !old?.settings || old.settings.own_proxy_network || (isNewRelease && areAllUpgraded(peers));
  return hasOwn ? { ...settings, own_proxy_network: true } : settings;
}

export const areAllUpgraded = (peers: ProxyNetworkChoice['peers']): boolean =>
  peers.every(({ peer, isDown }) => (peer ? hasVersion('0.6.0', peer.version) : isDown));
