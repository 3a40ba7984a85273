import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { routesOf } from '../../../app/entrances/record-routes.ts';
import { projectOf } from '../../../app/identity.ts';
import { appModelOf } from '../../../app/model.ts';
import type { AppRecord, NamedRecord } from '../../../app/record.ts';
import { createKernelTableReader, hasConnectionFrom } from '../../../docker/connections.ts';
import type { Container } from '../../../docker/engine.ts';
import { isInNetworks } from '../../../lib/ip-addresses.ts';
import { shareReads } from '../../../lib/shared-reads.ts';
import type { SiteRequest } from './site-request.ts';

/** Limits the load on Docker if another app's container sends many requests. */
const CONTAINER_LIST_WINDOW_MS = 100;

export interface OwnCallDeps {
  /** Returns the addresses that belong to this node and to no other. */
  nodeAddresses(): readonly string[];
  /** Queries Docker. A cached list could assign an address to its previous container. */
  listContainers(project: string): Promise<readonly Container[]>;
  /** The kernel's directory with the table `tcp`. Tests change it, and the interfaces. */
  tables?: string;
  interfaces?: () => readonly Pick<NetworkInterfaceInfo, 'address' | 'cidr'>[];
}

/** Resolves to true if one of the app's own servers on this node has sent the request to this node. */
export type OwnCallCheck = (request: SiteRequest, app: NamedRecord) => Promise<boolean>;

/**
 * Recognizes an app's calls to its own sites by their TCP connection. Containers and Docker's gateways
 * have the same addresses on all nodes, so the connection must lead to an address that only this node
 * has, and the kernel must confirm both of its ends.
 */
export function createOwnCallCheck(deps: OwnCallDeps): OwnCallCheck {
  const { tables, interfaces = () => Object.values(networkInterfaces()).flatMap((each) => each ?? []) } =
    deps;
  const readTable = createKernelTableReader(tables);
  const listContainers = shareReads(deps.listContainers, CONTAINER_LIST_WINDOW_MS);
  return async ({ connection }, { name, record }) => {
    if (connection === undefined || !appModelOf(record).managesTraffic) return false;
    const { client, server } = connection;
    const nodeAddresses = deps.nodeAddresses();
    if (!nodeAddresses.includes(server.address)) return false;
    // On an overlay network, a container can have the same address as a client elsewhere.
    const bridges = interfaces().flatMap(({ address, cidr }) =>
      cidr === null || nodeAddresses.includes(address) ? [] : cidr,
    );
    if (!isInNetworks(client.address, bridges)) return false;
    const [sockets, containers] = await Promise.all([readTable('tcp'), listContainers(projectOf(name))]);
    return (
      hasConnectionFrom(sockets, client, server) &&
      serversAmong(containers, record).some(({ networks }) =>
        Object.values(networks).includes(client.address),
      )
    );
  };
}

/**
 * Returns the containers that run the code behind the app's sites: those that a site leads to, those
 * that they depend on, and those with the same image, such as a worker. Any other container, such as a
 * tunnel, may relay the requests of strangers.
 */
function serversAmong(containers: readonly Container[], record: AppRecord): Container[] {
  const services = new Set(routesOf(record).sites.map(({ service }) => service));
  const upstreams = containers.filter(({ service }) => services.has(service));
  const backends = containers.filter(({ service }) =>
    upstreams.some(({ dependsOn }) => dependsOn.includes(service)),
  );
  const images = new Set([...upstreams, ...backends].map(({ imageId }) => imageId));
  return containers.filter(({ imageId }) => images.has(imageId));
}
