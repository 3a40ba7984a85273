import { lockKey } from '../app/keys.ts';
import { deployDirectory } from '../app/record.ts';
import type { ClusterContext } from '../cluster/context.ts';
import { withLastKnownRecords } from '../cluster/gate.ts';
import type { NodeGossip } from '../cluster/node-gossip.ts';
import { startLease } from '../cluster/node-lease.ts';
import { cachedPeers, hasVersion, nodeVersionsOf, unsupportedNodesOf } from '../cluster/node-support.ts';
import { type ClusterView, liveMemberNames, recordOf, type ViewSources } from '../cluster/view.ts';
import type { NodeConfig } from '../config/load.ts';
import type { Container } from '../docker/containers.ts';
import { createDockerEngine } from '../docker/engine.ts';
import { engineWithRemovalHook } from '../docker/removal-hook.ts';
import { openFences } from '../engine/guards/fences.ts';
import { createMountGuard } from '../engine/guards/mounts.ts';
import { openOutgoingMoves } from '../engine/guards/outgoing-moves.ts';
import { joinObservers } from '../engine/operations/log.ts';
import { createOperationTracker, type OperationTracker } from '../engine/operations/operation-tracker.ts';
import { remotePerformer } from '../engine/operations/remote-steps.ts';
import { waitingForStalledNodes } from '../engine/operations/stalled-nodes.ts';
import { tlsPathsOf } from '../handlers/certificates/renewal.ts';
import { type NodeSettings, openNodeSettings } from '../handlers/config/node/apply.ts';
import type { AssembledPeer, Core } from '../handlers/feature.ts';
import { createMetrics, type PeerMetrics } from '../handlers/metrics/metrics.ts';
import { withExcludedAsLeft } from '../handlers/nodes/recovery/excluded-nodes.ts';
import { type NodeRecovery, openNodeRecovery } from '../handlers/nodes/recovery/node-recovery.ts';
import { createConfirmationRequest, createRelayedLeaseKv } from '../handlers/nodes/voters/lease-relay.ts';
import { createAppStopper } from '../lease/stopping.ts';
import { CoveyError } from '../lib/errors.ts';
import { faultsIn } from '../lib/faults.ts';
import type { Logger } from '../lib/logger.ts';
import { sweepReleaseDirs } from '../lib/release-dirs.ts';
import { version } from '../lib/version.ts';
import { createWatched } from '../lib/watched.ts';
import { createPeerChannels } from '../rpc/channels.ts';
import { connectToPeer } from '../rpc/connection.ts';
import { isNodeReachable, isPeerResponding } from '../rpc/node-probes.ts';
import { createPeerClients } from '../rpc/peer-client.ts';
import { openLiveTls } from '../rpc/tls.ts';
import { openVolumeStore } from '../volumes/store.ts';
import { checkConfiguredAddress, createAddressResolver } from './address.ts';
import { createNodeConsul, destroyStaleSessions } from './consul.ts';
import { exitAsExcluded } from './excluded.ts';
import { createNodeGossip } from './gossip/gossip.ts';
import { createClusterMemory } from './gossip/memory.ts';
import { startProxies } from './proxies/proxies.ts';
import { createUncommittedGuard, type UncommittedGuard } from './reconcile/uncommitted.ts';

const TIMEOUTS_MS = { acknowledge: 15_000, hold: 5_000, observe: 3_000, examine: 8_000, undo: 10 * 60_000 };

/** The core, with the parts that only src/peer uses. */
export interface PeerCore extends Core {
  uncommitted: UncommittedGuard;
  operations: OperationTracker;
  recovery: NodeRecovery;
  nodeSettings: NodeSettings;
  /** Counts the gRPC calls for the metrics. */
  watchCall: PeerMetrics['watchCall'];
  /** Sets the result of `assembled`. */
  setAssembled(peer: AssembledPeer): void;
  /** Aborts `signal`. */
  abort(): void;
}

