import { composeNetworkLabels } from '../../docker/compose/plain-networks.ts';
import { PEER_CONTAINER } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { blockConnectionsToNode, RELAY_BRIDGE } from '../../docker/offline/firewall.ts';
import {
  type OfflineProject,
  offlineBridgeName,
  type RelayedHost,
  relayName,
} from '../../docker/offline/model.ts';
import { isRelay, relayCommand, removeRelays } from '../../docker/offline/relay.ts';
import { isOfflinePreviewNetwork } from '../../docker/preview/offline.ts';
import { CoveyError } from '../../lib/errors.ts';
import { pollUntil } from '../../lib/retry.ts';
import { createKeyedLock } from '../../volumes/keyed-lock.ts';

/** The network through which all relays of a node reach their hosts. */
export const RELAY_NETWORK = 'covey-relays';

const RELAY_START = { intervalMs: 100, timeoutMs: 60_000 };

/** How long a prepared network may have no container of its project before it is removed. */
const UNUSED_GRACE_MS = 5 * 60_000;

/** Manages the networks of isolated copies and offline previews, and the relays to their allowed hosts. */
export interface OfflineNetworks {
  /**
   * Creates a project's network, and runs a relay for each allowed host and for no other.
   * Errors: `refused` if the firewall rule cannot be added, `timeout` if a relay does not start, and those of `Engine`.
   */
  prepare(project: string, offline: OfflineProject, signal: AbortSignal | undefined): Promise<void>;
  /** Restores the firewall rule, which a reboot removes, and removes what destroyed previews have left. */
  reconcile(signal: AbortSignal): Promise<void>;
}

export function createOfflineNetworks({
  engine,
  nodeAddresses,
  relayImage = (signal) => peerImage(engine, signal),
  graceMs = UNUSED_GRACE_MS,
}: {
  engine: Engine;
  /** Returns the addresses of all nodes, which no relay connects to. */
  nodeAddresses(): Promise<string[]>;
  /** Returns a local image that has `node`. */
  relayImage?(signal: AbortSignal | undefined): Promise<string>;
  graceMs?: number;
}): OfflineNetworks {
  const preparedAt = new Map<string, number>();
  const withLock = createKeyedLock();

  async function startRelay(
    name: string,
    { host, network }: RelayedHost,
    signal: AbortSignal,
  ): Promise<void> {
    await engine.connect(network ?? RELAY_NETWORK, name, { signal });
    await engine.startContainer(name, { signal });
    // An app may connect as soon as it starts, and may not retry.
    const listens = async () => (await engine.logs(name, { lines: 1, signal })) !== '';
    if (!(await pollUntil(listens, RELAY_START, signal)))
      throw new CoveyError('timeout', `The relay to ${host} did not start in time.`, {
        hint: 'Check the load of the node, and try again.',
      });
  }

  async function prepare(project: string, offline: OfflineProject, signal: AbortSignal): Promise<void> {
    const { key, network, subnet } = offline;
    const relays = new Map((offline.hosts ?? []).map((host) => [relayName(network, host), host]));
    preparedAt.set(network, Date.now());
    await blockConnectionsToNode(signal);
    await engine.createNetwork(network, {
      bridge: offlineBridgeName(network),
      labels: composeNetworkLabels(project, key),
      offline: { subnet },
      signal,
    });
    const existing = await removeRelays(engine, network, { retained: [...relays.keys()], signal });
    if (relays.size === 0) return;
    if (offline.hosts?.some((host) => host.network === undefined))
      await engine.createNetwork(RELAY_NETWORK, { bridge: RELAY_BRIDGE, signal });
    const [image, forbidden] = [await relayImage(signal), await nodeAddresses()];
    for (const [name, host] of relays)
      if (!existing.includes(name))
        await engine.createRelay({ name, network, image, argv: relayCommand(host, forbidden) });
    await Promise.all([...relays].map(([name, host]) => startRelay(name, host, signal)));
  }

  async function reconcile(signal: AbortSignal): Promise<void> {
    const networks = await engine.networks({ signal });
    const ofPreviews = networks.filter(isOfflinePreviewNetwork);
    if (ofPreviews.length === 0 && !networks.includes(RELAY_NETWORK)) return;
    await blockConnectionsToNode(signal);
    const attached = await engine.containersByNetwork({ signal });
    for (const network of ofPreviews) {
      const isRecent = Date.now() - (preparedAt.get(network) ?? 0) < graceMs;
      if (isRecent || !(attached.get(network) ?? []).every(isRelay)) continue;
      await removeRelays(engine, network, { signal });
      await engine.removeNetwork(network, { signal });
      preparedAt.delete(network);
    }
    if (!attached.has(RELAY_NETWORK)) await engine.removeNetwork(RELAY_NETWORK, { signal });
  }

  return {
    prepare: (project, offline, signal = new AbortController().signal) =>
      withLock('networks', () => prepare(project, offline, signal), signal),
    reconcile: (signal) => withLock('networks', () => reconcile(signal), signal),
  };
}

async function peerImage(engine: Engine, signal: AbortSignal | undefined): Promise<string> {
  const peer = await engine.container(PEER_CONTAINER, { signal });
  if (peer) return peer.imageId;
  throw new CoveyError(
    'refused',
    `A relay to an allowed host needs the image of container ${PEER_CONTAINER}, which does not exist.`,
    { hint: 'Run the peer in its container, or remove `x-covey.rehearsal.allow-hosts`.' },
  );
}
