import type { RpcHandlers } from '../../rpc/handler.ts';
import type { Core, Feature } from '../feature.ts';
import type { OperationsFeature } from '../operations/feature.ts';
import type { PushFeature } from '../releases/push/feature.ts';
import type { SecretsFeature } from '../secrets/feature.ts';
import type { DomainsFeature } from '../sites/domains/feature.ts';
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
  { resolveHosts, checkNewHosts }: DomainsFeature,
): UpFeature {
  return {
    rules: UP_ACCESS_RULES,
    handlers: {
      Cluster: {
        Up: withProgressLog(upHandler({ ...engine, vault, variables, git, checkNewHosts })),
        Settings: settingsHandler({ ...engine, variables, resolveHosts }),
      },
    },
  };
}
