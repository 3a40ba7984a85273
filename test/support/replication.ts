import type { ReplicationJobDeps } from '../../src/handlers/volumes/jobs/replication-jobs.ts';

function unexpectedCall(): never {
  throw new Error('The replication of a single volume must not use this dependency.');
}

/** The dependencies that only the replication of sets uses. Each fails if it is called. */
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
    pendingReverts: unexpectedCall,
    isSettled: unexpectedCall,
    needsNoConsul: () => false,
  },
} satisfies Partial<Record<keyof ReplicationJobDeps, object>>;
