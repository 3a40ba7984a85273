import type { LockHolder } from '../consul/lock-holder.ts';

/** The effects of an unfinished operation that can make an automatic failover unsafe. */
export interface UnfinishedOperation {
  /** The nodes on which it has started the app, which no lease covers before the commit. */
  startedOn: readonly string[];
  /** The node on which a rename has started the app under its new name, which no lease covers. */
  renamedOn?: string | undefined;
  /** A rollback is committed, but the slave does not have the restored data yet. */
  isRollbackUnsent: boolean;
}

/** An app's operation, as of the last change of any app's lock. */
export type AppOperationState = { running: LockHolder } | { unfinished: UnfinishedOperation };
