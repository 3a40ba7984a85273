import type { Follow } from '../../src/app/follow.ts';
import type { KnownBackups } from '../../src/backups/last.ts';
import { readApp, type View } from '../../src/cluster/view.ts';
import type { Member } from '../../src/consul/members.ts';
import type { NodeStatus } from '../../src/generated/covey/v1/NodeStatus.ts';
import type { Memory } from '../../src/handlers/status/memory.ts';
import type { SeenLease } from '../../src/lease/signs.ts';
import { createWatched } from '../../src/lib/watched.ts';

export interface Remembered {
  nodes?: NodeStatus[];
  /** Defaults to one alive member for each of `nodes`. */
  members?: Member[];
  /** The value of each app's record, by app name. */
  records?: Record<string, string>;
  maintenance?: string[];
  consulAnswers?: boolean;
  consulHasLeader?: boolean;
  leases?: Record<string, SeenLease>;
  follows?: Record<string, Follow>;
  faultyCertificates?: Record<string, ReturnType<Memory['faultyCertificates']>>;
  backups?: KnownBackups;
}

/** Returns a fake `Memory` with a fixed state. */
export function memoryOf({ nodes = [], members, records = {}, ...rest }: Remembered): Memory {
  const view: View = {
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
    consulAnswers: () => rest.consulAnswers ?? true,
    consulHasLeader: () => rest.consulHasLeader ?? true,
    follows: () => new Map(Object.entries(rest.follows ?? {})),
    lease: (node) => rest.leases?.[node],
    faultyCertificates: (node) => rest.faultyCertificates?.[node] ?? [],
    backups: () => rest.backups,
    changes: createWatched<void>(undefined).changes,
  };
}
