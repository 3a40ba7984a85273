import { roleOfGroupAccess } from '../../access/authenticate.ts';
import {
  assertUserName,
  foldCase,
  limitsSchema,
  ROLES,
  type TenantLimits,
  type TokenRecord,
  type User,
  type UserRole,
} from '../../access/people.ts';
import { assertRepositoryPattern } from '../../access/repositories.ts';
import { USER_PREFIX } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import type { KvOp } from '../../consul/kv.ts';
import type {
  Limits__Output as GivenLimits,
  Limits as LimitsMessage,
} from '../../generated/covey/v1/Limits.ts';
import type { User__Output as GivenUser, User as UserMessage } from '../../generated/covey/v1/User.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { bindingsForName, loadBindings, removeBindingOp, toLoginBindingMessage } from './bindings.ts';
import { validateSiteFields } from './site-users.ts';
import {
  createTenantUsageReader,
  isTokenOf,
  loadTokens,
  loadUser,
  loadUsers,
  revokeTokens,
  tenantAppNames,
  toUnixMs,
  type UserEntry,
  userNotFoundError,
} from './user-store.ts';

type UserDeps = Pick<ClusterContext, 'kv' | 'logger' | 'memory' | 'members'>;

/** Returns the caller's name and role, and for a tenant also their limits, apps and usage. */
export function whoAmIHandler({ memory }: Pick<ClusterContext, 'memory'>): RpcHandlers['Cluster']['WhoAmI'] {
  return async (_, { caller }) => {
    const { name, role, user = name, tokenId: token = '', tenant, sites, email } = caller;
    return {
      name: user,
      role,
      token,
      ...(sites && { sites: [...sites] }),
      ...(email && { email }),
      ...(tenant && {
        limits: toLimitsMessage(tenant.limits),
        apps: tenantAppNames(memory, tenant.name),
        use: createTenantUsageReader(memory)(tenant.name),
      }),
    };
  };
}

export function usersHandler({
  kv,
  memory,
}: Pick<ClusterContext, 'kv' | 'memory'>): RpcHandlers['Cluster']['Users'] {
  return async (_, { signal }) => {
    const [all, tokens] = await Promise.all([loadUsers(kv, signal), loadTokens(kv, signal)]);
    const usageOf = createTenantUsageReader(memory);
    const logins = await loadBindings(kv, signal);
    const loginOf = (name: string) => {
      const [binding] = bindingsForName(logins, name);
      return binding && { login: toLoginBindingMessage(binding.value) };
    };
    return {
      users: all.map((user) => ({
        ...toUserMessage(user),
        ...loginOf(user.name),
        apps: tenantAppNames(memory, user.name),
        use: 'value' in user && user.value.role === 'tenant' ? usageOf(user.name) : null,
        tokens: tokens.filter((token) => isTokenOf(token, user.name)).length,
      })),
    };
  };
}

function toUserMessage(user: UserEntry): UserMessage {
  const { name, index: generation } = user;
  if ('error' in user) return { name, generation, error: user.error };
  const { role, limits, blocked, by, since, sites, email } = user.value;
  return {
    name,
    generation,
    role,
    blocked,
    by,
    since: toUnixMs(since),
    limits: limits ? toLimitsMessage(limits) : null,
    ...(sites && { sites }),
    ...(email && { email }),
  };
}

function toLimitsMessage({ repositories, domains, nodes, ports, ...amounts }: TenantLimits): LimitsMessage {
  const { apps = 0, cpus = 0, memory = 0, disk = 0, images = 0, runtime = '' } = amounts;
  const [firstPort, lastPort] = ports ?? [0, 0];
  return {
    repositories,
    domains,
    nodes,
    apps,
    cpus,
    runtime,
    memoryBytes: memory,
    diskBytes: disk,
    imageBytes: images,
    firstPort,
    lastPort,
  };
}

