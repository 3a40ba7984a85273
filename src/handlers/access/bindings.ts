import { isDeepStrictEqual } from 'node:util';
import {
  type Account,
  assertUnbound,
  type Binding,
  bindingsOf,
  isBoundTo,
  matchUserName,
  parseBinding,
} from '../../access/binding.ts';
import { assertUserName, type StaffRole } from '../../access/people.ts';
import { LOGIN_PREFIX, LOGIN_REVISION_KEY, USER_PREFIX } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import type { Kv, KvOp } from '../../consul/kv.ts';
import type { LoginBinding } from '../../generated/covey/v1/LoginBinding.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { revokeTokens, userNotFoundError } from './user-store.ts';

/** The limit of OpenID Connect for the claim `sub`. */
const MAX_SUBJECT_LENGTH = 255;

/** Each conflict means that another write succeeded, so this many can run at once. */
const MAX_WRITE_ATTEMPTS = 50;

/** A binding as read from Consul, with the modify index of its key. */
export interface StoredBinding {
  name: string;
  value: Binding;
  index: number;
}

interface BindingState {
  /** The modify index of `LOGIN_REVISION_KEY`; 0 if the key is missing. */
  revision: number;
  bindings: StoredBinding[];
  /** Includes removed users, whose names stay denied. */
  userNames: string[];
}

export async function loadBindings(kv: Kv, signal: AbortSignal): Promise<BindingState> {
  const options = { signal, consistent: true };
  // The revision is read first, so that it is never newer than the bindings.
  const revision = (await kv.get(LOGIN_REVISION_KEY, options))?.modifyIndex ?? 0;
  const [logins, users] = await Promise.all([kv.list(LOGIN_PREFIX, options), kv.list(USER_PREFIX, options)]);
  return {
    revision,
    bindings: logins.map(({ key, value, modifyIndex }) => ({
      name: key.slice(LOGIN_PREFIX.length),
      value: parseBinding(value),
      index: modifyIndex,
    })),
    userNames: users.map(({ key }) => key.slice(USER_PREFIX.length)),
  };
}

/** Returns the bindings of a user, or of a name that signed in by its groups. */
export const bindingsForName = ({ bindings, userNames }: BindingState, name: string): StoredBinding[] =>
  bindingsOf(bindings, userNames, name);

export const removeBindingOp = ({ name }: StoredBinding): KvOp => ({
  op: 'delete',
  key: `${LOGIN_PREFIX}${name}`,
});

const setBindingOp = (name: string, value: Binding): KvOp => ({
  op: 'set',
  key: `${LOGIN_PREFIX}${name}`,
  value: JSON.stringify(value),
});

/** Makes a transaction fail if a binding was written after `state` was read. */
const revisionOp = ({ revision }: BindingState): KvOp => ({
  op: 'cas',
  key: LOGIN_REVISION_KEY,
  // Consul does not advance the index of a key whose value is unchanged.
  value: String(revision),
  index: revision,
});

const concurrentChange = () =>
  new CoveyError('refused', 'Login bindings were changed concurrently.', { hint: 'Try again.' });

/**
 * Returns the binding of an account that has signed in. The first sign-in binds the account to the
 * name that it claims. Returns undefined, and binds nothing, if the account has neither a user nor
 * a role: an account without access must not reserve a name.
 * @throws CoveyError `denied` if the name is bound to another account
 */
export async function bindAccount(
  kv: Kv,
  identity: {
    account: Account;
    name: string;
    role: StaffRole | undefined;
    sites?: string[] | undefined;
    groups: string[];
  },
  signal: AbortSignal,
): Promise<StoredBinding | undefined> {
  const { account, name: claimed, role, sites, groups } = identity;
  // Only the date is stored, so that concurrent sign-ins of one account rarely change the binding.
  const signIn = {
    ...account,
    groupRole: role,
    groupSites: sites,
    groups,
    signedInOn: new Date().toISOString().slice(0, 10),
  };
  for (let attempt = 0; attempt < MAX_WRITE_ATTEMPTS; attempt++) {
    const state = await loadBindings(kv, signal);
    const own = state.bindings.find(({ value }) => isBoundTo(value, account));
    const value: Binding = { ...own?.value, ...signIn };
    if (own && isDeepStrictEqual({ groupRole: undefined, groupSites: undefined, ...own.value }, value))
      return own;
    const userName = matchUserName(state.userNames, claimed);
    if (own === undefined) {
      assertUnbound(bindingsForName(state, claimed), account);
      if (userName === undefined && role === undefined && sites === undefined) return undefined;
    }
    const name = own?.name ?? userName ?? claimed;
    const op = setBindingOp(name, value);
    const written = await kv.transaction([revisionOp(state), op], signal);
    if (written.ok) return { name, value, index: written.indexes.get(op.key) ?? 0 };
  }
  throw concurrentChange();
}

export const toLoginBindingMessage = ({ issuer = '', subject = '' }: Binding): LoginBinding => ({
  issuer,
  subject,
  disabled: subject === '',
});

/** Replaces or removes the binding of a name, and revokes the sessions of the previous account. */
export function bindUserHandler({
  kv,
  logger,
}: Pick<ClusterContext, 'kv' | 'logger'>): RpcHandlers['Cluster']['BindUser'] {
  return async ({ name: requestedName, subject, next, disable }, { signal, caller }) => {
    assertUserName(requestedName);
    if ([subject !== '', next, disable].filter(Boolean).length !== 1)
      throw new CoveyError('invalid', 'Specify exactly one of `--subject`, `--next` and `--disable`.');
    if (subject.length > MAX_SUBJECT_LENGTH)
      throw new CoveyError('invalid', `The subject must have at most ${MAX_SUBJECT_LENGTH} characters.`);
    const state = await loadBindings(kv, signal);
    const previous = bindingsForName(state, requestedName);
    const name = matchUserName(state.userNames, requestedName) ?? previous[0]?.name;
    if (name === undefined) throw userNotFoundError(requestedName);
    const other = state.bindings.find((each) => each.value.subject === subject && !previous.includes(each));
    if (other !== undefined) {
      throw new CoveyError('conflict', `This account is already bound to ${other.name}.`, {
        hint: `Unbind it first with \`covey user bind ${other.name} --disable\`.`,
      });
    }
    const value: Binding = disable ? {} : { subject };
    const ops = [revisionOp(state), ...previous.map(removeBindingOp)];
    if (!next) ops.push(setBindingOp(name, value));
    if (!(await kv.transaction(ops, signal)).ok) throw concurrentChange();
    const sessions = await revokeTokens(
      kv,
      ({ user, session }) =>
        session !== undefined && bindingsOf([{ name: user }], state.userNames, name).length > 0,
      signal,
    );
    logger.info(
      { user: name, subject, next, disable, sessions, by: caller.name },
      "Changed a user's account binding",
    );
    return { name, login: next ? null : toLoginBindingMessage(value), sessions };
  };
}
