import { roleOfGroupAccess } from '../../../access/authenticate.ts';
import type { SessionClaims, TokenRecord } from '../../../access/people.ts';
import { makeToken } from '../../../access/token.ts';
import { LOGIN_PREFIX, TOKEN_PREFIX } from '../../../app/keys.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { KvOp } from '../../../consul/kv.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { bindAccount, type StoredBinding } from '../bindings.ts';
import { loadToken, loadTokens } from '../user-store.ts';

/**
 * The number of expired sessions that one sign-in deletes. They share its transaction, which Consul
 * limits to 64 operations.
 */
const MAX_EXPIRED_PER_SIGN_IN = 60;

/**
 * The sessions of users who sign in through a login provider. A session is a token that expires.
 * Like any other token, it is valid on every node and can be revoked.
 */
export interface LoginSessions {
  /** See `bindAccount`. */
  bind(identity: Parameters<typeof bindAccount>[1], signal: AbortSignal): ReturnType<typeof bindAccount>;
  /**
   * Starts a session and returns its token. Only a hash of the token is stored.
   * @throws CoveyError `refused` if the binding has changed since it was read
   */
  begin(
    session: {
      name: string;
      claims: SessionClaims;
      by: string;
      milliseconds: number;
      binding: StoredBinding;
    },
    signal: AbortSignal,
  ): Promise<string>;
  /** Revokes a session. Does nothing for a token that an admin has created. */
  end(id: string, signal: AbortSignal): Promise<void>;
}

export function createLoginSessions({
  kv,
  logger,
  authority,
}: Pick<ClusterContext, 'kv' | 'logger'> & {
  /** Returns the certificate of the cluster's CA as PEM, or an empty string without TLS. */
  authority: () => string;
}): LoginSessions {
  return {
    bind: (identity, signal) => bindAccount(kv, identity, signal),
    begin: async ({ name, claims, by, milliseconds, binding }, signal) => {
      const role = roleOfGroupAccess(claims);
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
        session: claims,
      };
      const expired = (await loadTokens(kv, signal)).filter(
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
          ...expired.slice(0, MAX_EXPIRED_PER_SIGN_IN).map(remove),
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
