import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { matchUserName } from './binding.ts';
import { type DeployScope, deployScopeOf, hashPrefixOf } from './deploy-token.ts';
import {
  foldCase,
  NO_LIMITS,
  parseToken,
  parseUser,
  type SessionClaims,
  type Tenant,
  type TokenRecord,
  type User,
  type UserRole,
} from './people.ts';
import { matchesTokenHash, readToken } from './token.ts';

/** The parse error of an entry. An unreadable entry denies access. */
type Unreadable = { readonly error: string };

/** The users by name and the tokens by ID, as stored in Consul. */
export interface AccessData {
  readonly users: ReadonlyMap<string, User | Unreadable>;
  readonly tokens: ReadonlyMap<string, TokenRecord | Unreadable>;
}

type Values = Readonly<Record<string, string>>;

/** @param values the values of the Consul keys, by the part of the key after its prefix */
export function parseAccessData(values: { users: Values; tokens: Values }): AccessData {
  return { users: readAll(values.users, parseUser), tokens: readAll(values.tokens, parseToken) };
}

function readAll<T>(values: Values, parse: (name: string, value: string) => T): Map<string, T | Unreadable> {
  const read = (name: string, value: string) => {
    try {
      return parse(name, value);
    } catch (thrown) {
      return { error: asCoveyError(thrown).message };
    }
  };
  // Skip the directory key that Consul's UI creates.
  const named = Object.entries(values).filter(([name]) => name !== '');
  return new Map(named.map(([name, value]) => [name, read(name, value)]));
}

/** An authenticated caller. */
export interface AuthenticatedCaller {
  /** The name for the history and logs. It includes the token ID, if a token was used. */
  name: string;
  role: 'peer' | UserRole;
  tenant?: Tenant;
  /** The plain user name. */
  user: string;
  /** The ID of the token that the caller presented. */
  tokenId?: string;
  /** Set if that token can only deploy one app. The role then grants nothing else. */
  deployScope?: DeployScope;
  /** Set if the person has no user, and the role comes from their groups at the provider. */
  fromGroups?: true;
  /** The protected sites that the caller may open in addition to those of their role. */
  sites?: readonly string[];
  /** The address and the name that protected sites receive. */
  email?: string;
  fullName?: string;
}

export type CallerCredentials = { certificate: { name: string; role: string } } | { token: string };

/**
 * Identifies the caller who presented the credentials. A node certificate always has full access,
 * regardless of the users, so the cluster cannot be locked completely. An operator certificate
 * grants the admin role, unless a user has its name.
 * @param people undefined if the users have not been read yet
 * @throws CoveyError `denied` for a blocked or removed user or a rejected token, `unavailable` if
 * the users have not been read, or `invalid` for a malformed token
 */
export function authenticateCaller(
  people: AccessData | undefined,
  credentials: CallerCredentials,
  now: number,
): AuthenticatedCaller {
  if ('certificate' in credentials && credentials.certificate.role === 'peer') {
    const { name } = credentials.certificate;
    return { name, role: 'peer', user: name };
  }
  if (people === undefined) throw usersNotLoadedError();
  if ('token' in credentials) return authenticateToken(people, credentials.token, now);
  const { name } = credentials.certificate;
  const user = people.users.get(name);
  if (user !== undefined) return callerOf(name, user);
  for (const [other, record] of spellingsOf(people.users, name)) assertActive(other, record);
  return { name, role: 'admin', user: name };
}

/**
 * Identifies the holder of a token whose secret was verified earlier, as for the session at a
 * protected site. Throws like `authenticateCaller`.
 */
export function authenticateTokenId(
  people: AccessData | undefined,
  id: string,
  now: number,
): AuthenticatedCaller {
  if (people === undefined) throw usersNotLoadedError();
  return holderOfToken(people, id, () => true, now);
}

function authenticateToken(people: AccessData, text: string, now: number): AuthenticatedCaller {
  const { id, secret } = readToken(text);
  return holderOfToken(people, id, (hash) => matchesTokenHash(secret, hash), now);
}

function holderOfToken(
  { users, tokens }: AccessData,
  id: string,
  matchesHash: (hash: string) => boolean,
  now: number,
): AuthenticatedCaller {
  const token = tokens.get(id);
  if (token === undefined || 'error' in token || !matchesHash(secretHashOf(token))) {
    throw new CoveyError(
      'denied',
      `The token ${id} is not valid: it was revoked or belongs to another cluster.`,
      {
        hint: 'Ask an admin to create a new one with `covey user token add USER`.',
      },
    );
  }
  if (token.until !== undefined && Date.parse(token.until) <= now) {
    throw new CoveyError('denied', `The token ${id} expired on ${token.until}.`, {
      hint: `Ask an admin to create a new one with \`covey user token add ${token.user}\`.`,
    });
  }
  const person = token.session
    ? signedInAs(users, token.user, token.session)
    : callerOf(token.user, users.get(token.user));
  const deployScope = deployScopeOf(token);
  const { email, full_name: fullName } = token.session ?? {};
  return {
    ...(email && { email }),
    ...(fullName && { fullName }),
    ...person,
    name: `${person.user} (token ${id})`,
    tokenId: id,
    ...(deployScope && { deployScope }),
  };
}

