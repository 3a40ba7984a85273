import type { StaffRole, TokenRecord } from '../../access/people.ts';
import { makeToken } from '../../access/token.ts';
import { LOGIN_PREFIX, TOKEN_PREFIX } from '../../app/keys.ts';
import type { KvOp } from '../../consul/kv.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Deps } from '../deps.ts';
import { bindAccount, type StoredBinding } from './bindings.ts';
import { loadToken, loadTokens } from './people.ts';

/** Ended ones that go with a new one; with it Consul takes 64 operations at a time. */
const MOST_ENDED = 60;

/**
 * Tokens of people who sign in by a provider of logins: each node knows them, they can be taken
 * back as others can, and they end.
 */
export interface Sessions {
  /** See `bindAccount`. */
  bind(person: Parameters<typeof bindAccount>[1], signal: AbortSignal): ReturnType<typeof bindAccount>;
  /**
   * Gives the token, which nobody keeps.
   * @throws CoveyError `refused` if the binding has changed since it was read
   */
  begin(
    session: {
      name: string;
      role: StaffRole | undefined;
      by: string;
      milliseconds: number;
      binding: StoredBinding;
    },
    signal: AbortSignal,
  ): Promise<string>;
  /** Takes one back. A token that an admin has made stays. */
  end(id: string, signal: AbortSignal): Promise<void>;
}

export function createSessions({
  kv,
  logger,
  authority,
}: Pick<Deps, 'kv' | 'logger' | 'authority'>): Sessions {
  return {
    bind: (person, signal) => bindAccount(kv, person, signal),
    begin: async ({ name, role, by, milliseconds, binding }, signal) => {
      const now = Date.now();
      const { id, text, hash } = makeToken(authority());
      const until = new Date(now + milliseconds).toISOString();
      const value: TokenRecord = {
        user: name,
        hash,
        by,
        since: new Date(now).toISOString(),
        until,
        note: role === undefined ? 'signed in' : `signed in as ${role}`,
        session: { ...(role && { role }) },
      };
      const ended = (await loadTokens(kv, signal)).filter(
        (token) => 'value' in token && token.value.session && Date.parse(token.value.until ?? '') <= now,
      );
      const remove = ({ name: old }: { name: string }): KvOp => ({
        op: 'delete',
        key: `${TOKEN_PREFIX}${old}`,
      });
      const written = await kv.transaction(
        [
          { op: 'check-index', key: `${LOGIN_PREFIX}${binding.name}`, index: binding.index },
          { op: 'set', key: `${TOKEN_PREFIX}${id}`, value: JSON.stringify(value) },
          ...ended.slice(0, MOST_ENDED).map(remove),
        ],
        signal,
      );
      if (!written.ok) {
        throw new CoveyError('refused', `The account binding of ${name} was changed during the sign-in.`, {
          hint: 'Sign in again.',
        });
      }
      logger.info({ user: name, role, token: id, until, by }, 'A user signed in');
      return text;
    },
    end: async (id, signal) => {
      const found = await loadToken(kv, id, signal);
      if (found === undefined || !('value' in found) || found.value.session === undefined) return;
      await kv.remove(`${TOKEN_PREFIX}${id}`, undefined, signal);
      logger.info({ user: found.value.user, token: id }, 'A user signed out');
    },
  };
}
