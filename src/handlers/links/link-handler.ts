import { withoutRequestedLinks, withRequestedLink } from '../../app/link-changes.ts';
import type { EngineContext } from '../../engine/context.ts';
import { configurationHandler } from '../../engine/operations/configure.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

/** Handles `Link`, which adds or removes one item of the setting `links`. */
export function linkHandler(deps: EngineContext): RpcHandlers['Cluster']['Link'] {
  return configurationHandler(deps, {
    kindOf: ({ remove }) => (remove ? 'unlink' : 'link'),
    change: (request, current, { tenant }) => {
      if (request.remove)
        return { state: withoutRequestedLinks(current, request), title: 'remove the link from Consul' };
      const state = withRequestedLink(current, request, tenant);
      return { state, title: 'record the link in Consul', startsRelays: true };
    },
  });
}