const secretHashOf = ({ hash, deploy }: TokenRecord): string => hash.slice(hashPrefixOf(deploy).length);

/**
 * Identifies a person who has signed in through the single sign-on provider.
 * @param groups the role and the sites of their groups, which apply if no user has their name
 * @throws CoveyError `denied` if they are blocked, removed or have no access, or `unavailable` if
 * the users have not been read
 */
export function authenticateSignedIn(
  people: AccessData | undefined,
  { name, ...groups }: { name: string } & GroupAccess,
): AuthenticatedCaller {
  if (people === undefined) throw usersNotLoadedError();
  const { users } = people;
  if (roleOfGroupAccess(groups) !== undefined || spellingsOf(users, name).length > 0)
    return signedInAs(users, name, groups);
  throw notAUserError(name);
}

/** The permissions that a person's groups at the provider grant. */
export type GroupAccess = Pick<SessionClaims, 'role' | 'sites'>;

/** Returns undefined if the groups grant nothing. */
export const roleOfGroupAccess = ({ role, sites }: GroupAccess): UserRole | undefined =>
  role ?? (sites?.length ? 'site-user' : undefined);

/** The error for a person who has signed in at the provider and has neither a user nor a role. */
export const notAUserError = (name: string): CoveyError =>
  new CoveyError('denied', `You signed in as ${name}, but this cluster has no such user.`, {
    hint: `Ask an admin to run \`covey user add ${name} --role ROLE\`.`,
  });

const usersNotLoadedError = () =>
  new CoveyError('unavailable', 'This node has not read the users from Consul yet.', {
    hint: 'Try again, or run `covey node doctor` on the node to check Consul. The CLI on a node always has access.',
  });

/** Returns the users whose name equals `name`, ignoring case. */
function spellingsOf(users: AccessData['users'], name: string): [string, User | Unreadable][] {
  const folded = foldCase(name);
  return [...users].filter(([other]) => other.length === folded.length && foldCase(other) === folded);
}

/** Providers do not agree on the case of a name, so a block applies to all of its spellings. */
function signedInAs(users: AccessData['users'], name: string, groups: GroupAccess): AuthenticatedCaller {
  const spellings = spellingsOf(users, name);
  const role = roleOfGroupAccess(groups);
  if (spellings.length === 0 && role !== undefined)
    return { name, role, user: name, fromGroups: true, ...(groups.sites && { sites: groups.sites }) };
  for (const [other, record] of spellings)
    if ('error' in record || !record.removed) assertActive(other, record);
  const names = spellings.map(([other]) => other);
  const match = matchUserName(names, name);
  if (match === undefined && names.length > 1) {
    throw new CoveyError('denied', `The name ${name} matches several users: ${names.join(', ')}.`, {
      hint: 'Ask an admin to bind your account to one of them with `covey user bind NAME --next`.',
    });
  }
  return callerOf(match ?? name, users.get(match ?? name));
}

/** @throws CoveyError `denied` if the user is missing, unreadable, removed or blocked */
function assertActive(name: string, user: User | Unreadable | undefined): asserts user is User {
  if (user !== undefined && 'error' in user) {
    throw new CoveyError('denied', `Access is denied for ${name}: ${user.error}`, {
      hint: `Correct the key \`covey/users/${name}\` in Consul, or run \`covey user remove ${name}\` on a node.`,
    });
  }
  if (user === undefined || user.removed) {
    throw new CoveyError('denied', `${name} is no longer a user of this cluster.`, {
      hint: `Ask an admin to run \`covey user add ${name} --role ROLE\`.`,
    });
  }
  if (user.blocked) {
    throw new CoveyError('denied', `${name} is blocked.`, {
      hint: `Ask an admin to run \`covey user unblock ${name}\`.`,
    });
  }
}

function callerOf(name: string, user: User | Unreadable | undefined): AuthenticatedCaller {
  assertActive(name, user);
  const { role, limits, sites = [], email } = user;
  const tenant = role === 'tenant' && { tenant: { name, limits: limits ?? NO_LIMITS } };
  return {
    name,
    role,
    user: name,
    ...tenant,
    ...(role === 'site-user' && { sites }),
    ...(email && { email }),
  };
}

/** Returns when the next token expires, in unix milliseconds, or undefined if none will. */
export function nextTokenExpiry({ tokens }: AccessData, now: number): number | undefined {
  const expiries = [...tokens.values()].flatMap((token) =>
    'until' in token && token.until !== undefined ? [Date.parse(token.until as string)] : [],
  );
  const later = expiries.filter((expiry) => expiry > now);
  return later.length === 0 ? undefined : Math.min(...later);
}
