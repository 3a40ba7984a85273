import { SWARM_PREFIX } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { appNotFoundError, loadRecords } from '../../cluster/records.ts';
import type { QuarantinedPart } from '../../cluster/served.ts';
import { CoveyError } from '../../lib/errors.ts';
import { diffProxyFile, type ProxyFiles } from '../../proxy/texts.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

/**
 * Returns the proxy configuration that the records call for on this node, the live configuration,
 * and the parts that are in quarantine.
 */
export type InspectProxyConfig = (
  app: string | undefined,
) => Promise<{ desired: ProxyFiles; live: ProxyFiles; refused: readonly QuarantinedPart[] }>;

/**
 * Forwards the request to the target node, because only that node has its own settings and its live
 * configuration.
 */
export function renderHandler(
  deps: Pick<ClusterContext, 'node' | 'kv' | 'peer'>,
): RpcHandlers['Cluster']['Render'] {
  return async (request, { signal }) => {
    // A swarm key has no master. Its configuration is the same on every node.
    const hasMaster = request.app !== '' && !request.app.startsWith(SWARM_PREFIX);
    const node = request.node || (hasMaster ? await masterOf(request.app, deps, signal) : deps.node);
    return await deps.peer(node).Render({ ...request, node }, { signal });
  };
}

async function masterOf(
  app: string,
  { kv }: Pick<ClusterContext, 'kv'>,
  signal: AbortSignal,
): Promise<string> {
  const { readable, unreadable } = await loadRecords(kv, signal);
  const found = readable.find(({ name }) => name === app);
  if (found !== undefined) return found.record.master;
  if (unreadable.some(({ name }) => name === app)) {
    const hint = 'Specify a node with `--node`.';
    throw new CoveyError('invalid', `The record of ${app} cannot be read, so its master is unknown.`, {
      hint,
    });
  }
  throw appNotFoundError(app);
}

export function nodeRenderHandler(deps: {
  node: string;
  show: InspectProxyConfig;
}): RpcHandlers['Peer']['Render'] {
  return async ({ app, diff }) => {
    const { desired, live, refused } = await deps.show(app === '' ? undefined : app);
    const names = Object.keys(desired) as (keyof ProxyFiles)[];
    const all = names.map((name) => ({
      name,
      text: diff ? diffProxyFile(name, live[name], desired[name]) : desired[name],
    }));
    const files = diff ? all.filter(({ text }) => text !== '') : all;
    return {
      node: deps.node,
      files,
      differs: diff && (files.length > 0 || refused.length > 0),
      refused: refused.map((each) => ({ ...each })),
    };
  };
}
