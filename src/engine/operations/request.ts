import { randomUUID } from 'node:crypto';
import { type Delegator, delegatorOf } from '../../access/delegation.ts';
import type { DeployScope } from '../../access/deploy-token.ts';
import type { Tenant } from '../../access/people.ts';
import { parseEntranceNames } from '../../app/entrances/names.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { CallContext } from '../../rpc/handler.ts';
import type { OperationName } from '../plan.ts';
import type { EmitProgress } from './progress.ts';

/** The request for an operation. */
export interface OperationRequest {
  app: string;
  /** Another app whose data is copied. Its lock is held too, until an `unlock` step releases it. */
  source?: string;
  /** Other apps that must not change during the operation. Their locks are held too. */
  alongside?: readonly string[];
  kind: OperationName | 'replica' | 'recover' | 'leave' | 'follow';
  /** The history's name for the operation, if `kind` is too general. */
  action?: string | undefined;
  requestId: string;
  /** The requester, for the history: the caller's name, or the name of this node. */
  by: string;
  /**
   * The requester's user name, without the credential used, and role. Absent if no user made the
   * request.
   */
  caller?: Delegator;
  /** Set if the requester is a tenant. The app must belong to that tenant or not exist yet. */
  tenant?: Tenant | undefined;
  /** Set if the requester has a deploy token. See `deployScopeError`. */
  deployScope?: DeployScope;
  /** Whether to wait if the app is locked. Otherwise a locked app is an error. */
  wait?: boolean;
  /** Changes and records nothing. An interrupted earlier operation is not recovered either. */
  dryRun?: boolean;
  /** The app may continue without the data that it has written into its release directory. */
  discardsWrites?: boolean;
  /** The app may show the maintenance page while the data of its databases is converted. */
  convertsDatabases?: boolean;
  /** The entrances that the request opens on purpose, by name. See `checkAccess`. */
  opens?: readonly string[];
  /** Fails with the reason `data-risk` instead of running a plan that drops data or ends its protection. */
  refusesDataRisks?: boolean;
  /** Pending undos on the master do not block this operation. See `recoverOperation`. */
  isMasterLost?: boolean;
  /** The slave's replicas replace the master's data. */
  isTakeover?: boolean;
  /** A deploy of the running commit, to get newer images. */
  isUpdate?: boolean;
  /** The operation only prepares a rehearsal, whose result is recorded after the lock is released. */
  isRehearsal?: boolean;
  signal: AbortSignal;
  emit: EmitProgress;
}

const REQUEST_ID = /^[A-Za-z0-9-]{1,64}$/;

/** Returns the caller's request ID, or a new one if it is empty. */
export function requestIdOf(requestId: string): string {
  if (requestId === '') return randomUUID();
  if (REQUEST_ID.test(requestId)) return requestId;
  throw new CoveyError('invalid', `"${requestId}" is not a valid request ID.`, {
    hint: 'Use at most 64 letters, digits and hyphens.',
  });
}

/**
 * Returns the fields that the requests of all callers have in common.
 * @throws CoveyError `invalid` if the request ID or the name of an entrance is not valid
 */
export function commonRequestFields(
  { caller, signal }: CallContext,
  {
    requestId = '',
    wait,
    planOnly,
    discardWrites,
    convertDatabases,
    open = [],
  }: {
    requestId?: string;
    wait: boolean;
    planOnly: boolean;
    discardWrites?: boolean;
    convertDatabases?: boolean;
    open?: readonly string[];
  },
  emit: EmitProgress,
): Pick<
  OperationRequest,
  | 'requestId'
  | 'by'
  | 'caller'
  | 'tenant'
  | 'deployScope'
  | 'wait'
  | 'dryRun'
  | 'discardsWrites'
  | 'convertsDatabases'
  | 'opens'
  | 'signal'
  | 'emit'
> {
  const { name: by, tenant, deployScope } = caller;
  const requester = { by, ...(!caller.isAutomatic && { caller: delegatorOf(caller) }) };
  return {
    requestId: requestIdOf(requestId),
    ...requester,
    tenant,
    wait,
    dryRun: planOnly,
    ...(deployScope && { deployScope }),
    ...(discardWrites && !deployScope && { discardsWrites: true }),
    ...(convertDatabases && !deployScope && { convertsDatabases: true }),
    ...(open.length > 0 && !deployScope && { opens: parseEntranceNames(open) }),
    signal,
    emit,
  };
}
