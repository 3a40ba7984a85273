import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { USER_NAME } from '../lib/input-rules.ts';
import { joinSentences } from '../lib/output-block.ts';

/**
 * The roles of users:
 * - `admin` may do everything.
 * - `operator` may do everything except manage access.
 * - `viewer` has read-only access.
 * - `monitor` may read only metrics and health.
 * - `tenant` may manage their own apps, within limits.
 * - `site-user` may only open some protected sites.
 */
export const ROLES = ['admin', 'operator', 'viewer', 'monitor', 'tenant', 'site-user'] as const;

export type UserRole = (typeof ROLES)[number];

/** The roles that `login.roles` can name. A tenant needs limits, and a site user is a list of sites. */
export const STAFF_ROLES = ['admin', 'operator', 'viewer', 'monitor'] as const;

export type StaffRole = (typeof STAFF_ROLES)[number];

const amount = z.number().positive();

/**
 * The limits for all of a tenant's apps together. A missing amount is unlimited. The lists are
 * allowlists.
 */
export const limitsSchema = z.looseObject({
  /** URL patterns. `*` matches anything except "/", and `**` matches anything. */
  repositories: z.array(z.string().min(1)).default([]),
  /**
   * The allowed site hosts. `*.example.com` matches all subdomains of example.com, at any depth.
   */
  domains: z.array(z.string().min(1)).default([]),
  /** The nodes on which the tenant's apps may run. An empty list allows all nodes. */
  nodes: z.array(z.string().min(1)).default([]),
  apps: z.int().positive().optional(),
  cpus: amount.optional(),
  /** Memory in bytes. */
  memory: amount.optional(),
  /** Bytes per node, for volumes and the writable layers of containers. */
  disk: amount.optional(),
  /** Bytes of images per node. */
  images: amount.optional(),
  /** The Docker runtime for all of the tenant's containers, such as `runsc` (gVisor). */
  runtime: z.string().min(1).optional(),
  /** The inclusive range of node ports that the apps may publish. If absent, none is allowed. */
  ports: z.tuple([z.int().min(1).max(65_535), z.int().min(1).max(65_535)]).optional(),
});

export type TenantLimits = z.output<typeof limitsSchema>;

/** Applies if no limits are stored: no repositories, domains or ports, and unlimited amounts. */
export const NO_LIMITS: TenantLimits = limitsSchema.parse({});

/** The value of `covey/users/NAME` in Consul. */
const userSchema = z.looseObject({
  role: z.enum(ROLES),
  /** Set only for a tenant. */
  limits: limitsSchema.optional(),
  /** Set only for a site user. See `isGrantedSite`. */
  sites: z.array(z.string()).optional(),
  /** The address that protected sites receive. It takes precedence over the provider's. */
  email: z.string().optional(),
  /** True if all of the user's access is denied, including by certificate or token. */
  blocked: z.boolean().default(false),
  /**
   * True if the user was removed. The key remains because an operator certificate without a user
   * grants the admin role, and issued certificates are not tracked and so cannot be revoked.
   */
  removed: z.boolean().default(false),
  /** The creator of the user, and the creation time (UTC). */
  by: z.string().default(''),
  since: z.string().default(''),
});

export type User = z.output<typeof userSchema>;

/** A tenant as the owner of apps. A tenant may see only their own apps. */
export interface Tenant {
  readonly name: string;
  readonly limits: TenantLimits;
}

