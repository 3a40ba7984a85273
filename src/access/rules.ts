import type { AppRef__Output as AppRef } from '../generated/covey/v1/AppRef.ts';
import type { ClusterDefinition } from '../generated/covey/v1/Cluster.ts';
import type { DeployRequest__Output as DeployRequest } from '../generated/covey/v1/DeployRequest.ts';
import type { MigrateRequest__Output as MigrateRequest } from '../generated/covey/v1/MigrateRequest.ts';
import type { PlanRequest__Output as PlanRequest } from '../generated/covey/v1/PlanRequest.ts';
import type { PushInput__Output as PushInput } from '../generated/covey/v1/PushInput.ts';
import { CoveyError } from '../lib/errors.ts';
import type { Tenant, UserRole } from './people.ts';
import { isRepositoryAllowed } from './repositories.ts';
import {
  filterAppsForTenant,
  filterClusterEventForTenant,
  filterEventsForTenant,
  filterHistoryForTenant,
  filterNodesForTenant,
  filterOutdatedForTenant,
  filterReleasesForTenant,
  filterRenderForTenant,
  filterStatusForTenant,
  filterVolumesForTenant,
  MAX_LIST_LIMIT,
} from './response-filters.ts';
import type { TenantView, TenantViewApp } from './tenant-view.ts';

/** The request and response types of each call of the Cluster service. */
type Calls = {
  [Name in keyof ClusterDefinition as string extends Name ? never : Name]: ClusterDefinition[Name] extends {
    requestDeserialize: (bytes: Buffer) => infer Request;
    responseSerialize: (answer: infer Answer) => Buffer;
  }
    ? { request: Request; answer: Answer }
    : never;
};

export type ClusterCallName = keyof Calls;

type Staff = Exclude<UserRole, 'admin' | 'tenant'>;

/** Specifies who may make a call. Admins and nodes may make every call. */
export interface AccessRule<Request, Answer> {
  /** The action, as a phrase that completes "anna may not …". */
  readonly does: string;
  readonly staff: readonly Staff[];
  /** If absent, tenants may not make the call. */
  readonly tenant?: TenantAccessRule<Request, Answer>;
}

export interface TenantAccessRule<Request, Answer> {
  /** Returns the apps that a request affects. Each must belong to the tenant. */
  about(request: Request): readonly TargetApp[];
  /** @throws CoveyError `denied` if the request exceeds the tenant's limits */
  within?(request: Request, caller: TenantCaller): void;
  /** Rewrites the request, so that enough of the response remains after filtering. */
  rewriteRequest?(request: Request): Request;
  /**
   * Returns the visible part of a response, or undefined to drop it. Without this function, the
   * tenant receives the full response.
   */
  filterResponse?(answer: Answer, view: TenantView, request: Request): Answer | undefined;
}

/** An app, by name or by repository and branch. Omitted fields default to the preceding app's. */
export type TargetApp = Pick<AppRef, 'name' | 'repo' | 'branch'> & {
  /** True if the app does not have to exist yet. */
  mayBeNew?: boolean;
};

export interface TenantCaller {
  readonly tenant: Tenant;
  /** The tenant's apps. */
  readonly apps: readonly TenantViewApp[];
  /** The existing apps that the request affects. */
  readonly found: readonly TenantViewApp[];
}

const WRITERS = ['operator'] as const;
const READERS = ['operator', 'viewer'] as const;
const ADMINS_ONLY = [] as const;
const ALL_STAFF = ['operator', 'viewer', 'monitor'] as const;

const byName = ({ app }: { app: string }): TargetApp[] => [{ name: app, repo: '', branch: '' }];
const byNameOrAll = (request: { app: string }): TargetApp[] => (request.app === '' ? [] : byName(request));
const byRepository = ({ repo, branch }: { repo: string; branch: string }): TargetApp[] => [
  { name: '', repo, branch },
];
const deployTargets = (request: DeployRequest): TargetApp[] =>
  byRepository(request).map((app) => ({ ...app, mayBeNew: !request.fromReplica && !request.sameCommit }));
const migrateTargets = ({ source, target }: MigrateRequest): TargetApp[] => {
  const empty = { name: '', repo: '', branch: '' };
  return [source ?? empty, target ?? empty];
};

const noApps = { about: () => [] };
const ownApp = { about: byName };

