import type { AuthenticatedCaller } from '../../access/authenticate.ts';
import type { Delegator } from '../../access/delegation.ts';
import { assertRole, WRITERS } from '../../access/rules.ts';
import type { AppRecord } from '../../app/record.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Caller } from '../../rpc/handler.ts';

/** Returns a person's current identity. Errors: those of `authenticateDelegator`. */
export type AuthenticateDelegator = (delegator: Delegator) => AuthenticatedCaller;

/**
 * Returns the caller for an automatic deploy of an app, with the person's current permissions.
 * @throws CoveyError `denied` if the person may no longer deploy the app, or `unavailable`
 */
export function automaticCallerFor(
  authenticate: AuthenticateDelegator,
  delegator: Delegator,
  { owner }: Pick<AppRecord, 'owner'>,
  action: 'follow' | 'update' | 'try',
): Caller {
  const caller = authenticate(delegator);
  assertRole({ does: 'deploy apps', staff: WRITERS, tenant: {} }, caller);
  if (caller.tenant && caller.tenant.name !== owner)
    throw new CoveyError('denied', `${caller.user} is now a tenant, and does not own the app.`);
  return { ...caller, name: `${delegator.name} (${action})` };
}
