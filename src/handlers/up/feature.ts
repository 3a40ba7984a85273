import type { RpcHandlers } from '../../rpc/handler.ts';
import type { Core, Feature } from '../feature.ts';
import type { FloatingIpFeature } from '../floating-ip/feature.ts';
import type { IngressFeature } from '../ingress/feature.ts';
import type { OperationsFeature } from '../operations/feature.ts';
import type { PushFeature } from '../push/feature.ts';
import type { SecretsFeature } from '../secrets/feature.ts';
import { createHostResolver } from './domain-dns.ts';
import { UP_ACCESS_RULES } from './rules.ts';
import { settingsHandler } from './settings-handler.ts';
import { upHandler } from './up-handler.ts';

export interface UpFeature extends Feature {
  handlers: { Cluster: Pick<RpcHandlers['Cluster'], 'Up' | 'Settings'> };
}

/** `covey up`: the settings of apps, and the choice of their nodes. */
export function upFeature(
  { engine }: Core,
  { withProgressLog }: OperationsFeature,
  { vault, variables }: SecretsFeature,
  { git }: PushFeature,
  ingress: IngressFeature,
  floatingIp: FloatingIpFeature,
): UpFeature {
  const resolveHost = createHostResolver();
  const publicAddresses = () => [
    ...floatingIp.addresses(),
    ...ingress.publicAddresses().map(({ address }) => address),
  ];
  return {
    rules: UP_ACCESS_RULES,
    handlers: {
      Cluster: {
        Up: withProgressLog(upHandler({ ...engine, vault, variables, git, resolveHost, publicAddresses })),
        Settings: settingsHandler({ ...engine, variables, resolveHost, publicAddresses }),
      },
    },
  };
}