const cloneRule = {
  about: byName,
  within: ({ to }: { to: string }, { tenant, found }: TenantCaller): void => {
    const [app] = found;
    if (to === '' || app === undefined || to.startsWith(`${app.project}_`)) return;
    throw new CoveyError('denied', `${tenant.name} may not write to the volume ${to}.`, {
      hint: `Use a name that starts with "${app.project}_", like the volumes of ${app.name}.`,
    });
  },
};

/**
 * Limits a tenant to files in volumes. A release directory would reveal how the node confines the
 * tenant's containers.
 */
function assertVolumeFiles(
  { release, fromBackup }: { release: boolean; fromBackup: boolean },
  { tenant }: TenantCaller,
): void {
  if (fromBackup)
    throw new CoveyError('denied', `${tenant.name} may not read files from backups.`, {
      hint: 'Ask an operator of the cluster to do this.',
    });
  if (!release) return;
  throw new CoveyError('denied', `${tenant.name} may not read files from release directories.`, {
    hint: "Use git to read the files of the release's commit.",
  });
}

/**
 * Tenants may not restore backups, which could contain data of an earlier app with the same name.
 */
const restoreRule = {
  about: byName,
  within: (request: { to: string; fromBackup: boolean }, caller: TenantCaller): void => {
    if (request.fromBackup)
      throw new CoveyError('denied', `${caller.tenant.name} may not restore from backups.`, {
        hint: 'Ask an operator of the cluster to do this.',
      });
    cloneRule.within(request, caller);
  },
};

const changeHint = (name: string, flag: string) =>
  `To change this, an admin can run \`covey user set ${name} ${flag}\`.`;

/** @throws CoveyError `denied` if the tenant may not deploy from the repository */
function assertAllowedRepository(
  { repo }: { repo: string },
  { tenant: { name, limits } }: TenantCaller,
): void {
  const { repositories } = limits;
  if (!isRepositoryAllowed(repo, repositories)) {
    const allowed = repositories.length === 0 ? 'none' : repositories.join(', ');
    throw new CoveyError('denied', `${name} may not deploy from ${repo}. Allowed repositories: ${allowed}.`, {
      hint: changeHint(name, '--repo PATTERN'),
    });
  }
}

/** @throws CoveyError `denied`, stating the limit that the request exceeds */
function assertWithinLimits(
  request: Pick<DeployRequest, 'repo' | 'master' | 'slave'>,
  caller: TenantCaller,
): void {
  assertAllowedRepository(request, caller);
  const { master, slave } = request;
  const { tenant, apps, found } = caller;
  const { name, limits } = tenant;
  const { nodes } = limits;
  const forbiddenNode = [master, slave].find(
    (node) => node !== '' && nodes.length > 0 && !nodes.includes(node),
  );
  if (forbiddenNode !== undefined) {
    throw new CoveyError(
      'denied',
      `${name} may not use the node ${forbiddenNode}. Allowed nodes: ${nodes.join(', ')}.`,
      {
        hint: changeHint(name, '--node NAME'),
      },
    );
  }
  if (found.length === 0) assertBelowAppLimit(tenant, apps.length);
}

/** @throws CoveyError `denied` if the tenant has reached the app limit */
export function assertBelowAppLimit({ name, limits: { apps: max } }: Tenant, apps: number): void {
  if (max === undefined || apps < max) return;
  throw new CoveyError('denied', `${name} has reached the app limit: ${apps} of ${max} in use.`, {
    hint: `Destroy an app that you no longer need (this deletes its volumes). ${changeHint(name, '--apps NUMBER')}`,
  });
}

/** A push is checked like the deploy that follows it. */
const pushRule = {
  about: ({ start }: PushInput): TargetApp[] =>
    start ? byRepository(start).map((app) => ({ ...app, mayBeNew: true })) : [],
  within: ({ start }: PushInput, caller: TenantCaller): void => {
    if (start) assertWithinLimits(start, caller);
  },
};

/**
 * A secret must belong to an existing app of the tenant, or to one that the tenant could deploy. If
 * a request has both a name and a repository, both are checked.
 */
const ownSecret = {
  about: (request: { app: string; repo: string; branch: string }): TargetApp[] => [
    ...byNameOrAll(request),
    ...(request.repo === '' && request.app !== ''
      ? []
      : byRepository(request).map((app) => ({ ...app, mayBeNew: true }))),
  ],
  within: (request: { app: string; repo: string }, caller: TenantCaller): void => {
    if (request.repo !== '' || request.app === '') assertAllowedRepository(request, caller);
  },
};

