import type { AppRef__Output as AppRef } from '../generated/covey/v1/AppRef.ts';
import type { ClusterDefinition } from '../generated/covey/v1/Cluster.ts';
import type { DeployRequest__Output as DeployRequest } from '../generated/covey/v1/DeployRequest.ts';
import { CoveyError } from '../lib/errors.ts';
import { type DeployScope, deployTokenError } from './deploy-token.ts';
import type { StaffRole, Tenant } from './people.ts';
import { asPushedAddress, isRepositoryAllowed } from './repositories.ts';
import { MAX_LIST_LIMIT } from './response-filters.ts';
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

type Staff = Exclude<StaffRole, 'admin'>;

/** Specifies who may make a call. Admins and nodes may make every call. */
export interface AccessRule<Request, Answer> {
  /** The action, as a phrase that completes "anna may not …". */
  readonly does: string;
  readonly staff: readonly Staff[];
  /** If absent, tenants may not make the call. */
  readonly tenant?: TenantAccessRule<Request, Answer>;
  /** Set if anyone with sites may make the call. Its handler must then limit them to those. */
  readonly siteUser?: true;
  /** If absent, a deploy token may not make the call. It applies in addition to the user's role. */
  readonly deployToken?: DeployTokenRule<Request, Answer>;
}

export interface DeployTokenRule<Request, Answer> {
  /**
   * Returns the request to run. For a request stream, it checks the first message and cannot change it.
   * @throws CoveyError `denied`
   */
  admit(request: Request, caller: DeployTokenCaller): Request;
  /** Returns the visible part of a response. `view` owns only the token's app. */
  filterResponse?(answer: Answer, view: TenantView, caller: DeployTokenCaller): Answer;
}

export interface DeployTokenCaller {
  /** The caller's name in the history. */
  readonly name: string;
  /** The token's app. */
  readonly app: TenantViewApp & { readonly branch: string };
  /** Returns the name of the app that a deploy of this branch would affect, if it is allowed at all. */
  appOf(source: { repo: string; branch: string }): string | undefined;
}

/** The rules of some calls. Each feature has those of its calls in its `rules.ts`. */
export type AccessRules = {
  readonly [Name in ClusterCallName]?: AccessRule<Calls[Name]['request'], Calls[Name]['answer']>;
};

export interface TenantAccessRule<Request, Answer> {
  /** Returns the apps that a request affects. Each must belong to the tenant. */
  targetApps(request: Request): readonly TargetApp[];
  /** @throws CoveyError `denied` if the request exceeds the tenant's limits */
  within?(request: Request, caller: TenantCaller): void;
  /** Rewrites the request, so that enough of the response remains after filtering. */
  rewriteRequest?(request: Request): Request;
  /**
   * Returns the visible part of a response, or undefined to drop it. Without this function, the
   * tenant receives the full response.
   */
  filterResponse?(answer: Answer, view: TenantView, request: Request): Answer | undefined;
  /**
   * The fields of a response whose text comes from outside the cluster, as `field` or `field.nested`.
   * Redacting a word in them would corrupt the text, and reveal that another owner has such an app.
   */
  publicFields?: readonly string[];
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

export const WRITERS = ['operator'] as const;
export const READERS = ['operator', 'viewer'] as const;
export const ADMINS_ONLY = [] as const;
export const ALL_STAFF = ['operator', 'viewer', 'monitor'] as const;

export const byName = ({ app }: { app: string }): TargetApp[] => [{ name: app, repo: '', branch: '' }];
export const byNameOrAll = (request: { app: string }): TargetApp[] =>
  request.app === '' ? [] : byName(request);
export const byRepository = ({ repo, branch }: { repo: string; branch: string }): TargetApp[] => [
  { name: '', repo, branch },
];

export const noApps = { targetApps: () => [] };
export const ownApp = { targetApps: byName };
export const anyRequest = { admit: <Request>(request: Request): Request => request };

const changeHint = (name: string, flag: string) =>
  `To change this, an admin can run \`covey user set ${name} ${flag}\`.`;

/** @throws CoveyError `denied` if the tenant may not deploy from the repository */
export function assertAllowedRepository(
  { repo }: { repo: string },
  { tenant: { name, limits } }: TenantCaller,
): void {
  const { repositories } = limits;
  if (!isRepositoryAllowed(repo, repositories)) {
    const allowed = repositories.length === 0 ? 'none' : repositories.join(', ');
    const pushed = asPushedAddress(repo);
    const action = pushed === repo ? `deploy from ${repo}` : `upload a directory as ${pushed}`;
    throw new CoveyError('denied', `${name} may not ${action}. Allowed repositories: ${allowed}.`, {
      hint: changeHint(name, pushed === repo ? '--repo PATTERN' : "--repo 'covey:*'"),
    });
  }
}

/** @throws CoveyError `denied`, stating the limit that the request exceeds */
export function assertWithinLimits(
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

/** An invalid limit is left unchanged, so that the handler rejects it. */
export const isValidLimit = ({ limit }: { limit: number }): boolean => limit >= 0 && limit <= MAX_LIST_LIMIT;

/** The rule for a node's metrics, which have their own port. They contain the names of all apps. */
export const METRICS_ACCESS_RULE = { does: 'read metrics', staff: ALL_STAFF };

/**
 * Rejects a caller whose role or deploy token may never perform the action.
 * @throws CoveyError `denied`, stating the required role and who can grant it
 */
export function assertRole(
  {
    does,
    staff,
    tenant,
    siteUser,
    deployToken,
  }: { does: string; staff: readonly Staff[]; tenant?: object; siteUser?: true; deployToken?: object },
  caller: {
    name: string;
    user?: string | undefined;
    role: string;
    sites?: readonly string[] | undefined;
    deployScope?: DeployScope | undefined;
  },
): void {
  const { role, deployScope } = caller;
  if (deployScope && !deployToken) throw deployTokenError(deployScope.app, does);
  if (role === 'peer' || role === 'admin' || (siteUser && caller.sites)) return;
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
