import type { ReplicationJobDeps } from '../../src/handlers/volumes/jobs/replication-jobs.ts';

function unexpectedCall(): never {
  throw new Error('The replication of a single volume must not use this dependency.');
}

/** An open gate, and the dependencies that only the replication of sets uses, which fail if they are called. */
export const WITHOUT_SETS = {
  store: { newest: unexpectedCall },
  sets: {
    create: unexpectedCall,
    findCurrent: unexpectedCall,
    createdVolumes: unexpectedCall,
    restMs: unexpectedCall,
  },
  gate: {
    isOpen: unexpectedCall,
    pendingReverts: async () => [],
    isStillMaster: async () => true,
    isSettled: unexpectedCall,
    needsNoConsul: () => false,
  },
} satisfies Partial<Record<keyof ReplicationJobDeps, object>>;
