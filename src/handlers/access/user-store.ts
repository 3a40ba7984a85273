import { parseToken, parseUser, type TokenRecord, type User } from '../../access/people.ts';
import { TOKEN_PREFIX, USER_PREFIX } from '../../app/keys.ts';
import { sumResourceTotals } from '../../app/tenant/resources.ts';
import { ifAvailable, type Memory } from '../../cluster/memory.ts';
import { type ExistingRecord, recordsOf } from '../../cluster/records.ts';
import { type Kv, type KvEntry, type KvOp, MAX_TRANSACTION_OPS } from '../../consul/kv.ts';
import type { TenantUse } from '../../generated/covey/v1/TenantUse.ts';
import type { Token } from '../../generated/covey/v1/Token.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';

/** A Consul entry with its modify index, and either its parsed value or the parse error. */
type ParsedEntry<T> = { name: string; index: number } & ({ value: T } | { error: string });

export type UserEntry = ParsedEntry<User>;
export type TokenEntry = ParsedEntry<TokenRecord>;

const entryParser =
  <T>(prefix: string, parse: (name: string, value: string) => T) =>
  ({ key, value, modifyIndex: index }: KvEntry): ParsedEntry<T> => {
    const name = key.slice(prefix.length);
    try {
      return { name, index, value: parse(name, value) };
    } catch (thrown) {
      return { name, index, error: asCoveyError(thrown).message };
    }
  };

const parseUserEntry = entryParser(USER_PREFIX, parseUser);
const parseTokenEntry = entryParser(TOKEN_PREFIX, parseToken);

/** Returns all users except removed ones. */
export async function loadUsers(kv: Kv, signal: AbortSignal): Promise<UserEntry[]> {
  const all = (await kv.list(USER_PREFIX, { signal, consistent: true })).map(parseUserEntry);
  return all.filter((user) => user.name !== '' && !('value' in user && user.value.removed));
}

export async function loadTokens(kv: Kv, signal: AbortSignal): Promise<TokenEntry[]> {
  const all = (await kv.list(TOKEN_PREFIX, { signal, consistent: true })).map(parseTokenEntry);
  return all.filter(({ name }) => name !== '');
}

/** Returns a user, even a removed one, or undefined if no user ever had that name. */
export async function loadUser(kv: Kv, name: string, signal: AbortSignal): Promise<UserEntry | undefined> {
  const entry = await kv.get(`${USER_PREFIX}${name}`, { signal, consistent: true });
  return entry && parseUserEntry(entry);
}

export async function loadToken(kv: Kv, id: string, signal: AbortSignal): Promise<TokenEntry | undefined> {
  const entry = await kv.get(`${TOKEN_PREFIX}${id}`, { signal, consistent: true });
  return entry && parseTokenEntry(entry);
}

/** Returns false for a token whose record cannot be parsed, because its user is unknown. */
export const isTokenOf = (token: TokenEntry, user: string): boolean =>
  'value' in token && token.value.user === user;

/** Deletes the tokens that match, and returns their ids. */
export async function revokeTokens(
  kv: Kv,
  matches: (token: TokenRecord) => boolean,
  signal: AbortSignal,
): Promise<string[]> {
  const ids = (await loadTokens(kv, signal))
    .filter((token) => 'value' in token && matches(token.value))
    .map(({ name }) => name);
  for (let at = 0; at < ids.length; at += MAX_TRANSACTION_OPS) {
    const ops = ids
      .slice(at, at + MAX_TRANSACTION_OPS)
      .map((id): KvOp => ({ op: 'delete', key: `${TOKEN_PREFIX}${id}` }));
    await kv.transaction(ops, signal);
  }
  return ids;
}

export function userNotFoundError(name: string): CoveyError {
  return new CoveyError('not-found', `There is no user ${name}.`, {
    hint: 'Run `covey user list` to list the users.',
  });
}

/** Returns the tenant's apps according to this node's cached records. */
function appsOwnedBy(memory: Pick<Memory, 'view'>, tenant: string): ExistingRecord[] {
  const view = ifAvailable(() => memory.view());
  return recordsOf(view?.apps ?? []).readable.filter(({ record }) => record.owner === tenant);
}

/** Returns the names of a tenant's apps. */
export const tenantAppNames = (memory: Pick<Memory, 'view'>, tenant: string): string[] =>
  appsOwnedBy(memory, tenant).map(({ name }) => name);

/**
 * Returns a function that computes a tenant's resource usage. The disk usage that the nodes report
 * is collected once for all tenants.
 */
export function createTenantUsageReader(
  memory: Pick<Memory, 'view' | 'nodes'>,
): (tenant: string) => TenantUse {
  const disks = (ifAvailable(() => memory.nodes()) ?? []).flatMap(({ tenants = [] }) => tenants);
  return (tenant) => {
    const { cpus, memory: memoryBytes } = sumResourceTotals(
      appsOwnedBy(memory, tenant).map(({ record }) => record.takes),
    );
    return { cpus, memoryBytes, disks: disks.filter((each) => each.tenant === tenant) };
  };
}

export const toUnixMs = (text: string | undefined): number => Date.parse(text ?? '') || 0;

/** Converts a token to its API message, which does not contain the hash. */
export function toTokenMessage(token: TokenEntry): Token {
  if ('error' in token) return { id: token.name, error: token.error };
  const { user, note, by, since, until, deploy } = token.value;
  return {
    id: token.name,
    user,
    note,
    by,
    since: toUnixMs(since),
    until: toUnixMs(until),
    ...(deploy && { deployApp: deploy.app, restricted: deploy.restricted ?? false }),
  };
}
