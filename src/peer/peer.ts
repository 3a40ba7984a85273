import { CRON_PREFIX, FOLLOW_PREFIX, lockKey, MAINTENANCE_PREFIX } from '../app/keys.ts';
import { withLastKnownRecords } from '../cluster/gate.ts';
import { createServedRoutes } from '../cluster/served.ts';
import type { ClusterView, ViewSources } from '../cluster/view.ts';
import type { Config } from '../config/schema.ts';
import { createTarStream } from '../docker/archive.ts';
import { createCompose } from '../docker/compose/compose.ts';
import { type Container, createDockerEngine } from '../docker/engine.ts';
import { createRegistry } from '../docker/images/registry.ts';
import { listArchivedReleases } from '../docker/release-cleanup.ts';
import {
  certificateSteps,
  checkoutSteps,
  cleanupSteps,
  containerSteps,
  createActions,
  imageSteps,
  proxySteps,
  registrationSteps,
  surveySteps,
  tenantSteps,
  transferSteps,
  volumeSteps,
} from '../engine/actions/table.ts';
import { openFences } from '../engine/guards/fences.ts';
import { createMountGuard } from '../engine/guards/mounts.ts';
import { createStepTurns } from '../engine/guards/turns.ts';
import { joinObservers } from '../engine/operations/log.ts';
import { remotePerformer } from '../engine/operations/remote-steps.ts';
import { createGit } from '../git/git.ts';
import { createPushedRepositories } from '../git/pushed-repositories.ts';
import { guardClusterHandlers } from '../handlers/access/guard.ts';
import { createSignInEndpoints } from '../handlers/access/login/login.ts';
import { createLoginSessions } from '../handlers/access/login/sessions.ts';
import { startAccess } from '../handlers/access/node-access.ts';
import { createNodeBackups } from '../handlers/backups/feature.ts';
import { createBackupVerifier } from '../handlers/backups/verification/backup-verifier.ts';
import { createSiteCertificates } from '../handlers/certificates/certificates.ts';
import { createCertificateLister } from '../handlers/certificates/list.ts';
import { tlsPathsOf } from '../handlers/certificates/renewal.ts';
import type { Deps } from '../handlers/core.ts';
import { cronJobs } from '../handlers/cron/cron-jobs.ts';
import { createNodeCheckRunner, periodicNodeChecks } from '../handlers/doctor/node-checks.ts';
import { readDockerDisk } from '../handlers/doctor/sources/disk.ts';
import { createPortSource, listHostListeners } from '../handlers/doctor/sources/ports.ts';
import { createWebhooks, loadUsableWebhooks } from '../handlers/events/webhooks/webhooks.ts';
import { handlers } from '../handlers/feature.ts';
import { createFollowWatcher } from '../handlers/follow/follow-watcher.ts';
import { createGitWebhookHandler } from '../handlers/follow/git-webhooks.ts';
import { createRegistryQueries } from '../handlers/images/digest-cache.ts';
import { createMissingImageFetcher, startImageTransfers } from '../handlers/images/image-transfers.ts';
import { createOutdatedCheck } from '../handlers/images/outdated.ts';
import { createScheduledUpdate } from '../handlers/images/scheduled-update.ts';
import { createPeerMonitoring } from '../handlers/metrics/exporter.ts';
import { isLoopback } from '../handlers/metrics/server.ts';
import { createNodeObserver } from '../handlers/nodes/node-observer.ts';
import { createPushedCommits } from '../handlers/push/pushed-commits.ts';
import { startReleaseTransfers } from '../handlers/releases/release-transfers.ts';
import type { ReleaseDeps } from '../handlers/releases/send-release.ts';
import { bindAddressChecks } from '../handlers/routes/bind-addresses.ts';
import { createNodeSecrets } from '../handlers/secrets/node-secrets.ts';
import { createProblemTimes } from '../handlers/status/problem-times.ts';
import { createTenantNetworks } from '../handlers/tenants/networks.ts';
import { createNodeTenants } from '../handlers/tenants/node-tenants.ts';
import { createAppUsageHistory } from '../handlers/usage/app-usage-history.ts';
import { createLoadHistory } from '../handlers/usage/load-history.ts';
import { createTrafficCounter } from '../handlers/usage/traffic-counter.ts';
import { createMembership } from '../handlers/volumes/departed-nodes.ts';
import { startVolumeTransfers } from '../handlers/volumes/transfers/volume-transfers.ts';
import { startVolumeDriver } from '../handlers/volumes/volume-driver.ts';
import { createWebUiServer } from '../handlers/web-ui/server.ts';
import { startLease } from '../lease/node-lease.ts';
import { createAppStopper } from '../lease/stopping.ts';
import { CoveyError } from '../lib/errors.ts';
import { faultsIn } from '../lib/faults.ts';
import type { Logger } from '../lib/logger.ts';
import { listReleaseDirs, sweepReleaseDirs } from '../lib/release-dirs.ts';
import { version } from '../lib/version.ts';
import { createWatched } from '../lib/watched.ts';
import { publishedFactsOf } from '../observed/node-facts.ts';
import { createPeerChannels } from '../rpc/channels.ts';
import { createPeerClients } from '../rpc/peer-client.ts';
import { clusterMethods } from '../rpc/proto.ts';
import { serveRpc } from '../rpc/server.ts';
import { openLiveTls } from '../rpc/tls.ts';
import { createPurger, findClockProblem, openPurgeTimes } from '../volumes/purge.ts';
import { readVolumePath } from '../volumes/read-path.ts';
import { openReplicationStates } from '../volumes/replicas.ts';
import { openVolumeStore, type VolumeSnapshot } from '../volumes/store.ts';
import { checkConfiguredAddress, createAddressResolver } from './address.ts';
import { closeAll } from './close-all.ts';
import { createNodeConsul, destroyStaleSessions } from './consul.ts';
import { createNodeGossip } from './gossip/gossip.ts';
import { createClusterMemory } from './gossip/memory.ts';
import { startProxies } from './proxies/proxies.ts';
import { createUncommittedGuard } from './reconcile/uncommitted.ts';
import { startTasks } from './tasks.ts';

