import { type DeployScope, destroyedAppError, isInDeployScope } from '../../access/deploy-token.ts';
import type { Tenant } from '../../access/people.ts';
import {
  type AccessRule,
  type AccessRules,
  assertRole,
  type ClusterCallName,
  type DeployTokenCaller,
  type DeployTokenRule,
  type TargetApp,
  type TenantAccessRule,
  type TenantCaller,
} from '../../access/rules.ts';
import {
  createTenantView,
  mapMessageStrings,
  messageStrings,
  type TenantView,
  type TenantViewApp,
} from '../../access/tenant-view.ts';
import { findIdentity, identify, nameInAddress } from '../../app/identity.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { ifAvailable } from '../../cluster/memory.ts';
import {
  type AppRecords,
  appNotFoundError,
  type ExistingRecord,
  existingAppsOf,
  findApp,
  findAppByRepo,
  loadRecords,
  recordsOf,
} from '../../cluster/records.ts';
import { STATUS_REASONS } from '../../cluster/status-reasons.ts';
import { redactError, toTenantViewApp } from '../../cluster/tenant-view.ts';
import type { ClusterView, ViewedApp } from '../../cluster/view.ts';
import { appNameTakenError, assertTenantOwnsApp } from '../../engine/operations/ownership.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { redactText } from '../../lib/redact.ts';
import { WARNING_REASONS } from '../../lib/warnings.ts';
import type { CallContext, Caller, RpcHandlers } from '../../rpc/handler.ts';

const PROBLEM_CONSTANTS: ReadonlySet<string> = new Set([
  ...Object.entries(STATUS_REASONS).flatMap(([reason, { kind, severity }]) => [reason, kind, severity]),
  ...Object.entries(WARNING_REASONS).flatMap(([kind, reasons]) => [...reasons, kind, 'warning']),
]);

export interface GuardDeps extends Pick<ClusterContext, 'kv' | 'memory'> {
  rules: AccessRules;
  /** Receives each call that is denied. The response does not wait for it. */
  onRefusal?(name: string, request: unknown, caller: Caller, error: unknown): Promise<void>;
  /** The methods of the Cluster service, as its proto file declares them. */
  methods: Readonly<Record<string, { requestStream: boolean; responseStream: boolean }>>;
}

/** A call that has passed the access check, with the filters for its results. */
interface FilteredCall {
  request: unknown;
  /** Returns the part of a message that the caller may see, or undefined to drop the message. */
  filterMessage(message: unknown): unknown;
  /** Returns the error that the caller may see. */
  filterError(thrown: unknown): unknown;
}

type CallRule = AccessRule<unknown, unknown>;
type Admit = (request: unknown, call: CallContext) => Promise<FilteredCall>;
type UnaryCall = (request: unknown, call: CallContext) => Promise<unknown>;
type StreamingCall = (request: unknown, call: CallContext) => AsyncIterable<unknown>;

/**
 * Wraps the handlers of the Cluster service in their access rules. The rules apply however a
 * handler is called, and the handlers do not check roles themselves.
 * @throws CoveyError `internal` if a call has no rule
 */
export function guardClusterHandlers(
  handlers: RpcHandlers['Cluster'],
  deps: GuardDeps,
): RpcHandlers['Cluster'] {
  const guarded = Object.entries(deps.methods).map(([name, { requestStream, responseStream }]) => {
    const call = name as ClusterCallName;
    // The cast is safe, because a request has the type that the proto file declares for the call.
    const rule = Object.hasOwn(deps.rules, name) ? (deps.rules[call] as CallRule | undefined) : undefined;
    if (rule === undefined)
      throw new CoveyError('internal', `No access rule is defined for the call ${name}.`);
    const handler = handlers[call] as unknown as UnaryCall & StreamingCall;
    const wrap: (check: Admit, handler: UnaryCall & StreamingCall) => UnaryCall | StreamingCall =
      requestStream ? guardRequestStream : responseStream ? guardResponseStream : guardUnary;
    const admitOrReport: Admit = async (request, context) => {
      try {
        assertRole(rule, context.caller);
        return await admit(rule, request, context, deps);
      } catch (thrown) {
        if (asCoveyError(thrown).code === 'denied')
          void deps.onRefusal?.(name, request, context.caller, thrown);
        throw thrown;
      }
    };
    const filtered = wrap(admitOrReport, handler);
    const checked = (request: unknown, context: CallContext) =>
      (isUnfiltered(rule, context.caller) ? handler : filtered)(request, context);
    return [name, checked];
  });
  return Object.fromEntries(guarded) as RpcHandlers['Cluster'];
}

