import { asCoveyError } from '../../lib/errors.ts';
import { isOlderVersion, type NodeVersion, unsupportedNodeProblems } from '../../lib/peer-versions.ts';
import { version } from '../../lib/version.ts';
import type { Candidate, NodeSetupAction } from './candidates.ts';
import type { ClusterCa } from './cluster-ca.ts';
import { fetchClusterNodes } from './join.ts';
import { isRunningNode } from './steps.ts';

interface VersionContext {
  action: NodeSetupAction;
  /** The cluster's nodes, if the action has fetched them. */
  nodes: readonly NodeVersion[];
  peers: readonly string[];
  existingCa: Pick<ClusterCa, 'operator'> | undefined;
  signal: AbortSignal;
}

/** Returns a problem if the setup would skip a version on a node, or put this version next to a node that is too old. */
export async function findVersionProblems(
  candidates: readonly Pick<Candidate, 'name' | 'isNode' | 'facts'>[],
  context: VersionContext,
): Promise<string[]> {
  if (context.action !== 'upgrade')
    // A running node keeps its version.
    return candidates.every(({ facts }) => isRunningNode(facts))
      ? []
      : unsupportedNodeProblems(context.nodes);
  // A node that already has this version can always be repaired.
  const outdated = candidates
    .filter(({ isNode, facts }) => isNode && isOlderVersion(facts.version, version))
    .map(({ name, facts }) => ({ name, version: facts.version }));
  if (outdated.length === 0) return [];
  const others = (await fetchNodesIfReachable(context)).filter(
    ({ name }) => !outdated.some((each) => each.name === name),
  );
  return unsupportedNodeProblems([...outdated, ...others]);
}

async function fetchNodesIfReachable({ peers, existingCa, signal }: VersionContext): Promise<NodeVersion[]> {
  if (existingCa === undefined) return [];
  try {
    return await fetchClusterNodes(peers, await existingCa.operator(), signal);
  } catch (thrown) {
    // The upgrade may be needed to repair the only peer.
    if (asCoveyError(thrown).code === 'unavailable') return [];
    throw thrown;
  }
}
