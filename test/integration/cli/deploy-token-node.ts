import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { APP_PREFIX } from '../../../src/app/keys.ts';
import { type ClusterView, readApps } from '../../../src/cluster/view.ts';
import { createCompose } from '../../../src/docker/compose/compose.ts';
import { type Container, createDockerEngine } from '../../../src/docker/engine.ts';
import { joinObservers } from '../../../src/engine/operations/log.ts';
import type { Performer } from '../../../src/engine/runner.ts';
import { createGit } from '../../../src/git/git.ts';
import { createPushedRepositories } from '../../../src/git/pushed-repositories.ts';
import { guardClusterHandlers } from '../../../src/handlers/access/guard.ts';
import { startAccess } from '../../../src/handlers/access/node-access.ts';
import { makeTokenHandler, tokensHandler } from '../../../src/handlers/access/tokens.ts';
import { setUserHandler, usersHandler, whoAmIHandler } from '../../../src/handlers/access/users.ts';
import { deployHandler } from '../../../src/handlers/apps/deploy/handler.ts';
import { destroyHandler } from '../../../src/handlers/apps/destroy.ts';
import { followHandler } from '../../../src/handlers/follow/follow.ts';
import { pushHandler } from '../../../src/handlers/releases/push/push.ts';
import { createPushedCommits } from '../../../src/handlers/releases/push/pushed-commits.ts';
import { protectHandler } from '../../../src/handlers/routes/site-protection/protect.ts';
import { secretsHandler, setSecretHandler } from '../../../src/handlers/secrets/secret-handlers.ts';
import { createAppVariables } from '../../../src/handlers/secrets/variable-versions.ts';
import { appHandler, appsHandler } from '../../../src/handlers/status/apps.ts';
import { createProblemTimes } from '../../../src/handlers/status/problem-times.ts';
import { createManagedNetworks } from '../../../src/handlers/tenants/managed-networks.ts';
import { createNodeTenants } from '../../../src/handlers/tenants/node-tenants.ts';
import { settingsHandler } from '../../../src/handlers/up/settings-handler.ts';
import { upHandler } from '../../../src/handlers/up/up-handler.ts';
import { nodeSnapshotsHandler } from '../../../src/handlers/volumes/snapshots.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { createWatched } from '../../../src/lib/watched.ts';
import { createPeerChannels } from '../../../src/rpc/channels.ts';
import { clusterMethods } from '../../../src/rpc/proto.ts';
import { openVolumeStore, type VolumeStore } from '../../../src/volumes/store.ts';
import { ACCESS_RULES } from '../../support/access-rules.ts';
import { kv } from '../../support/consul-fixture.ts';
import { fakeContext } from '../../support/context.ts';
import { disk } from '../../support/disk-fixture.ts';
import { fakeMemory } from '../../support/memory.ts';
import { fakePeers } from '../../support/peers.ts';
import { SUBNETS_FROM_POOLS } from '../../support/proxy-subnets.ts';
import { actionsWith, type StepFakes } from '../../support/steps.ts';
import { cleanup, startNode } from '../handlers/secrets/secret-nodes.ts';
import { handlersWith, logger, startServer } from '../peer/support.ts';

/** Replaces the volume driver, which the host's Docker would keep calling after the test. */
async function provideVolume(store: VolumeStore, volume: string): Promise<void> {
  if (!(await store.exists(volume))) await store.create(volume);
  const options = ['type=none', 'o=bind', `device=${store.volumePath(volume)}`];
  await runCommand('docker', ['volume', 'create', ...options.flatMap((each) => ['--opt', each]), volume]);
}

/**
 * Starts the node n1 with the real access rules, deploy handlers, steps, Consul, Docker and git. The
 * proxies, the locks and the other nodes are fakes, and every rehearsal passes. Returns its port.
 */
