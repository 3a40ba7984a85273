import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';

/**
 * What somebody may do: everything; everything but deciding who may do what; look at everything;
 * ask for metrics and health alone; have apps of his own, within limits.
 */
export const ROLES = ['admin', 'operator', 'viewer', 'monitor', 'tenant'] as const;

export type PersonRole = (typeof ROLES)[number];

/** What the provider of a company's logins can make of somebody: a tenant has to have limits. */
export const STAFF = ['admin', 'operator', 'viewer', 'monitor'] as const;

export type StaffRole = (typeof STAFF)[number];

const amount = z.number().positive();

/** What a tenant may have, all its apps together. What is not there has no limit, but for lists. */
export const limitsSchema = z.looseObject({
  /** Patterns of URLs: `*` stands for anything but "/", `**` for anything. */
  repositories: z.array(z.string().min(1)).default([]),
  /** Hosts of its sites; `*.example.com` has all below example.com, at any depth. */
  domains: z.array(z.string().min(1)).default([]),
  /** Names of the nodes that its apps may be on; none: all. */
  nodes: z.array(z.string().min(1)).default([]),
  apps: z.int().positive().optional(),
  cpus: amount.optional(),
  /** Bytes. */
  memory: amount.optional(),
  /** Bytes of its volumes, and of what its containers write beside them, on each node. */
  disk: amount.optional(),
  /** Bytes of its images, on each node. */
  images: amount.optional(),
  /** Of Docker's runtimes, by which all its containers run: `runsc` is gVisor. */
  runtime: z.string().min(1).optional(),
  /** Ports of the nodes that its apps may publish, both included; without it none. */
  ports: z.tuple([z.int().min(1).max(65_535), z.int().min(1).max(65_535)]).optional(),
});

export type Limits = z.output<typeof limitsSchema>;

/** Where none are written down: what lists allow is then nothing, and amounts have no limit. */
export const NO_LIMITS: Limits = limitsSchema.parse({});

/** The value of `covey/users/NAME` in Consul. */
const userSchema = z.looseObject({
  role: z.enum(ROLES),
  /** Of a tenant. */
  limits: limitsSchema.optional(),
  /** Nothing of his counts, his certificate and tokens included. */
  blocked: z.boolean().default(false),
  /**
   * He is none any more. The key stays, since an operator's certificate of a name that nobody has
   * is an admin's, and nobody knows which were issued, to revoke them.
   */
  removed: z.boolean().default(false),
  /** Who made him, and when (UTC). */
  by: z.string().default(''),
  since: z.string().default(''),
});

export type User = z.output<typeof userSchema>;

/** Whose app it is, for those who may see their own alone. */
export interface Tenant {
  readonly name: string;
  readonly limits: Limits;
}

/** The value of `covey/tokens/ID` in Consul. */
const tokenSchema = z.looseObject({
  /** Whose it is: whoever shows it is that user. */
  user: z.string().min(1),
  /** Of its secret, see `hashOf`. */
  hash: z.string().min(1),
  note: z.string().default(''),
  /** Who made it, and when (UTC). */
  by: z.string().default(''),
  since: z.string().default(''),
  /** When it ends (UTC); without it never. */
  until: z.iso.datetime().optional(),
  /** He has signed in by a provider, and it goes when he signs out. */
  session: z
    .looseObject({
      /** By his groups; it counts where there is no user of his name. */
      role: z.enum(STAFF).optional(),
    })
    .optional(),
});

export type TokenRecord = z.output<typeof tokenSchema>;

/** Of users: a name that a certificate can have, and a network of Docker. */
const NAME = /^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/;

export const isUserName = (name: string): boolean => NAME.test(name);

/** Lower-cases ASCII letters only: `toLowerCase` also maps the Kelvin sign to "k". */
export const foldCase = (text: string): string => text.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase());

/** @throws CoveyError `invalid` */
export function assertUserName(name: string): void {
  if (isUserName(name)) return;
  throw new CoveyError('invalid', `"${name}" is not a valid user name.`, {
    hint: 'Use at most 63 letters, digits, ".", "_" and "-".',
  });
}

/** @throws CoveyError `invalid`, which names the key in Consul */
export function parseToken(id: string, value: string): TokenRecord {
  try {
    return tokenSchema.parse(JSON.parse(value));
  } catch (cause) {
    throw new CoveyError(
      'invalid',
      joinSentences([`Cannot read the token ${id}: ${(cause as Error).message}`]),
      {
        cause,
        hint: `Revoke it with \`covey token remove ${id}\`, and create a new one.`,
      },
    );
  }
}

/** @throws CoveyError `invalid`, which names the key in Consul */
export function parseUser(name: string, value: string): User {
  try {
    return userSchema.parse(JSON.parse(value));
  } catch (cause) {
    throw new CoveyError(
      'invalid',
      joinSentences([`Cannot read the user ${name}: ${(cause as Error).message}`]),
      {
        cause,
        hint: `Correct the key \`covey/users/${name}\` in Consul, or recreate the user with \`covey user remove\` and \`covey user add\`.`,
      },
    );
  }
}

/** What each service of a tenant's app gets at most where its compose file sets no limit. */
export const SERVICE_DEFAULTS = { cpus: 1, memory: 512 * 1024 * 1024, pids: 512 } as const;

/** The network on which Caddy and HAProxy reach the containers of all apps but those of tenants. */
export const CLUSTER_NETWORK = 'cluster_default';

/** The network on which a tenant's apps and the node's Caddy reach each other, and nobody else. */
export const networkOf = (tenant: string): string => `covey-tenant-${tenant}`;

export const isTenantNetwork = (network: string): boolean => network.startsWith(networkOf(''));

/** Of a container's networks that on which the proxies reach it: all have `common` but tenants'. */
export const proxiedOn = (networks: Readonly<Record<string, unknown>>, common: string): string =>
  common in networks ? common : (Object.keys(networks).find(isTenantNetwork) ?? common);
