import { isDeepStrictEqual } from 'node:util';
import {
  type ClaimContext,
  findMoveObstacle,
  findNameConflicts,
  findNamesUnderProject,
  isExistingClaim,
  type NameConflict,
  ownedVolumes,
  sharedVolumeWarning,
} from '../../app/claims.ts';
import { projectOf } from '../../app/identity.ts';
import { SWARM_PREFIX } from '../../app/keys.ts';
import { appModelOf } from '../../app/model.ts';
import { externalVolumeLocation } from '../../app/outside-storage.ts';
import { type AppRecord, type NamedRecord, siteUrls } from '../../app/record.ts';
import { siteHosts } from '../../app/shared-hosts.ts';
import { parseSwarm, swarmKeyOf } from '../../app/swarm.ts';
import type { Kv } from '../../consul/kv.ts';
import { asCoveyError, CoveyError, unlessInvalid } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { appClaimant, findProxyConflicts, type ProxyClaimant } from '../../render/haproxy/conflicts.ts';
import { hostsOfDomains } from '../../render/haproxy/domains.ts';
import { isUnderWildcard, isWildcardHost } from '../../render/wildcards.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import { checkSharedStorage } from './shared-storage.ts';

/**
 * Checks that no other app has any of this app's exclusive claims: site addresses, frontends,
 * backends, bind ports, the names of volumes, containers and networks, and the storage behind volumes.
 * Returns warnings about volumes that two apps share already and may keep sharing.
 * @param seen the current users of those names on the app's new master, according to Docker
 * @throws CoveyError `conflict` listing each claim and its owner; `refused` if two apps that share
 * a volume would be separated
 */
export function checkClaimConflicts(
  app: NamedRecord,
  others: readonly NamedRecord[],
  seen: NodeSurvey['others'] = [],
  context: ClaimContext = { before: undefined },
): Problem[] {
  if (context.before === undefined && appModelOf(app.record).isPlacedByCovey)
    assertNoNamesUnderProject(app, others);
  const claims = others.flatMap((other) => tryProxyClaimsOf(other) ?? []);
  const proxyConflicts = describeProxyConflicts(proxyClaimsOf(app), claims);
  const recorded = findNameConflicts(app, others, context.before);
  const isAlreadyShared = ({ kind, value }: NameConflict) =>
    kind === 'volume' && isExistingClaim(app, context, value);
  const fresh = recorded.filter((each) => !isAlreadyShared(each));
  const names = describeNameConflicts(app, others, { fresh, seen, context });
  const conflicts = [
    ...(proxyConflicts.length > 0 ? proxyConflicts : describeHostOwnerConflicts(app, others, context.before)),
    ...names,
  ];
  if (conflicts.length === 0)
    return [
      ...checkSharedVolumes(app, recorded.filter(isAlreadyShared), context),
      ...checkSharedStorage(app, others, context),
    ];
  const message = `${app.name} conflicts with another app: ${conflicts.join('; ')}.`;
  const sharingHint =
    'To share a volume or network, see "Sharing volumes and networks" in docs/reference/apps.md.';
  const { adaptsProject } = appModelOf(app.record);
  const routesHint = adaptsProject
    ? 'Choose another `--domain`, close the port with `--unpublish`, or remove the address from the other app.'
    : 'Change CADDYFILE or HAPROXY in one of the apps.';
  const separate = (adaptsProject ? (app.record.outside?.storage ?? []) : [])
    .filter(({ location }) => fresh.some(({ value }) => externalVolumeLocation(value) === location))
    .map(({ key }) => `--data ${key}`);
  const namesHint =
    separate.length > 0
      ? `For a separate volume that starts empty, pass \`${separate.join(' ')}\` to \`covey up\`.`
      : 'Remove or change the name in the compose file.';
  const hint =
    names.length > 0
      ? `${namesHint} ${sharingHint}`
      : `${routesHint} If this app replaces the other one (a renamed branch, a moved repository), copy the data before you destroy the old app. See "Replace an app" in docs/guides/copy-data.md.`;
  throw new CoveyError('conflict', message, { hint });
}

/**
 * Checks the chosen name of a new app. Otherwise the older app's next deploy would be rejected.
 * @throws CoveyError `conflict`
 */
function assertNoNamesUnderProject(app: NamedRecord, others: readonly NamedRecord[]): void {
  const found = findNamesUnderProject(app, others);
  if (found.length === 0) return;
  const names = found.map(({ kind, value, other }) => `${kind} ${value} of ${other.name}`);
  throw new CoveyError(
    'conflict',
    `The app name ${app.name} is not available, because the app would own these names: ${names.join(', ')}.`,
    {
      hint: 'Choose another name with `--name`. To convert the existing app instead, run `covey app adopt NAME`.',
    },
  );
}

/** Returns whether a record may claim anything that the previous record does not. */
export function mayHaveNewClaims(record: AppRecord, old: AppRecord | undefined): boolean {
  const claims = ({ master, balanced, domains, urls, haproxy, ct, volumes, outside }: AppRecord) =>
    [master, balanced?.nodes, domains, urls, haproxy, ct, volumes, outside].map((each) => each ?? null);
  return old === undefined || !isDeepStrictEqual(claims(record), claims(old));
}

/**
 * Returns warnings about volumes that the app already shares with other apps.
 * @throws CoveyError `refused` if the apps cannot keep sharing them
 */
