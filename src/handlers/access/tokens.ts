import { deployScopeOf, hashPrefixOf, isInDeployScope } from '../../access/deploy-token.ts';
import type { TokenRecord, User } from '../../access/people.ts';
import { makeToken } from '../../access/token.ts';
import { TOKEN_PREFIX, USER_PREFIX } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { type ExistingRecord, findApp, loadRecords } from '../../cluster/records.ts';
import type { Token } from '../../generated/covey/v1/Token.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import {
  isTokenOf,
  loadToken,
  loadTokens,
  loadUser,
  type TokenEntry,
  toTokenMessage,
  userNotFoundError,
} from './user-store.ts';

/** About 100 years. The limit keeps the expiry within the range of a date. */
const MAX_LIFETIME_SECONDS = 100 * 366 * 86_400;
const MAX_NOTE_LENGTH = 200;

export function tokensHandler({ kv }: Pick<ClusterContext, 'kv'>): RpcHandlers['Cluster']['Tokens'] {
  return async ({ user }, { signal }) => {
    const all = (await loadTokens(kv, signal)).filter((token) => user === '' || isTokenOf(token, user));
    const { readable } = await loadRecords(kv, signal);
    return {
      tokens: all
        .map((token) => toListedToken(token, readable))
        .toSorted((a, b) => Number(a.since ?? 0) - Number(b.since ?? 0)),
    };
  };
}

/** Adds the current name of a deploy token's app. */
function toListedToken(token: TokenEntry, apps: readonly ExistingRecord[]): Token {
  const message = toTokenMessage(token);
  const scope = 'value' in token && deployScopeOf(token.value);
  if (!scope) return message;
  const app = apps.find((each) => isInDeployScope(scope, each));
  return app ? { ...message, deployApp: app.name } : { ...message, appDestroyed: true };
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
  return async ({ user, note, seconds, deployApp, allowHostAccess }, { signal, caller }) => {
    assertTokenRequest(note, seconds);
    if (allowHostAccess && !deployApp)
      throw new CoveyError('invalid', '`--allow-host-access` applies only to a deploy token.', {
        hint: 'Add `--deploy APP`, or omit `--allow-host-access`.',
      });
    const found = await loadUser(kv, user, signal);
    if (found === undefined || !('value' in found) || found.value.removed) throw userNotFoundError(user);
    if (found.value.blocked) {
      throw new CoveyError('refused', `Cannot create a token for ${user}: the user is blocked.`, {
        hint: `Run \`covey user unblock ${user}\` first.`,
      });
    }
    const app = deployApp ? findApp(await loadRecords(kv, signal), deployApp) : undefined;
    if (app) assertMayDeploy(user, found.value, app);
    const deploy = app && {
      app: app.name,
      app_created_at: app.record.created_at ?? 0,
      ...(!allowHostAccess && { restricted: true }),
    };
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
      hash: `${hashPrefixOf(deploy)}${hash}`,
      ...(deploy && { deploy }),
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
    logger.info(
      {
        user,
        token: id,
        app: app?.name,
        restricted: deploy?.restricted,
        until: value.until,
        by: caller.name,
      },
      'Created a token',
    );
    return {
      token: toTokenMessage({ name: id, index: 0, value }),
      text,
      ...(app && { notices: deployNoticesOf(app, allowHostAccess) }),
    };
  };
}

/** @throws CoveyError `refused` */
function assertMayDeploy(user: string, { role }: User, { name, record }: ExistingRecord): void {
  if (role === 'admin' || role === 'operator' || (role === 'tenant' && record.owner === user)) return;
  throw new CoveyError(
    'refused',
    `Cannot create the token: ${user} has the role ${role}, and may not deploy ${name}.`,
    {
      hint: 'Choose a user with the role operator, or the tenant who owns the app.',
    },
  );
}

/** Returns the access that the holder of a deploy token gets through the code that they deploy. */
function deployNoticesOf({ name, record: { owner } }: ExistingRecord, allowHostAccess: boolean): string[] {
  const onNode = allowHostAccess
    ? `The compose file of ${name} can request privileged mode and host mounts, and its update.sh runs on the node. Anyone who has this token can become root on a node that way, and so control the cluster.`
    : `A deploy cannot add access to the node, but keeps the access that ${name} has. If the app is privileged, or mounts the Docker socket or its own project directory writable, anyone who has this token can become root on a node.`;
  return [
    `Deployed code can still read, change and delete the data of ${name}, and read its variables and secrets.`,
    owner ? `That code runs within the limits of the tenant ${owner}.` : onNode,
  ];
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
        hint: 'Run `covey user token list` to list the token IDs.',
      });
    }
    await kv.remove(`${TOKEN_PREFIX}${id}`, undefined, signal);
    const token = toTokenMessage(found);
    logger.info({ user: token.user, token: id, by: caller.name }, 'Revoked a token');
    return { token };
  };
}
