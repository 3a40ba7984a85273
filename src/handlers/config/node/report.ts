import type { NodeConfigReport } from '../../../generated/covey/v1/NodeConfigReport.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import type { Watched } from '../../../lib/watched.ts';
import type { NodeProxies } from '../../../proxy/node-proxies.ts';
import type { NodeSettings } from './apply.ts';
import { listOverrides } from './overrides.ts';
import type { SettingsSync } from './sync.ts';

const PROXY_TIMEOUT_MS = 5_000;

/** Brings this node's settings up to date, and returns their state and the node's overrides. */
export async function reportNodeSettings(
  deps: {
    settings: NodeSettings;
    sync: SettingsSync;
    proxies: Pick<NodeProxies, 'progress'>;
    /** Is set when the proxies have loaded a configuration. */
    routes: Pick<Watched<unknown>, 'changes'>;
  },
  signal: AbortSignal,
): Promise<NodeConfigReport> {
  const { settings, sync, proxies, routes } = deps;
  const { own, cache } = settings;
  await sync.refresh(signal);
  const report = {
    node: own.config.node,
    overrides: await listOverrides(own, Object.keys(cache.get().settings)),
  };
  if (sync.failures().length > 0)
    return { ...report, state: 'failed', message: joinSentences(sync.failures()) };
  const timeout = AbortSignal.timeout(PROXY_TIMEOUT_MS);
  for await (const _ of routes.changes(AbortSignal.any([signal, timeout])))
    if (proxies.progress().behindSince === undefined) return { ...report, state: 'applied' };
  if (!timeout.aborted) signal.throwIfAborted();
  const message =
    'The proxies have not loaded their latest configuration. If this persists, run `covey node doctor`.';
  return { ...report, state: 'pending', message };
}
