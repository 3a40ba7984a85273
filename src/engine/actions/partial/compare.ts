import { z } from 'zod';
import { CLUSTER_NETWORK, isManagedNetwork } from '../../../access/people.ts';
import {
  attachedServicesOf,
  buildContextOf,
  configurationChangesOf,
  dependencyEntriesOf,
  findChangedNetwork,
  listNames,
  mountedPathsOf,
  type ReleaseModel,
} from '../../../app/changes/model-changes.ts';
import type { ComparedService, ReleaseComparison } from '../../../app/changes/service-change.ts';
import { canRunTwice } from '../../../app/definition/start-first.ts';
import { isOnProxyNetwork } from '../../../app/proxy-networks.ts';
import { replicaCountOf } from '../../../app/settings/routes/services.ts';
import { summaryOf } from '../../../app/settings/summary.ts';
import { findUpgradableNetworks } from '../../../docker/addresses/outdated-networks.ts';
import { tenantOfPinnedModel } from '../../../docker/compose/pinned.ts';
import { readPinnedModel } from '../../../docker/compose/release-files.ts';
import { variableFilesOf } from '../../../docker/compose/secret-variables.ts';
import { isCompletedTask, writableAnonymousVolumes } from '../../../docker/containers.ts';
import type { Container } from '../../../docker/engine.ts';
import { compareSources, type SourceDifferences } from '../../../docker/release-differences.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import type { BuildDeps } from '../images.ts';
import { defineNodeStep, releaseLocationFields } from '../kind.ts';
import { isKnownCaller, mayCallStaleAddress } from './callers.ts';
import { addCoupledServices } from './coupled-services.ts';
import { findNetworkSwitchReason, keptNetworkChangeOf } from './proxy-network.ts';
import { mayAcceptConnections } from './running-programs.ts';
import { isConfinedToApp, isStore } from './stores.ts';

const schema = z.object({
  kind: z.literal('compare'),
  ...releaseLocationFields,
  /** The directory of the running release. */
  before: z.string(),
  /** Service -> the name of its container in the new release. */
  containers: z.record(z.string(), z.string()),
  /** Service -> the IDs under which its new image is known. A service is absent if that is undecided. */
  images: z.record(z.string(), z.array(z.string())),
  /** Service -> the reasons for a replacement that the coordinator has found. */
  reasons: z.record(z.string(), z.array(z.string())),
  /** The variables without a value for which no secret is stored. */
  unsetVariables: z.array(z.string()),
  /** The services that are recorded as stopped. */
  stopped: z.array(z.string()),
  /** The tenant who owns the app. */
  owner: z.string().optional(),
});
type CompareAction = z.output<typeof schema>;

interface ComparedReleases {
  action: CompareAction;
  next: ReleaseModel;
  running: ReleaseModel;
  sources: SourceDifferences;
  /** The secret variables that the running release has received. */
  providedVariables: readonly string[];
  /** The networks, except those of the proxies, that a container of another project has joined. */
  sharedNetworks: readonly string[];
  containersOf(service: string): readonly Container[];
}

/**
 * Compares a release of an app with settings with the one that runs on this node, and decides for each
 * service whether its containers can stay. Result: `comparisonSchema`.
 */
export const compareStep = defineNodeStep({
  schema,
  loadsSource: true,
  run: async (deps: BuildDeps, action, { signal }): Promise<ReleaseComparison> => {
    const releases = await readReleases(deps, action, signal);
    if ('restartsAll' in releases) return releases;
    const { running, containersOf } = releases;
    const names = [...new Set([...Object.keys(action.containers), ...Object.keys(running.model.services)])];
    const relevant = names.filter((name) => name in action.containers || containersOf(name).length > 0);
    const reasons = new Map<string, string[]>();
    for (const name of relevant) {
      const found =
        (await ownReasonsOf(name, releases)) ??
        (await findNetworkSwitchReason(deps.engine, name, releases, signal));
      if (found !== undefined) reasons.set(name, found);
    }
    const kept = relevant.filter((name) => !reasons.has(name));
    const isServer = createServerCheck(deps, releases, signal);
    const changedServers = async () => {
      const changed = [...reasons.keys()];
      const results = await Promise.all(changed.map(isServer));
      return changed.filter((_, index) => results[index]);
    };
    const moving = (await changedServers()).filter((server) =>
      kept.some((name) => mayCallStaleAddress(name, server, releases)),
    );
    const upgradable = await findNetworkToUpgrade(deps, action, moving.flatMap(containersOf), signal);
    if (upgradable !== undefined)
      return { restartsAll: `network ${upgradable} is recreated once, to give the services fixed addresses` };
    await addCoupledServices(reasons, { ...releases, kept, isServer }, signal);
    const servers = await changedServers();
    const describe = (name: string): ComparedService => {
      const isChanged = reasons.has(name);
      const role =
        declaredRoleOf(name, releases) ?? (!isChanged || servers.includes(name) ? 'server' : 'background');
      const network = isChanged ? undefined : keptNetworkChangeOf(name, releases);
      return {
        service: name,
        change: isChanged ? changeOf(name, releases) : 'kept',
        reasons: reasons.get(name) ?? [],
        role,
        cachesAddresses: !isChanged && servers.some((server) => isKnownCaller(name, server, releases)),
        ...containerFactsOf(name, releases),
        ...(network && { proxyNetwork: network }),
      };
    };
    return { services: relevant.sort().map(describe) };
  },
  undo: null,
});