/** The value of `covey/tokens/ID` in Consul. */
const tokenSchema = z.looseObject({
  /** The user that the token authenticates. */
  user: z.string().min(1),
  /** The hash of the token's secret. See `hashTokenSecret` and `hashPrefixOf`. */
  hash: z.string().min(1),
  note: z.string().default(''),
  /** The creator of the token, and the creation time (UTC). */
  by: z.string().default(''),
  since: z.string().default(''),
  /** The expiry time (UTC). If absent, the token never expires. */
  until: z.iso.datetime().optional(),
  /** Set if the token can only deploy one app. See `DeployScope`. */
  deploy: z
    .looseObject({ app: z.string().min(1), app_created_at: z.number(), restricted: z.boolean().optional() })
    .optional(),
  /** Set if the token is a single sign-on session. It is deleted when the user signs out. */
  session: z
    .looseObject({
      /** The role of the user's groups. It applies if no user record has that name. */
      role: z.enum(STAFF_ROLES).optional(),
      /** The sites of the user's groups, which apply in the same case. */
      sites: z.array(z.string()).optional(),
      /** The address and the full name that the provider has sent. */
      email: z.string().optional(),
      full_name: z.string().optional(),
    })
    .optional(),
});

export type TokenRecord = z.output<typeof tokenSchema>;

/** The permissions and the profile that the provider has reported at a sign-in. */
export type SessionClaims = NonNullable<TokenRecord['session']>;

export const isUserName = (name: string): boolean => USER_NAME.test(name);

/** Lower-cases ASCII letters only: `toLowerCase` also maps the Kelvin sign to "k". */
export const foldCase = (text: string): string => text.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase());

/** @throws CoveyError `invalid` */
export function assertUserName(name: string): void {
  if (isUserName(name)) return;
  throw new CoveyError('invalid', `"${name}" is not a valid user name.`, {
    hint: 'Use at most 63 letters, digits, ".", "_" and "-".',
  });
}

/** @throws CoveyError `invalid`, naming the token */
export function parseToken(id: string, value: string): TokenRecord {
  try {
    return tokenSchema.parse(JSON.parse(value));
  } catch (cause) {
    throw new CoveyError(
      'invalid',
      joinSentences([`Cannot read the token ${id}: ${(cause as Error).message}`]),
      {
        cause,
        hint: `Revoke it with \`covey user token remove ${id}\`, and create a new one.`,
      },
    );
  }
}

/** @throws CoveyError `invalid`, naming the Consul key */
export function parseUser(name: string, value: string): User {
  try {
    return userSchema.parse(JSON.parse(value));
  } catch (cause) {
    throw new CoveyError(
      'invalid',
      joinSentences([`Cannot read the user ${name}: ${(cause as Error).message}`]),
      {
        cause,
        hint: `Correct the key \`covey/users/${name}\` in Consul, or recreate the user with \`covey user remove ${name}\` and \`covey user add ${name} --role ROLE\`.`,
      },
    );
  }
}

/** The limits for each service of a tenant's app that sets none in its compose file. */
export const SERVICE_DEFAULTS = { cpus: 1, memory: 512 * 1024 * 1024, pids: 512 } as const;

/** The network that Caddy shares with all of the operators' apps that declare it. */
export const CLUSTER_NETWORK = 'cluster_default';

/** Its subnet in a new cluster. Docker's default pools contain it, and hand it out late. */
export const CLUSTER_SUBNET = '172.29.0.0/16';

/** Returns the network that only a tenant's apps and the node's Caddy share. */
export const tenantNetworkOf = (tenant: string): string => `covey-tenant-${tenant}`;

export const isTenantNetwork = (network: string): boolean => network.startsWith(tenantNetworkOf(''));

/**
 * Returns the internal network that only the routed services of one app with settings and the node's
 * Caddy share. It gives no other app a way to them.
 */
export const appNetworkOf = (project: string): string => `covey-proxy-${project}`;

export const isAppNetwork = (network: string): boolean => network.startsWith(appNetworkOf(''));

/** Whether the peer creates this network on demand, and connects Caddy to it. */
export const isManagedNetwork = (network: string): boolean =>
  isAppNetwork(network) || isTenantNetwork(network);

/**
 * Returns the network on which the proxies reach a container: its app's, or else `common`, or else its
 * tenant's. A container has two of them while it moves to its app's network.
 */
export function proxyNetworkOf(networks: Readonly<Record<string, unknown>>, common: string): string {
  const names = Object.keys(networks);
  return names.find(isAppNetwork) ?? (common in networks ? common : (names.find(isTenantNetwork) ?? common));
}
