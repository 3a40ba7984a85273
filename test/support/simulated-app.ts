// Runs an app's operations on records alone. It calls the same pure functions as the handlers, in their order.

import { settingFieldsOf } from '../../src/app/description/apply.ts';
import { accessOf } from '../../src/app/entrances/access.ts';
import { describeRoutes } from '../../src/app/entrances/describe-routes.ts';
import { listEntrances } from '../../src/app/entrances/list.ts';
import { withOpenedPorts } from '../../src/app/entrances/safe-settings.ts';
import type { ProtectionRule } from '../../src/app/protection.ts';
import type { AppRecord } from '../../src/app/record.ts';
import { withPortAccess } from '../../src/app/rules/port-rules.ts';
import { changeSettings } from '../../src/app/settings/change.ts';
import { checkAccess } from '../../src/engine/operations/access-check.ts';
import { ruleChangeOf } from '../../src/engine/operations/rule-change.ts';
import { admitAccess, withClosedEntrances } from '../../src/handlers/apps/deploy/access.ts';
import { rollbackSettings } from '../../src/handlers/apps/deploy/adoption.ts';
import { nextRecord } from '../../src/handlers/apps/deploy/next-record.ts';
import { describeRestoredApp } from '../../src/handlers/backups/restored-app.ts';
import { previewProtection, restoredAccess } from '../../src/handlers/routes/site-protection/copies.ts';
import { CoveyError } from '../../src/lib/errors.ts';
import { routeApp } from './routed-app.ts';

export type Services = Record<string, object>;

export interface SimulatedApp {
  name: string;
  services: Services;
  record: AppRecord;
  /** The earlier releases, oldest first. */
  past: { services: Services; record: AppRecord }[];
  /** The warnings of the last operation about entrances that it kept closed. */
  warnings: readonly { subject?: string; message: string; fix?: string }[];
}

const releases = new Map();

/** Many sequences have the same releases. */
function releaseOf(project, services, settings, top) {
  const key = JSON.stringify([project, services, settings, top]);
  if (!releases.has(key)) releases.set(key, routeApp(services, { settings, project, top }));
  const { release, problems, summary, model } = releases.get(key);
  if (!release || summary.problems.length > 0)
    throw new CoveyError('invalid', [...problems, ...summary.problems].join(' '));
  return { ...release, commit: JSON.stringify(services), model };
}

function commit(name: string, old, update, request = {}) {
  const { error } = checkAccess({ app: name, ...request }, old, update, undefined);
  if (error) throw error;
  return update.record;
}

function deploy(name: string, app: SimulatedApp | undefined, services: Services, input): SimulatedApp {
  const { opens, deployScope, spec = {}, top, master = app?.record.master ?? 'node1' } = input;
  const old = app?.record;
  let requested = {
    operation: { app: name, opens, deployScope },
    spec: { data: { from: 'volumes' }, ...spec },
    settings: withOpenedPorts(input.settings, opens),
    fetch: { settings: {} },
    old,
  };
  for (;;) {
    const built = releaseOf(name, services, requested.settings, top);
    const release = spec.isPreview ? { ...built, routes: previewRoutesOf(built, name) } : built;
    const next = nextRecord({
      identity: { name, project: name, repoUrl: 'covey://app', branch: 'main' },
      master: { name: master, address: '127.0.0.1' },
      slave: '',
      release,
      existing: old && { name, record: old, index: 1 },
      deployId: String((app?.past.length ?? -1) + 1),
      members: [],
      settings: requested.settings,
      fields: settingFieldsOf(spec),
    });
    const admitted = admitAccess({}, { ...requested, release, members: [] }, next);
    const closed = withClosedEntrances(requested, admitted);
    if (closed === undefined) {
      const record = commit(name, old, admitted, { deployScope });
      const past = app ? [...app.past, { services: app.services, record: app.record }] : [];
      return { name, services, record, past, warnings: requested.keptClosed ?? [] };
    }
    requested = closed;
  }
}