/** Starts the lease, opens the volume store, and starts the proxies with the last known records. */
export async function startCore(nodeConfig: NodeConfig, logger: Logger): Promise<PeerCore> {
  const { config } = nodeConfig;
  const closing = new AbortController();
  const { signal } = closing;
  const { node } = config;
  const { port } = config.listen;
  const tls = config.tls.enabled ? await openLiveTls({ paths: tlsPathsOf(config), node, logger }) : undefined;
  const counters = createMetrics(version);
  // The lease starts before the stored nodes are read, and before gossip.
  const started: { recovery?: NodeRecovery; gossip?: NodeGossip } = {};
  const storedNodes = () => started.recovery?.nodes() ?? [];
  const consul = createNodeConsul(config, storedNodes);
  const { members, locks } = consul;
  const docker = createDockerEngine({ socket: config.docker.socket });
  const channels = createPeerChannels({ tls });
  const storedNodesRead = Promise.withResolvers<void>();
  const knownNodes = () => [...(started.gossip?.members() ?? []), ...storedNodes()];
  const connect = ({ name, address }: { name: string; address: string }) =>
    channels.to({ name, address, port });
  const lease = await startLease({
    config,
    kv: createRelayedLeaseKv({
      node,
      local: consul.urgentKv,
      members: () => started.gossip?.members(),
      connect,
    }),
    consul: consul.client,
    confirm: createConfirmationRequest({
      node,
      openConnection: ({ name, address }) => connectToPeer({ host: address, port, name }, { tls }),
      // The request waits for the addresses, because the apps may be frozen until the slaves respond.
      nodes: () => storedNodesRead.promise.then(knownNodes),
      olderNodes: () => (started.gossip ? unsupportedNodesOf(cachedPeers(started.gossip)) : []),
      connect,
    }),
    engine: docker,
    logger,
  });
  const onExcluded = exitAsExcluded({ config, docker }, logger);
  const recovery = await openNodeRecovery({
    config,
    docker,
    consul: consul.client,
    recentMembers: members.recent,
    tls,
    logger,
    onExcluded,
  });
  started.recovery = recovery;
  storedNodesRead.resolve();
  const recoveryCheck = recovery.checkAll(signal);
  const store = await openVolumeStore(config.store);
  await sweepReleaseDirs(config.deploy);
  await destroyStaleSessions(consul.client, node, { logger, signal });
  await checkConfiguredAddress(members, config.address, { logger, signal });

  const watched: Core['watched'] = {
    view: createWatched<ClusterView | undefined>(undefined),
    routes: createWatched<ClusterView | undefined>(undefined),
    containers: createWatched<readonly Container[]>([]),
    apps: createWatched<void>(undefined),
    volumes: createWatched<void>(undefined),
    clock: createWatched<void>(undefined),
    memory: createWatched<void>(undefined),
  };
  const view = watched.view.get;
  const peers = { channels, port, address: createAddressResolver(members, knownNodes), tls };
  const gossip = createNodeGossip({
    node,
    members,
    channels: peers.channels,
    port,
    logger,
    changed: watched.memory,
    witness: config.witness,
    zone: config.zone,
    counter: counters.gossip,
    onClock: watched.clock.set,
  });
  started.gossip = gossip;
  let sources: ViewSources | undefined;
  const nodeSettings = await openNodeSettings(nodeConfig, logger);
  const olderNodes = createWatched<readonly string[]>([]);
  watched.memory.subscribe(() => {
    const names = nodeVersionsOf(cachedPeers(gossip))
      .filter(({ name, version }) => name !== node && version !== '' && !hasVersion('0.6.0', version))
      .map(({ name }) => name)
      .sort();
    if (names.join() !== olderNodes.get().join()) olderNodes.set(names);
  });
  const proxies = await startProxies({
    olderNodes,
    config,
    settings: nodeSettings.live,
    engine: docker,
    kv: consul.kv,
    members,
    logger,
    signal,
    tls,
    onContainers: (containers) => {
      watched.containers.set(containers);
      watched.apps.set();
    },
    onSources: (newest) => {
      sources = newest;
    },
    onRecords: (newest) => {
      // This is called again with the same view when the proxies start serving it.
      if (newest !== view()) {
        watched.view.set(newest);
        watched.apps.set();
      }
      watched.routes.set(newest);
      watched.memory.set();
    },
  });
  const kv = withLastKnownRecords(
    consul.kv,
    () => sources?.apps ?? [],
    () => sources,
  );
  const uncommitted = createUncommittedGuard({
    node,
    kv,
    view,
    logger,
    reaches: (other) => gossip.contacts().get(other)?.reached ?? false,
    stop: createAppStopper(docker, logger),
  });
  const fences = await openFences(config.state, {
    lockIndex: async (app) => (await kv.get(lockKey(app), { consistent: true }))?.modifyIndex,
    logger,
  });
  const outgoingMoves = await openOutgoingMoves(config.state, logger);

  // No volume may be mounted and no app started if the cluster was recovered without this node.
  await recoveryCheck;

  let assembledPeer: AssembledPeer | undefined;
  function assembled(): AssembledPeer {
    if (assembledPeer) return assembledPeer;
    throw new CoveyError('internal', 'A feature used the assembled peer before all features were created.');
  }

  const operations = createOperationTracker(consul.kv, logger);
  const cluster: ClusterContext = {
    node,
    logger,
    kv,
    members: () => members.list(),
    memory: createClusterMemory({
      node,
      gossip,
      view,
      changed: watched.memory,
      signs: lease.signs,
      operationOf: operations.of,
    }),
    peer: createPeerClients(peers),
    timeouts: TIMEOUTS_MS,
    deployRoot: config.deploy,
    insecure: tls === undefined,
  };
  const observers = () => [
    counters.operations,
    ...assembled().features.flatMap(({ observer }) => observer ?? []),
  ];
  return {
    config,
    settings: nodeSettings.live,
    nodeSettings,
    signal,
    metrics: counters.registry,
    consul,
    docker: engineWithRemovalHook(docker, async (target) => {
      for (const feature of assembledPeer?.features ?? []) await feature.beforeContainerRemoval?.(target);
    }),
    store,
    peers,
    gossip,
    proxies,
    watched,
    guards: {
      lease,
      fences,
      outgoingMoves,
      mounts: createMountGuard(node, view, lease.keeper.forbids, ({ name, record }) =>
        outgoingMoves.interrupted(deployDirectory(config.deploy, name, record)),
      ),
      onStep: uncommitted.step,
      uncommittedStopOf: uncommitted.stopOf,
      hasRunScript: uncommitted.recreatesVolumes,
    },
    cluster,
    engine: {
      ...cluster,
      members: async () => withExcludedAsLeft(await members.list(), recovery.excluded()),
      gossip,
      acquire: locks.acquire,
      fenceWithoutLock: locks.fenceWithoutLock,
      performerFor: (operation) =>
        waitingForStalledNodes(
          {
            node,
            record: () => recordOf(view(), operation.app),
            liveNodes: async () => liveMemberNames(await members.list()),
            isReachable: (other) => isNodeReachable(peers, other),
            isPeerResponding: (other, ms, until) => isPeerResponding(cluster.peer(other), ms, until),
          },
          remotePerformer(cluster.peer, operation),
        ),
      faults: faultsIn(config.state),
      observer: { operation: (event) => joinObservers(observers(), logger).operation(event) },
      appKeyPrefixes: () => assembled().features.flatMap(({ appKeyPrefix }) => appKeyPrefix ?? []),
    },
    assembled,
    uncommitted,
    operations,
    recovery,
    watchCall: counters.watchCall,
    setAssembled: (peer) => {
      assembledPeer = peer;
    },
    abort: () => closing.abort(new CoveyError('cancelled', 'The peer is shutting down.')),
  };
}
