import { majorityOf } from '../../../app/definition/balanced.ts';
import { MAX_VOTERS } from '../../../consul/raft.ts';

/** A node as the peer on Consul's leader observes it. */
export interface VoterCandidate {
  name: string;
  /** Empty if the node has no zone. */
  zone: string;
  isWitness: boolean;
  isAlive: boolean;
  /** Whether its agent runs as a server. */
  isServer: boolean;
  /** Its entry in Raft's configuration. Consul adds a new server as `staging`, without a vote. */
  raft: 'voter' | 'staging' | undefined;
  isLeader: boolean;
  /** Whether it is alive and its Raft log is current. */
  isHealthy: boolean;
  /** Whether its peer is reachable and can change the agent's role. */
  canChangeRole: boolean;
  /** The time since `isAlive`, `isServer` or `raft` last changed. */
  stableForMs: number;
}

export interface VoterChange {
  /** `remove` deletes the Raft entry. The others restart the agent as a server or as a client. */
  action: 'promote' | 'demote' | 'remove';
  node: string;
  reason: string;
}

export interface VoterDelays {
  /** How long a voter must be down, or the zones unbalanced, before a voter is replaced. */
  replaceAfterMs: number;
  /** How long a node must be up before covey relies on it. */
  stableAfterMs: number;
}

type Nodes = readonly VoterCandidate[];

/** Returns the next change toward five healthy voters that are spread over the zones, if any. */
export function planVoterChange(nodes: Nodes, delays: VoterDelays): VoterChange | undefined {
  const demoted = nodes.find(({ raft, isAlive, isServer }) => raft && isAlive && !isServer);
  if (demoted) return change('remove', demoted, 'its agent is a client');
  const voters = nodes.filter(({ raft }) => raft === 'voter');
  const spare = bestSpare(nodes, voters, delays);
  const joining = nodes.filter(({ raft, isAlive, isServer }) => isAlive && isServer && raft !== 'voter');
  if (spare && joining.length === 0 && voters.length < MAX_VOTERS)
    return change('promote', spare, `there are only ${voters.length} voters`);

  // Removing a dead voter first never lowers the number of failures that the cluster tolerates.
  const inRaft = nodes.filter(({ raft }) => raft);
  const dead = inRaft.find(({ isAlive, stableForMs }) => !isAlive && stableForMs >= delays.replaceAfterMs);
  if (dead && (inRaft.length > MAX_VOTERS || (spare && joining.length === 0)))
    return change('remove', dead, 'it is down');
  return joining.length > 0
    ? demoteJoining(joining, voters, spare, delays)
    : demoteVoter(voters, spare, delays);
}

function change(
  action: VoterChange['action'],
  node: VoterCandidate | undefined,
  reason: string,
): VoterChange | undefined {
  return node && { action, node: node.name, reason };
}

const liveVotersInZoneOf = ({ zone }: VoterCandidate, voters: Nodes): number =>
  voters.filter((voter) => voter.isAlive && voter.zone === zone).length;

/** Sorts the most useful voter first: from the zone with the fewest voters, then a witness. */
function byUsefulness(nodes: Nodes, voters: Nodes): VoterCandidate[] {
  return nodes.toSorted(
    (a, b) =>
      liveVotersInZoneOf(a, voters) - liveVotersInZoneOf(b, voters) ||
      Number(b.isWitness) - Number(a.isWitness) ||
      (a.name < b.name ? -1 : 1),
  );
}

function bestSpare(nodes: Nodes, voters: Nodes, { stableAfterMs }: VoterDelays): VoterCandidate | undefined {
  const clients = nodes.filter((node) => node.isAlive && !node.isServer && node.canChangeRole);
  return byUsefulness(clients, voters).find(({ stableForMs }) => stableForMs >= stableAfterMs);
}

/** Handles a server without a vote: a new node, a replaced voter that is back, or a failed promotion. */
function demoteJoining(
  joining: Nodes,
  voters: Nodes,
  spare: VoterCandidate | undefined,
  { replaceAfterMs, stableAfterMs }: VoterDelays,
): VoterChange | undefined {
  // Consul may give the server its vote just as it stops, so the others must suffice in that case.
  if (voters.filter(({ isHealthy }) => isHealthy).length < majorityOf(voters.length + 1)) return undefined;
  const changeable = joining.filter(({ canChangeRole }) => canChangeRole);
  if (voters.length >= MAX_VOTERS) return change('demote', changeable[0], 'there are enough voters');
  const stuck = changeable.find(({ stableForMs }) => stableForMs >= replaceAfterMs + stableAfterMs);
  return spare && change('demote', stuck, 'it did not catch up with the leader');
}

function demoteVoter(
  voters: Nodes,
  spare: VoterCandidate | undefined,
  delays: VoterDelays,
): VoterChange | undefined {
  if (!voters.every(({ isHealthy, stableForMs }) => isHealthy && stableForMs >= delays.stableAfterMs))
    return undefined;
  const leastUseful = byUsefulness(voters, voters).findLast((each) => each.canChangeRole && !each.isLeader);
  if (voters.length > MAX_VOTERS) return change('demote', leastUseful, `there are ${voters.length} voters`);
  if (!spare || !leastUseful) return undefined;
  // The zone of a node is not known without its peer.
  const isCalm = [...voters, spare].every(
    (each) => each.canChangeRole && each.stableForMs >= delays.replaceAfterMs,
  );
  const isUnbalanced = liveVotersInZoneOf(leastUseful, voters) > liveVotersInZoneOf(spare, voters) + 1;
  return isCalm && isUnbalanced
    ? change('demote', leastUseful, `the zone of ${spare.name} has fewer voters`)
    : undefined;
}
