// Compares the sections of a cluster file other than `apps` with the cluster.
import { parseAddressList } from '../../app/client-addresses.ts';
import { HIDDEN } from '../../app/description/row.ts';
import { isSecretSetting } from '../../config/cluster-keys.ts';
import type { User } from '../../generated/covey/v1/User.ts';
import type { SettingChange } from '../../lib/setting-changes.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import type { CliSession } from '../session.ts';
import { limitsOf, loadAccounts, loadBackupStore, loadSettings, tenantOf, withoutEmpty } from './current.ts';
import { compareMappings, consents, type Difference } from './difference.ts';
import { type ClusterFile, unsetReferenceError } from './read-file.ts';
import type { ValuePath } from './schema.ts';

/** These settings decide who can sign in, and whose address a request has. */
const isAccessSetting = (key: string): boolean => /^(login|edge)\./.test(key);

export async function compareClusterSections(session: CliSession, file: ClusterFile): Promise<Difference[]> {
  const parts = [compareSettings, compareAccounts, compareBackupStore].map((compare) =>
    compare(session, file),
  );
  return (await Promise.all(parts)).flat();
}

/** Returns a value of the file. If its reference is not set, the stored value stays. */
function orStored(file: ClusterFile, path: ValuePath, wanted: string, stored: string | undefined): string {
  if (wanted !== HIDDEN) return wanted;
  if (stored === undefined) throw unsetReferenceError(file, path);
  return stored;
}

async function compareSettings(session: CliSession, file: ClusterFile): Promise<Difference[]> {
  const { settings, addresses } = file.spec;
  if (!settings && !addresses) return [];
  const reveal = Object.entries(settings ?? {}).some(
    ([key, value]) => isSecretSetting(key) && value !== HIDDEN,
  );
  const current = await loadSettings(session, reveal);
  const setConfig = (set: Record<string, string>, unset: string[]) => async () => {
    await session.connection.call(clusterMethods.SetConfig, { set, unset }, { signal: session.signal });
    return undefined;
  };
  const wanted = Object.fromEntries(
    Object.entries(settings ?? current.settings).map(([key, value]) => [
      key,
      orStored(
        file,
        ['settings', key],
        value.replaceAll('\r\n', '\n').replace(/\n+$/, ''),
        current.settings[key],
      ),
    ]),
  );
  // Some settings are valid only together, so they change in one call.
  const { set = [], unset = [] } = Object.groupBy(
    compareMappings(current.settings, wanted, isSecretSetting),
    ({ key }) => (key in wanted ? 'set' : 'unset'),
  );
  const ofSettings = (changes: SettingChange[], action: 'change' | 'remove'): Difference[] => {
    const keys = changes.map(({ key }) => key);
    const values = Object.fromEntries(keys.map((key) => [key, wanted[key] ?? '']));
    const apply = action === 'remove' ? setConfig({}, keys) : setConfig(values, []);
    const needs = consents({ '--prune': action === 'remove', '--allow-access': keys.some(isAccessSetting) });
    return keys.length === 0
      ? []
      : [{ action, subject: 'settings', path: ['settings', ...keys], changes, needs, apply }];
  };
  const lists = addresses ?? current.addresses;
  const ofLists = Object.keys({ ...current.addresses, ...lists }).flatMap((name): Difference[] => {
    const key = `addresses.${name}`;
    const [old, next] = [
      current.addresses[name],
      lists[name] && parseAddressList(key, lists[name].join('\n')),
    ];
    const changes = compareMappings({ addresses: old }, { addresses: next });
    if (changes.length === 0) return [];
    return [
      {
        action: next ? (old ? 'change' : 'create') : 'remove',
        subject: `address list ${name}`,
        path: ['addresses', name],
        changes,
        needs: consents({ '--prune': !next, '--allow-access': old && changes[0]?.added.length }),
        apply: next ? setConfig({ [key]: next.join(', ') }, []) : setConfig({}, [key]),
      },
    ];
  });
  return [...ofSettings(set, 'change'), ...ofLists, ...ofSettings(unset, 'remove')];
}

