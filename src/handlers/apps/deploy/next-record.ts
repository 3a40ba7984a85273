import { resolveBalancedNodes } from '../../../app/definition/balanced.ts';
import { schedulesOf } from '../../../app/definition/schedules.ts';
import { withStoredRoutes } from '../../../app/entrances/record-routes.ts';
import type { Identity } from '../../../app/identity.ts';
import { type AppRecord, formatDeployDate } from '../../../app/record.ts';
import type { Release } from '../../../app/release.ts';
import { codeVolumesOf } from '../../../app/settings/data/whole-mounts.ts';
import type { AppSettings } from '../../../app/settings/settings.ts';
import { stopForRelease } from '../../../app/stopped.ts';
import { resourceTotalsAcrossNodes } from '../../../app/tenant/resources.ts';
import type { ExistingRecord } from '../../../cluster/records.ts';
import type { Member } from '../../../consul/members.ts';

/**
 * Returns the app's record after this deploy. The fields that describe the app and not its release
 * (such as `stopped` and `protection_goal`) and unknown fields are carried over from the old record.
 */
export function nextRecord(input: {
  identity: Identity;
  master: Member;
  /** Empty for no slave. */
  slave: string;
  release: Release;
  existing: ExistingRecord | undefined;
  deployId: string;
  members: readonly Member[];
  /** The tenant who owns the app. */
  owner?: string | undefined;
  deployedBy?: AppRecord['deployed_by'];
  preview?: AppRecord['trial'];
  /** If absent, these keep their current values. */
  fields?: Partial<AppRecord> | undefined;
  stopped?: AppRecord['stopped'];
  importing?: AppRecord['importing'];
  settings?: AppSettings | undefined;
  /** Marks the previous slave as lost, unless the app gets another one or declines it. */
  losesSlave?: boolean;
  /** The operator has chosen to run the app without a slave. */
  declinesSlave?: boolean | undefined;
}): AppRecord {
  const { identity, master, slave, release, existing, deployId, members, owner, deployedBy, preview } = input;
  const old = existing?.record;
  const wasLost = Boolean(old?.slave_lost || (input.losesSlave && old?.slave));
  const stopped = input.stopped === undefined ? old?.stopped : input.stopped;
  const codeVolumes = codeVolumesOf(release.summary?.paths ?? []).map(({ volume }) => volume);
  const record: AppRecord = {
    ...old,
    ...input.fields,
    repo_url: identity.repoUrl,
    branch: identity.branch,
    master: master.name,
    slave: slave || null,
    ...(wasLost && { slave_lost: !slave && !input.declinesSlave }),
    ip: master.address,
    deploy_id: deployId,
    previous_deploy_id: existing?.record.deploy_id ?? null,
    deploy_date: formatDeployDate(new Date()),
    domains: release.domains,
    urls: release.urls.join(','),
    caddyfile: release.caddyfile,
    haproxy: release.haproxy,
    ct: release.containers,
    volumes: release.volumes.filter((volume) => volume.replicated).map((volume) => volume.full),
    ...((codeVolumes.length > 0 || old?.code_volumes) && { code_volumes: codeVolumes }),
    schedules: schedulesOf(release.volumes),
    takeover: release.takeover ?? null,
    ...declaredFields(release, old),
    ...(deployedBy && { deployed_by: deployedBy }),
    ...(preview && { trial: preview }),
    ...(stopped !== undefined && { stopped: stopForRelease({ stopped, ct: release.containers }) }),
    ...(input.importing && { importing: input.importing }),
    ...((input.settings || old?.settings) && { settings: resolvedSettings(input.settings, release) }),
    balanced: resolveBalancedNodes(release.balanced, master.name, members),
    check_urls: release.checkUrls,
    service_json: release.serviceJson || null,
    outside: release.outside ?? null,
    secrets: secretsOf(release),
    variables: release.variables?.length ? release.variables : null,
    commit: release.commit,
    ...(owner !== undefined && { owner, takes: release.takes ?? existing?.record.takes ?? null }),
  };
  return withStoredRoutes(record, release.routes);
}

/** Adds the release's data paths to the settings, so that no later release treats them as code. */
function resolvedSettings(settings: AppSettings | undefined, { summary }: Release): AppSettings | null {
  if (settings === undefined) return null;
  return { ...settings, paths: summary?.resolvedPaths ?? settings.paths };
}

/** Returns the fields from `x-covey` that most apps do not use, each only if it is or was set. */
function declaredFields(release: Release, old: AppRecord | undefined): Partial<AppRecord> {
  const used = (['cron', 'update', 'follow', 'backup'] as const).filter((key) => release[key] || old?.[key]);
  return Object.fromEntries(used.map((key) => [key, release[key] ?? null]));
}

/** Returns the release with the resources of its services on additional nodes added to `takes`. */
export function withResourcesAcrossNodes(
  release: Release,
  master: string,
  members: readonly Member[],
): Release {
  const { takes, takesBeside, balanced } = release;
  if (!takes) return release;
  const nodes = resolveBalancedNodes(balanced, master, members)?.nodes.length ?? 1;
  return { ...release, takes: resourceTotalsAcrossNodes(takes, takesBeside, nodes - 1) };
}

/** Returns the secrets that the release requires, or null if there are none. */
function secretsOf({ host }: Release): AppRecord['secrets'] {
  const required = host.external.flatMap(({ kind, ...secret }) => (kind === 'secret' ? [secret] : []));
  return required.length === 0 ? null : required;
}
