import type { NodeGossip } from '../../cluster/node-gossip.ts';
import { encodeGossipReply, parseGossipRequest } from '../../gossip/wire.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

/** Handles a gossip message from another node. Errors: `invalid`. */
export function gossipHandler({
  handleRequest,
}: {
  handleRequest: NodeGossip['handleRequest'];
}): RpcHandlers['Peer']['Gossip'] {
  return async (request) => ({
    ...encodeGossipReply(handleRequest(parseGossipRequest(request))),
    timeMs: Date.now(),
  });
}