const isUnfiltered = ({ staff }: CallRule, { role, deployScope }: Caller): boolean =>
  deployScope === undefined &&
  (['peer', 'admin'].includes(role) || (role === 'operator' && staff.includes(role)));

const guardUnary =
  (check: Admit, handler: UnaryCall): UnaryCall =>
  async (request, call) => {
    const admitted = await check(request, call);
    try {
      return admitted.filterMessage(await handler(admitted.request, call));
    } catch (thrown) {
      throw admitted.filterError(thrown);
    }
  };

const guardResponseStream = (check: Admit, handler: StreamingCall): StreamingCall =>
  async function* (request, call) {
    yield* filterStream(await check(request, call), (rewritten) => handler(rewritten, call));
  };

/** Guards a call with a request stream. Access is decided by the first request message. */
const guardRequestStream = (check: Admit, handler: StreamingCall): StreamingCall =>
  async function* (requests, call) {
    const iterator = (requests as AsyncIterable<unknown>)[Symbol.asyncIterator]();
    const first = await iterator.next();
    let isFirstReplayed = false;
    // This is not a generator, because a generator cannot be closed while it awaits a message.
    const replaying: AsyncIterator<unknown> = {
      next: async () => {
        if (isFirstReplayed) return await iterator.next();
        isFirstReplayed = true;
        return first;
      },
      return: async () => (await iterator.return?.()) ?? { done: true, value: undefined },
    };
    const replayed = { [Symbol.asyncIterator]: () => replaying };
    yield* filterStream(await check(first.value ?? {}, call), () => handler(replayed, call));
  };

async function* filterStream(admitted: FilteredCall, invoke: (request: unknown) => AsyncIterable<unknown>) {
  try {
    for await (const message of invoke(admitted.request)) {
      const visible = admitted.filterMessage(message);
      if (visible !== undefined) yield visible;
    }
  } catch (thrown) {
    throw admitted.filterError(thrown);
  }
}

/**
 * Checks the request and returns the response filters for a role below operator, or for a deploy
 * token. A tenant's deploy token is subject to the limits of both.
 * @throws CoveyError `denied`, or `not-found` for an app that the tenant does not own
 */
async function admit(
  rule: CallRule,
  request: unknown,
  call: CallContext,
  deps: GuardDeps,
): Promise<FilteredCall> {
  const { deployScope } = call.caller;
  if (deployScope === undefined) return await admitRole(rule, request, call, deps);
  const token = await admitDeployToken(rule, request, deployScope, call, deps);
  const role = await admitRole(rule, token.request, call, deps);
  return {
    request: role.request,
    filterMessage: (message) => {
      const visible = role.filterMessage(message);
      return visible === undefined ? undefined : token.filterMessage(visible);
    },
    filterError: (thrown) => token.filterError(role.filterError(thrown)),
  };
}