export async function startDeployNode(options: {
  state: string;
  dockerConfig: string;
  gitConfig: string;
}): Promise<number> {
  const { state, dockerConfig, gitConfig } = options;
  await mkdir(state);
  const store = await openVolumeStore(disk.path);
  const stopping = new AbortController();
  const { signal } = stopping;
  const { tls, vault, files } = await startNode('n1');
  const access = await startAccess({ state, kv, logger, signal });
  const members = [{ name: 'n1', address: '127.0.0.1', state: 'alive' as const, server: true }];
  let view: ClusterView = { apps: [], maintenance: new Set(), members: [] };
  const watching = (async () => {
    for await (const { entries } of kv.watch(APP_PREFIX, signal)) view = { ...view, apps: readApps(entries) };
  })();
  const load = { memoryAvailableBytes: 2 ** 32, storeFreeBytes: 2 ** 34 };
  const memory = {
    ...fakeMemory({ nodes: [{ name: 'n1', reachable: true, load }], members }),
    view: () => view,
  };
  const channels = createPeerChannels({ tls });
  cleanup.add(async () => {
    stopping.abort();
    channels.close();
    await Promise.all([access.done, watching]);
  });
  const copies = createPushedRepositories(join(state, 'pushed'));
  const address = async () => '127.0.0.1';
  const pushed = createPushedCommits({ channels, address, port: 0, node: 'n1', kv, copies, logger });
  const git = pushed.wrapGit(createGit({ allowFile: true, env: { GIT_CONFIG_GLOBAL: gitConfig } }));
  const nothing = async () => undefined;
  const engine = createDockerEngine();
  const containers = createWatched<readonly Container[]>([]);
  const networks = createManagedNetworks({ engine, caddy: 'unused', subnets: SUBNETS_FROM_POOLS, logger });
  const actions = actionsWith({
    engine,
    store,
    deployRoot: store.root,
    driver: 'local',
    dockerConfig,
    git,
    compose: createCompose({ dockerConfig, secrets: files, variables: files.variables, driver: 'local' }),
    registration: { registered: async () => [], register: nothing, deregister: nothing },
    checkRoutes: nothing,
    tenants: createNodeTenants({ kv, view: () => view, containers, engine, networks, logger }),
    host: {
      dockerDisk: async () => ({ root: '/', free: 1e12 }),
      haproxySockets: async () => new Set(),
      missingSecrets: files.missing,
    },
    health: { timeout: 60_000, steady: 0 },
    cutover: { hold: 0, drain: 0 },
    isShared: () => false,
    standIn: nothing,
    caddyRequests: async () => [],
    proxiesIdle: nothing,
  } as unknown as StepFakes);
  const stepOptions = (until: AbortSignal) => ({
    signal: until,
    report: () => undefined,
    mandate: { app: 'any', fence: 1, operation: 'o' },
  });
  const performer: Performer = {
    run: async ({ action }, step) => {
      if (action.kind === 'start') for (const volume of action.newVolumes) await provideVolume(store, volume);
      return await actions.run(action, stepOptions(step.signal));
    },
    undo: ({ action }, result, step) => actions.undo(action, result, stepOptions(step.signal)),
  };
  const listSnapshots = nodeSnapshotsHandler({ store, engine });
  const facts = {
    entries: [{ key: 'peer', value: JSON.stringify({ version: '0.5.0', address: '' }) }],
  };
  const context = fakeContext({
    node: 'n1',
    kv,
    memory,
    vault,
    problemTimes: createProblemTimes(),
    deployRoot: store.root,
    pushed: pushed.here,
    observer: joinObservers([], logger),
    acquire: async () => ({
      signal,
      fence: 1,
      guard: { op: 'check-not-exists', key: 'x' },
      release: nothing,
    }),
    members: async () => members,
    gossip: { states: () => new Map([['n1', facts]]), contacts: () => new Map(), members: () => members },
    performerFor: () => performer,
    peer: fakePeers({
      Snapshots: (_, request) => {
        const defaults = { project: '', volumes: [], images: [], origins: false, allVolumes: false };
        return listSnapshots({ ...defaults, ...request }, { signal, caller: { name: 'n1', role: 'peer' } });
      },
      RehearseRelease: async function* (node) {
        yield { result: JSON.stringify({ node, took: 1, found: 'no copy has run', warnings: [] }) };
      },
    }),
    faults: { reach: nothing },
    timeouts: { undo: 60_000, observe: 100, examine: 1_000, acknowledge: 100, hold: 100 },
  });
  const variables = createAppVariables({ kv, vault });
  const dns = { resolveHosts: async () => [], checkNewHosts: async () => ({ dns: [], warnings: [] }) };
  const deps = { ...context, ...dns, git, variables };
  const secretDeps = { kv, logger, vault, openPlace: nothing };
  const { Cluster } = handlersWith({
    Cluster: {
      Users: usersHandler(deps),
      SetUser: setUserHandler(deps),
      WhoAmI: whoAmIHandler(deps),
      Tokens: tokensHandler(deps),
      MakeToken: makeTokenHandler({ kv, logger, authority: () => tls.ca }),
      Apps: appsHandler(deps),
      App: appHandler(deps),
      Nodes: async () => ({ checksAddresses: true }),
      BaseDomain: async () => ({}),
      Settings: settingsHandler(deps),
      Push: pushHandler(deps),
      Up: upHandler(deps),
      Deploy: deployHandler(deps),
      Destroy: destroyHandler(deps),
      Follow: followHandler(deps),
      Protect: protectHandler(deps),
      Secrets: secretsHandler(secretDeps),
      SetSecret: setSecretHandler(secretDeps),
    },
  });
  const guarded = guardClusterHandlers(Cluster, { kv, memory, rules: ACCESS_RULES, methods: clusterMethods });
  const server = await startServer(tls, { Cluster: guarded }, access);
  cleanup.add(() => server.stop(0));
  return server.port;
}
