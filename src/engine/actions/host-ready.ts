import { withoutUsers } from '../../access/repositories.ts';
import { type HostNeeds, isSamePort, type PublishedPort } from '../../app/definition/host-needs.ts';
import { isInTheWay, type Listener } from '../../docker/connections.ts';
import type { Engine } from '../../docker/engine.ts';
import { quoted } from '../../lib/command.ts';
import { CoveyError, type ErrorReason } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';

/** What a node knows of itself besides Docker. */
export interface Host {
  /** The sockets on which programs of the host listen. */
  listeners(): Promise<readonly Listener[]>;
  /** Inodes of the sockets that covey's HAProxy has. */
  haproxySockets(signal: AbortSignal): Promise<ReadonlySet<string>>;
  /** Docker's disk: its folder, free bytes, and free files; undefined: without a limit. */
  dockerDisk(): Promise<{ root: string; free: number; files: number | undefined }>;
  /**
   * Those of an app's secrets that are not kept. Errors: as where it starts with the others.
   * @param first whose an app is to be that is not there yet
   */
  missingSecrets(
    app: string,
    names: readonly string[],
    signal: AbortSignal,
    first?: { owner?: string | undefined },
  ): Promise<string[]>;
}

interface About {
  name: string;
  project: string;
  /** Where it comes from, if there is none yet. */
  first?: { repo: string; branch: string; owner?: string | undefined } | undefined;
}

interface Node {
  engine: Pick<
    Engine,
    'containers' | 'isInSwarm' | 'networks' | 'networkProblem' | 'publishedPorts' | 'volumes'
  >;
  host: Host;
}

/** Less is none: a container has some small files of its own, and what Docker writes down of it. */
const LEAST = { free: 16 * 1024 ** 2, files: 100 };

/**
 * Refuses what Docker would refuse only when the release before is stopped: a node without the
 * ports, networks or room that is needed. What the app's own containers have counts as free.
 * @throws CoveyError `refused`, with everything that is in the way, and what to do
 */
export async function assertHostReady(
  { engine, host }: Node,
  { name, project, first }: About,
  needs: HostNeeds,
  signal: AbortSignal,
): Promise<void> {
  const found = [
    ...(await fullDisk(host)),
    ...(await takenPorts({ engine, host }, project, needs.ports, signal)),
    ...(await missing(engine, needs.external, signal)),
    ...(await missingSecrets(host, { name, first }, needs.external, signal)),
    ...(await noNetworks(engine, needs.networks, signal)),
  ];
  if (found.length === 0) return;
  const message = joinSentences([
    `The app cannot start on this node: ${found.map(({ what }) => what).join('; ')}`,
  ]);
  throw new CoveyError('refused', message, {
    hint: [...new Set(found.map(({ cure }) => cure))].join('\n'),
    reason: found.every(({ reason }) => reason === 'missing-secret') ? 'missing-secret' : undefined,
  });
}

interface Obstacle {
  what: string;
  cure: string;
  reason?: ErrorReason;
}

async function fullDisk(host: Host): Promise<Obstacle[]> {
  const { root, free, files = Number.POSITIVE_INFINITY } = await host.dockerDisk();
  if (free >= LEAST.free && files >= LEAST.files) return [];
  const cure =
    'Free disk space on the node. Run `docker system df` to see the usage, and `docker builder prune` to delete the build cache.';
  return [{ what: `Docker's disk is full (${root})`, cure }];
}

