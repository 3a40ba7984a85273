import type { Node } from '../generated/covey/v1/Node.ts';
import { type Cordon, parseCordon } from './cordon.ts';

/** covey leaves at least this much space free in a node's volume store. */
export const MIN_FREE_DISK_BYTES = 256 * 1024 ** 2;

/** A member of the cluster, as far as it matters for placing an app. */
export interface NodeCandidate {
  name: string;
  /** Why covey must not choose the node, such as "is a witness". Undefined if it may. */
  exclusion: string | undefined;
  cordon?: Cordon | undefined;
  zone?: string | undefined;
  /** One of the node's periodic checks reports an error. */
  isUnhealthy: boolean;
  architecture: string | undefined;
  freeMemoryBytes: number;
  freeDiskBytes: number;
  /** For each master, the total memory of the apps that would fail over from it to this node. */
  standbyMemoryBytes?: ReadonlyMap<string, number>;
  /** For each master, the number of those apps. */
  standbyApps?: ReadonlyMap<string, number>;
  /** The number of apps that the node runs, and that it stores replicas of. */
  masters: number;
  slaves: number;
}

/** The requirements of an app for its nodes. A size that has not been measured is 0. */
export interface AppNeeds {
  memoryBytes: number;
  dataBytes: number;
  /** The app's tenant, and the nodes that they may use. An empty list allows all nodes. */
  owner: string;
  allowedNodes: readonly string[];
  /** The nodes of the apps with which it shares a network, a volume or a container. */
  companions?: readonly AppNodes[];
  /** The nodes on which one of its other external resources does not exist. */
  unpreparedNodes?: readonly string[];
  /** The nodes that would refuse its failover. */
  blockedSlaves?: readonly string[];
}

export const NO_NEEDS: AppNeeds = { memoryBytes: 0, dataBytes: 0, owner: '', allowedNodes: [] };

/** The master and the slave of an app. An empty string means none. */
export interface AppNodes {
  master: string;
  slave: string;
}

/** Converts the rows of the `Nodes` call. Nodes that have left the cluster are omitted. */
export function candidatesOf(
  nodes: readonly Node[],
  apps: readonly (AppNodes & { memoryBytes: number })[],
): NodeCandidate[] {
  const appsBySlave = Map.groupBy(apps, ({ slave }) => slave);
  return nodes
    .filter(({ state }) => state !== 'left')
    .map((node) => {
      const { name = '', load, masters = 0, slaves = 0 } = node;
      const standbyMemoryBytes = new Map<string, number>();
      const standbyApps = new Map<string, number>();
      for (const { master, memoryBytes } of appsBySlave.get(name) ?? []) {
        addTo(standbyMemoryBytes, master, memoryBytes);
        addTo(standbyApps, master, 1);
      }
      return {
        name,
        exclusion: exclusionOf(node),
        cordon: node.cordon ? parseCordon(node.cordon) : undefined,
        zone: node.zone || undefined,
        isUnhealthy: node.unhealthy === true,
        architecture: node.architecture || undefined,
        freeMemoryBytes: Number(load?.memoryAvailableBytes ?? 0),
        freeDiskBytes: Number(load?.storeFreeBytes ?? 0) - Number(node.incomingBytes ?? 0),
        standbyMemoryBytes,
        standbyApps,
        masters,
        slaves,
      };
    });
}

/** Returns the nodes as if they also had these new apps. */
export function withNewApps(nodes: readonly NodeCandidate[], apps: readonly AppNodes[]): NodeCandidate[] {
  return nodes.map((node) => {
    const replicated = apps.filter(({ slave }) => slave === node.name);
    const standbyApps = new Map(node.standbyApps);
    for (const { master } of replicated) addTo(standbyApps, master, 1);
    const masters = node.masters + apps.filter(({ master }) => master === node.name).length;
    return { ...node, masters, slaves: node.slaves + replicated.length, standbyApps };
  });
}

function exclusionOf({ witness, state, silent, load }: Node): string | undefined {
  if (witness) return 'is a witness';
  if (state !== 'alive' || silent) return 'is down or unreachable';
  return load ? undefined : 'has not reported its free space yet';
}

function addTo(totals: Map<string, number>, key: string, amount: number): void {
  totals.set(key, (totals.get(key) ?? 0) + amount);
}

/**
 * Returns the candidates as they will be after an app has changed its nodes, so that a series of
 * choices does not use the same capacity twice. A node that the app leaves retains its snapshots,
 * and therefore gains no disk space.
 */
export function afterPlacement(
  nodes: readonly NodeCandidate[],
  { from, to }: { from: AppNodes; to: AppNodes },
  { memoryBytes, dataBytes }: Pick<AppNeeds, 'memoryBytes' | 'dataBytes'>,
): NodeCandidate[] {
  return nodes.map((node) => {
    const isIn = ({ master, slave }: AppNodes) => node.name === master || node.name === slave;
    if (!isIn(from) && !isIn(to)) return node;
    const gained = (role: keyof AppNodes) =>
      Number(to[role] === node.name) - Number(from[role] === node.name);
    const standbyMemoryBytes = new Map(node.standbyMemoryBytes);
    const standbyApps = new Map(node.standbyApps);
    const count = ({ master, slave }: AppNodes, apps: 1 | -1) => {
      if (slave !== node.name) return;
      addTo(standbyMemoryBytes, master, apps * memoryBytes);
      addTo(standbyApps, master, apps);
    };
    count(from, -1);
    count(to, 1);
    return {
      ...node,
      freeMemoryBytes: node.freeMemoryBytes - gained('master') * memoryBytes,
      freeDiskBytes: node.freeDiskBytes - (isIn(from) ? 0 : dataBytes),
      standbyMemoryBytes,
      standbyApps,
      masters: node.masters + gained('master'),
      slaves: node.slaves + gained('slave'),
    };
  });
}