/** Returns a function that finds out whether a service has the role `server`. It inspects each one once. */
function createServerCheck({ engine }: BuildDeps, releases: ComparedReleases, signal: AbortSignal) {
  const results = new Map<string, Promise<boolean>>();
  return async (name: string): Promise<boolean> => {
    const role = declaredRoleOf(name, releases);
    if (role !== undefined) return role === 'server';
    const result = results.get(name) ?? mayAcceptConnections(engine, releases.containersOf(name), signal);
    results.set(name, result);
    return result;
  };
}

/** Returns a network of the containers that would have fixed addresses after a restart of all services. */
async function findNetworkToUpgrade(
  { engine }: BuildDeps,
  { before, project }: CompareAction,
  containers: readonly Container[],
  signal: AbortSignal,
): Promise<string | undefined> {
  if (containers.length === 0) return undefined;
  const release = { dir: before, project, model: await readPinnedModel(before) };
  const networks = await findUpgradableNetworks(engine, release, signal);
  return networks.find((network) => containers.some(({ endpoints }) => network in endpoints));
}

async function readReleases(
  { compose, engine, tenants }: BuildDeps,
  action: CompareAction,
  signal: AbortSignal,
): Promise<ComparedReleases | { restartsAll: string }> {
  const { folder, before, project, owner } = action;
  const read = async (dir: string) => ({
    dir,
    model: await compose.config(dir, project, { signal }),
  });
  const next = await read(folder);
  const dataPaths = (summaryOf(next.model)?.paths ?? []).flatMap(
    ({ seed, volume }) => (volume && seed) || [],
  );
  const [own, members] = await Promise.all([
    engine.containers({ project, signal }),
    engine.containersByNetwork({ signal }),
  ]);
  const containers = own.filter(({ oneOff }) => !oneOff);
  const pinned = await readPinnedModel(before);
  let running: ReleaseModel;
  let sources: SourceDifferences;
  try {
    running = await read(before);
    sources = await compareSources({ next: folder, running: before }, dataPaths, signal);
  } catch (thrown) {
    signal.throwIfAborted();
    // A damaged release must not block the deploy that replaces it.
    return { restartsAll: `the running release cannot be read (${asCoveyError(thrown).code})` };
  }
  const network = findChangedNetwork(next, running);
  if (network !== undefined) return { restartsAll: `network ${network} changed` };
  const { runtime } = owner === undefined ? {} : await tenants.tenancy(owner, signal);
  const hasOtherRuntime = Object.entries(pinned?.services ?? {}).some(
    ([name, service]) => service.runtime !== (runtime ?? running.model.services[name]?.runtime),
  );
  if (tenantOfPinnedModel(pinned) !== owner || (owner !== undefined && hasOtherRuntime))
    return { restartsAll: "the app's owner or its container runtime changed" };
  if (containers.some(({ service }) => !Object.hasOwn(running.model.services, service)))
    return { restartsAll: 'the project has containers that its release does not start' };
  return {
    action,
    next,
    running,
    sources,
    providedVariables: variableFilesOf(pinned).map(({ name }) => name),
    sharedNetworks: findSharedNetworks(members, own),
    containersOf: (name) => containers.filter(({ service }) => service === name),
  };
}

function findSharedNetworks(members: ReadonlyMap<string, string[]>, own: readonly Container[]): string[] {
  const isForeign = (member: string) => !own.some(({ name }) => name === member);
  return [...members]
    .filter(([, names]) => names.some(isForeign))
    .map(([network]) => network)
    .filter((network) => network !== CLUSTER_NETWORK && !isManagedNetwork(network));
}

function changeOf(name: string, { action, running }: ComparedReleases): ComparedService['change'] {
  if (!Object.hasOwn(action.containers, name)) return 'removed';
  return Object.hasOwn(running.model.services, name) ? 'replaced' : 'added';
}