async function takenPorts(
  { engine, host }: Node,
  project: string,
  wanted: readonly PublishedPort[],
  signal: AbortSignal,
): Promise<Obstacle[]> {
  if (wanted.length === 0) return [];
  const published = await engine.publishedPorts({ signal });
  const own = await engine.containers({ project, signal });
  // One in the host's network may be who listens, and goes; whose socket is whose nothing tells.
  const isOnHost = own.some(({ hostNetwork, state }) => hostNetwork && state === 'running');
  const listeners = isOnHost ? [] : await host.listeners();
  const taken: Obstacle[] = [];
  for (const { service, from, to, protocol, address } of wanted) {
    const ports = Array.from({ length: to - from + 1 }, (_, index) => from + index);
    const holders = ports.map((port) => {
      const containers = published.filter((each) => each.port === port && each.protocol === protocol);
      const wants = { from: port, protocol, address };
      const other = containers.find(
        (each) => each.project !== project && isSamePort({ ...each, from: port }, wants),
      );
      if (other) return { container: other.container };
      // Docker itself listens for those.
      if (containers.length > 0) return undefined;
      // The kernel's table does not tell who has IPv6 alone.
      if (address.includes(':')) return undefined;
      return listeners.find(
        (each) => each.port === port && each.protocol === protocol && isInTheWay(each, address),
      );
    });
    const [holder] = holders;
    // One free port of several is enough.
    if (holder === undefined || holders.includes(undefined)) continue;
    const which = from === to ? `port ${from}` : `every port from ${from} to ${to}`;
    const who =
      'container' in holder
        ? `container ${holder.container}`
        : (await host.haproxySockets(signal)).has(holder.inode)
          ? "covey's HAProxy, for an app with that port in HAPROXY"
          : `a process on the node (see \`ss -lnp 'sport = :${from}'\`)`;
    taken.push({
      what: `${which} of service ${service} is already used by ${who}`,
      cure: 'Publish another port, or stop the program that uses this one.',
    });
  }
  return taken;
}

async function missingSecrets(
  host: Host,
  { name: app, first }: Pick<About, 'name' | 'first'>,
  external: HostNeeds['external'],
  signal: AbortSignal,
): Promise<Obstacle[]> {
  const names = external.flatMap(({ kind, name }) => (kind === 'secret' ? [name] : []));
  const lacking = names.length === 0 ? [] : await host.missingSecrets(app, names, signal, first);
  // Which app is meant does not depend on who fetches it, and a password would be covered.
  const [of, branch] = first ? [withoutUsers(first.repo), ` --branch ${quoted(first.branch)}`] : [app, ''];
  return lacking.map((name) => ({
    what: `external secret ${name} is not set`,
    cure: `Run \`covey secret set ${quoted(of)} ${quoted(name)}${branch}\`.`,
    reason: 'missing-secret',
  }));
}

async function missing(
  engine: Node['engine'],
  external: HostNeeds['external'],
  signal: AbortSignal,
): Promise<Obstacle[]> {
  const wanted = external.flatMap(({ kind, name }) => (kind === 'secret' ? [] : [{ kind, name }]));
  if (wanted.length === 0) return [];
  const there = {
    network: await engine.networks({ signal }),
    volume: await engine.volumes({ signal }),
  };
  const lacking = wanted.filter(({ kind, name }) => !there[kind].includes(name));
  // A swarm's network comes to a node with the first container that joins it.
  const isHidden = lacking.some(({ kind }) => kind === 'network') && (await engine.isInSwarm({ signal }));
  return lacking
    .filter(({ kind }) => !(kind === 'network' && isHidden))
    .map(({ kind, name }) => ({
      what: `external ${kind} ${name} does not exist`,
      cure: `Run \`docker ${kind} create ${quoted(name)}\` on the node, or remove \`external\` from the compose file.`,
    }));
}

async function noNetworks(
  engine: Node['engine'],
  wanted: HostNeeds['networks'],
  signal: AbortSignal,
): Promise<Obstacle[]> {
  if (wanted.length === 0) return [];
  const there = await engine.networks({ signal });
  const lacking = wanted.filter(({ name }) => !there.includes(name));
  if (lacking.length === 0) return [];
  const problem = await engine.networkProblem(lacking, { signal });
  if (problem === undefined) return [];
  const names = lacking.map(({ name }) => name).join(', ');
  return [{ what: `Docker cannot create network ${names}: ${problem}`, cure: NO_POOL }];
}

export const NO_POOL =
  'Run `docker network prune` to remove unused networks, or allow more networks with `default-address-pools` in /etc/docker/daemon.json. ' +
  'In that file, also set `bip` to the current address of docker0 (usually 172.17.0.1/16), or that address will change.';
