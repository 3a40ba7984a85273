import { CoveyError } from '../lib/errors.ts';
import {
  type AccessData,
  type AuthenticatedCaller,
  authenticateCaller,
  authenticateSignedIn,
} from './authenticate.ts';
import type { Binding } from './binding.ts';
import { type ClaimMapping, roleOfGroups } from './login.ts';
import { foldCase, isUserName, STAFF_ROLES, type StaffRole } from './people.ts';

/**
 * A provider reports groups only at a sign-in, and a person who has left never signs in again. The
 * role of their groups therefore expires.
 */
export const GROUP_ROLE_LIFETIME_DAYS = 30;

const DAY_MS = 24 * 60 * 60_000;

/** The person on whose behalf covey deploys automatically, as stored when they enabled it. */
export type Delegator = {
  name: string;
  /** Their role at that time. */
  role: string;
  /** Whether that role came from the provider's groups. Version 0.3.0 did not store this. */
  from_groups?: boolean | undefined;
};

export function delegatorOf(caller: {
  name: string;
  role: string;
  user?: string | undefined;
  fromGroups?: boolean | undefined;
}): Delegator {
  const { name, user = name, role, fromGroups = false } = caller;
  return { name: user, role, from_groups: fromGroups };
}

/** The current state of single sign-on. */
export interface LoginState {
  /** By name. Undefined if they have not been read yet. */
  bindings: ReadonlyMap<string, Binding> | undefined;
  settings: Pick<ClaimMapping, 'issuer' | 'roles'>;
  /** The sign-in time that applies to a binding without one, in Unix milliseconds. */
  defaultSignInAt: number;
}

/**
 * Returns the current identity of a person who is not present to authenticate.
 * @throws CoveyError `denied` if they no longer have access, `unavailable` if the users or the
 * bindings have not been read
 */
export function authenticateDelegator(
  people: AccessData | undefined,
  logins: LoginState,
  delegator: Delegator,
  now: number,
): AuthenticatedCaller {
  const { name, role, from_groups: fromGroups } = delegator;
  const asCertificateHolder = () =>
    authenticateCaller(people, { certificate: { name, role: role === 'peer' ? role : 'operator' } }, now);
  // A Consul event deploys under a name that no person can have.
  if (role === 'peer' || fromGroups === false || !isUserName(name) || !people || people.users.has(name))
    return asCertificateHolder();
  if (logins.bindings === undefined)
    throw new CoveyError('unavailable', 'This node has not read the sign-ins from Consul yet.');
  const hasName = (other: string) => foldCase(other) === foldCase(name);
  const binding = [...logins.bindings].find(([other]) => hasName(other))?.[1];
  // A certificate without a user has always had the admin role.
  if (fromGroups === undefined && binding === undefined && role === 'admin') return asCertificateHolder();
  if ([...people.users.keys()].some(hasName)) return authenticateSignedIn(people, { name });
  return authenticateSignedIn(people, { name, role: currentGroupRole(name, binding ?? {}, logins, now) });
}

/** @throws CoveyError `denied` if the person's groups no longer grant a role */
function currentGroupRole(
  name: string,
  { groupRole, groups, signedInOn, issuer }: Binding,
  { settings, defaultSignInAt }: LoginState,
  now: number,
): StaffRole {
  const addUser = `an admin can run \`covey user add ${name} --role operator\``;
  const denied = (cause: string, hint = `To let ${name} deploy regardless of their groups, ${addUser}.`) =>
    new CoveyError('denied', `${name} had a role through single sign-on, and ${cause}.`, { hint });
  const signInHint = `Ask ${name} to sign in again. For a permanent role, ${addUser}.`;
  if (settings.issuer === undefined) throw denied('`login.issuer` is no longer set');
  if (issuer === undefined) throw denied('no account that has signed in is bound to that name', signInHint);
  if (groupRole === undefined) throw denied('their groups granted none at their last sign-in');
  // A binding of version 0.3.0 has no groups, so any group in the mapping may be theirs.
  const mapped = roleOfGroups(groups ?? Object.keys(settings.roles), settings.roles);
  if (mapped === undefined) throw denied('`login.roles` no longer assigns one to their groups');
  const signedInAt = signedInOn === undefined ? defaultSignInAt : Date.parse(signedInOn) + DAY_MS;
  if (now - signedInAt > GROUP_ROLE_LIFETIME_DAYS * DAY_MS)
    throw denied(`has not signed in for ${GROUP_ROLE_LIFETIME_DAYS} days to confirm it`, signInHint);
  // Only a sign-in raises a role, because an older peer updates `groupRole` without the groups.
  return STAFF_ROLES.indexOf(mapped) > STAFF_ROLES.indexOf(groupRole) ? mapped : groupRole;
}