/** A deploy token sees the cluster like a tenant who owns only the token's app. */
async function admitDeployToken(
  { deployToken }: CallRule,
  request: unknown,
  scope: DeployScope,
  { caller: { name }, signal }: CallContext,
  deps: GuardDeps,
): Promise<FilteredCall> {
  // `assertRole` has rejected deploy tokens if the call has no rule for them.
  const rule = deployToken as DeployTokenRule<unknown, unknown>;
  const records = await loadRecords(deps.kv, signal);
  const own = records.readable.find((app) => isInDeployScope(scope, app));
  if (own === undefined) throw destroyedAppError(scope);
  const caller: DeployTokenCaller = {
    name,
    app: { ...toTenantViewApp(own), branch: own.record.branch },
    appOf: ({ repo, branch }) => {
      try {
        return findIdentity(repo, branch, existingAppsOf(records)).name;
      } catch {
        return undefined; // the error could name another app
      }
    },
  };
  const currentView = trackTenantView(name, messageStrings(request), deps, (app) => ({
    ...toTenantViewApp(app),
    owner: app.name === own.name ? name : undefined,
  }));
  return {
    request: rule.admit(request, caller),
    filterMessage: (message) => {
      const view = currentView();
      const visible = rule.filterResponse?.(message, view, caller) ?? message;
      return mapMessageStrings(redactForTenant(visible, view), redactText);
    },
    filterError: (thrown) => redactError(thrown, (text) => redactText(currentView().redact(text))),
  };
}

async function admitRole(
  rule: CallRule,
  request: unknown,
  { caller, signal }: CallContext,
  deps: GuardDeps,
): Promise<FilteredCall> {
  if (caller.role === 'tenant') return await admitTenant(rule, request, tenantOf(caller), signal, deps);
  const withoutSecrets = (message: unknown) => mapMessageStrings(message, redactText);
  return { request, filterMessage: withoutSecrets, filterError: (thrown) => thrown };
}

function tenantOf({ name, tenant }: Caller): Tenant {
  if (tenant) return tenant;
  throw new CoveyError('internal', `The limits of the tenant ${name} are unknown.`);
}

async function admitTenant(
  { staff, tenant: tenantRule }: CallRule,
  request: unknown,
  tenant: Tenant,
  signal: AbortSignal,
  deps: GuardDeps,
): Promise<FilteredCall> {
  // `assertRole` has rejected tenants if the call has no rule for them.
  const rule = tenantRule as TenantAccessRule<unknown, unknown>;
  const isRead = staff.some((role) => role === 'viewer');
  const tenantCaller = await loadTenantApps(rule.targetApps(request), { tenant, isRead, signal }, deps);
  rule.within?.(request, tenantCaller);
  const currentView = trackTenantView(tenant.name, messageStrings(request), deps);
  return {
    request: rule.rewriteRequest?.(request) ?? request,
    filterMessage: (message) => {
      const tenantView = currentView();
      const foreign = tenantCaller.found.find((app) => tenantView.isForeign(app.name));
      if (foreign) throw appNotFoundError(foreign.name);
      const visible = rule.filterResponse ? rule.filterResponse(message, tenantView, request) : message;
      return visible === undefined ? undefined : redactForTenant(visible, tenantView, rule.publicFields);
    },
    filterError: (thrown) => redactError(thrown, currentView().redact),
  };
}

/**
 * Returns the tenant's apps, and those of them that the request targets. A read-only call uses this
 * node's cached records, so it works without Consul. It reads the records from Consul only if a
 * targeted app is not in the cache.
 */
async function loadTenantApps(
  targets: readonly TargetApp[],
  { tenant, isRead, signal }: { tenant: Tenant; isRead: boolean; signal: AbortSignal },
  { kv, memory }: GuardDeps,
): Promise<TenantCaller> {
  if (targets.length === 0) return { tenant, apps: [], found: [] };
  const view = isRead ? ifAvailable(() => memory.view()) : undefined;
  const cached = view && recordsOf(view.apps);
  const fromCache = cached && unlessNotFound(() => findTargets(targets, cached, tenant));
  const found = fromCache ?? findTargets(targets, await loadRecords(kv, signal), tenant);
  for (const app of found.newNames) await assertTenantOwnsApp(kv, app, tenant, signal);
  return { tenant, apps: found.own.map(toTenantViewApp), found: found.targeted.map(toTenantViewApp) };
}

