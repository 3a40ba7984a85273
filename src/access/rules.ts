import type { AppRef__Output as AppRef } from '../generated/covey/v1/AppRef.ts';
import type { ClusterDefinition } from '../generated/covey/v1/Cluster.ts';
import type { DeployRequest__Output as DeployRequest } from '../generated/covey/v1/DeployRequest.ts';
import type { MigrateRequest__Output as MigrateRequest } from '../generated/covey/v1/MigrateRequest.ts';
import type { PlanRequest__Output as PlanRequest } from '../generated/covey/v1/PlanRequest.ts';
import type { PushInput__Output as PushInput } from '../generated/covey/v1/PushInput.ts';
import { CoveyError } from '../lib/errors.ts';
import {
  cutApps,
  cutEvents,
  cutHistory,
  cutNodes,
  cutOccurrence,
  cutOutdated,
  cutReleases,
  cutRender,
  cutStatus,
  cutVolumes,
  MOST,
} from './cuts.ts';
import type { PersonRole, Tenant } from './people.ts';
import { isRepositoryAllowed } from './repositories.ts';
import type { SeenApp, Sight } from './sight.ts';

/** The calls of service Cluster: what each takes and gives. */
type Calls = {
  [Name in keyof ClusterDefinition as string extends Name ? never : Name]: ClusterDefinition[Name] extends {
    requestDeserialize: (bytes: Buffer) => infer Request;
    responseSerialize: (answer: infer Answer) => Buffer;
  }
    ? { request: Request; answer: Answer }
    : never;
};

export type Call = keyof Calls;

type Staff = Exclude<PersonRole, 'admin' | 'tenant'>;

/** Who may make a call. Admins and the nodes themselves may make all. */
export interface Rule<Request, Answer> {
  /** What it does, as in "anna may not …". */
  readonly does: string;
  readonly staff: readonly Staff[];
  /** Without it no tenant may. */
  readonly tenant?: TenantRule<Request, Answer>;
}

export interface TenantRule<Request, Answer> {
  /** The apps that a request is about; each has to be the tenant's. */
  about(request: Request): readonly Meant[];
  /** @throws CoveyError `denied` where it goes beyond the tenant's limits */
  within?(request: Request, who: Asking): void;
  /** What is asked for instead, so that enough is left of the answer. */
  ask?(request: Request): Request;
  /** What is shown of an answer; undefined: nothing. Without it all of it is the tenant's. */
  cut?(answer: Answer, sight: Sight, request: Request): Answer | undefined;
}

/** An app, by its name or by where it comes from; what that omits is that of the app before it. */
export type Meant = Pick<AppRef, 'name' | 'repo' | 'branch'> & {
  /** There may be none yet. */
  mayBeNew?: boolean;
};

export interface Asking {
  readonly tenant: Tenant;
  /** Its apps. */
  readonly apps: readonly SeenApp[];
  /** Those that the request is about and that are there. */
  readonly found: readonly SeenApp[];
}

const CHANGES = ['operator'] as const;
const READS = ['operator', 'viewer'] as const;
const ADMINS = [] as const;
const EVERYBODY = ['operator', 'viewer', 'monitor'] as const;

const named = ({ app }: { app: string }): Meant[] => [{ name: app, repo: '', branch: '' }];
const namedOrAll = (request: { app: string }): Meant[] => (request.app === '' ? [] : named(request));
const placed = ({ repo, branch }: { repo: string; branch: string }): Meant[] => [{ name: '', repo, branch }];
const deployed = (request: DeployRequest): Meant[] =>
  placed(request).map((app) => ({ ...app, mayBeNew: !request.fromReplica && !request.sameCommit }));
const both = ({ source, target }: MigrateRequest): Meant[] => {
  const nothing = { name: '', repo: '', branch: '' };
  return [source ?? nothing, target ?? nothing];
};

const nobody = { about: () => [] };
const ownApp = { about: named };

const copied = {
  about: named,
  within: ({ to }: { to: string }, { tenant, found }: Asking): void => {
    const [app] = found;
    if (to === '' || app === undefined || to.startsWith(`${app.project}_`)) return;
    throw new CoveyError('denied', `${tenant.name} may not write to the volume ${to}.`, {
      hint: `Use a name that starts with "${app.project}_", like the volumes of ${app.name}.`,
    });
  },
};

