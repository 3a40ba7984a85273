import { isDeepStrictEqual } from 'node:util';
import { coversHost } from '../../../../render/protection.ts';
import type { ProjectModel } from '../../../compose/model.ts';
import { networkOwnerOf } from '../services.ts';
import { labelledRoutesOf, readsProxyLabels } from './project-routes.ts';
import { type LabelledRoute, type RouteEffect, type RouteRule, unknownRule } from './route.ts';

/** A domain with its upstream. Without a port, it may lead to any port of the service. */
export type LabelTarget = {
  host: string;
  path: string;
  service: string;
  port: number | undefined;
};

/** The effects for the requests whose path starts with `path`. */
export interface SiteBranch {
  path: string;
  effects: RouteEffect[];
}

/** A rule, with the path of the site below which it matters. */
export interface SiteRule extends RouteRule {
  path: string;
}

export interface SiteRules {
  /** The first one that matches a request applies. Empty if no label has an effect. */
  branches: SiteBranch[];
  applied: SiteRule[];
  unapplied: SiteRule[];
}

/** A project's routes for other proxies, without the rules that the user has chosen to ignore. */
export interface ProjectLabels {
  model: ProjectModel;
  routes: readonly LabelledRoute[];
  ignored: readonly string[];
}

export function readProjectLabels(model: ProjectModel, ignored: readonly string[] = []): ProjectLabels {
  const routes = labelledRoutesOf(model).map((route) => ({
    ...route,
    rules: route.rules.filter(({ label }) => !ignored.includes(label)),
  }));
  return { model, routes, ignored };
}

/**
 * Decides which labels a site applies, and which ones it would drop.
 * @param sites all sites of the app
 */
export function siteRulesOf(
  labels: ProjectLabels,
  site: LabelTarget,
  sites: readonly LabelTarget[],
): SiteRules {
  const { model, routes } = labels;
  const isOfService = (route: LabelledRoute, { service }: LabelTarget) =>
    networkOwnerOf(model, route.service) === networkOwnerOf(model, service);
  const ofService = routes.filter((route) => isOfService(route, site));
  const hasHttp = ofService.some(({ kind }) => kind !== 'tcp');
  const isProxy = readsProxyLabels(model, site.service);
  const mayBeOwn = ({ kind, port }: LabelledRoute) =>
    !isProxy && (kind !== 'tcp' || !hasHttp) && (port === undefined || site.port === undefined);
  const own = ofService.filter((route) => mayBeOwn(route) || (site.port && route.port === site.port));
  const rules = rulesForAnyHost(labels, own, site);
  if (isProxy) return withUnapplied(rules, addressRulesBehindProxy(routes, site));

  // Another port of the container may serve the same content.
  const onOtherPorts = own.length === 0 ? ofService.filter(({ kind }) => kind !== 'tcp') : [];
  const isOwnHost = own.some(({ host }) => host === site.host);
  const isServed = (route: LabelledRoute) =>
    sites.some((each) => each !== site && isAddressOf(route, each) && isOfService(route, each));
  // The site would receive the requests that the labels send to another upstream.
  const displaced = routes.filter((route) => {
    if (own.includes(route) || route.host !== site.host || route.kind === 'tcp') return false;
    return isBelow(route.path, site.path) ? !isServed(route) : !isOwnHost && covers(route, site.path);
  });
  const isApplied = ({ label }: SiteRule) =>
    rules.applied.some((each) => each.label === label && each.path === site.path);
  const dropped = [...siteWideRules(onOtherPorts, site.path), ...rulesOf(displaced, site.path)].filter(
    (rule) => rule.restricts && !isApplied(rule),
  );
  return withUnapplied(rules, dropped);
}

const withoutSlash = (path: string): string => path.replace(/\/$/, '');
const isBelow = (path: string, base: string): boolean => `${path}/`.startsWith(`${base}/`);
const covers = (route: LabelledRoute, path: string): boolean => `${path}/`.startsWith(route.path);
const isAddressOf = (route: LabelledRoute, { host, path }: LabelTarget): boolean =>
  route.host === host && withoutSlash(route.path) === path;