export function setUserHandler(deps: UserDeps): RpcHandlers['Cluster']['SetUser'] {
  return async ({ user: requested }, { signal, caller }) => {
    const { kv, logger } = deps;
    const { name = '', generation = 0, blocked = false } = requested ?? {};
    assertUserName(name);
    let role = parseRole(requested?.role ?? '');
    const previous = await loadUser(kv, name, signal);
    const existing = previous && 'value' in previous && previous.value.removed ? undefined : previous;
    if (generation === 0 && existing) {
      throw new CoveyError('conflict', `The user ${name} already exists.`, {
        hint: `Run \`covey user set ${name} --role ROLE\` to change the role.`,
      });
    }
    if (generation !== 0 && existing?.index !== generation) {
      throw new CoveyError('refused', `The user ${name} was changed or removed concurrently.`, {
        hint: `Run \`covey user show ${name}\` to see the current settings, then try again.`,
      });
    }
    if (blocked && !existing) await assertNotNodeName(name, deps);
    const limits = await validateLimits(role, requested, existing, deps);
    // An interrupted removal may have left tokens, which would become valid again.
    if (!existing && previous) await revokeTokens(kv, belongsTo(name), signal);
    const bindings = existing ? [] : bindingsForName(await loadBindings(kv, signal), name);
    // Clients block an unknown name as an admin, the role of its certificate. For a name that signs
    // in through the provider, unblocking would then be a promotion.
    let current: Pick<User, 'sites' | 'email'> = existing && 'value' in existing ? existing.value : {};
    if (blocked && role === 'admin' && bindings[0]) {
      const { groupRole, groupSites: sites } = bindings[0].value;
      role = roleOfGroupAccess({ role: groupRole, sites }) ?? 'monitor';
      current = { sites };
    }
    const siteFields = validateSiteFields({ name, role }, requested ?? {}, current);
    const since = existing && 'value' in existing ? existing.value.since : new Date().toISOString();
    const value: User = {
      role,
      blocked,
      removed: false,
      by: caller.name,
      since,
      ...(limits && { limits }),
      ...siteFields,
    };
    const key = `${USER_PREFIX}${name}`;
    const ops: KvOp[] = [{ op: 'cas', key, value: JSON.stringify(value), index: previous?.index ?? 0 }];
    // The account of a removed user must not get the role of a new user with the same name.
    if (previous && !blocked) ops.push(...bindings.map(removeBindingOp));
    const written = await kv.transaction(ops, signal);
    const index = written.ok ? written.indexes.get(key) : undefined;
    if (index === undefined) {
      throw new CoveyError('refused', `The user ${name} was changed concurrently.`, { hint: 'Try again.' });
    }
    logger.info({ user: name, role, blocked, by: caller.name }, 'Saved a user');
    return { user: toUserMessage({ name, index, value }) };
  };
}

/**
 * Rejects blocking the name of a node, because the node's certificate would stay valid.
 * @throws CoveyError `refused`
 */
async function assertNotNodeName(name: string, { members }: UserDeps): Promise<void> {
  if (!(await members()).some((member) => member.name === name)) return;
  throw new CoveyError('refused', `${name} is a node, and the certificate of a node cannot be blocked.`, {
    hint: 'If the certificate was stolen, replace the CA. See docs/guides/node-certificates.md, "Stolen node certificate".',
  });
}

/** @throws CoveyError `invalid` */
function parseRole(text: string): UserRole {
  const role = ROLES.find((each) => each === text);
  if (role) return role;
  throw new CoveyError('invalid', `"${text}" is not a valid role.`, {
    hint: `Use one of these roles: ${ROLES.join(', ')}.`,
  });
}

/**
 * Returns the validated limits of a tenant, or undefined for any other role. A node that the
 * previous limits already had is accepted even if it is no longer a member.
 * @throws CoveyError `invalid`
 */
