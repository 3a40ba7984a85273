import { isPublishedAs, singlePortsOf } from '../../app/entrances/access.ts';
import { routesOf } from '../../app/entrances/record-routes.ts';
import {
  findAppOfSource,
  type Identity,
  identify,
  namedAppSource,
  nameInAddress,
  projectOf,
} from '../../app/identity.ts';
import { periodsUntil } from '../../app/lifetime.ts';
import { type PreviewSettings, prefixedHosts } from '../../app/preview.ts';
import { isPushedRepo } from '../../app/pushed.ts';
import type { AppRecord } from '../../app/record.ts';
import { withDefaultDomain } from '../../app/settings/change.ts';
import { domainAddress } from '../../app/settings/domain.ts';
import type { AppSettings } from '../../app/settings/settings.ts';
import { findLinkTarget } from '../../cluster/links.ts';
import { type AppRecords, existingAppsOf } from '../../cluster/records.ts';
import { withSeparateStorage } from '../../engine/claims/shared-storage.ts';
import { redactUrl } from '../../git/names.ts';
import { CoveyError } from '../../lib/errors.ts';
import { PUBLIC_PORTS } from '../../lib/node-ports.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { createWarning } from '../../lib/warnings.ts';
import { type AppBackup, savedNameOf } from './backup.ts';

interface RestoredAppInput {
  /** The app to create. It is a copy if the backup belongs to another app. */
  app: string;
  backup: Pick<AppBackup, 'app' | 'renames'>;
  /** The record in the backup. */
  record: AppRecord;
  records: AppRecords;
  /** The app's host under the base domain, if there is one. */
  defaultHost: string | undefined;
  /** The copy is a preview without an outbound network. */
  isOffline?: boolean;
}

interface RestoredApp {
  identity: Identity;
  settings: AppSettings | null;
  preview?: PreviewSettings;
  warnings: Problem[];
}

/**
 * Returns the identity and the settings of an app that is created from a backup.
 * @throws CoveyError `refused` for a tenant's app, which only that tenant may deploy; `conflict` if
 * another app has the repository and the branch that would identify it
 */
export function describeRestoredApp(input: RestoredAppInput): RestoredApp {
  const { app, backup, record } = input;
  if (record.owner)
    throw new CoveyError(
      'refused',
      `${backup.app} belonged to the tenant ${record.owner}, and only that tenant may deploy it.`,
      { hint: 'Ask the tenant to deploy the app, then run this command again to restore its data.' },
    );
  if (record.importing)
    throw new CoveyError(
      'refused',
      `The backup of ${backup.app} is incomplete: its import had not finished.`,
      {
        hint: `Run \`covey backup list ${backup.app}\` to list its backups, and choose a later one with \`--at\`.`,
      },
    );
  const { repo: repoUrl, branch, settings } = identifyingSource(input);
  const identity = { name: app, project: projectOf(app), repoUrl, branch };
  if (input.isOffline) return { identity, settings, preview: offlinePreviewOf(input), warnings: [] };
  const isUnchanged = backup.app === app && savedNameOf(backup) === app;
  if (isUnchanged || !settings || settings.data_only) return { identity, settings, warnings: [] };
  const addressed = withoutTakenAddresses(input, settings);
  const original = { name: backup.app, record };
  const copy = withSeparateStorage({ name: app, ...addressed }, original, input.records.readable);
  return { identity, settings: copy.settings, warnings: [...addressed.warnings, ...copy.warnings] };
}

/** @throws CoveyError `refused` if the preview would belong to a tenant */
function offlinePreviewOf({ app, backup, record, records }: RestoredAppInput): PreviewSettings {
  const { owner } = records.readable.find(({ name }) => name === backup.app)?.record ?? {};
  if (owner)
    throw new CoveyError(
      'refused',
      `The name ${backup.app} now belongs to the tenant ${owner}, who would own a preview of it.`,
      {
        hint: 'Restore the backup as an ordinary app, with `--online`.',
      },
    );
  return { of: backup.app, label: app, hosts: prefixedHosts(record.domains, app), until: 0, offline: true };
}

/** Returns the fields of the new record that describe the app's past, and which no release sets. */
export function originFieldsOf(
  app: string,
  backup: Pick<AppBackup, 'app' | 'renames' | 'at'>,
  record: AppRecord,
): Partial<AppRecord> {
  const { former_names: earlier, former_sources: sources, restored_from: original } = record;
  if (backup.app !== app) return { restored_from: backup.app };
  const later = (backup.renames ?? []).map(({ from, at }) => ({ name: from, until: at }));
  const names = [...(earlier ?? []), ...later];
  return {
    continues: periodsUntil(record, backup.at),
    ...(record.conversions && { conversions: record.conversions }),
    ...(names.length > 0 && { former_names: names }),
    ...(sources && { former_sources: sources }),
    ...(original && { restored_from: original }),
  };
}

