// The API of a cluster whose peers restart while a command runs.
import type { Command } from 'commander';
import type { DeployRequest } from '../../generated/covey/v1/DeployRequest.ts';
import type { NodesReply__Output as NodesReply } from '../../generated/covey/v1/NodesReply.ts';
import { clusterMethodNamed, clusterMethods } from '../../rpc/proto.ts';
import type { ClusterCalls } from '../../workflows/calls.ts';
import { selectedClusterName } from '../clusters.ts';
import { loadPeerAccess } from '../options.ts';
import { connectToServingPeer } from '../session.ts';
import { caDigestOf } from './cluster-ca.ts';
import type { ClusterIdentity } from './inventory.ts';

/** Long enough for a plan, which fetches the release. */
const CALL_TIMEOUT_MS = 120_000;

/** Connects to a serving peer for each call. */
export async function openClusterClient(command: Command): Promise<ClusterIdentity & ClusterCalls> {
  const access = await loadPeerAccess(command);
  return {
    cluster:
      (await selectedClusterName(command.optsWithGlobals<{ cluster?: string }>().cluster)) ?? 'default',
    caDigest: access.tls ? caDigestOf(access.tls.ca) : '',
    async call<Reply>(name: string, request: object, signal: AbortSignal): Promise<Reply> {
      const connection = await connectToServingPeer(access, true, signal);
      return connection
        .call(clusterMethodNamed<Reply>(name), request, { signal, deadline: CALL_TIMEOUT_MS })
        .finally(() => connection.close());
    },
    async *deploy(request: DeployRequest, signal) {
      const connection = await connectToServingPeer(access, true, signal);
      try {
        yield* connection.stream(clusterMethods.Deploy, request, { signal });
      } finally {
        connection.close();
      }
    },
  };
}

/** Returns the nodes that have not left the cluster. */
export async function listClusterMembers(calls: ClusterCalls, signal: AbortSignal) {
  const { nodes } = await calls.call<NodesReply>('Nodes', {}, signal);
  return nodes.filter(({ state }) => state !== 'left');
}
