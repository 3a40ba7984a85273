import type { Follow } from '../../src/app/follow.ts';
import type { Memory } from '../../src/cluster/memory.ts';
import { type ClusterView, readApp } from '../../src/cluster/view.ts';
import type { Member } from '../../src/consul/members.ts';
import type { NodeStatus } from '../../src/generated/covey/v1/NodeStatus.ts';
import type { BackupState } from '../../src/handlers/backups/backup-state.ts';
import type { ObservedLease } from '../../src/lease/observer.ts';
import { createWatched } from '../../src/lib/watched.ts';

export interface MemoryState {
  nodes?: NodeStatus[];
  /** Defaults to one alive member for each of `nodes`. */
  members?: Member[];
  /** The value of each app's record, by app name. */
  records?: Record<string, string>;
  maintenance?: string[];
  isConsulReachable?: boolean;
  consulHasLeader?: boolean;
  leases?: Record<string, ObservedLease>;
  operations?: Record<string, ReturnType<Memory['operation']>>;
  follows?: Record<string, Follow>;
  waitingOrders?: Record<string, ReturnType<Memory['waitingOrders']>>;
  faultyCertificates?: Record<string, ReturnType<Memory['faultyCertificates']>>;
  pausedApps?: Record<string, ReturnType<Memory['pausedApps']>>;
  failingSites?: Record<string, ReturnType<Memory['failingSites']>>;
  backups?: BackupState;
}

/** A `Memory`, and the cached state of the follow and backups features. */
export interface FakeMemory extends Memory {
  follows(): ReadonlyMap<string, Follow>;
  backups(): BackupState | undefined;
}

/** Returns a fake `Memory` with a fixed state. */
export function fakeMemory({ nodes = [], members, records = {}, ...rest }: MemoryState): FakeMemory {
  const view: ClusterView = {
    apps: Object.entries(records).map(([name, value], index) => readApp(name, value, index + 1)),
    maintenance: new Set(rest.maintenance),
    members: [],
  };
  const alive = nodes.map(({ name = '' }) => ({
    name,
    address: '10.0.0.1',
    state: 'alive' as const,
    server: true,
  }));
  return {
    nodes: () => nodes,
    members: () => members ?? alive,
    view: () => view,
    isConsulReachable: () => rest.isConsulReachable ?? true,
    consulHasLeader: () => rest.consulHasLeader ?? true,
    follows: () => new Map(Object.entries(rest.follows ?? {})),
    lease: (node) => rest.leases?.[node],
    operation: (app) => rest.operations?.[app],
    waitingOrders: (node) => rest.waitingOrders?.[node] ?? [],
    faultyCertificates: (node) => rest.faultyCertificates?.[node] ?? [],
    pausedApps: (node) => rest.pausedApps?.[node] ?? [],
    failingSites: (node) => rest.failingSites?.[node] ?? [],
    backups: () => rest.backups,
    changes: createWatched<void>(undefined).changes,
  };
}