/** By what a release is started says how the node keeps a tenant's containers in. */
function inVolume(
  { release, fromBackup }: { release: boolean; fromBackup: boolean },
  { tenant }: Asking,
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

/** Who had an app of that name before is not to be known by a backup. */
const restored = {
  about: named,
  within: (request: { to: string; fromBackup: boolean }, who: Asking): void => {
    if (request.fromBackup)
      throw new CoveyError('denied', `${who.tenant.name} may not restore from backups.`, {
        hint: 'Ask an operator of the cluster to do this.',
      });
    copied.within(request, who);
  },
};

const change = (name: string, flag: string) =>
  `To change this, an admin can run \`covey user set ${name} ${flag}\`.`;

/** @throws CoveyError `denied` for a repository that the tenant may not deploy from */
function fromOwnRepository({ repo }: { repo: string }, { tenant: { name, limits } }: Asking): void {
  const { repositories } = limits;
  if (!isRepositoryAllowed(repo, repositories)) {
    const allowed = repositories.length === 0 ? 'none' : repositories.join(', ');
    throw new CoveyError('denied', `${name} may not deploy from ${repo}. Allowed repositories: ${allowed}.`, {
      hint: change(name, '--repo PATTERN'),
    });
  }
}

/** @throws CoveyError `denied`, which says what the tenant may have */
function withinLimits(request: Pick<DeployRequest, 'repo' | 'master' | 'slave'>, who: Asking): void {
  fromOwnRepository(request, who);
  const { master, slave } = request;
  const { tenant, apps, found } = who;
  const { name, limits } = tenant;
  const { nodes } = limits;
  const stranger = [master, slave].find((node) => node !== '' && nodes.length > 0 && !nodes.includes(node));
  if (stranger !== undefined) {
    throw new CoveyError(
      'denied',
      `${name} may not use the node ${stranger}. Allowed nodes: ${nodes.join(', ')}.`,
      {
        hint: change(name, '--node NAME'),
      },
    );
  }
  if (found.length === 0) assertRoom(tenant, apps.length);
}

/** @throws CoveyError `denied` where a tenant has as many apps as it may */
export function assertRoom({ name, limits: { apps: most } }: Tenant, apps: number): void {
  if (most === undefined || apps < most) return;
  throw new CoveyError('denied', `${name} has reached the app limit: ${apps} of ${most} in use.`, {
    hint: `Destroy an app that you no longer need (this deletes its volumes). ${change(name, '--apps NUMBER')}`,
  });
}

/** As if it were deployed, which comes next. */
const sent = {
  about: ({ start }: PushInput): Meant[] =>
    start ? placed(start).map((app) => ({ ...app, mayBeNew: true })) : [],
  within: ({ start }: PushInput, who: Asking): void => {
    if (start) withinLimits(start, who);
  },
};

/**
 * Of an app that is there, or that the tenant could deploy. Who names it in both ways means both.
 */
const ownSecret = {
  about: (request: { app: string; repo: string; branch: string }): Meant[] => [
    ...namedOrAll(request),
    ...(request.repo === '' && request.app !== ''
      ? []
      : placed(request).map((app) => ({ ...app, mayBeNew: true }))),
  ],
  within: (request: { app: string; repo: string }, who: Asking): void => {
    if (request.repo !== '' || request.app === '') fromOwnRepository(request, who);
  },
};

/** What is planned, as if it were asked for itself; of several the one that the call plans. */
function planned(request: PlanRequest): Pick<TenantRule<void, never>, 'about' | 'within'> {
  const { deploy, destroy, snapshot, restore, clone, migrate, rollback } = request;
  if (deploy) return { about: () => deployed(deploy), within: (_, who) => withinLimits(deploy, who) };
  if (destroy) return { about: () => placed(destroy) };
  if (snapshot) return { about: () => named(snapshot) };
  if (restore) return { about: () => named(restore), within: (_, who) => restored.within(restore, who) };
  if (clone) return { about: () => named(clone), within: (_, who) => copied.within(clone, who) };
  if (migrate) return { about: () => both(migrate) };
  return rollback ? { about: () => named(rollback) } : nobody; // the call refuses what plans nothing
}

/** The one place that says who may do what. A call without a rule does not compile. */
export const RULES: { readonly [Name in Call]: Rule<Calls[Name]['request'], Calls[Name]['answer']> } = {
  Deploy: { does: 'deploy apps', staff: CHANGES, tenant: { about: deployed, within: withinLimits } },
  Push: { does: 'push commits', staff: CHANGES, tenant: sent },
  Destroy: { does: 'destroy apps', staff: CHANGES, tenant: { about: placed } },
  Rollback: { does: 'roll back apps', staff: CHANGES, tenant: ownApp },
  Maintenance: { does: 'change the maintenance mode of apps', staff: CHANGES, tenant: ownApp },
  Follow: { does: 'configure automatic deploys', staff: CHANGES, tenant: ownApp },
  Snapshot: { does: 'create snapshots', staff: CHANGES, tenant: ownApp },
  Restore: { does: 'restore volumes', staff: CHANGES, tenant: restored },
  Clone: { does: 'copy volumes', staff: CHANGES, tenant: copied },
  Migrate: { does: 'migrate data', staff: CHANGES, tenant: { about: both } },
  Plan: {
    does: 'plan operations',
    staff: CHANGES,
    tenant: {
      about: (request) => planned(request).about(),
      within: (request, who) => planned(request).within?.(undefined, who),
    },
  },
  Exec: {
    does: 'run commands in containers',
    staff: CHANGES,
    tenant: { about: ({ start }) => (start ? named(start) : []) },
  },

  // Data of an app has passwords of its users, which a log should not.
  Files: { does: 'read files from volumes', staff: CHANGES, tenant: { about: named, within: inVolume } },

  Apps: { does: 'list apps', staff: READS, tenant: { ...nobody, cut: cutApps } },
  App: { does: 'inspect apps', staff: READS, tenant: ownApp },
  Releases: { does: 'list releases', staff: READS, tenant: { about: namedOrAll, cut: cutReleases } },
  Outdated: {
    does: 'list outdated images',
    staff: READS,
    tenant: { about: namedOrAll, cut: cutOutdated },
  },
  Snapshots: { does: 'list snapshots', staff: READS, tenant: ownApp },
  Steps: { does: 'view the progress of operations', staff: READS, tenant: ownApp },
  Logs: { does: 'read logs', staff: READS, tenant: ownApp },
  Volumes: { does: 'list volumes', staff: READS, tenant: { about: namedOrAll, cut: cutVolumes } },
  Nodes: { does: 'list nodes', staff: READS, tenant: { ...nobody, cut: cutNodes } },
  Traffic: { does: 'view traffic statistics', staff: READS, tenant: ownApp },
  Loads: { does: 'view the load of nodes', staff: READS },
  Watch: { does: 'watch the cluster', staff: READS, tenant: { about: namedOrAll, cut: cutOccurrence } },
  History: {
    does: 'read the history',
    staff: READS,
    tenant: {
      about: namedOrAll,
      ask: (request) => (request.app === '' && isLimit(request) ? { ...request, limit: MOST } : request),
      cut: cutHistory,
    },
  },
  Events: {
    does: 'list events',
    staff: READS,
    tenant: {
      ...nobody,
      ask: (request) => (isLimit(request) ? { ...request, limit: MOST } : request),
      cut: cutEvents,
    },
  },
  Status: { does: 'view the status', staff: EVERYBODY, tenant: { ...nobody, cut: cutStatus } },
  RootCertificate: { does: 'download the root certificate', staff: READS, tenant: nobody },
  WhoAmI: { does: 'view their own identity', staff: EVERYBODY, tenant: nobody },

  Secrets: { does: 'list secrets', staff: CHANGES, tenant: ownSecret },
  SetSecret: { does: 'set secrets', staff: CHANGES, tenant: ownSecret },
  RemoveSecret: { does: 'remove secrets', staff: CHANGES, tenant: ownSecret },
  RotateSecrets: { does: 'rotate the encryption key of secrets', staff: CHANGES },

  // A backup has the secrets of whoever had an app of that name.
  Backup: { does: 'create backups', staff: CHANGES },
  BackupCluster: { does: "back up Consul's data", staff: CHANGES },
  // It says who may do what.
  RestoreCluster: { does: 'restore users and tokens', staff: ADMINS },
  ProveBackup: { does: 'verify backups', staff: CHANGES },
  Backups: { does: 'list backups', staff: READS },
  BackupStore: { does: 'view the backup store', staff: READS },
  SetBackupStore: { does: 'configure the backup store', staff: CHANGES },

  // What apps have in their CADDYFILE may be a secret.
  Render: {
    does: 'view the proxy configuration',
    staff: CHANGES,
    tenant: { about: named, cut: cutRender },
  },
  Records: { does: 'compare records', staff: READS },
  Doctor: { does: 'run diagnostics on nodes', staff: READS },
  Event: { does: 'fire events', staff: CHANGES },
  SettleRecords: { does: 'resolve record conflicts', staff: CHANGES },
  Leave: { does: 'make nodes leave the cluster', staff: CHANGES },
  RemoveNode: { does: 'remove nodes', staff: CHANGES },

  Users: { does: 'list users', staff: ADMINS },
  SetUser: { does: 'change users', staff: ADMINS },
  RemoveUser: { does: 'remove users', staff: ADMINS },
  BindUser: { does: 'bind users to accounts', staff: ADMINS },
  Tokens: { does: 'list tokens', staff: ADMINS },
  MakeToken: { does: 'create tokens', staff: ADMINS },
  RemoveToken: { does: 'revoke tokens', staff: ADMINS },
};

/** What is no limit the call itself refuses. */
const isLimit = ({ limit }: { limit: number }): boolean => limit >= 0 && limit <= MOST;

/** The metrics of a node, which have a port of their own. They name all apps. */
export const METRICS = { does: 'read metrics', staff: EVERYBODY };

/**
 * Refuses who may not do something at all.
 * @throws CoveyError `denied`, which says which role it takes and who can give it
 */
export function assertRole(
  { does, staff, tenant }: { does: string; staff: readonly Staff[]; tenant?: object },
  caller: { name: string; user?: string | undefined; role: string },
): void {
  const { role } = caller;
  if (role === 'peer' || role === 'admin') return;
  if (role === 'tenant' ? tenant !== undefined : staff.some((each) => each === role)) return;
  const name = caller.user ?? caller.name;
  const enough = staff.length === 0 ? 'admin' : `${staff.join(', ')} or admin`;
  throw new CoveyError(
    'denied',
    `${name} has the role ${role} and may not ${does}. This requires the role ${enough}.`,
    {
      hint: change(name, '--role ROLE'),
    },
  );
}
