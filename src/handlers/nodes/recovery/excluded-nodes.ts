import type { Member } from '../../../consul/members.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { CallContext, RpcHandlers } from '../../../rpc/handler.ts';
import type { RawProtocol } from '../../../rpc/listener.ts';
import { includesNode, type NodeAddress } from './record.ts';

interface PeerEndpoints {
  handlers: RpcHandlers;
  protocols: Record<string, RawProtocol>;
}

/**
 * Rejects the steps, transfers and gossip of the nodes that a recovery has excluded. Their
 * certificates are still valid, and they may act on the records of the old cluster.
 */
export function rejectExcludedNodes(
  { handlers, protocols }: PeerEndpoints,
  excluded: () => readonly NodeAddress[],
): PeerEndpoints {
  const guardCall =
    (handler: (request: never, call: CallContext) => unknown) => (request: never, call: CallContext) => {
      const { name } = call.caller;
      if (!includesNode(excluded(), name)) return handler(request, call);
      throw new CoveyError('refused', `The cluster was recovered without ${name}.`, {
        hint: `Run \`covey cluster rejoin\` on ${name}.`,
      });
    };
  const guardProtocol =
    (accept: RawProtocol): RawProtocol =>
    (socket, caller) =>
      includesNode(excluded(), caller.name) ? socket.destroy() : accept(socket, caller);
  const guarded = Object.fromEntries(
    Object.entries(handlers.Peer).map(([name, each]) => [name, guardCall(each)]),
  );
  return {
    // An excluded node needs `LastRecovery` to find out that it must stop.
    handlers: {
      ...handlers,
      Peer: { ...handlers.Peer, ...guarded, LastRecovery: handlers.Peer.LastRecovery },
    },
    protocols: Object.fromEntries(
      Object.entries(protocols).map(([name, each]) => [name, guardProtocol(each)]),
    ),
  };
}

/** Adds the excluded nodes as `left`, so that no interrupted operation waits for them. */
export function withExcludedAsLeft(members: readonly Member[], excluded: readonly NodeAddress[]): Member[] {
  const unlisted = excluded.filter(({ name }) => !includesNode(members, name));
  return [...members, ...unlisted.map((node): Member => ({ ...node, state: 'left', server: false }))];
}
