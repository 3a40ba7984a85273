import { randomUUID } from 'node:crypto';
import type { Tenant } from '../../access/people.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { CallContext } from '../../rpc/handler.ts';
import type { OperationName } from '../plan.ts';
import type { Emit } from './progress.ts';

/** What an operation is asked for. */
export interface OperationRequest {
  app: string;
  /** Another app whose data is taken: its lock is held too, until a step `unlock` gives it back. */
  source?: string;
  /** Other apps of which nothing may change meanwhile: their locks are held too. */
  alongside?: readonly string[];
  kind: OperationName | 'recover' | 'leave' | 'follow';
  requestId: string;
  /** Who asked, for the history: the caller's name, or that of the node itself. */
  by: string;
  /** The same without what he has shown, and as what he is known; absent: nobody asked. */
  caller?: { name: string; role: string };
  /** Who asked, if he is a tenant: the app is his, or is none yet. */
  tenant?: Tenant | undefined;
  /** For who has the lock; else that is an error. */
  wait?: boolean;
  /** Nothing is changed or written down; what an earlier operation left waits for another. */
  dryRun?: boolean;
  /** What an earlier operation left to undo on the master is not in the way: see `recover`. */
  isMasterLost?: boolean;
  /** The slave's replicas take the place of the master's data. */
  isTakeover?: boolean;
  /** A deploy of the commit that runs, for its newer images. */
  isUpdate?: boolean;
  signal: AbortSignal;
  emit: Emit;
}

const REQUEST_ID = /^[A-Za-z0-9-]{1,64}$/;

/** The caller's request id, or a new one. */
export function requestIdOf(given: string): string {
  if (given === '') return randomUUID();
  if (REQUEST_ID.test(given)) return given;
  throw new CoveyError('invalid', `"${given}" is not a valid request ID.`, {
    hint: 'Use at most 64 letters, digits and hyphens.',
  });
}

/**
 * What all callers' requests have in common.
 * @throws CoveyError `invalid` for an id that is none
 */
export function askedBy(
  { caller, signal }: CallContext,
  { requestId = '', wait, planOnly }: { requestId?: string; wait: boolean; planOnly: boolean },
  emit: Emit,
): Pick<OperationRequest, 'requestId' | 'by' | 'caller' | 'tenant' | 'wait' | 'dryRun' | 'signal' | 'emit'> {
  const { name: by, user = by, role, tenant } = caller;
  const who = { by, caller: { name: user, role } };
  return { requestId: requestIdOf(requestId), ...who, tenant, wait, dryRun: planOnly, signal, emit };
}
