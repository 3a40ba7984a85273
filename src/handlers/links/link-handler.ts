import { withFields } from '../../app/description/row.ts';
import { withoutRequestedLinks, withRequestedLink } from '../../app/link-changes.ts';
import { appNotFoundError } from '../../cluster/records.ts';
import type { EngineContext } from '../../engine/context.ts';
import { configureApp } from '../../engine/operations/configure.ts';
import { streamMessages } from '../../engine/operations/progress.ts';
import { commonRequestFields } from '../../engine/operations/request.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

/** Handles `Link`, which adds or removes one item of the setting `links`. */
export function linkHandler(deps: EngineContext): RpcHandlers['Cluster']['Link'] {
  return (request, call) =>
    streamMessages(async (emit) => {
      const { app, remove } = request;
      const fields = {
        ...commonRequestFields(call, request, emit),
        app,
        kind: remove ? 'unlink' : 'link',
      } as const;
      await configureApp(deps, fields, (state, { tenant }) => {
        if (remove) {
          const links = withoutRequestedLinks(state, request);
          return { state: withFields(state, { links }), title: 'remove the link from Consul' };
        }
        const target = state.apps.find(({ name }) => name === request.target);
        // The target may have got another owner while the tenant was waiting for the lock.
        if (!target || (tenant && target.record.owner !== tenant)) throw appNotFoundError(request.target);
        const links = withRequestedLink(state, target, request);
        return {
          state: withFields(state, { links }),
          title: 'record the link in Consul',
          startsRelays: true,
        };
      });
    });
}