/** Returns why a service changes, regardless of the others, or undefined if it is unchanged. */
async function ownReasonsOf(name: string, releases: ComparedReleases): Promise<string[] | undefined> {
  if (changeOf(name, releases) !== 'replaced') return [];
  const { action, next, running, sources, providedVariables } = releases;
  const files: string[] = [];
  for (const { path } of mountedPathsOf(next, name))
    if (await sources.hasChanged(path)) files.push(path === '.' ? path : `./${path}`);
  const removedSecrets = action.unsetVariables.filter(
    (variable) =>
      providedVariables.includes(variable) && next.model.services[name]?.environment?.[variable] === null,
  );
  const reasons = [
    ...(action.reasons[name] ?? []),
    ...(await imageChangesOf(name, releases)),
    ...configurationChangesOf(name, next, running),
    ...(files.length > 0 ? [`mounted files changed (${listNames([...new Set(files)])})`] : []),
    ...(removedSecrets.length > 0 ? [`secret removed (${listNames(removedSecrets)})`] : []),
  ];
  const fault = reasons.length > 0 ? undefined : containerFaultOf(name, releases);
  if (fault !== undefined) return [fault];
  return reasons.length > 0 ? reasons : undefined;
}

/** A dry run does not build, so it predicts a new image from the files of the build context. */
async function imageChangesOf(name: string, releases: ComparedReleases): Promise<string[]> {
  const { action, next, sources, containersOf } = releases;
  const ids = action.images[name];
  if (ids !== undefined)
    return containersOf(name).some(({ imageId }) => !ids.includes(imageId)) ? ['new image'] : [];
  const context = buildContextOf(next, name);
  return context !== undefined && (await sources.hasChanged(context)) ? ['its build context changed'] : [];
}

/** Returns why the containers of an unchanged service cannot stay, or undefined if they can. */
function containerFaultOf(
  name: string,
  { action, next, containersOf }: ComparedReleases,
): string | undefined {
  const containers = containersOf(name);
  if (containers.length !== replicaCountOf(next.model.services[name] ?? {})) return 'a container is missing';
  if (containers.length === 1 && containers[0]?.name !== action.containers[name])
    return 'its container gets another name';
  if (action.stopped.includes(name)) return undefined;
  if (!containers.every((each) => each.state === 'running' || isCompletedTask(each)))
    return 'it is not running';
  const isUnhealthy = containers.some(({ state, health }) => state === 'running' && health === 'unhealthy');
  return isUnhealthy ? 'it is unhealthy' : undefined;
}

/** Returns the role that the compose files show, or undefined if the service may be a worker. */
function declaredRoleOf(
  name: string,
  { next, running }: ComparedReleases,
): ComparedService['role'] | undefined {
  const conditions = [next, running]
    .flatMap(({ model }) => Object.values(model.services).flatMap(dependencyEntriesOf))
    .filter(({ service }) => service === name);
  if (conditions.some(({ condition }) => condition === 'service_completed_successfully'))
    return 'prerequisite';
  const isReachable = [next, running].some(({ model }) => {
    const service = model.services[name];
    return service && (isOnProxyNetwork(model, service) || service.ports?.length);
  });
  return isReachable || conditions.length > 0 ? 'server' : undefined;
}

function containerFactsOf(name: string, { next, running, sharedNetworks, containersOf }: ComparedReleases) {
  const containers = containersOf(name);
  const service = next.model.services[name] ?? {};
  const volumes = containers.flatMap(({ mounts }) =>
    mounts.flatMap(({ name: volume, writable }) => (writable && volume) || []),
  );
  // Compose passes anonymous volumes only to a container that it recreates itself.
  const isPlain =
    !service.container_name &&
    attachedServicesOf(service).length === 0 &&
    writableAnonymousVolumes(containers).length === 0;
  const isOnSharedNetwork = containers.some(
    ({ hostNetwork, networks }) => hostNetwork || sharedNetworks.some((network) => network in networks),
  );
  const declared = next.model.services[name];
  return {
    containers: containers.map(({ id, state }) => ({ id, isRunning: state === 'running' })),
    volumes: [...new Set(volumes)],
    canCreateEarly: isPlain && containers.length <= 1 && replicaCountOf(service) === 1,
    canRunTwice: declared !== undefined && canRunTwice(declared, next.dir),
    isOnSharedNetwork,
    isPrivateStore:
      containers.every(isStore) &&
      !isOnSharedNetwork &&
      isConfinedToApp(next, name) &&
      isConfinedToApp(running, name),
  };
}
