import { userSettingsOf } from '../model.ts';
import type { AppRecord } from '../record.ts';
import { type AppAccess, accessOf, isClosedRoute, leadsTo, NO_ACCESS, withAccess } from './access.ts';
import { withBoundRules, withRenamedServices } from './binding.ts';
import type { AccessChange } from './change.ts';
import { withFormerHostPorts } from './host-ports.ts';
import { withInheritedRules } from './inheritance.ts';
import type { AppRoutes, PortRoute } from './routes.ts';

/** The parts of an operation that concern access. */
export interface AccessRequest {
  /** The record that `next` replaces or, for a copy, that of the original. Undefined for a new app. */
  old: AppRecord | undefined;
  next: AppRecord;
  /** The routes of the running release as its master has read them. A record of 0.5.0 lacks some. */
  runningRoutes?: AppRoutes | undefined;
  opens?: readonly string[] | undefined;
  isReplay?: boolean | undefined;
  /** `next` is a different app from `old`. */
  isCopy?: boolean | undefined;
  /** The requester may deploy code, but may not decide who is admitted. */
  isCodeOnly?: boolean | undefined;
}

export function accessChangeOf(request: AccessRequest): AccessChange {
  const { old, next, opens = [], isReplay = false } = request;
  const multiNodeServices = Object.keys(next.ct).filter((service) =>
    next.balanced?.services.includes(service),
  );
  const before = old ? withRenamedServices(completeAccessOf(old, request), Object.keys(next.ct)) : NO_ACCESS;
  // A variable can change a restriction of the project too, so an ordinary deploy may do so without a commit.
  const mayEdit = !isReplay && !request.isCodeOnly;
  return {
    before: mayEdit ? { ...before, routes: { ...before.routes, restrictions: [] } } : before,
    removedServices: Object.keys(old?.ct ?? {}).filter((service) => !Object.hasOwn(next.ct, service)),
    opens,
    isReplay,
    liftsOwn: liftedByProject(request),
    isAdapted: userSettingsOf(next) !== undefined,
    multiNodeServices,
  };
}

/** Returns the record with the rules that its new hosts and ports inherit, and the change to check. */
export function inheritAccess(request: AccessRequest): { record: AppRecord; change: AccessChange } {
  const { old, opens, isCopy = false } = request;
  const next = withFormerHostPorts(request.next, old, opens);
  const change = accessChangeOf(request);
  return { record: withAccess(next, withInheritedRules(change, accessOf(next), { isCopy })), change };
}

function liftedByProject({ old, next, isReplay, isCodeOnly }: AccessRequest): AccessChange['liftsOwn'] {
  if (isReplay || isCodeOnly) return 'none';
  const settings = userSettingsOf(next);
  const ignoresMore = settings?.ignored_labels?.some(
    (label) => !old?.settings?.ignored_labels?.includes(label),
  );
  if (settings === undefined || ignoresMore) return 'all';
  // A new host may come from `--domain`, which knows nothing of a restriction in a handwritten site.
  return old?.commit === next.commit ? 'none' : 'served';
}

/**
 * A record of 0.5.0 does not have the ports that Docker publishes, or the networks. If its release cannot
 * be read, they are assumed to be those of the next one, except for ports that would evade an allowlist.
 */
function completeAccessOf(old: AppRecord, { next, runningRoutes, isCopy }: AccessRequest): AppAccess {
  const known = accessOf(old);
  if (!known.routes.is_partial || isCopy) return withBoundRules(known);
  if (runningRoutes) return withBoundRules({ ...known, routes: runningRoutes });
  const access = withBoundRules(known);
  const { ports, networks } = accessOf(next).routes;
  // The settings have closed the ports that the domains replace.
  const replaced = userSettingsOf(old)
    ? access.routes.sites.map(({ service, port }) => ({ service, port }))
    : [];
  const guarded = old.commit === next.commit ? [] : access.portRules.flatMap(({ targets = [] }) => targets);
  // An adoption gives HAProxy the ports that Docker has published.
  const wasUnlisted = ({ is_proxied: isProxied, kind }: PortRoute) =>
    !isProxied || (kind === 'port' && !old.settings);
  const assumed = ports.filter(
    (route) =>
      wasUnlisted(route) &&
      !isClosedRoute(route) &&
      ![...guarded, ...replaced].some((each) => leadsTo(route, each)),
  );
  return {
    ...access,
    routes: { ...access.routes, ports: [...access.routes.ports, ...assumed], networks },
    closedPorts: [...access.closedPorts, ...replaced],
  };
}
