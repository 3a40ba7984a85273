import { withoutUrlCredentials } from '../../access/repositories.ts';
import {
  type HostNeeds,
  isSamePort,
  type OutsideResource,
  type PublishedPort,
} from '../../app/definition/host-needs.ts';
import { blocksBindAddress, type KernelListener } from '../../docker/connections.ts';
import type { Engine } from '../../docker/engine.ts';
import { CoveyError, type ErrorReason } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { shellQuote } from '../../lib/shell-quote.ts';

/** Information about the node that does not come from the Docker API. */
export interface HostProbe {
  /** Returns the sockets on which the host's programs listen. */
  listeners(): Promise<readonly KernelListener[]>;
  /** Returns the inodes of the sockets of covey's HAProxy. */
  haproxySockets(signal: AbortSignal): Promise<ReadonlySet<string>>;
  /** Returns whether a program can listen on this IP address. */
  hasAddress(address: string): Promise<boolean>;
  /** Returns Docker's data directory, free bytes and free inodes (undefined if unlimited). */
  dockerDisk(): Promise<{ root: string; free: number; files: number | undefined }>;
  /**
   * Returns the secrets among `names` that are not set. Errors: those of reading the other secrets
   * when the app starts.
   * @param first the future owner, if the app does not exist yet
   */
  missingSecrets(
    app: string,
    names: readonly string[],
    signal: AbortSignal,
    first?: { owner?: string | undefined },
  ): Promise<string[]>;
}

interface AppIdentity {
  name: string;
  project: string;
  /** The app's source and owner, if this is its first deploy. */
  first?: { repo: string; branch: string; owner?: string | undefined } | undefined;
}

export interface HostReadyDeps {
  engine: Pick<
    Engine,
    'containers' | 'hasHostPath' | 'isInSwarm' | 'networks' | 'networkProblem' | 'publishedPorts' | 'volumes'
  >;
  host: HostProbe;
}

/** The minimum free bytes and inodes: a container needs a few small files and Docker's metadata. */
const MIN_DISK = { free: 16 * 1024 ** 2, files: 100 };

/**
 * Checks that the node has the ports, networks, volumes, secrets and disk space that a release
 * needs. Docker would find this out only after the previous release has stopped. Resources of the
 * app's own containers are treated as free.
 * @throws CoveyError `refused`, with every obstacle and its fix
 */
export async function assertHostReady(
  deps: HostReadyDeps,
  app: AppIdentity,
  needs: HostNeeds,
  signal: AbortSignal,
): Promise<void> {
  const obstacles = await findHostObstacles(deps, app, needs, signal);
  if (obstacles.length === 0) return;
  const message = joinSentences([
    `The app cannot start on this node: ${obstacles.map(({ what }) => what).join('; ')}`,
  ]);
  throw new CoveyError('refused', message, {
    hint: [...new Set(obstacles.map(({ cure: fix }) => fix))].join('\n'),
    reason: obstacles.every(({ reason }) => reason === 'missing-secret') ? 'missing-secret' : undefined,
  });
}

/** Why an app cannot start on a node, as a clause, and the fix as sentences. */
export interface HostObstacle {
  what: string;
  cure: string;
  reason?: ErrorReason;
}

/** Returns the obstacles for which `assertHostReady` would throw. */
export async function findHostObstacles(
  { engine, host }: HostReadyDeps,
  { name, project, first }: AppIdentity,
  needs: HostNeeds,
  signal: AbortSignal,
): Promise<HostObstacle[]> {
  return [
    ...(await fullDisk(host)),
    ...(await portsInUse({ engine, host }, project, needs.ports, signal)),
    ...(await missingAddresses(host, needs.addresses)),
    ...(await missingPaths(engine, needs.paths, signal)),
    ...(await missingExternals(engine, needs.external, signal)),
    ...(await missingSecrets(host, { name, first }, needs.external, signal)),
    ...(await networkObstacles(engine, needs.networks, signal)),
  ];
}

async function missingAddresses(host: HostProbe, addresses: readonly string[] = []): Promise<HostObstacle[]> {
  const obstacles: HostObstacle[] = [];
  for (const address of addresses)
    if (!(await host.hasAddress(address)))
      obstacles.push({
        what: `a port is published on ${address}, which is not an address of the node`,
        cure: 'Remove the address from `ports` in the compose file, or use one that both nodes have.',
      });
  return obstacles;
}

async function missingPaths(
  engine: HostReadyDeps['engine'],
  paths: HostNeeds['paths'],
  signal: AbortSignal,
): Promise<HostObstacle[]> {
  const obstacles: HostObstacle[] = [];
  for (const { path } of paths ?? [])
    if (!(await engine.hasHostPath(path, { signal })))
      obstacles.push({
        what: `host path ${path} does not exist`,
        cure: `Create, copy or mount ${path} on the node, or remove it from the compose file.`,
      });
  return obstacles;
}

async function fullDisk(host: HostProbe): Promise<HostObstacle[]> {
  const { root, free, files = Number.POSITIVE_INFINITY } = await host.dockerDisk();
  if (free >= MIN_DISK.free && files >= MIN_DISK.files) return [];
  const fix =
    'Free disk space on the node. Run `docker system df` to see the usage, and `docker builder prune` to delete the build cache.';
  return [{ what: `Docker's disk is full (${root})`, cure: fix }];
}

