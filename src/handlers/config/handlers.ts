import { ADMINS_ONLY, assertRole } from '../../access/rules.ts';
import { loadBaseDomain } from '../../cluster/base-domain.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { CLUSTER_SETTING_KEYS, DEFAULT_CATALOGS, isSecretSetting } from '../../config/cluster-keys.ts';
import { configSchema } from '../../config/schema.ts';
import type { ConfigReply } from '../../generated/covey/v1/ConfigReply.ts';
import type { NodeConfigReport } from '../../generated/covey/v1/NodeConfigReport.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { formatConfigValue } from './node/overrides.ts';
import type { SettingsStore } from './store.ts';

/** Exceeds the time for which a node waits for its proxies. */
const NODE_TIMEOUT_MS = 8_000;

interface ConfigHandlerDeps extends Pick<ClusterContext, 'node' | 'kv' | 'members' | 'peer'> {
  store: SettingsStore;
  reportThisNode(signal: AbortSignal): Promise<NodeConfigReport>;
}

export function configHandlers(
  deps: ConfigHandlerDeps,
): Pick<RpcHandlers['Cluster'], 'Config' | 'SetConfig' | 'BaseDomain'> {
  const { kv, store } = deps;
  return {
    Config: async ({ reveal }, { caller, signal }) => {
      if (reveal) assertRole({ does: 'read secret settings', staff: ADMINS_ONLY }, caller);
      return await describeSettings(deps, signal, reveal);
    },
    SetConfig: async (change, { caller, signal }) => {
      await store.change(change, caller.name, signal);
      return await describeSettings(deps, signal);
    },
    BaseDomain: async ({ set, remove }, { caller, signal }) => {
      if (set !== '' || remove) {
        // An access rule covers a complete call, and more roles may read the domain than change it.
        assertRole({ does: 'change the base domain', staff: ADMINS_ONLY }, caller);
        const values: Record<string, string> = set === '' ? {} : { baseDomain: set };
        await store.change({ set: values, unset: remove ? ['baseDomain'] : [] }, caller.name, signal);
      }
      return { domain: await loadBaseDomain(kv, signal) };
    },
  };
}

async function describeSettings(
  deps: ConfigHandlerDeps,
  signal: AbortSignal,
  reveal = false,
): Promise<ConfigReply> {
  const { settings } = await deps.store.list(signal);
  const revealed = new Map<string, string>();
  for (const [key, stored] of reveal ? Object.entries(settings) : [])
    revealed.set(key, await deps.store.reveal(key, stored, signal));
  const members = (await deps.members()).filter(({ state }) => state !== 'left');
  const reports = members
    .toSorted((a, b) => a.name.localeCompare(b.name))
    .map(
      async ({ name: node, state }): Promise<NodeConfigReport> =>
        state === 'alive'
          ? await reportNode(deps, node, signal)
          : { node, state: 'unreachable', message: 'The node is down.' },
    );
  const defaults = configSchema.parse({ node: deps.node });
  return {
    settings: [...new Set([...CLUSTER_SETTING_KEYS, ...Object.keys(settings)])].toSorted().map((key) => {
      const stored = settings[key];
      const secret = isSecretSetting(key) || stored?.secret !== undefined;
      if (stored === undefined)
        return {
          key,
          secret,
          source: 'default',
          value: DEFAULT_CATALOGS[key] ?? formatConfigValue(defaults, key),
        };
      const value = revealed.get(key) ?? stored.value;
      return { key, secret, source: 'cluster', value, changed: stored.changed, by: stored.by };
    }),
    nodes: await Promise.all(reports),
  };
}

async function reportNode(
  deps: ConfigHandlerDeps,
  node: string,
  signal: AbortSignal,
): Promise<NodeConfigReport> {
  try {
    if (node === deps.node)
      return await deps.reportThisNode(AbortSignal.any([signal, AbortSignal.timeout(NODE_TIMEOUT_MS)]));
    return await deps.peer(node).NodeConfig({}, { signal, deadline: NODE_TIMEOUT_MS });
  } catch (thrown) {
    signal.throwIfAborted();
    const { code, message } = asCoveyError(thrown);
    const isUnreachable = node !== deps.node && (code === 'unavailable' || code === 'timeout');
    return { node, state: isUnreachable ? 'unreachable' : 'failed', message: joinSentences([message]) };
  }
}
