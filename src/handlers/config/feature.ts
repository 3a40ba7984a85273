import { defineChecks, errorFinding, okFinding } from '../../lib/check.ts';
import { joinSentences, singleLine } from '../../lib/output-block.ts';
import type { ListSettingParts } from '../backups/index.ts';
import type { Core, Feature } from '../feature.ts';
import type { SecretsFeature } from '../secrets/index.ts';
import { configHandlers } from './handlers.ts';
import type { NodeSettings } from './node/apply.ts';
import { reportNodeSettings } from './node/report.ts';
import { createSettingsSync } from './node/sync.ts';
import { createSettingPartsLister } from './restore.ts';
import { CONFIG_ACCESS_RULES } from './rules.ts';
import { createSettingsStore } from './store.ts';

export interface ConfigFeature extends Feature {
  listSettingParts: ListSettingParts;
}

const CHECK_HINT = 'Run `covey cluster config list` to see the settings of each node.';

/**
 * `covey cluster config`: stores the cluster's settings, and applies them on this node.
 * @param settings is opened with the core, because the proxies need it before any feature exists
 */
export function configFeature(
  { cluster, proxies, watched }: Core,
  { vault }: SecretsFeature,
  settings: NodeSettings,
): ConfigFeature {
  const store = createSettingsStore({ ...cluster, vault, cache: settings.cache });
  const sync = createSettingsSync({ ...cluster, vault, settings });
  const reportThisNode = (signal: AbortSignal) =>
    reportNodeSettings({ settings, sync, proxies, routes: watched.routes }, signal);
  return {
    listSettingParts: createSettingPartsLister(store),
    rules: CONFIG_ACCESS_RULES,
    handlers: {
      Cluster: configHandlers({ ...cluster, store, reportThisNode }),
      Peer: { NodeConfig: (_request, { signal }) => reportThisNode(signal) },
    },
    tasks: { 'cluster settings': sync.run },
    periodicChecks: defineChecks(CHECK_HINT, {
      'cluster settings': async () =>
        sync.failures().length === 0
          ? okFinding('the last known settings are applied')
          : errorFinding(singleLine(joinSentences(sync.failures())), CHECK_HINT),
    }),
  };
}