/**
 * Checks a planned request like the request itself. If several are set, this picks the same one as
 * the handler.
 */
function planRule(request: PlanRequest): Pick<TenantAccessRule<void, never>, 'about' | 'within'> {
  const { deploy, destroy, snapshot, restore, clone, migrate, rollback } = request;
  if (deploy)
    return { about: () => deployTargets(deploy), within: (_, caller) => assertWithinLimits(deploy, caller) };
  if (destroy) return { about: () => byRepository(destroy) };
  if (snapshot) return { about: () => byName(snapshot) };
  if (restore)
    return { about: () => byName(restore), within: (_, caller) => restoreRule.within(restore, caller) };
  if (clone) return { about: () => byName(clone), within: (_, caller) => cloneRule.within(clone, caller) };
  if (migrate) return { about: () => migrateTargets(migrate) };
  return rollback ? { about: () => byName(rollback) } : noApps; // the handler rejects an empty request
}

/** The only definition of who may make each call. A call without a rule does not compile. */
export const ACCESS_RULES: {
  readonly [Name in ClusterCallName]: AccessRule<Calls[Name]['request'], Calls[Name]['answer']>;
} = {
  Deploy: {
    does: 'deploy apps',
    staff: WRITERS,
    tenant: { about: deployTargets, within: assertWithinLimits },
  },
  Push: { does: 'push commits', staff: WRITERS, tenant: pushRule },
  Destroy: { does: 'destroy apps', staff: WRITERS, tenant: { about: byRepository } },
  Rollback: { does: 'roll back apps', staff: WRITERS, tenant: ownApp },
  Maintenance: { does: 'change the maintenance mode of apps', staff: WRITERS, tenant: ownApp },
  Follow: { does: 'configure automatic deploys', staff: WRITERS, tenant: ownApp },
  Snapshot: { does: 'create snapshots', staff: WRITERS, tenant: ownApp },
  Restore: { does: 'restore volumes', staff: WRITERS, tenant: restoreRule },
  Clone: { does: 'copy volumes', staff: WRITERS, tenant: cloneRule },
  Migrate: { does: 'migrate data', staff: WRITERS, tenant: { about: migrateTargets } },
  Plan: {
    does: 'plan operations',
    staff: WRITERS,
    tenant: {
      about: (request) => planRule(request).about(),
      within: (request, caller) => planRule(request).within?.(undefined, caller),
    },
  },
  Exec: {
    does: 'run commands in containers',
    staff: WRITERS,
    tenant: { about: ({ start }) => (start ? byName(start) : []) },
  },

  // Viewers may read logs but not files, because an app's data contains its users' passwords.
  Files: {
    does: 'read files from volumes',
    staff: WRITERS,
    tenant: { about: byName, within: assertVolumeFiles },
  },

  Apps: { does: 'list apps', staff: READERS, tenant: { ...noApps, filterResponse: filterAppsForTenant } },
  App: { does: 'inspect apps', staff: READERS, tenant: ownApp },
  Releases: {
    does: 'list releases',
    staff: READERS,
    tenant: { about: byNameOrAll, filterResponse: filterReleasesForTenant },
  },
  Outdated: {
    does: 'list outdated images',
    staff: READERS,
    tenant: { about: byNameOrAll, filterResponse: filterOutdatedForTenant },
  },
  Snapshots: { does: 'list snapshots', staff: READERS, tenant: ownApp },
  Steps: { does: 'view the progress of operations', staff: READERS, tenant: ownApp },
  Logs: { does: 'read logs', staff: READERS, tenant: ownApp },
  Volumes: {
    does: 'list volumes',
    staff: READERS,
    tenant: { about: byNameOrAll, filterResponse: filterVolumesForTenant },
  },
  Nodes: { does: 'list nodes', staff: READERS, tenant: { ...noApps, filterResponse: filterNodesForTenant } },
  Traffic: { does: 'view traffic statistics', staff: READERS, tenant: ownApp },
  Loads: { does: 'view the load of nodes', staff: READERS },
  Watch: {
    does: 'watch the cluster',
    staff: READERS,
    tenant: { about: byNameOrAll, filterResponse: filterClusterEventForTenant },
  },
  History: {
    does: 'read the history',
    staff: READERS,
    tenant: {
      about: byNameOrAll,
      rewriteRequest: (request) =>
        request.app === '' && isValidLimit(request) ? { ...request, limit: MAX_LIST_LIMIT } : request,
      filterResponse: filterHistoryForTenant,
    },
  },
  Events: {
    does: 'list events',
    staff: READERS,
    tenant: {
      ...noApps,
      rewriteRequest: (request) => (isValidLimit(request) ? { ...request, limit: MAX_LIST_LIMIT } : request),
      filterResponse: filterEventsForTenant,
    },
  },
  Status: {
    does: 'view the status',
    staff: ALL_STAFF,
    tenant: { ...noApps, filterResponse: filterStatusForTenant },
  },
  RootCertificate: { does: 'download the root certificate', staff: READERS, tenant: noApps },
  WhoAmI: { does: 'view their own identity', staff: ALL_STAFF, tenant: noApps },

  Secrets: { does: 'list secrets', staff: WRITERS, tenant: ownSecret },
  SetSecret: { does: 'set secrets', staff: WRITERS, tenant: ownSecret },
  RemoveSecret: { does: 'remove secrets', staff: WRITERS, tenant: ownSecret },
  RotateSecrets: { does: 'rotate the encryption key of secrets', staff: WRITERS },

  // Not for tenants: a backup can contain the secrets of an earlier app with the same name.
  Backup: { does: 'create backups', staff: WRITERS },
  BackupCluster: { does: "back up Consul's data", staff: WRITERS },
  // The restored data controls access.
  RestoreCluster: { does: 'restore users and tokens', staff: ADMINS_ONLY },
  ProveBackup: { does: 'verify backups', staff: WRITERS },
  Backups: { does: 'list backups', staff: READERS },
  BackupStore: { does: 'view the backup store', staff: READERS },
  SetBackupStore: { does: 'configure the backup store', staff: WRITERS },

  // Not for viewers: a CADDYFILE can contain secrets.
  Render: {
    does: 'view the proxy configuration',
    staff: WRITERS,
    tenant: { about: byName, filterResponse: filterRenderForTenant },
  },
  Records: { does: 'compare records', staff: READERS },
  Doctor: { does: 'run diagnostics on nodes', staff: READERS },
  Event: { does: 'fire events', staff: WRITERS },
  SettleRecords: { does: 'resolve record conflicts', staff: WRITERS },
  Leave: { does: 'make nodes leave the cluster', staff: WRITERS },
  RemoveNode: { does: 'remove nodes', staff: WRITERS },

  Users: { does: 'list users', staff: ADMINS_ONLY },
  SetUser: { does: 'change users', staff: ADMINS_ONLY },
  RemoveUser: { does: 'remove users', staff: ADMINS_ONLY },
  BindUser: { does: 'bind users to accounts', staff: ADMINS_ONLY },
  Tokens: { does: 'list tokens', staff: ADMINS_ONLY },
  MakeToken: { does: 'create tokens', staff: ADMINS_ONLY },
  RemoveToken: { does: 'revoke tokens', staff: ADMINS_ONLY },
};

/** An invalid limit is left unchanged, so that the handler rejects it. */
const isValidLimit = ({ limit }: { limit: number }): boolean => limit >= 0 && limit <= MAX_LIST_LIMIT;

/** The rule for a node's metrics, which have their own port. They contain the names of all apps. */
export const METRICS_ACCESS_RULE = { does: 'read metrics', staff: ALL_STAFF };

/**
 * Rejects a caller whose role may never perform the action.
 * @throws CoveyError `denied`, stating the required role and who can grant it
 */
export function assertRole(
  { does, staff, tenant }: { does: string; staff: readonly Staff[]; tenant?: object },
  caller: { name: string; user?: string | undefined; role: string },
): void {
  const { role } = caller;
  if (role === 'peer' || role === 'admin') return;
  if (role === 'tenant' ? tenant !== undefined : staff.some((each) => each === role)) return;
  const name = caller.user ?? caller.name;
  const required = staff.length === 0 ? 'admin' : `${staff.join(', ')} or admin`;
  throw new CoveyError(
    'denied',
    `${name} has the role ${role} and may not ${does}. This requires the role ${required}.`,
    {
      hint: changeHint(name, '--role ROLE'),
    },
  );
}
