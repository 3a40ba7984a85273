import { MAX_BLOCKS, parseBlock } from '../../app/traffic.ts';
import type { EngineContext } from '../../engine/context.ts';
import { changeAppState, configureApp } from '../../engine/operations/configure.ts';
import { streamMessages } from '../../engine/operations/progress.ts';
import { commonRequestFields } from '../../engine/operations/request.ts';
import { withBlocks } from '../../lib/blocks.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

/** Handles `Block`. It reads the setting under the app's lock, so concurrent calls all take effect. */
export function blockHandler(deps: EngineContext): RpcHandlers['Cluster']['Block'] {
  return (request, call) =>
    streamMessages(async (emit) => {
      const { app } = request;
      const changes = request.entries.map(parseBlock);
      const fields = { ...commonRequestFields(call, request, emit), app, kind: 'configure' } as const;
      await configureApp(deps, fields, async (current, context) => {
        const block = withBlocks(current.record.blocks ?? [], changes, context.now);
        if (block.length > MAX_BLOCKS)
          throw new CoveyError('invalid', `${app} can have at most ${MAX_BLOCKS} blocks.`, {
            hint: 'Block a network, or an address list.',
          });
        return {
          state: await changeAppState(deps.kv, current, { block }, context),
          title: 'record the blocks in Consul',
        };
      });
    });
}