async function portsInUse(
  { engine, host }: HostReadyDeps,
  project: string,
  required: readonly PublishedPort[],
  signal: AbortSignal,
): Promise<HostObstacle[]> {
  if (required.length === 0) return [];
  const published = await engine.publishedPorts({ signal });
  const own = await engine.containers({ project, signal });
  // A listener may be the app's own container on the host network, which will be stopped. The owner
  // of a socket is unknown, so all listeners are ignored in that case.
  const isOnHost = own.some(({ hostNetwork, state }) => hostNetwork && state === 'running');
  const listeners = isOnHost ? [] : await host.listeners();
  const obstacles: HostObstacle[] = [];
  for (const { service, from, to, protocol, address } of required) {
    const ports = Array.from({ length: to - from + 1 }, (_, index) => from + index);
    const holders = ports.map((port) => {
      const containers = published.filter((each) => each.port === port && each.protocol === protocol);
      const binding = { from: port, protocol, address };
      const other = containers.find(
        (each) => each.project !== project && isSamePort({ ...each, from: port }, binding),
      );
      if (other) return { container: other.container };
      // Docker itself listens on published ports.
      if (containers.length > 0) return undefined;
      // The kernel's table does not show whether a socket is IPv6-only.
      if (address.includes(':')) return undefined;
      return listeners.find(
        (each) => each.port === port && each.protocol === protocol && blocksBindAddress(each, address),
      );
    });
    const [holder] = holders;
    // One free port in a range is enough.
    if (holder === undefined || holders.includes(undefined)) continue;
    const portText = from === to ? `port ${from}` : `every port from ${from} to ${to}`;
    const holderText =
      'container' in holder
        ? `container ${holder.container}`
        : (await host.haproxySockets(signal)).has(holder.inode)
          ? "covey's HAProxy, for an app with that port in HAPROXY"
          : `a process on the node (see \`ss -lnp 'sport = :${from}'\`)`;
    obstacles.push({
      what: `${portText} of service ${service} is already used by ${holderText}`,
      cure: 'Publish another port, or stop the program that uses this one.',
    });
  }
  return obstacles;
}

async function missingSecrets(
  host: HostProbe,
  { name: app, first }: Pick<AppIdentity, 'name' | 'first'>,
  external: HostNeeds['external'],
  signal: AbortSignal,
): Promise<HostObstacle[]> {
  const names = external.flatMap(({ kind, name }) => (kind === 'secret' ? [name] : []));
  const absent = names.length === 0 ? [] : await host.missingSecrets(app, names, signal, first);
  // The user in the URL does not affect the app's identity, and a password would be masked.
  const [appArgument, branch] = first
    ? [withoutUrlCredentials(first.repo), ` --branch ${shellQuote(first.branch)}`]
    : [app, ''];
  return absent.map((name) => ({
    what: `external secret ${name} is not set`,
    cure: `Run \`covey secret set ${shellQuote(appArgument)} ${shellQuote(name)}${branch}\`.`,
    reason: 'missing-secret',
  }));
}

async function missingExternals(
  engine: HostReadyDeps['engine'],
  external: HostNeeds['external'],
  signal: AbortSignal,
): Promise<HostObstacle[]> {
  const required = external.flatMap(({ kind, name }) => (kind === 'secret' ? [] : [{ kind, name }]));
  return (await findMissingResources(engine, required, signal)).map(({ kind, name }) => ({
    what: `external ${kind} ${name} does not exist`,
    cure: `Run \`docker ${kind} create ${shellQuote(name)}\` on the node, or remove \`external\` from the compose file.`,
  }));
}

/** Returns the resources among `required` that do not exist on this node. */
export async function findMissingResources(
  engine: HostReadyDeps['engine'],
  required: readonly OutsideResource[],
  signal: AbortSignal,
): Promise<OutsideResource[]> {
  if (required.length === 0) return [];
  const needsContainers = required.some(({ kind }) => kind === 'container');
  const existing = {
    network: await engine.networks({ signal }),
    volume: await engine.volumes({ signal }),
    container: needsContainers ? (await engine.containers({ signal })).map(({ name }) => name) : [],
  };
  const absent = required.filter(({ kind, name }) => !existing[kind].includes(name));
  // A swarm network appears on a node only when the first container joins it.
  const mayBeSwarmNetwork =
    absent.some(({ kind }) => kind === 'network') && (await engine.isInSwarm({ signal }));
  return absent.filter(({ kind }) => !(kind === 'network' && mayBeSwarmNetwork));
}

async function networkObstacles(
  engine: HostReadyDeps['engine'],
  required: HostNeeds['networks'],
  signal: AbortSignal,
): Promise<HostObstacle[]> {
  if (required.length === 0) return [];
  const existing = await engine.networks({ signal });
  const absent = required.filter(({ name }) => !existing.includes(name));
  if (absent.length === 0) return [];
  const problem = await engine.networkProblem(absent, { signal });
  if (problem === undefined) return [];
  const names = absent.map(({ name }) => name).join(', ');
  const cure =
    absent.some(({ subnets }) => subnets) && /overlap/i.test(problem) ? OVERLAP_HINT : ADDRESS_POOL_HINT;
  return [{ what: `Docker cannot create network ${names}: ${problem}`, cure }];
}

const OVERLAP_HINT =
  'Change or remove the fixed `subnet` in the compose file, or remove the network that overlaps it. `docker network ls` lists the networks of the node.';

export const ADDRESS_POOL_HINT =
  'Run `docker network prune` to remove unused networks, or allow more networks with `default-address-pools` in /etc/docker/daemon.json. ' +
  'In that file, also set `bip` to the current address of docker0 (usually 172.17.0.1/16), or that address will change.';
