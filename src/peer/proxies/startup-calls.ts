import { networkInterfaces } from 'node:os';
import { CLUSTER_NETWORK, proxyNetworkOf } from '../../access/people.ts';
import { projectOf } from '../../app/identity.ts';
import { appModelOf } from '../../app/model.ts';
import { type ClusterView, recordOf } from '../../cluster/view.ts';
import {
  createKernelTableReader,
  type Endpoint,
  hasConnectionFrom,
  parseEndpoint,
  translatedSourceOf,
} from '../../docker/connections.ts';
import type { Container } from '../../docker/engine.ts';
import { containerHostNames } from '../../engine/actions/drain.ts';
import { acceptsConnections } from '../../engine/actions/readiness/probes.ts';
import { pollFor } from '../../lib/retry.ts';
import type { HeldRequest, StartupCallCheck } from '../../proxy/cutover/hold-server.ts';
import { withNextSites } from '../../proxy/cutover/next-sites.ts';
import { holdId } from '../../render/haproxy/hold.ts';

const POLL_INTERVAL_MS = 100;

/** A container can send a request this long before the peer has learned of its start. */
const CONTAINER_LIST_DELAY_MS = 2_000;

/** The addresses that Docker assigns to containers by default, and other private ones. */
const PRIVATE_ADDRESS = /^(10|172\.(1[6-9]|2\d|3[01])|192\.168|100)\./;

type ContainerFilter = (container: Container) => boolean;

export interface StartupCallDeps {
  view(): ClusterView | undefined;
  containers(): readonly Container[];
  /** Returns since when the requests of the app with this `holdId` are held, in unix milliseconds. */
  heldSince(id: string): number | undefined;
  /** The kernel's directory with the tables `tcp` and `nf_conntrack`. Tests change it. */
  tables?: string;
}

/**
 * Recognizes the requests that a container sends to its own app's sites during its startup. Holding
 * them would block the startup for which the hold waits. Containers that kept running are held like
 * any client.
 */
export function createStartupCallCheck(deps: StartupCallDeps): StartupCallCheck {
  const { view, containers, heldSince, tables } = deps;
  const readTable = createKernelTableReader(tables);

  /** Returns a test for the containers of the held app, or undefined if it has no settings. */
  function containerFilterOf(id: string): ContainerFilter | undefined {
    const current = view();
    const name = [...(current?.holds?.keys() ?? [])].find((each) => holdId(each) === id);
    if (current === undefined || name === undefined) return undefined;
    const next = recordOf(withNextSites(current), name);
    const record = recordOf(current, name) ?? next;
    if (record === undefined || !appModelOf(record).managesTraffic) return undefined;
    // In a rename, the hold has the old name, and the next containers have the new name's project.
    const nextNames = Object.values(next?.ct ?? {});
    return ({ project }) =>
      project === projectOf(name) ||
      containers().some((each) => nextNames.includes(each.name) && each.project === project);
  }

  /**
   * Returns the local address from which a connection comes, or null. A request that went through
   * another node has this node's address. Containers on other nodes have the same addresses as the
   * local ones, so the kernel must confirm the connection.
   */
  async function originOf(client: Endpoint, isFromNode: boolean): Promise<string | null> {
    if (isFromNode) return translatedSourceOf(await readTable('nf_conntrack'), client) ?? null;
    return hasConnectionFrom(await readTable('tcp'), client) ? client.address : null;
  }

  async function findCaller({ id, client }: HeldRequest, isOfApp: ContainerFilter, signal: AbortSignal) {
    const endpoint = parseEndpoint(client);
    if (endpoint === undefined) return undefined;
    const isFromNode = Object.values(networkInterfaces())
      .flat()
      .some((each) => each?.address === endpoint.address && !each.internal);
    if (!isFromNode && !PRIVATE_ADDRESS.test(endpoint.address)) return undefined;
    let origin: string | null | undefined;
    /** Returns null if the request does not come from a container. */
    const find = async (): Promise<Container | null | undefined> => {
      const since = heldSince(id) ?? Number.POSITIVE_INFINITY;
      const started = containers().filter((each) => +each.startedAt >= since && isOfApp(each));
      const at = (address: string) =>
        started.find(({ networks }) => Object.values(networks).includes(address));
      if (isFromNode ? started.length > 0 : at(endpoint.address))
        origin ??= await originOf(endpoint, isFromNode);
      if (origin === null) return null;
      return origin ? at(origin) : undefined;
    };
    const options = { intervalMs: POLL_INTERVAL_MS, timeoutMs: CONTAINER_LIST_DELAY_MS };
    return (await pollFor(find, options, signal)) ?? undefined;
  }

  /** The caller may try only once, so its request waits for a sibling that does not listen yet. */
  async function awaitUpstream(upstream: string, caller: Container, signal: AbortSignal): Promise<void> {
    const [, name, port] = /^(.+?)\.?:(\d{1,5})$/.exec(upstream.toLowerCase()) ?? [];
    const isUpstream = (container: Container) =>
      container.project === caller.project &&
      containerHostNames(container, CLUSTER_NETWORK).some((host) => host.toLowerCase() === name);
    if (name === undefined || isUpstream(caller)) return;
    async function connect(): Promise<true | undefined> {
      const { networks = {} } = containers().find(isUpstream) ?? {};
      const host = networks[proxyNetworkOf(networks, CLUSTER_NETWORK)];
      if (!host) return undefined;
      return (await acceptsConnections({ host, port: Number(port) }, signal)) || undefined;
    }
    await pollFor(connect, { intervalMs: POLL_INTERVAL_MS }, signal);
  }

  return async (request, signal) => {
    const isOfApp = containerFilterOf(request.id);
    const caller = isOfApp && (await findCaller(request, isOfApp, signal));
    if (caller) await awaitUpstream(request.upstream, caller, signal);
    return caller !== undefined && !signal.aborted;
  };
}
