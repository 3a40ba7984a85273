import type { TokenRecord } from '../../access/people.ts';
import { makeToken } from '../../access/token.ts';
import { TOKEN_PREFIX, USER_PREFIX } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import {
  isTokenOf,
  loadToken,
  loadTokens,
  loadUser,
  toTokenMessage,
  userNotFoundError,
} from './user-store.ts';

/** About 100 years. The limit keeps the expiry within the range of a date. */
const MAX_LIFETIME_SECONDS = 100 * 366 * 86_400;
const MAX_NOTE_LENGTH = 200;

export function tokensHandler({ kv }: Pick<ClusterContext, 'kv'>): RpcHandlers['Cluster']['Tokens'] {
  return async ({ user }, { signal }) => {
    const all = (await loadTokens(kv, signal)).filter((token) => user === '' || isTokenOf(token, user));
    return {
      tokens: all.map(toTokenMessage).toSorted((a, b) => Number(a.since ?? 0) - Number(b.since ?? 0)),
    };
  };
}

/** Creates a token. Only the response contains the token, and Consul stores its hash. */
export function makeTokenHandler({
  kv,
  logger,
  authority,
}: Pick<ClusterContext, 'kv' | 'logger'> & {
  /** Returns the certificate of the cluster's CA as PEM, or an empty string without TLS. */
  authority: () => string;
}): RpcHandlers['Cluster']['MakeToken'] {
  return async ({ user, note, seconds }, { signal, caller }) => {
    assertTokenRequest(note, seconds);
    const found = await loadUser(kv, user, signal);
    if (found === undefined || !('value' in found) || found.value.removed) throw userNotFoundError(user);
    if (found.value.blocked) {
      throw new CoveyError('refused', `Cannot create a token for ${user}: the user is blocked.`, {
        hint: `Run \`covey user unblock ${user}\` first.`,
      });
    }
    const pem = authority();
    if (pem === '') {
      throw new CoveyError('refused', 'Cannot create a token: the peers have no TLS certificates.', {
        hint: 'See docs/guides/node-certificates.md, "Issue certificates".',
      });
    }
    const { id, text, hash } = makeToken(pem);
    const now = Date.now();
    const value: TokenRecord = {
      user,
      hash,
      note,
      by: caller.name,
      since: new Date(now).toISOString(),
      ...(seconds > 0 && { until: new Date(now + seconds * 1_000).toISOString() }),
    };
    const written = await kv.transaction(
      [
        // This check prevents a token for a user who has been removed in the meantime.
        { op: 'check-index', key: `${USER_PREFIX}${user}`, index: found.index },
        { op: 'cas', key: `${TOKEN_PREFIX}${id}`, value: JSON.stringify(value), index: 0 },
      ],
      signal,
    );
    if (!written.ok) {
      throw new CoveyError('refused', `The user ${user} was changed concurrently, so no token was created.`, {
        hint: 'Try again.',
      });
    }
    logger.info({ user, token: id, until: value.until, by: caller.name }, 'Created a token');
    return { token: toTokenMessage({ name: id, index: 0, value }), text };
  };
}

/** @throws CoveyError `invalid` */
function assertTokenRequest(note: string, seconds: number): void {
  if (note.length > MAX_NOTE_LENGTH) {
    throw new CoveyError(
      'invalid',
      `The note must have at most ${MAX_NOTE_LENGTH} characters, not ${note.length}.`,
    );
  }
  if (!Number.isSafeInteger(seconds) || seconds < 0 || seconds > MAX_LIFETIME_SECONDS) {
    throw new CoveyError('invalid', `${seconds} seconds is not a valid token lifetime.`, {
      hint: 'Use at most 100 years, or 0 for a token that never expires.',
    });
  }
}

export function removeTokenHandler({
  kv,
  logger,
}: Pick<ClusterContext, 'kv' | 'logger'>): RpcHandlers['Cluster']['RemoveToken'] {
  return async ({ id }, { signal, caller }) => {
    const found = id === '' ? undefined : await loadToken(kv, id, signal);
    if (found === undefined) {
      throw new CoveyError('not-found', `There is no token ${id || '(no id given)'}.`, {
        hint: 'Run `covey token list` to list the token IDs.',
      });
    }
    await kv.remove(`${TOKEN_PREFIX}${id}`, undefined, signal);
    const token = toTokenMessage(found);
    logger.info({ user: token.user, token: id, by: caller.name }, 'Revoked a token');
    return { token };
  };
}
