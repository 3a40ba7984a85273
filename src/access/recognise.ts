import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { matchUserName } from './binding.ts';
import {
  foldCase,
  NO_LIMITS,
  type PersonRole,
  parseToken,
  parseUser,
  type StaffRole,
  type Tenant,
  type TokenRecord,
  type User,
} from './people.ts';
import { isSecretOf, readToken } from './token.ts';

/** What of an entry can't be read, and so lets nobody in. */
type Unreadable = { readonly error: string };

/** The users by name and the tokens by id, as Consul has them. */
export interface People {
  readonly users: ReadonlyMap<string, User | Unreadable>;
  readonly tokens: ReadonlyMap<string, TokenRecord | Unreadable>;
}

type Values = Readonly<Record<string, string>>;

/** @param values the values of Consul's keys, by what follows their prefix */
export function readPeople(values: { users: Values; tokens: Values }): People {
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
  // The folder itself, as Consul's web page makes it, is nobody.
  const named = Object.entries(values).filter(([name]) => name !== '');
  return new Map(named.map(([name, value]) => [name, read(name, value)]));
}

/** Who somebody is for the cluster. */
export interface Recognised {
  /** For history and logs: also says by which token he came. */
  name: string;
  role: 'peer' | PersonRole;
  tenant?: Tenant;
  /** The name alone. */
  user: string;
  /** Id of the token that he has shown. */
  tokenId?: string;
}

export type Shown = { certificate: { name: string; role: string } } | { token: string };

/**
 * Who has shown this. The certificate of a node may do everything, whatever the users are: so
 * nobody can lock the last way in. That of an operator makes him an admin unless there is a user of
 * his name.
 * @param people undefined where it is not known who is blocked
 * @throws CoveyError `denied` for who is blocked or removed, and for a token that is not good;
 * `unavailable` where that is not known; `invalid` for a mangled token
 */
export function recognise(people: People | undefined, shown: Shown, now: number): Recognised {
  if ('certificate' in shown && shown.certificate.role === 'peer') {
    const { name } = shown.certificate;
    return { name, role: 'peer', user: name };
  }
  if (people === undefined) throw unknownPeople();
  if ('token' in shown) return byToken(people, shown.token, now);
  const { name } = shown.certificate;
  const user = people.users.get(name);
  if (user !== undefined) return personOf(name, user);
  for (const [other, record] of spellingsOf(people.users, name)) assertActive(other, record);
  return { name, role: 'admin', user: name };
}

function byToken({ users, tokens }: People, text: string, now: number): Recognised {
  const { id, secret } = readToken(text);
  const token = tokens.get(id);
  if (token === undefined || 'error' in token || !isSecretOf(secret, token.hash)) {
    throw new CoveyError(
      'denied',
      `The token ${id} is not valid: it was revoked or belongs to another cluster.`,
      {
        hint: 'Ask an admin to create a new one with `covey token add USER`.',
      },
    );
  }
  if (token.until !== undefined && Date.parse(token.until) <= now) {
    throw new CoveyError('denied', `The token ${id} expired on ${token.until}.`, {
      hint: `Ask an admin to create a new one with \`covey token add ${token.user}\`.`,
    });
  }
  const person = token.session
    ? signedInAs(users, token.user, token.session.role)
    : personOf(token.user, users.get(token.user));
  return { ...person, name: `${person.user} (token ${id})`, tokenId: id };
}

/**
 * Who somebody is that a provider of logins has named.
 * @param role by his groups, which counts where there is no user of his name
 * @throws CoveyError `denied` for who is blocked or removed, or nobody here; `unavailable` where
 * that is not known
 */
export function recogniseNamed(
  people: People | undefined,
  { name, role }: { name: string; role?: StaffRole | undefined },
): Recognised {
  if (people === undefined) throw unknownPeople();
  const { users } = people;
  if (role !== undefined || spellingsOf(users, name).length > 0) return signedInAs(users, name, role);
  throw notAUser(name);
}

/** The error for a person who has signed in at the provider and has neither a user nor a role. */
export const notAUser = (name: string): CoveyError =>
  new CoveyError('denied', `You signed in as ${name}, but this cluster has no such user.`, {
    hint: `Ask an admin to run \`covey user add ${name} --role ROLE\`.`,
  });

const unknownPeople = () =>
  new CoveyError('unavailable', 'This node has not read the users from Consul yet.', {
    hint: 'Try again, or run `covey doctor` on the node to check Consul. The CLI on a node always has access.',
  });

/** Returns the users whose name equals `name`, ignoring case. */
function spellingsOf(users: People['users'], name: string): [string, User | Unreadable][] {
  const folded = foldCase(name);
  return [...users].filter(([other]) => other.length === folded.length && foldCase(other) === folded);
}

/** Providers do not agree on the case of a name, so a block applies to all of its spellings. */
function signedInAs(users: People['users'], name: string, groupRole: StaffRole | undefined): Recognised {
  const spellings = spellingsOf(users, name);
  if (spellings.length === 0 && groupRole !== undefined) return { name, role: groupRole, user: name };
  for (const [other, record] of spellings)
    if ('error' in record || !record.removed) assertActive(other, record);
  const names = spellings.map(([other]) => other);
  const match = matchUserName(names, name);
  if (match === undefined && names.length > 1) {
    throw new CoveyError('denied', `The name ${name} matches several users: ${names.join(', ')}.`, {
      hint: 'Ask an admin to bind your account to one of them with `covey user bind`.',
    });
  }
  return personOf(match ?? name, users.get(match ?? name));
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

function personOf(name: string, user: User | Unreadable | undefined): Recognised {
  assertActive(name, user);
  const { role, limits } = user;
  const tenant = role === 'tenant' && { tenant: { name, limits: limits ?? NO_LIMITS } };
  return { name, role, user: name, ...tenant };
}

/** When the next token ends, in unix milliseconds; undefined: none will. */
export function nextEnd({ tokens }: People, now: number): number | undefined {
  const ends = [...tokens.values()].flatMap((token) =>
    'until' in token && token.until !== undefined ? [Date.parse(token.until as string)] : [],
  );
  const later = ends.filter((end) => end > now);
  return later.length === 0 ? undefined : Math.min(...later);
}
