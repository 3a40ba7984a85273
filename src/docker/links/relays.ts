// A relay is the client's end of the links with one host name. It is a container on the client's own
// networks, so Docker resolves that name for the client, and lets no other container connect.
import { createHash } from 'node:crypto';
import type { AppLink } from '../../app/links.ts';
import { CoveyError } from '../../lib/errors.ts';
import { pollUntil } from '../../lib/retry.ts';
import type { Container, Engine } from '../engine.ts';
import { linkRelayPrefix } from './names.ts';

const RELAY_START = { intervalMs: 50, timeoutMs: 60_000 };

/** HAProxy logs this once it listens. */
const READY_MESSAGE = 'Loading success';

/** The root file system is read-only. */
const START_SCRIPT = 'printf %s "$0" > /dev/shm/relay.cfg && exec haproxy -W -db -f /dev/shm/relay.cfg';

export interface LinkRelayDeps {
  engine: Engine;
  /** The node's socket directory. */
  run: string;
  /** The user who may open the sockets of links. */
  uid: number;
  /** Returns the HAProxy configuration of a relay. */
  render(links: readonly AppLink[], run: string): string;
  /** Returns a local image that has `haproxy`. */
  image(signal: AbortSignal): Promise<string>;
}

/** The relays that a project should have on this node. */
export interface ProjectLinks {
  project: string;
  links: readonly AppLink[];
  /** The project's own networks, which must exist. */
  networks: readonly string[];
}

/** A relay's name depends on its links, so a relay with other links is another container. */
export function linkRelayName(project: string, links: readonly AppLink[], host: string): string {
  const ids = links.flatMap((link) => (link.host === host ? [link.id] : []));
  return `${linkRelayPrefix(project)}${createHash('sha256').update(ids.sort().join()).digest('hex').slice(0, 12)}`;
}

/**
 * Runs the relays of a project, and removes its others. Returns once they accept connections.
 * Errors: `timeout` if a relay does not start, and those of `Engine`.
 */
export async function syncLinkRelays(
  deps: LinkRelayDeps,
  { project, links, networks }: ProjectLinks,
  signal: AbortSignal,
): Promise<void> {
  const { engine } = deps;
  const hosts = networks.length === 0 ? [] : [...new Set(links.map(({ host }) => host))];
  const desired = new Map(hosts.map((host) => [linkRelayName(project, links, host), host]));
  const existing = await engine.linkRelays(project, { signal });
  for (const name of existing.filter((each) => !desired.has(each)))
    await engine.removeContainer(name, { force: true, signal });
  for (const [name, host] of desired) {
    const relay = existing.includes(name) ? await engine.container(name, { signal }) : undefined;
    const own = links.filter((link) => link.host === host);
    await runRelay(deps, { name, host, links: own, networks, relay }, signal);
  }
}

async function runRelay(
  { engine, run, uid, render, image }: LinkRelayDeps,
  options: Omit<ProjectLinks, 'project'> & { name: string; host: string; relay: Container | undefined },
  signal: AbortSignal,
): Promise<void> {
  const { name, host, links, networks, relay } = options;
  const [first = ''] = networks;
  const isRunning = relay?.state === 'running';
  if (!isRunning) {
    // A stopped container cannot start if one of its networks has been recreated.
    if (relay) await engine.removeContainer(name, { force: true, signal });
    const argv = ['sh', '-c', START_SCRIPT, render(links, run)];
    const relaySpec = { name, network: first, alias: host, argv, uid, mount: run };
    await engine.createRelay({ ...relaySpec, image: await image(signal) });
  }
  const joined = isRunning ? Object.keys(relay.endpoints) : [first];
  for (const network of networks.filter((each) => !joined.includes(each)))
    await engine.connect(network, name, { aliases: [host], signal });
  if (isRunning) return;
  await engine.startContainer(name, { signal });
  // An app may connect as soon as it starts, and may not retry.
  const listens = async () => (await engine.logs(name, { lines: 10, signal })).includes(READY_MESSAGE);
  if (!(await pollUntil(listens, RELAY_START, signal)))
    throw new CoveyError('timeout', `The relay for ${host} did not start in time.`, {
      hint: `Run \`docker logs ${name}\` on the app's node.`,
    });
}

/** Closes the connections of a running relay. It keeps its address, and accepts new ones throughout. */
export async function closeRelayConnections(
  engine: Pick<Engine, 'exec'>,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  const { exitCode, stderr } = await engine.exec(name, ['sh', '-c', 'kill -USR2 1'], { signal });
  if (exitCode !== 0) throw new CoveyError('failed', `Cannot reload the relay ${name}: ${stderr.trim()}`);
}