/** Longest waits of the handlers, in milliseconds. */
const BOUNDS = { acknowledge: 15_000, hold: 5_000, observe: 3_000, examine: 8_000, undo: 10 * 60_000 };

export interface RunningPeer {
  stop(): Promise<void>;
}

/** Starts the parts of a node: volumes, for which Docker may wait, then routes, apps, and gRPC. */
export async function startPeer(config: Config, logger: Logger): Promise<RunningPeer> {
  const closing = new AbortController();
  const { signal } = closing;
  const { node } = config;
  const tls = config.tls.enabled ? await openLiveTls({ paths: tlsPathsOf(config), node, logger }) : undefined;
  const monitoring = createPeerMonitoring({ config, tls, version, logger });
  const hooks = await loadUsableWebhooks(config.webhooks, logger);

  const nodeConsul = createNodeConsul(config);
  const { client: consul, urgentKv, locks, members, claims, events, registration } = nodeConsul;
  let sources: ViewSources | undefined;
  const kv = withLastKnownRecords(
    nodeConsul.kv,
    () => sources?.apps ?? [],
    () => sources,
  );
  const engine = createDockerEngine({ socket: config.docker.socket });
  const networks = createTenantNetworks({
    engine,
    caddy: config.caddyContainer,
    port: config.listen.port,
    logger,
  });
  const lease = await startLease({ config, kv: urgentKv, engine, logger });
  const store = await openVolumeStore(config.store);
  await sweepReleaseDirs(config.deploy);

  await destroyStaleSessions(consul, node, { logger, signal });
  await checkConfiguredAddress(members, config.address, { logger, signal });
  const channels = createPeerChannels({ tls });
  const { port } = config.listen;
  /** Set when anything has changed that this node knows of the cluster. */
  const changed = createWatched<void>(undefined);
  const gossip = createNodeGossip({
    node,
    members,
    channels,
    port,
    logger,
    changed,
    counter: monitoring.gossip,
    onClock: () => observing.volumes(),
  });
  const replicas = await openReplicationStates(config.state, logger, () => observing.volumes());
  const served = createServedRoutes();
  const volumes = createWatched<void>(undefined);
  /** All of the machine. */
  const containers = createWatched<readonly Container[]>([]);
  const view = createWatched<ClusterView | undefined>(undefined);
  const tenants = createNodeTenants({ kv, engine, networks, containers, view: view.get, logger });
  const clock = cronJobs({ node, kv, engine, logger, update: (...about) => update(...about) });
  const ofApps = [
    ...tenants.disks.checks,
    ...networks.checks,
    ...clock.checks,
    ...bindAddressChecks(view.get),
  ];
  const observing = createNodeObserver({
    node,
    publish: gossip.publish,
    served,
    store,
    replicas,
    logger,
    pins: { common: (volume, other) => pins.common(volume, other) },
    // That others have not told the time yet passes in a moment.
    doubt: (volume, snapshots) => doubt(volume, snapshots, { ...gossip.clock(), hasOthers: false }),
    onVolumes: volumes.set,
    container: (name, until) => engine.container(name, { signal: until }),
    tenants: tenants.disks.measured,
    checks: [
      ...periodicNodeChecks({ config, tls, store, engine: { containers: async () => containers.get() } }),
      ...ofApps,
    ],
  });
  /** Set when there are other records or containers. */
  const changes = createWatched<void>(undefined);
  const proxies = await startProxies({
    config,
    engine,
    kv: nodeConsul.kv,
    members,
    served,
    logger,
    signal,
    onContainers: (now) => {
      containers.set(now);
      observing.containers(now);
      changes.set();
    },
    onSources: (newest) => {
      sources = newest;
    },
    onRecords: (newest) => {
      // Also told when it is served.
      if (newest !== view.get()) {
        view.set(newest);
        changes.set();
      }
      observing.records(newest);
      changed.set();
    },
  });
  const mounts = createMountGuard(node, view.get, lease.keeper.forbids);
  const reaches = (other: string) => gossip.contacts().get(other)?.reached ?? false;
  const stop = createAppStopper(engine, logger);
  const uncommitted = createUncommittedGuard({ node, kv, reaches, stop, logger, view: view.get });
  const { recreatesVolumes: remakes } = uncommitted;
  const driver = await startVolumeDriver(config, { store, mounts, remakes, gossip, logger });

  const address = createAddressResolver(members);
  const peer = createPeerClients({ channels, port, address });
  const about = { config, encrypted: tls !== undefined, channels, port, address };
  const certificates = createSiteCertificates({ ...about, kv, members, proxies, logger });
  const secrets = createNodeSecrets({ ...about, kv, members, view: view.get, engine, changes, logger });
  const { config: dockerConfig, socket } = config.docker;
  const compose = createCompose({
    dockerConfig,
    socket,
    secrets: secrets.files,
    joinNetwork: networks.join,
  });
  const registry = createRegistry({ dockerConfig, socket });
  const queries = createRegistryQueries(registry, { dockerConfig, socket }, logger, signal);
  const { vault } = secrets;
  const { storage } = certificates.here;
  const backups = createNodeBackups({
    config,
    kv,
    vault,
    store,
    engine,
    registry,
    certificates: storage,
    doubt: (volumes) => ['', ...volumes].map((volume) => doubt(volume, [])).find(Boolean) ?? null,
  });
  const membership = createMembership({ members, engine, gossip, container: config.consulContainer, logger });
  const fences = await openFences(config.state, {
    lockIndex: async (app) => (await kv.get(lockKey(app), { consistent: true }))?.modifyIndex,
    logger,
  });
  const faults = faultsIn(config.state);
  const purgeTimes = await openPurgeTimes(config.state, logger);
  const transfers = await startVolumeTransfers({ config, store, fences, kv, address, tls, logger });
  const { pins, guard, pace } = transfers;
  const doubt = (volume: string, snapshots: readonly VolumeSnapshot[], standing = gossip.clock()) =>
    findClockProblem({ standing, snapshots, dueAt: purgeTimes.of(volume), now: Date.now() });
  const purger = createPurger({ store, pins, replicas, guard, doubt });
  const kept: ReleaseDeps = {
    deployments: (app) => listReleaseDirs(config.deploy, app),
    putAway: (app) => listArchivedReleases(config.deploy, app),
    pack: createTarStream,
  };
  const releases = startReleaseTransfers({ releases: kept, channels, port, address, tls, pace, logger });
  const images = startImageTransfers({ engine, port, address, tls, pace, logger });
  const takeImages = tls && images.take;
  const regainImage = createMissingImageFetcher({ node, members, take: takeImages, logger });
  const copies = createPushedRepositories(config.deploy);
  const pushed = createPushedCommits({ node, kv, copies, channels, port, address, logger });
  const git = pushed.wrapGit(createGit({ sshFolder: config.git.ssh }));
  const { deploy: deployRoot, health, cutover } = config;
  const actions = createActions([
    checkoutSteps.bind({
      git,
      takeRelease: releases.take,
      compose,
      engine,
      deployRoot,
      driver: config.driver.name,
    }),
    surveySteps.bind({
      engine,
      store,
      cutover,
      deployRoot,
      driver: config.driver.name,
      balance: proxies.balance,
      host: {
        listeners: listHostListeners,
        haproxySockets: (until) => createPortSource({ config, engine }).socketsOf('haproxy', until),
        dockerDisk: () => readDockerDisk(engine),
        missingSecrets: secrets.files.missing,
      },
    }),
    imageSteps.bind({
      node,
      address,
      compose,
      engine,
      tenants,
      takeImages,
      logBounds: config.containerLogs.maxSize === 'off' ? undefined : config.containerLogs,
    }),
    containerSteps.bind({ compose, engine, store, mounts, regainImage, dockerConfig, health, cutover }),
    proxySteps.bind({
      engine,
      store,
      health,
      cutover,
      caddyContainer: config.caddyContainer,
      checkRoutes: proxies.check,
      proxiesIdle: proxies.idle,
      caddyRequests: proxies.requests,
      balance: proxies.balance,
      standIn: proxies.standIn,
    }),
    certificateSteps.bind({ takeCertificates: certificates.take }),
    registrationSteps.bind({ registration, internalCertificates: config.certificates === 'internal' }),
    tenantSteps.bind({ engine, tenants }),
    volumeSteps.bind({ engine, store, mounts }),
    transferSteps.bind({ store, handOff: transfers.handOff, isPinned: transfers.isPinned }),
    cleanupSteps.bind({ engine, store, registration, deployRoot, isShared: transfers.isShared }),
  ]);
  const proofs = createBackupVerifier({
    node,
    deployRoot: config.deploy,
    engine,
    compose,
    store,
    regainImage,
    health: config.health,
    restic: backups.restic,
    backupStore: backups.backupStore,
    secrets: secrets.files,
    logger,
    edge: { address: '127.0.0.1', http: 80, https: 443 },
  });
  const follows = createFollowWatcher({ kv: nodeConsul.kv, changed, logger });
  const memory = createClusterMemory({
    node,
    gossip,
    view: view.get,
    changed,
    signs: lease.signs,
    follows: follows.get,
    backups: backups.state.get,
  });
  const pastLoads = createLoadHistory({ node, ...gossip });
  const caddy = () => containers.get().find(({ name }) => name === config.caddyContainer);
  const traffic = createTrafficCounter({ caddy, engine, logger });
  const appsPast = createAppUsageHistory({
    node,
    engine,
    containers: containers.get,
    view: view.get,
    logger,
    volumes: () => {
      const own = gossip.states().get(node);
      return own ? publishedFactsOf(own).volumes : [];
    },
  });
  const problemTimes = createProblemTimes();
  const webhooks = createWebhooks({ node, memory, logger, problemTimes }, hooks);
  const cluster: Deps = {
    node,
    port,
    logger,
    kv,
    acquire: locks.acquire,
    fenceWithoutLock: locks.fenceWithoutLock,
    members: () => members.list(),
    membership,
    peer,
    performerFor: (operation) => remotePerformer(peer, operation),
    appKeyPrefixes: [MAINTENANCE_PREFIX, CRON_PREFIX, FOLLOW_PREFIX],
    memory,
    problemTimes,
    loads: pastLoads.reply,
    vault,
    openPlace: nodeConsul.openPlace,
    backups: backups.cluster,
    pushed: pushed.here,
    deployRoot: config.deploy,
    bounds: BOUNDS,
    insecure: tls === undefined,
    authority: () => tls?.ca ?? '',
    faults,
    observer: joinObservers([monitoring.operations, webhooks], logger),
    events: { ...claims, fire: events.fire, enabled: config.events },
  };
  const outdated = createOutdatedCheck({
    node,
    view: view.get,
    kv,
    engine,
    deployRoot: config.deploy,
    ...queries,
  });
  const unguarded = handlers(
    cluster,
    {
      node,
      version,
      engine,
      served,
      view: view.get,
      show: proxies.show,
      examine: createNodeCheckRunner(
        { config, tls, engine, compose, store, consul, members, peer, certificates },
        [...ofApps, secrets.files.check],
      ),
      store,
      lookAt: readVolumePath,
      deployRoot: config.deploy,
      purger,
      kv,
      hear: gossip.handleRequest,
      membership,
      caddy: certificates.here,
      secretKeys: secrets.here,
      backups: backups.here,
      tryBackup: proofs.verify,
      sites: (app) => ({ ...traffic.of(app), past: appsPast.of(app) }),
      outdated,
      held: createCertificateLister({ view: view.get, storage }),
    },
    { actions, fences, faults, turns: createStepTurns(), watch: uncommitted.step },
    kept,
  );
  const table = {
    ...unguarded,
    Cluster: guardClusterHandlers(unguarded.Cluster, { kv, memory, methods: clusterMethods }),
  };
  const protocols = { ...transfers.protocols, ...images.protocols, ...releases.protocols };
  const known = await startAccess({ state: config.state, kv: nodeConsul.kv, logger, signal });
  // Where people sign in by a provider, the first comes before there is any token.
  const access = { ...known, takesTokens: () => config.login.issuer !== undefined || known.takesTokens() };
  const sessions = createLoginSessions(cluster);
  const { recognise } = access;
  const update = createScheduledUpdate({
    kv,
    engine,
    outdated,
    recognise,
    logger,
    deploy: table.Cluster.Deploy,
  });
  const { watchCall } = monitoring;
  const answerHook = createGitWebhookHandler({
    kv,
    vault: secrets.vault,
    follows,
    view: view.get,
    logger,
    signal,
  });
  const takesWebhooks = () => [...follows.get().values()].some(({ webhook }) => webhook !== undefined);
  const pages = createWebUiServer({
    node,
    logger,
    access,
    answerHook,
    ca: () => tls?.ca ?? '',
    listens: () => ({ host: config.listen.host ?? '127.0.0.1', port: server.port }),
    guests: createSignInEndpoints({ settings: config.login, access, sessions, logger }),
    isOwn: (address) =>
      isLoopback(address) || (view.get()?.members.some((member) => member.address === address) ?? false),
    signOut: sessions.end,
  });
  const onBrowser = pages.accept;
  const server = await serveRpc({
    config,
    tls,
    handlers: table,
    logger,
    protocols,
    onBrowser,
    watchCall,
    takesWebhooks,
    ...access,
  });
  logger.info({ port: server.port, version }, 'The peer is listening');

  const hearing = Promise.all([pastLoads.run(signal), traffic.run(signal), appsPast.run(signal)]);
  const background = startTasks(
    {
      config,
      cluster,
      handlers: table,
      engine,
      compose,
      git,
      pushed,
      regainImage,
      proxies,
      certificates,
      secrets,
      backups,
      proofs,
      lease,
      consul,
      locks,
      events,
      claims,
      registration,
      store,
      replicas,
      volumes,
      replicate: transfers.replicate,
      purger,
      purgeTimes,
      pins,
      networks,
      disks: tenants.disks,
      clock,
      doubt,
      follows,
      recognise: access.recognise,
      gossip,
      observing,
      webhooks,
      uncommitted,
      view,
      containers,
      changes,
      members,
      tls,
    },
    signal,
  );
  server.setServing(true);
  const metrics = await monitoring.serve({ gossip, proxies, server, memory, kv, recognise });

  return {
    stop: async () => {
      server.setServing(false);
      await pages.close();
      await server.stop();
      await transfers.close();
      await images.close();
      await releases.close();
      await lease.close();
      closing.abort(new CoveyError('cancelled', 'The peer is shutting down.'));
      await Promise.allSettled([...background, access.done, hearing]);
      await closeAll(
        [() => metrics.close(), () => claims.close(), () => driver.close(), () => proxies.close()],
        logger,
      );
      channels.close();
      consul.close();
    },
  };
}
