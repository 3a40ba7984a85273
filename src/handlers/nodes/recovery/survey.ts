import { majorityOf } from '../../../app/definition/balanced.ts';
import { hostOfRaftAddress } from '../../../consul/raft.ts';
import type { ConsulAgentReply__Output as AgentReport } from '../../../generated/covey/v1/ConsulAgentReply.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { peerMethods } from '../../../rpc/proto.ts';
import { unmanagedAgentError } from '../consul-agent.ts';
import type { NodeRecovery } from './node-recovery.ts';
import {
  includesNode,
  joinNodeNames,
  type NodeAddress,
  parseRecoveryRecord,
  type RecoveryRecord,
} from './record.ts';

const REPORT_TIMEOUT_MS = 8_000;

export interface Survivor extends NodeAddress {
  agent: AgentReport;
  recovery: RecoveryRecord | undefined;
}

/**
 * Queries the peers of all nodes. A node is lost if neither its peer nor its Consul agent responds.
 * @throws CoveyError `refused` if a node is running but cannot be part of a recovery
 */
export async function surveyNodes(
  recovery: NodeRecovery,
  signal: AbortSignal,
): Promise<{ survivors: Survivor[]; lost: NodeAddress[] }> {
  const members = (await recovery.members(signal)).filter(({ state }) => state !== 'left');
  const stored = recovery.nodes();
  const isStored = ({ name, address }: NodeAddress) =>
    stored.some((each) => each.name === name || each.address === address);
  const nodes = [...stored, ...members.filter((member) => !isStored(member))];

  async function query({ name, address }: NodeAddress): Promise<Survivor | NodeAddress> {
    const node = { name, address };
    const options = { signal, deadline: REPORT_TIMEOUT_MS };
    try {
      const last = (await recovery.call(node, peerMethods.LastRecovery, {}, options)).recovery;
      const agent = await recovery.call(node, peerMethods.ConsulAgent, {}, options);
      return { name: agent.node, address, agent, recovery: last ? parseRecoveryRecord(last) : undefined };
    } catch (thrown) {
      signal.throwIfAborted();
      const { code, message } = asCoveyError(thrown);
      const isAlive = members.some((each) => each.name === name && each.state === 'alive');
      if (!isAlive && (code === 'unavailable' || code === 'timeout')) return node;
      throw new CoveyError('refused', `${name} is running, but its peer cannot be queried: ${message}`, {
        cause: thrown,
        hint: `Start or upgrade the peer on ${name}. To recover without that node, power it off and wait a minute.`,
      });
    }
  }

  const results = (await Promise.all(nodes.map(query))).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  return {
    survivors: results.filter((each): each is Survivor => 'agent' in each),
    lost: results.filter((each) => !('agent' in each)),
  };
}

/**
 * Returns the survivors that have a Raft log, as the voters of the recovered cluster.
 * @param node the node that runs the recovery
 * @throws CoveyError `refused` if a recovery is unnecessary or impossible
 */
export function chooseRecoveryVoters(node: string, survivors: readonly Survivor[]): RecoveryRecord['voters'] {
  const withLeader = survivors.find(({ agent }) => agent.hasLeader);
  if (withLeader) throw hasLeaderError(withLeader.name, withLeader.recovery);
  if (!includesNode(survivors, node))
    throw new CoveyError('refused', `${node} cannot reach its own peer at its address in the cluster.`, {
      hint: 'Run `covey node doctor` on that node.',
    });
  for (const { name, agent } of survivors) {
    if (agent.id === '') throw unmanagedAgentError(name);
    if (agent.server && !agent.responds)
      throw new CoveyError('refused', `The Consul server on ${name} does not respond.`, {
        hint: 'Run `docker start covey-consul` there, then try again. If it stays down, run `docker logs covey-peer` and `docker logs covey-consul`.',
      });
  }
  const voters = survivors.flatMap(({ name, address: host, agent }) => {
    const address = agent.raftPeers.find((each) => hostOfRaftAddress(each) === host);
    return agent.server && address !== undefined ? [{ name, id: agent.id, address }] : [];
  });
  if (voters.length === 0)
    throw new CoveyError('refused', `None of ${joinNodeNames(survivors)} has a copy of Consul's data.`, {
      hint: 'Start one of the voters. If all are lost, see docs/guides/recovery.md.',
    });
  const withLog = survivors.filter(({ name }) => includesNode(voters, name));
  const shareKeys = new Set(withLog.map(({ recovery }) => recovery?.id)).size === 1;
  const seesMajority = ({ agent: { raftPeers } }: Survivor) =>
    voters.filter(({ address }) => raftPeers.includes(address)).length >= majorityOf(raftPeers.length);
  if (shareKeys && withLog.every(seesMajority))
    throw new CoveyError('refused', `A majority of Consul's voters is running: ${joinNodeNames(voters)}.`, {
      hint: 'Wait a minute for the election. If there is still no leader, check ports 8300 and 8301 between these nodes.',
    });
  return voters;
}

export function hasLeaderError(node: string, last: RecoveryRecord | undefined): CoveyError {
  const finished = last ? ` The recovery of ${last.at} is complete.` : '';
  return new CoveyError(
    'refused',
    `Consul has a leader according to ${node}, so there is nothing to recover.${finished}`,
    {
      hint: 'Run `covey status` to see which apps need a failover. To remove a lost node, run `covey node remove NODE`.',
      reason: 'consul-has-leader',
    },
  );
}