function unlessNotFound<T>(find: () => T): T | undefined {
  try {
    return find();
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'not-found') return undefined;
    throw thrown;
  }
}

/**
 * Searches only the tenant's own apps, so that another user's app gives the same error as an app
 * that does not exist. `newNames` has the targeted apps that the call would create.
 */
function findTargets(targets: readonly TargetApp[], records: AppRecords, { name }: Tenant) {
  const own = records.readable.filter(({ record }) => record.owner === name);
  const targeted: ExistingRecord[] = [];
  const newNames: string[] = [];
  for (const { mayBeNew = false, ...app } of targets) {
    if (app.name === '' && app.repo === '' && app.branch === '') {
      throw new CoveyError('invalid', 'No app was specified.', {
        hint: 'Run `covey app list` to list the apps.',
      });
    }
    const previous = targeted.at(-1)?.record;
    const source = {
      repo: app.repo || previous?.repo_url || '',
      branch: app.branch || previous?.branch || '',
    };
    const find = () =>
      app.name === ''
        ? findAppByRepo({ readable: own, unreadable: [] }, source)
        : findApp({ readable: own, unreadable: [] }, app.name);
    const found = mayBeNew ? unlessNotFound(find) : find();
    if (found) targeted.push(found);
    else {
      assertBranchNotDeployed(records, source);
      newNames.push(identify(source.repo, source.branch).name);
    }
  }
  return { own, targeted, newNames };
}

/**
 * Checks that no app is deployed from the branch.
 * @throws CoveyError `conflict`, which reveals only that another user has deployed it
 */
function assertBranchNotDeployed({ readable }: AppRecords, source: { repo: string; branch: string }): void {
  const isDeployed = unlessNotFound(() => findAppByRepo({ readable, unreadable: [] }, source)) !== undefined;
  if (!isDeployed) return;
  const name = nameInAddress(source.repo);
  if (name !== undefined) throw appNameTakenError(name);
  throw new CoveyError('conflict', `${source.repo} (${source.branch}) is already deployed by another user.`, {
    hint: 'Deploy another branch, or ask an operator of the cluster.',
  });
}

/**
 * Returns a function that builds the tenant's view from the newest cached records. An app whose
 * record is deleted during the call stays in the tenant's view, so that its removal is reported
 * too.
 */
function trackTenantView(
  tenant: string,
  requestText: string,
  { memory }: GuardDeps,
  toViewApp: (app: ViewedApp) => TenantViewApp = toTenantViewApp,
): () => TenantView {
  let last: { view: ClusterView; tenantView: TenantView } | undefined;
  return () => {
    const view = memory.view();
    if (last?.view === view) return last.tenantView;
    const present = view.apps.map(toViewApp);
    const names = new Set(present.map(({ name }) => name));
    const removed = last?.tenantView.apps.filter(({ name }) => !names.has(name)) ?? [];
    const nodes = ifAvailable(() => memory.members()) ?? [];
    const tenantView = createTenantView(tenant, { apps: [...present, ...removed], nodes }, requestText);
    last = { view, tenantView };
    return tenantView;
  };
}

/**
 * Redacts every string of a reply, except its public fields and the constants of problems and
 * warnings. Otherwise another app's volume named `backup` would corrupt the reason `backup-late`.
 */
export function redactForTenant<T>(
  reply: T,
  tenantView: TenantView,
  publicFields: readonly string[] = [],
): T {
  const isPublic = (path: readonly string[]) =>
    publicFields.some((field) => `${path.join('.')}.`.startsWith(`${field}.`));
  return mapMessageStrings(reply, (text, path, parent) =>
    PROBLEM_CONSTANTS.has(text) || isPublic(path) ? text : tenantView.redactField(text, path, parent),
  );
}