/** Whether a change of a user can only take access away, or has no effect on it. */
function isNarrowing({ key, added, removed }: SettingChange): boolean {
  if (key === 'blocked') return added.length > 0;
  if (['sites', 'repositories', 'domains'].includes(key)) return added.length === 0;
  if (key === 'role')
    return ['admin operator', 'admin viewer', 'operator viewer'].includes(`${removed} ${added}`);
  return ['apps', 'cpus', 'memory', 'disk', 'images'].includes(key);
}

async function compareAccounts(session: CliSession, { spec }: ClusterFile): Promise<Difference[]> {
  if (!spec.users && !spec.tenants) return [];
  const { connection, signal } = session;
  const current = await loadAccounts(session);
  const { users = current.users, tenants = current.tenants } = spec;
  const names = Object.keys({ ...current.users, ...current.tenants, ...users, ...tenants });
  return names.flatMap((name): Difference[] => {
    const tenant = spec.users?.[name] ? undefined : tenants[name];
    const [limits, user] = [tenant && limitsOf(tenant), users[name]];
    const old = current.tenants[name] ? { role: 'tenant', ...current.tenants[name] } : current.users[name];
    const { email = '', blocked = false } = tenant ?? user ?? {};
    const next = limits ? { role: 'tenant', ...tenantOf(limits), email, blocked } : user;
    const changes = compareMappings(old ?? {}, withoutEmpty(next ?? {}));
    if (changes.length === 0) return [];
    const { generation = 0 } = current.byName.get(name) ?? {};
    const message: User = {
      ...(limits ? { role: 'tenant', limits } : user),
      name,
      email,
      blocked,
      generation,
    };
    const isTenant = (next ?? old)?.role === 'tenant';
    return [
      {
        action: next ? (old ? 'change' : 'create') : 'remove',
        subject: `${isTenant ? 'tenant' : 'user'} ${name}`,
        path: [isTenant ? 'tenants' : 'users', name],
        changes,
        needs: consents({ '--prune': !next, '--allow-access': next && !changes.every(isNarrowing) }),
        apply: async () => {
          if (next) await connection.call(clusterMethods.SetUser, { user: message }, { signal });
          else await connection.call(clusterMethods.RemoveUser, { name }, { signal });
          return undefined;
        },
      },
    ];
  });
}

/** A new store is opened and tested before the call returns. */
const STORE_DEADLINE_MS = 10 * 60_000;

async function compareBackupStore(session: CliSession, file: ClusterFile): Promise<Difference[]> {
  const given = file.spec['backup-store'];
  if (!given) return [];
  const path = ['backup-store'];
  const reveal = [given.password, ...Object.values(given.credentials ?? {})].some((each) => each !== HIDDEN);
  const current = await loadBackupStore(session, reveal);
  const password = orStored(file, [...path, 'password'], given.password, current?.password);
  const credentials = Object.fromEntries(
    Object.entries(given.credentials ?? {}).map(([name, value]) => [
      name,
      orStored(file, [...path, 'credentials', name], value, current?.credentials?.[name]),
    ]),
  );
  const { url, every, keep, verify, limit, between } = given;
  const zone = between ? given.zone : 'UTC';
  const wanted = {
    url,
    password,
    every,
    keep,
    verify,
    limit,
    zone,
    ...withoutEmpty({ credentials, between }),
  };
  const changes = compareMappings(
    current ?? {},
    wanted,
    (key) => key === 'password' || key === 'credentials',
  );
  if (changes.length === 0) return [];
  const moves = changes.some(({ key }) => ['url', 'password', 'credentials'].includes(key));
  if (moves && !reveal) throw unsetReferenceError(file, [...path, 'password']);
  const request = {
    ...(moves && { url, password, credentials }),
    ...(between ? { between, zone } : { between: 'none' }),
    every,
    keep,
    limit,
    prove: verify,
  };
  const options = { signal: session.signal, deadline: STORE_DEADLINE_MS };
  return [
    {
      action: current ? 'change' : 'create',
      subject: 'backup store',
      path,
      changes,
      // Another retention deletes the backups that it does not cover.
      needs: consents({ '--allow-data-loss': current && current.keep !== keep }),
      apply: async () =>
        (await session.connection.call(clusterMethods.SetBackupStore, request, options)).warnings,
    },
  ];
}
