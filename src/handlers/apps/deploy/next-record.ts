import { placeBalanced } from '../../../app/definition/balanced.ts';
import { schedulesOf } from '../../../app/definition/schedules.ts';
import type { Identity } from '../../../app/identity.ts';
import { type AppRecord, formatDeployDate } from '../../../app/record.ts';
import type { Release } from '../../../app/release.ts';
import { takesOnAll } from '../../../app/tenant/takes.ts';
import type { Existing } from '../../../cluster/records.ts';
import type { Member } from '../../../consul/members.ts';

/** What is to be known of the app from now on. Fields that we do not know are carried over. */
export function nextRecord(about: {
  identity: Identity;
  master: Member;
  /** Empty: none. */
  slave: string;
  release: Release;
  existing: Existing | undefined;
  deployId: string;
  members: readonly Member[];
  /** The tenant whose app it is. */
  owner?: string | undefined;
  deployedBy?: AppRecord['deployed_by'];
  trial?: AppRecord['trial'];
  isTakeover?: boolean;
  /** The operator has chosen to run the app without a slave. */
  declinesSlave?: boolean | undefined;
}): AppRecord {
  const { identity, master, slave, release, existing, deployId, members, owner, deployedBy, trial } = about;
  const old = existing?.record;
  const wasLost = Boolean(old?.slave_lost || (about.isTakeover && old?.slave));
  return {
    ...old,
    repo_url: identity.repoUrl,
    branch: identity.branch,
    master: master.name,
    slave: slave || null,
    ...(wasLost && { slave_lost: !slave && !about.declinesSlave }),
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
    schedules: schedulesOf(release.volumes),
    takeover: release.takeover ?? null,
    ...((release.cron || existing?.record.cron) && { cron: release.cron ?? null }),
    ...byItself(release, existing?.record),
    ...(deployedBy && { deployed_by: deployedBy }),
    ...(trial && { trial }),
    ...((release.backup || existing?.record.backup) && { backup: release.backup ?? null }),
    balanced: placeBalanced(release.balanced, master.name, members),
    check_urls: release.checkUrls,
    service_json: release.serviceJson || null,
    outside: release.outside ?? null,
    secrets: secretsOf(release),
    variables: release.variables?.length ? release.variables : null,
    commit: release.commit,
    ...(owner !== undefined && { owner, takes: release.takes ?? existing?.record.takes ?? null }),
  };
}

/** Only where there is or was anything: most apps say nothing of it. */
function byItself({ update, follow }: Release, before: AppRecord | undefined): Partial<AppRecord> {
  return {
    ...((update || before?.update) && { update: update ?? null }),
    ...((follow || before?.follow) && { follow: follow ?? null }),
  };
}

/** With what those of its services take that run on further nodes too. */
export function takingOnAll(release: Release, master: string, members: readonly Member[]): Release {
  const { takes, takesBeside, balanced } = release;
  if (!takes) return release;
  const nodes = placeBalanced(balanced, master, members)?.nodes.length ?? 1;
  return { ...release, takes: takesOnAll(takes, takesBeside, nodes - 1) };
}

/** Null where it asks for none. */
function secretsOf({ host }: Release): AppRecord['secrets'] {
  const asked = (host?.external ?? []).flatMap(({ kind, ...secret }) => (kind === 'secret' ? [secret] : []));
  return asked.length === 0 ? null : asked;
}
