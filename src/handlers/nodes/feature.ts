import type { ClusterContext } from '../../cluster/context.ts';
import type { NodeGossip } from '../../cluster/node-gossip.ts';
import { cachedPeers, nodeVersionsOf, reportedPeers } from '../../cluster/node-support.ts';
import { nodeRows } from '../../cluster/placement/cluster-nodes.ts';
import { liveMemberNames, recordedAppsIn } from '../../cluster/view.ts';
import type { Member } from '../../consul/members.ts';
import { encodeGossipReply, parseGossipRequest } from '../../gossip/wire.ts';
import { NODE_ARCHITECTURE } from '../../lib/architecture.ts';
import { version } from '../../lib/version.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { DoctorFeature } from '../doctor/index.ts';
import type { Core, Feature } from '../feature.ts';
import type { ResourcesFeature } from '../resources/index.ts';
import { clusterHealth } from '../status/index.ts';
import type { TenantsFeature } from '../tenants/index.ts';
import type { VolumesFeature } from '../volumes/index.ts';
import { consulClusterDirectory, maintainJoinConfig } from './consul-bootstrap.ts';
import { forgetHandler, leaveHandler, nodeLeaveHandler, removeNodeHandler } from './leave.ts';
import { createMembership } from './membership.ts';
import { createNodeNetwork } from './network/node-network.ts';
import { createNodeObserver } from './node-observer.ts';
import { createPlacementInputs } from './placement/placement-inputs.ts';
import { recoverClusterHandler, recoveryPeerHandlers } from './recovery/handlers.ts';
import type { NodeRecovery } from './recovery/node-recovery.ts';
import { NODE_ACCESS_RULES } from './rules.ts';
import { mixedVersionsSource, osUpdatesCheck, peerVersionsCheck } from './updates.ts';
import { relayLeaseHandler } from './voters/lease-relay.ts';
import { manageVoters, setConsulRoleHandler, VOTER_STABLE_AFTER_MS } from './voters/manager.ts';

/**
 * Lists, cordons and removes nodes, maintains Consul's voters, recovers from a lost majority, and
 * publishes the state of this node through gossip.
 */
export function nodesFeature(
  core: Core & { recovery: NodeRecovery },
  volumes: VolumesFeature,
  { diskUsage }: TenantsFeature,
  { allPeriodicChecks }: DoctorFeature,
  { findingChanges, isDataWatched }: ResourcesFeature,
): Feature {
  const { config, consul, docker, store, gossip, proxies, watched, cluster, recovery } = core;
  const { node, memory, logger } = cluster;
  const membership = createMembership({
    members: consul.members,
    engine: docker,
    gossip,
    container: config.consulContainer,
    logger,
  });
  const observer = createNodeObserver({
    ...volumes.inventory,
    node,
    publish: gossip.publish,
    served: proxies.served,
    store,
    logger,
    onVolumes: watched.volumes.set,
    container: (name, signal) => docker.container(name, { signal }),
    tenants: diskUsage,
    checks: allPeriodicChecks,
  });
  watched.routes.subscribe(observer.records);
  watched.containers.subscribe(observer.containers);
  watched.clock.subscribe(observer.volumes);
  volumes.replicationChanges.subscribe(observer.replication);
  findingChanges.subscribe(observer.checks);
  const onMembers = detectLostServer(node, consul.client.interruptBlockingQueries);
  watched.memory.subscribe(() => onMembers(gossip.members() ?? []));
  const recoveryDeps = { config, consul: consul.client, recovery, view: watched.view.get, logger };
  const agentDeps = { node, members: consul.members, agent: recovery.agent };
  const cachedAddress = () => consul.members.recent()?.find(({ name }) => name === node)?.address;
  const network = createNodeNetwork({ config, gossip, watched, cluster }, recovery);
  const placement = createPlacementInputs(core, isDataWatched);
  return {
    rules: NODE_ACCESS_RULES,
    periodicChecks: [osUpdatesCheck(config.state)],
    problems: (state) => [...mixedVersionsSource(state), ...placement.problems(state)],
    handlers: {
      Cluster: {
        Nodes: nodesHandler({ memory }),
        Leave: leaveHandler({ ...cluster, membership }),
        RecoverCluster: recoverClusterHandler(recoveryDeps),
        RemoveNode: removeNodeHandler({ ...cluster, membership }),
        ...placement.handlers.Cluster,
      },
      Peer: {
        Hello: async () => ({ name: node, version, timeMs: Date.now(), architecture: NODE_ARCHITECTURE }),
        Observe: async () => memory.nodes().find(({ name }) => name === node) ?? {},
        Gossip: gossipHandler(gossip),
        Leave: nodeLeaveHandler({ node, membership }),
        Forget: forgetHandler({ ...cluster, membership }),
        SetConsulRole: setConsulRoleHandler({ ...agentDeps, directory: consulClusterDirectory(config) }),
        RelayLease: relayLeaseHandler(consul.kv, cluster.insecure),
        ProbeNode: network.probeNode,
        ...recoveryPeerHandlers(recoveryDeps, network.firewall.onCallFrom),
      },
    },
    checks: [...network.checks, peerVersionsCheck(() => nodeVersionsOf(cachedPeers(gossip)))],
    tasks: {
      'node status': observer.run,
      'cluster recovery': recovery.run,
      firewall: network.firewall.run,
      "Consul's voters": (signal) =>
        manageVoters(
          {
            ...agentDeps,
            consul: consul.client,
            cachedMembers: gossip.members,
            reports: (members) => reportedPeers(gossip, members),
            peer: cluster.peer,
            delays: { replaceAfterMs: config.consul.replaceVoterAfter, stableAfterMs: VOTER_STABLE_AFTER_MS },
            logger,
          },
          signal,
        ),
      "Consul's list of servers": (signal) =>
        maintainJoinConfig({ consul: consul.client, config, cachedAddress, logger }, signal),
      ...placement.tasks,
    },
  };
}

/** Handles a gossip message from another node. Errors: `invalid`. */
export function gossipHandler(gossip: Pick<NodeGossip, 'handleRequest'>): RpcHandlers['Peer']['Gossip'] {
  return async (request) => ({
    ...encodeGossipReply(gossip.handleRequest(parseGossipRequest(request))),
    timeMs: Date.now(),
  });
}

export function nodesHandler({ memory }: Pick<ClusterContext, 'memory'>): RpcHandlers['Cluster']['Nodes'] {
  return async () => ({
    nodes: nodeRows({ ...clusterHealth(memory), apps: recordedAppsIn(memory.view()) }),
    checksProxyLabels: true,
    checksAddresses: true,
    combinesRules: true,
  });
}

/**
 * Returns a listener for the member list that calls `onLost` if this node is a Consul client and a
 * server has failed. A client's blocking queries wait on one server. If that machine dies, they
 * hang for up to 40 s, which would delay route updates and failovers.
 */
export function detectLostServer(node: string, onLost: () => void): (members: readonly Member[]) => void {
  let previous: string[] = [];
  return (members) => {
    const servers = liveMemberNames(members.filter(({ server }) => server));
    const isLost = previous.some((name) => !servers.includes(name));
    previous = servers;
    if (isLost && !servers.includes(node)) onLost();
  };
}