async function validateLimits(
  role: UserRole,
  requested: GivenUser | null,
  previous: UserEntry | undefined,
  { members }: UserDeps,
): Promise<TenantLimits | undefined> {
  const limits = requested?.limits;
  if (role !== 'tenant') {
    if (!limits) return undefined;
    throw new CoveyError(
      'invalid',
      `Only tenants have limits, and ${requested?.name} would have the role ${role}.`,
      { hint: 'Omit the limits, or use `--role tenant`.' },
    );
  }
  const parsed = parseLimits(limits ?? null);
  for (const pattern of parsed.repositories) assertRepositoryPattern(pattern);
  const invalidDomain = parsed.domains.find((domain) => !DOMAIN_PATTERN.test(domain));
  if (invalidDomain !== undefined) {
    throw new CoveyError('invalid', `"${invalidDomain}" is not a valid domain.`, {
      hint: 'Use a name such as shop.example.com, or *.example.com for all subdomains.',
    });
  }
  const previousNodes = (previous && 'value' in previous && previous.value.limits?.nodes) || [];
  const addedNodes = parsed.nodes.filter((node) => !previousNodes.includes(node));
  if (addedNodes.length === 0) return parsed;
  const names = (await members()).map(({ name }) => name);
  const unknownNode = addedNodes.find((node) => !names.includes(node));
  if (unknownNode === undefined) return parsed;
  throw new CoveyError('invalid', `There is no node ${unknownNode}.`, {
    hint: `Use one of these nodes: ${names.join(', ')}.`,
  });
}

const DOMAIN_PATTERN =
  /^[*]$|^(?:[*][.])?[a-z0-9](?:[a-z0-9-]*[a-z0-9])?(?:[.][a-z0-9](?:[a-z0-9-]*[a-z0-9])?)*$/;

/**
 * Converts the limits of a request, in which 0 means no limit.
 * @throws CoveyError `invalid`
 */
function parseLimits(requested: GivenLimits | null): TenantLimits {
  const { apps = 0, cpus = 0, memoryBytes = 0, diskBytes = 0, imageBytes = 0 } = requested ?? {};
  const { firstPort = 0, lastPort = 0, repositories = [], domains = [], nodes = [] } = requested ?? {};
  const limit = (amount: number) => (amount === 0 ? undefined : amount);
  const result = limitsSchema.safeParse({
    repositories,
    domains: domains.map((domain) => domain.toLowerCase()),
    nodes,
    apps: limit(apps),
    cpus: limit(cpus),
    memory: limit(memoryBytes),
    disk: limit(diskBytes),
    images: limit(imageBytes),
    ports: firstPort === 0 && lastPort === 0 ? undefined : [firstPort, lastPort],
    runtime: requested?.runtime || undefined,
  });
  if (!result.success) {
    const problems = result.error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`);
    throw new CoveyError('invalid', `The tenant's limits are not valid: ${problems.join('; ')}.`);
  }
  if (firstPort <= lastPort) return result.data;
  throw new CoveyError('invalid', `${firstPort}-${lastPort} is not a valid port range.`, {
    hint: 'Specify the lower port first.',
  });
}

export function removeUserHandler({ kv, logger, memory }: UserDeps): RpcHandlers['Cluster']['RemoveUser'] {
  return async ({ name }, { signal, caller }) => {
    const found = name === '' ? undefined : await loadUser(kv, name, signal);
    const isRemoved = found && 'value' in found && found.value.removed;
    if (found && !isRemoved) {
      // The tenant's apps keep running, and must keep their container runtime, such as gVisor.
      const { runtime } = ('value' in found && found.value.limits) || {};
      const value: User = {
        role: 'viewer',
        blocked: true,
        removed: true,
        by: caller.name,
        ...(runtime && { limits: limitsSchema.parse({ runtime }) }),
        since: new Date().toISOString(),
      };
      const index = await kv.cas(`${USER_PREFIX}${name}`, JSON.stringify(value), found.index, signal);
      if (index === undefined) {
        throw new CoveyError('refused', `The user ${name} was changed concurrently and was not removed.`, {
          hint: 'Try again.',
        });
      }
    }
    // The user's tokens are already invalid at this point, and no new one can be created.
    const tokens = found ? await revokeTokens(kv, belongsTo(name), signal) : [];
    if (!found || (isRemoved && tokens.length === 0)) throw userNotFoundError(name || '(no name given)');
    logger.info({ user: name, tokens, by: caller.name }, 'Removed a user');
    return { name, tokens, apps: tenantAppNames(memory, name) };
  };
}

/** Matches the tokens of a user. A session can have the spelling of the provider. */
const belongsTo =
  (name: string) =>
  ({ user, session }: TokenRecord): boolean =>
    session === undefined ? user === name : foldCase(user) === foldCase(name);
