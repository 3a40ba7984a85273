// Reads the cluster's settings, users and backup store in the form of a cluster file.
import { parseAddressList } from '../../app/client-addresses.ts';
import { HIDDEN } from '../../app/description/row.ts';
import { addressListNameOf } from '../../config/cluster-keys.ts';
import type { Limits, Limits__Output as ReportedLimits } from '../../generated/covey/v1/Limits.ts';
import type { User__Output as User } from '../../generated/covey/v1/User.ts';
import { parseSize } from '../../lib/bytes.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { parsePortRangeOption } from '../access/amounts.ts';
import type { CliSession } from '../session.ts';
import type { BackupStoreSpec, TenantSpec, UserSpec } from './schema.ts';

/** Leaves out the keys whose value is empty, false or 0. */
export const withoutEmpty = <Value extends object>(value: Value): Partial<Value> =>
  Object.fromEntries(
    Object.entries(value).filter(
      ([, each]) => each && (typeof each !== 'object' || Object.keys(each).length > 0),
    ),
  ) as Partial<Value>;

/** @param reveal true for the secret values, which only admins may read */
export async function loadSettings({ connection, signal }: CliSession, reveal: boolean) {
  const reply = await connection.call(clusterMethods.Config, { reveal }, { signal });
  const settings: Record<string, string> = {};
  const addresses: Record<string, string[]> = {};
  for (const { key, value, secret } of reply.settings.filter(({ source }) => source === 'cluster')) {
    const list = addressListNameOf(key);
    if (list !== undefined) addresses[list] = parseAddressList(key, value);
    else settings[key] = secret && !reveal ? HIDDEN : value;
  }
  return { settings, addresses };
}

export async function loadBackupStore(
  { connection, signal }: CliSession,
  reveal: boolean,
): Promise<BackupStoreSpec | undefined> {
  const reply = await connection.call(clusterMethods.BackupStore, { reveal }, { signal });
  const { url, every, keep, prove: verify, limit, password } = reply;
  const credentials = reveal
    ? reply.credentials
    : Object.fromEntries(reply.credentialNames.map((name) => [name, HIDDEN]));
  const [between, zone = 'UTC'] = reply.between.split(' ');
  if (url === '') return undefined;
  return {
    url,
    password: reveal ? password : HIDDEN,
    ...withoutEmpty({ credentials, between }),
    every,
    keep,
    verify,
    limit,
    zone,
  };
}

export async function loadAccounts({ connection, signal }: CliSession) {
  const { users: all } = await connection.call(clusterMethods.Users, {}, { signal });
  const users: Record<string, UserSpec> = {};
  const tenants: Record<string, TenantSpec> = {};
  for (const { name, role, sites, email, blocked, limits } of all.filter(({ error }) => error === '')) {
    if (limits && role === 'tenant') tenants[name] = withoutEmpty({ ...tenantOf(limits), email, blocked });
    else users[name] = { role: role as UserSpec['role'], ...withoutEmpty({ sites, email, blocked }) };
  }
  return { users, tenants, byName: new Map<string, User>(all.map((user) => [user.name, user])) };
}

/** Returns a size in the largest unit in which it is exact. */
function formatExactSize(bytes: number): string {
  const power = [4, 3, 2, 1].find((each) => Number.isInteger((bytes / 1024 ** each) * 8)) ?? 0;
  return bytes === 0 ? '' : `${bytes / 1024 ** power}${['', 'K', 'M', 'G', 'T'][power]}`;
}

export function tenantOf(limits: ReportedLimits): TenantSpec {
  const { repositories, domains, nodes, apps, cpus, runtime, firstPort, lastPort } = limits;
  const [memory, disk, images] = [limits.memoryBytes, limits.diskBytes, limits.imageBytes].map(
    formatExactSize,
  );
  const ports = firstPort === 0 ? '' : `${firstPort}-${lastPort}`;
  return withoutEmpty({ repositories, domains, nodes, apps, cpus, memory, disk, images, ports, runtime });
}

export function limitsOf(tenant: TenantSpec): Limits & ReportedLimits {
  const { repositories = [], domains = [], nodes = [], apps = 0, cpus = 0, runtime = '', ports } = tenant;
  const bytesOf = (size: string | undefined) => (size ? parseSize(size) : 0);
  const [firstPort, lastPort] = ports ? parsePortRangeOption(ports) : [0, 0];
  const sizes = {
    memoryBytes: bytesOf(tenant.memory),
    diskBytes: bytesOf(tenant.disk),
    imageBytes: bytesOf(tenant.images),
  };
  return { repositories, domains, nodes, apps, cpus, runtime, firstPort, lastPort, ...sizes };
}