/** Returns the links of a restored app, with a warning for each missing target. A copy gets none of them. */
export function restoredLinksOf({ app, backup, record, records }: Omit<RestoredAppInput, 'defaultHost'>): {
  links: AppRecord['links'];
  warnings: Problem[];
} {
  if (backup.app !== app || !record.links) return { links: undefined, warnings: [] };
  // A link of 0.5.0 would otherwise be bound to whichever app has its target's name now.
  const links = record.links.map((link) => ({ ...link, origin: link.origin ?? null }));
  const view = { apps: records.readable };
  const missing = new Set(links.flatMap((link) => (findLinkTarget(view, link) ? [] : link.app)));
  const warnings = [...missing].map((target) =>
    createWarning('link-target-missing', {
      subject: target,
      message: `${app} has a link to ${target}, which no longer exists. It may not start without that app.`,
      fix: `Restore that app first, with \`covey backup restore ${shellQuote(target)}\`.`,
    }),
  );
  return { links, warnings };
}

function identifyingSource({ app, backup, record, records }: RestoredAppInput) {
  const { repo_url: repo, branch } = record;
  const settings = record.settings ?? null;
  if (nameInAddress(repo) !== undefined)
    return { ...(savedNameOf(backup) === app ? { repo, branch } : namedAppSource(app)), settings };
  // The copy of an adopted app is like an app from `covey up`, so both can have the same source.
  if (backup.app !== app && settings && !settings.data_only && (settings.source || !isPushedRepo(repo))) {
    const source = settings.source ?? { kind: 'git' as const, repo, branch };
    return { ...namedAppSource(app), settings: { ...settings, source } };
  }
  const other = findAppOfSource(identify(repo, branch), existingAppsOf(records));
  if (other === undefined) return { repo, branch, settings };
  throw new CoveyError(
    'conflict',
    `Cannot create ${app} from the backup: ${other.name} is deployed from ${redactUrl(repo)} (${branch}), and only one app can be.`,
    {
      hint: `Deploy another branch, or run \`covey app preview ${other.name} BRANCH\`. Then restore the data into that app with \`covey backup restore TARGET --from ${backup.app}\`.`,
    },
  );
}

/** Under another name than in the backup, an app gets no domain and no port of an existing app. */
function withoutTakenAddresses(
  { app, backup, record, records, defaultHost }: RestoredAppInput,
  settings: AppSettings,
): { settings: AppSettings; warnings: Problem[] } {
  const originalExists = records.readable.some(({ name }) => name === backup.app);
  const others = records.readable.map((each) => each.record);
  const usedAddresses = others.flatMap((other) => other.settings?.domains.map(domainAddress) ?? []);
  const usedPorts = others.flatMap((other) => routesOf(other).ports.filter((route) => route.is_proxied));
  // The domain under the base domain contains the original's name, so a copy gets its own.
  const chosen = settings.domains.filter(({ optional }) => !optional || backup.app === app);
  const taken = chosen.filter((domain) => originalExists || usedAddresses.includes(domainAddress(domain)));
  const ports = routesOf(record)
    .ports.filter(({ kind, is_proxied: isProxied }) => kind === 'port' && isProxied)
    .flatMap(singlePortsOf)
    .map(({ published }) => published)
    .filter((port) => usedPorts.some((route) => isPublishedAs(route, port)));
  const domains = chosen.filter((domain) => !taken.includes(domain));
  // A service may publish the proxy's own ports only if the app has a domain.
  const losesAllDomains = settings.domains.length > 0 && domains.length === 0 && defaultHost === undefined;
  const remaining = {
    ...settings,
    domains,
    unpublished: [...new Set([...settings.unpublished, ...ports, ...(losesAllDomains ? PUBLIC_PORTS : [])])],
  };
  return {
    settings: defaultHost === undefined ? remaining : withDefaultDomain(remaining, defaultHost),
    warnings: [
      ...taken.map(domainAddress).map((address) =>
        createWarning('address-not-restored', {
          subject: address,
          message: `${app} does not get the domain ${address}, because ${originalExists ? `${backup.app} still exists` : 'another app has it'}.`,
          fix: `Add a domain with \`covey domain add ${app} HOST\`.`,
        }),
      ),
      ...ports.map((port) =>
        createWarning('address-not-restored', {
          subject: `${port}`,
          message: `Port ${port} of ${app} stays closed, because another app uses it.`,
        }),
      ),
    ],
  };
}
