import type { ClusterContext } from '../../cluster/context.ts';
import { PEER_CONTAINER } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import type { PeerLogReply } from '../../generated/covey/v1/PeerLogReply.ts';
import { createLogTail, PEER_LOG_LINES } from '../../lib/peer-log.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

const MAX_LINE_BYTES = 64 * 1024;

interface PeerLogDeps extends Pick<ClusterContext, 'node' | 'peer'> {
  docker: Pick<Engine, 'logLines'>;
  timeouts: Pick<ClusterContext['timeouts'], 'examine'>;
}

/** This node's log is read directly, because the network may be what is broken. */
export function peerLogHandler(deps: PeerLogDeps): RpcHandlers['Cluster']['PeerLog'] {
  return async ({ node }, { signal }) => {
    if (node === '' || node === deps.node) return await readPeerLog(deps, signal);
    // Leaves the other node time to report that its Docker does not respond.
    return await deps.peer(node).PeerLog({}, { signal, deadline: deps.timeouts.examine + 2_000 });
  };
}

export function nodePeerLogHandler(deps: PeerLogDeps): RpcHandlers['Peer']['PeerLog'] {
  return (_request, { signal }) => readPeerLog(deps, signal);
}

/** Reads Docker's log, which also has earlier runs of the peer and the output of their crashes. */
async function readPeerLog({ docker, timeouts }: PeerLogDeps, signal: AbortSignal): Promise<PeerLogReply> {
  const tail = createLogTail();
  const unfinished = { stdout: Buffer.alloc(0), stderr: Buffer.alloc(0) };
  const limited = AbortSignal.any([signal, AbortSignal.timeout(timeouts.examine)]);
  const options = { signal: limited, tail: PEER_LOG_LINES, follow: false };
  for await (const { stream, line, partial } of docker.logLines(PEER_CONTAINER, options)) {
    const joined = Buffer.concat([unfinished[stream], line]).subarray(0, MAX_LINE_BYTES);
    unfinished[stream] = partial ? joined : Buffer.alloc(0);
    if (!partial) tail.add(joined.toString());
  }
  for (const rest of Object.values(unfinished)) if (rest.length > 0) tail.add(rest.toString());
  return { lines: [...tail.lines] };
}