const withUnapplied = (rules: SiteRules, more: readonly SiteRule[]): SiteRules => ({
  ...rules,
  unapplied: [...rules.unapplied, ...more],
});

function rulesOf(routes: readonly LabelledRoute[], sitePath: string): SiteRule[] {
  return routes.flatMap((route) => {
    const path = isBelow(route.path, sitePath) ? withoutSlash(route.path) : sitePath;
    return route.rules.map((rule) => ({ ...rule, path }));
  });
}

/** Returns rules that matter for the complete site, because the paths of their routes do not apply. */
const siteWideRules = (routes: readonly LabelledRoute[], path: string): SiteRule[] =>
  routes.flatMap(({ rules }) => rules.map((rule) => ({ ...rule, path })));

/** A bundled proxy applies the labels, but all its requests come from one private address. */
function addressRulesBehindProxy(routes: readonly LabelledRoute[], site: LabelTarget): SiteRule[] {
  const mayMatch = ({ host, kind }: LabelledRoute) =>
    kind !== 'tcp' && (host === undefined || /[*~]/.test(host) || coversHost(site.host, host));
  return rulesOf(routes.filter(mayMatch), site.path).filter(({ restricts }) => restricts === 'address');
}

/** A host that the labels do not name gets the rules on which all hosts of its upstream agree. */
function rulesForAnyHost(labels: ProjectLabels, own: readonly LabelledRoute[], site: LabelTarget): SiteRules {
  const named = new Set(own.flatMap(({ host }) => host ?? []));
  const hosts = named.has(site.host) || named.size === 0 ? [site.host] : [...named];
  const variants = hosts.map((name) =>
    rulesForPath(
      labels,
      own.filter(({ host }) => host === undefined || host === name),
      site.path,
    ),
  );
  const unapplied = variants.flatMap((each) => each.unapplied);
  const [first] = variants;
  if (first && variants.every(({ branches }) => isDeepStrictEqual(branches, first.branches)))
    return { ...first, unapplied };
  return {
    branches: [],
    applied: [],
    unapplied: [...unapplied, ...variants.flatMap(({ applied }) => applied)],
  };
}

function rulesForPath({ ignored }: ProjectLabels, routes: readonly LabelledRoute[], path: string): SiteRules {
  const relevant = routes.filter((route) => covers(route, path) || isBelow(route.path, path));
  if (routes.length > 0 && !relevant.some((route) => covers(route, path))) {
    // The labels publish only other paths of the service.
    const conditions = routes.filter(({ label }) => !ignored.includes(label));
    const limits = conditions.map(({ label }) => ({ ...unknownRule(label), path }));
    return { branches: [], applied: [], unapplied: [...limits, ...siteWideRules(routes, path)] };
  }
  const exact = relevant
    .filter(({ isInexact }) => !isInexact)
    .toSorted((a, b) => b.priority - a.priority || b.rules.length - a.rules.length);
  const last = exact.findIndex((route) => covers(route, path));
  const reachable = last === -1 ? exact : exact.slice(0, last + 1);
  const branches = reachable.map((route) => ({
    path: covers(route, path) ? '' : route.path,
    effects: route.rules.flatMap(({ effect }) => effect ?? []),
  }));
  const rules = rulesOf(reachable, path);
  // A restriction that another router overrides may be a mistake, so it is not dropped silently.
  const overridden = rulesOf(
    exact.slice(reachable.length).filter((route) => isBelow(route.path, path)),
    path,
  ).filter(
    ({ label, restricts }) => restricts && !reachable.at(-1)?.rules.some((each) => each.label === label),
  );
  const inexact = relevant.filter(({ isInexact }) => isInexact);
  return {
    branches: branches.some(({ effects }) => effects.length > 0) ? branches : [],
    applied: rules.filter(({ effect }) => effect),
    unapplied: [...rules.filter(({ effect }) => !effect), ...overridden, ...rulesOf(inexact, path)],
  };
}
