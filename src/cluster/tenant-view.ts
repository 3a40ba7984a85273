import { createTenantView, type TenantView, type TenantViewApp } from '../access/tenant-view.ts';
import { namedAppSource, normaliseRepo, projectOf } from '../app/identity.ts';
import type { Member } from '../consul/members.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { ViewedApp } from './view.ts';

/** Converts an app for `createTenantView`. An unreadable record is treated as having no tenant. */
export function toTenantViewApp(app: ViewedApp): TenantViewApp {
  const { name } = app;
  const names = { name, project: projectOf(name) };
  if (!('record' in app))
    return { ...names, owner: undefined, repo: '', master: '', slave: undefined, volumes: [] };
  const { owner, repo_url: repo, master, slave, volumes, ct, settings, trial } = app.record;
  const source = settings?.source;
  return {
    ...names,
    owner: owner ?? undefined,
    repo: normaliseRepo(repo),
    source: source && (source.kind === 'git' ? source.repo : namedAppSource(trial?.of ?? name).repo),
    master,
    slave: slave ?? undefined,
    volumes,
    containers: ct,
    settings,
    isDurable: Boolean(app.record.protection_goal?.durable),
  };
}

/** Returns the error redacted for a tenant. Its cause is the original error. */
export function redactError(thrown: unknown, redact: (redact: string) => string): CoveyError {
  const { code, message, hint } = asCoveyError(thrown);
  const shown = hint === undefined ? {} : { hint: redact(hint) };
  return new CoveyError(code, redact(message), { cause: thrown, ...shown });
}

/** A tenant who reads the output of an operation. */
export interface TenantViewer {
  tenant: string;
  members: readonly Member[];
  /** Text that the tenant has supplied, which is never redacted. */
  requested: string;
}

/** Returns the filter that hides the other owners' apps from the tenant. */
export function tenantViewOf(
  { tenant, members, requested }: TenantViewer,
  apps: readonly ViewedApp[],
): TenantView {
  return createTenantView(tenant, { apps: apps.map(toTenantViewApp), nodes: members }, requested);
}