/** A preview opens no ports. */
function previewRoutesOf({ model }, project) {
  const routes = describeRoutes({ config: model, project, isPreview: true });
  return { ...routes, ports: routes.ports.map((port) => ({ ...port, reach: 'closed', is_proxied: false })) };
}

/** `covey up`, `covey domain add` and `covey domain remove`. `change` has the fields of an `Up` request. */
export function up(app: SimulatedApp | undefined, services: Services | undefined, change = {}): SimulatedApp {
  const { open = [], publish = [], protection, deployScope, top } = change;
  const settings = changeSettings(app?.record.settings ?? undefined, change);
  const opens = [...open, ...publish.map(String)];
  const input = { settings, opens, deployScope, top, spec: { protection } };
  return deploy(app?.name ?? 'shop', app, services ?? app.services, input);
}

export function rollBack(app: SimulatedApp, steps = 1, opens: string[] = []): SimulatedApp {
  const target = app.past.at(-steps);
  if (target === undefined) throw new CoveyError('not-found', 'There is no such release.');
  const { settings } = rollbackSettings(app.record, target, app.past);
  return deploy(app.name, app, target.services, { settings, opens, spec: { target } });
}

export const move = (app: SimulatedApp): SimulatedApp =>
  deploy(app.name, app, app.services, {
    settings: app.record.settings,
    master: app.record.master === 'node1' ? 'node2' : 'node1',
  });

export const rename = (app: SimulatedApp, name: string): SimulatedApp =>
  deploy(name, app, app.services, { settings: app.record.settings });

/** Restores a backup of `saved` as the app `name`, while `app` still exists. */
export function restoreAs(app: SimulatedApp, name: string, saved = app, defaultHost?: string): SimulatedApp {
  const { settings } = describeRestoredApp({
    app: name,
    backup: { app: app.name },
    record: saved.record,
    records: { readable: [{ name: app.name, record: app.record }], unreadable: [] },
    defaultHost,
  });
  return deploy(name, undefined, saved.services, {
    settings,
    spec: restoredAccess(saved.record, app.record, true),
  });
}

export async function preview(app: SimulatedApp, access = '', password = ''): Promise<SimulatedApp> {
  const operation = { app: 'preview', emit: () => undefined };
  const rules = await previewProtection(
    operation,
    { access, password },
    { original: app, existing: undefined },
  );
  const { settings } = app.record;
  const domains = settings.domains.map((domain) => ({ ...domain, host: `try-${domain.host}` }));
  return deploy('preview', undefined, app.services, {
    settings: { ...settings, domains },
    spec: { ...rules, isPreview: true },
  });
}

function withRules(app: SimulatedApp, changed: AppRecord): SimulatedApp {
  return { ...app, record: commit(app.name, app.record, ruleChangeOf(app.record, changed)), warnings: [] };
}

/** Sets the rule of a site, or removes it if `rule` has only the site. */
export function protect(app: SimulatedApp, rule: Partial<ProtectionRule>): SimulatedApp {
  const others = (app.record.protection ?? []).filter(({ site }) => site !== rule.site);
  return withRules(app, { ...app.record, protection: rule.id ? [...others, rule] : others });
}

/** Sets the allowlist of a port, or removes it if `from` is empty. */
export const protectPort = (app: SimulatedApp, port: number, from: string[]): SimulatedApp =>
  withRules(app, withPortAccess(app, port, from));

/** Returns who is admitted to each entrance, such as `{ 'shop.test': 'password', 8080: 'nobody' }`. */
export function admissionsOf({ record }: Pick<SimulatedApp, 'record'>): Record<string, string> {
  const rows = listEntrances(accessOf(record)).map(({ name, clients, conditions }) => {
    const parts = conditions.map(({ method, from, requiresBoth }) =>
      [...from, ...(method === 'addresses' ? [] : [method])].join(requiresBoth ? ' and ' : ' or '),
    );
    return [name, parts.join(' and ') || clients];
  });
  return Object.fromEntries(rows);
}