function checkSharedVolumes(
  app: NamedRecord,
  shared: readonly NameConflict[],
  context: ClaimContext,
): Problem[] {
  const obstacles = shared.flatMap(({ value, other }) => findMoveObstacle(app, other, value, context) ?? []);
  if (obstacles.length === 0)
    return shared.flatMap((conflict) => sharedVolumeWarning(app, conflict, context));
  const message = `${app.name} cannot run on ${app.record.master}: ${obstacles.map(({ what }) => what).join('; ')}.`;
  throw new CoveyError('refused', message, {
    hint: [...new Set(obstacles.map(({ cure }) => cure))].join(' '),
  });
}

/**
 * Describes each name that is in use and its owner. Docker's state is checked too, because a record
 * of version 0.1.0 does not list all names.
 */
function describeNameConflicts(
  app: NamedRecord,
  others: readonly NamedRecord[],
  options: {
    fresh: readonly NameConflict[];
    seen: NonNullable<NodeSurvey['others']>;
    context: ClaimContext;
  },
): string[] {
  const { fresh, seen, context } = options;
  const recorded = fresh.map(({ kind, value, other }) => `${kind} ${value} belongs to ${other.name}`);
  // An app's own volume moves with it, and would replace the volume of that name on the new node.
  const isAlreadyShared = (volume: string) =>
    isExistingClaim(app, context, volume) &&
    (context.before?.master === app.record.master || !ownedVolumes(app).includes(volume));
  const found = seen.flatMap(({ kind, value, project }) => {
    const other = others.find(({ name }) => projectOf(name) === project);
    // A user's manual container is not an app, and a newer record lists its shared volumes itself.
    if (kind === 'volume' && (!other || other.record.outside || isAlreadyShared(value))) return [];
    const foreignOwner = project ? `the compose project ${project}` : 'a container that was created manually';
    return [`${kind} ${value} belongs to ${other?.name ?? foreignOwner}`];
  });
  return [...new Set([...recorded, ...found])];
}

/**
 * Returns the proxy claims of a record.
 * @throws CoveyError `invalid` if its HAPROXY or domains are unreadable
 */
export function proxyClaimsOf({ name, record }: NamedRecord): ProxyClaimant {
  return appClaimant(name, { domains: record.domains, urls: siteUrls(record), haproxy: record.haproxy });
}

/**
 * Returns undefined for a broken record, which that app's status reports and which must not block
 * other apps.
 */
export const tryProxyClaimsOf = (app: NamedRecord): ProxyClaimant | undefined =>
  unlessInvalid(() => proxyClaimsOf(app));

/** Returns the claims of the swarm keys. Skips unreadable keys, which `covey status` reports. */
export async function loadSwarmClaims(kv: Kv, signal: AbortSignal): Promise<ProxyClaimant[]> {
  const entries = await kv.list(SWARM_PREFIX, { signal, consistent: true });
  return entries.flatMap(({ key: path, value }) => {
    const key = swarmKeyOf(path);
    if (key === undefined) return [];
    try {
      const { domains, haproxy } = parseSwarm(key, value);
      return [{ name: path, urls: [], hosts: hostsOfDomains(path, domains), haproxy, swarm: true }];
    } catch (thrown) {
      if (asCoveyError(thrown).code === 'invalid') return [];
      throw thrown;
    }
  });
}

/**
 * Checks that no swarm key has any of the app's new claims. A conflict with a claim that the app
 * had before is the swarm key's fault, and must not block a redeploy.
 * @throws CoveyError `conflict` listing each claim and the key that has it
 */
export function assertNoSwarmConflicts(
  app: ProxyClaimant,
  before: ProxyClaimant | undefined,
  swarm: readonly ProxyClaimant[],
): void {
  const existing = new Set(before ? describeProxyConflicts(before, swarm) : []);
  const conflicts = describeProxyConflicts(app, swarm).filter((conflict) => !existing.has(conflict));
  if (conflicts.length === 0) return;
  throw new CoveyError('conflict', `${app.name} conflicts with a swarm key: ${conflicts.join('; ')}.`, {
    hint: "Change the app's CADDYFILE or HAPROXY, or change the swarm key in Consul.",
  });
}

/** Describes each of the app's proxy claims that others have too, and names the owners. */
function describeProxyConflicts(app: ProxyClaimant, others: readonly ProxyClaimant[]): string[] {
  return findProxyConflicts([app, ...others])
    .filter(({ apps }) => apps.includes(app.name))
    .map(({ kind, value, apps }) => {
      const owners = apps.filter((name) => name !== app.name);
      return `${kind} ${value} belongs to ${owners.join(', ')}`;
    });
}

/**
 * Describes the new hosts of a tenant's app that overlap those of another owner: the same host with
 * another path, an exact host under a wildcard, or a wildcard over an exact host. Each would give
 * the tenant requests or a certificate for the other owner's site. Operators may overlap any host.
 * @param before the app's current record, whose hosts stay valid
 */
function describeHostOwnerConflicts(
  app: NamedRecord,
  others: readonly NamedRecord[],
  before: AppRecord | undefined,
): string[] {
  const { owner } = app.record;
  if (!owner) return [];
  const existing = before ? siteHosts({ record: before }) : [];
  const hosts = siteHosts(app).filter((host) => !existing.includes(host));
  return others
    .filter(({ record }) => record.owner !== owner)
    .flatMap((other) => {
      const theirs = siteHosts(other);
      // Apps without settings could always share an exact host on one node.
      const isExclusive = (host: string) =>
        isWildcardHost(host) || [app, other].some(({ record }) => appModelOf(record).isPlacedByCovey);
      return hosts.flatMap((host) => {
        if (theirs.includes(host))
          return isExclusive(host) ? [`domain ${host} belongs to ${other.name}`] : [];
        const overlaps = theirs.some((each) => isUnderWildcard(host, each) || isUnderWildcard(each, host));
        return overlaps ? [`domain ${host} overlaps a domain of ${other.name}`] : [];
      });
    });
}
