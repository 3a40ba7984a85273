import { isDeepStrictEqual } from 'node:util';
import {
  type Course,
  hasAlready,
  ownVolumes,
  pairWarning,
  type Taken,
  takenNames,
  whyApart,
} from '../../app/claims.ts';
import { projectOf } from '../../app/identity.ts';
import { SWARM_PREFIX } from '../../app/keys.ts';
import { type AppRecord, siteUrls } from '../../app/record.ts';
import { parseSwarm, swarmKeyOf } from '../../app/swarm.ts';
import type { Kv } from '../../consul/kv.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { type Claimant, findClashes } from '../../render/haproxy/clashes.ts';
import { readHaproxy } from '../../render/haproxy/definition.ts';
import { hostsOf } from '../../render/haproxy/domains.ts';
import type { Survey } from '../actions/survey.ts';

interface App {
  name: string;
  record: AppRecord;
}

/**
 * What an app claims for itself alone may belong to no other: site addresses, frontends, backends,
 * bind ports, and names of volumes, containers and networks. `seen`: what has such names on the
 * node where it is to run, as Docker knows it. Gives what is to be said of volumes that both have
 * by now, and go on with.
 * @throws CoveyError `conflict` naming everything that is taken, and by whom; `refused` where two
 * apps that have one volume would be parted
 */
export function refuseClashes(
  app: App,
  others: readonly App[],
  seen: Survey['others'] = [],
  course: Course = { before: undefined, isTakeover: false },
): Problem[] {
  const claims = others.flatMap((other) => claimsOf(other) ?? []);
  const clashes = tellClashes(claimant(app), claims);
  const recorded = takenNames(app, others, course.before);
  const isPair = ({ kind, value }: Taken) => kind === 'volume' && hasAlready(app, course, value);
  const fresh = recorded.filter((each) => !isPair(each));
  const names = namesOfOthers(app, others, { fresh, seen, course });
  const taken = [...clashes, ...names];
  if (taken.length === 0) return goOn(app, recorded.filter(isPair), course);
  const message = `${app.name} conflicts with another app: ${taken.join('; ')}.`;
  const share = 'To share a volume or network, see "Sharing volumes and networks" in docs/reference/apps.md.';
  const hint =
    names.length > 0
      ? `Remove or change the name in the compose file. ${share}`
      : 'Change CADDYFILE or HAPROXY in one of the apps. If this app replaces the other one (a renamed branch, a moved repository), copy the data before you destroy the old app. See "Replace an app" in docs/guides/move.md.';
  throw new CoveyError('conflict', message, { hint });
}

/** Whether a record may claim what the one before it does not. */
export function claimsAnew(record: AppRecord, old: AppRecord | undefined): boolean {
  const claims = ({ master, balanced, domains, urls, haproxy, ct, volumes, outside }: AppRecord) =>
    [master, balanced?.nodes, domains, urls, haproxy, ct, volumes, outside].map((each) => each ?? null);
  return old === undefined || !isDeepStrictEqual(claims(record), claims(old));
}

/** @throws CoveyError `refused` where they can't */
function goOn(app: App, pairs: readonly Taken[], course: Course): Problem[] {
  const apart = pairs.flatMap(({ value, other }) => whyApart(app, other, value, course) ?? []);
  if (apart.length === 0) return pairs.flatMap((pair) => pairWarning(app, pair, course));
  const message = `${app.name} cannot run on ${app.record.master}: ${apart.map(({ what }) => what).join('; ')}.`;
  throw new CoveyError('refused', message, { hint: [...new Set(apart.map(({ cure }) => cure))].join(' ') });
}

/** The names that are taken, and by whom. A record of version 0.1.0 does not tell all of them. */
function namesOfOthers(
  app: App,
  others: readonly App[],
  about: { fresh: readonly Taken[]; seen: NonNullable<Survey['others']>; course: Course },
): string[] {
  const { fresh, seen, course } = about;
  const recorded = fresh.map(({ kind, value, other }) => `${kind} ${value} belongs to ${other.name}`);
  // Its own volume comes along to another node, where that one would lose what it has by that name.
  const isPair = (volume: string) =>
    hasAlready(app, course, volume) &&
    (course.before?.master === app.record.master || !ownVolumes(app).includes(volume));
  const found = seen.flatMap(({ kind, value, project }) => {
    const other = others.find(({ name }) => projectOf(name) === project);
    // Who works on a volume by hand is no app, and a newer record says itself what is shared.
    if (kind === 'volume' && (!other || other.record.outside || isPair(value))) return [];
    const somebody = project ? `the compose project ${project}` : 'a container that was created manually';
    return [`${kind} ${value} belongs to ${other?.name ?? somebody}`];
  });
  return [...new Set([...recorded, ...found])];
}

/**
 * What a record claims.
 * @throws CoveyError `invalid` where its HAPROXY or domains cannot be read
 */
export function claimant({ name, record }: App): Claimant {
  return {
    name,
    hosts: hostsOf(name, record.domains),
    urls: siteUrls(record),
    haproxy: readHaproxy(record.haproxy),
  };
}

/** Undefined where the record is broken: its own status tells it, and it may hinder nobody. */
export function claimsOf(app: App): Claimant | undefined {
  try {
    return claimant(app);
  } catch (thrown) {
    if (thrown instanceof CoveyError && thrown.code === 'invalid') return undefined;
    throw thrown;
  }
}

/** What the swarm keys claim, but for those that cannot be read, which `status` tells. */
export async function loadSwarm(kv: Kv, signal: AbortSignal): Promise<Claimant[]> {
  const entries = await kv.list(SWARM_PREFIX, { signal, consistent: true });
  return entries.flatMap(({ key: path, value }) => {
    const key = swarmKeyOf(path);
    if (key === undefined) return [];
    try {
      const { domains, haproxy } = parseSwarm(key, value);
      return [{ name: path, urls: [], hosts: hostsOf(path, domains), haproxy, swarm: true }];
    } catch (thrown) {
      if (asCoveyError(thrown).code === 'invalid') return [];
      throw thrown;
    }
  });
}

/**
 * What an app claims anew may belong to no swarm key. For what it has already the key is at fault,
 * and a redeploy must not wait for that.
 * @throws CoveyError `conflict` naming everything that is taken, and by which key
 */
export function refuseSwarmClashes(
  app: Claimant,
  before: Claimant | undefined,
  swarm: readonly Claimant[],
): void {
  const had = new Set(before ? tellClashes(before, swarm) : []);
  const taken = tellClashes(app, swarm).filter((clash) => !had.has(clash));
  if (taken.length === 0) return;
  throw new CoveyError('conflict', `${app.name} conflicts with a swarm key: ${taken.join('; ')}.`, {
    hint: "Change the app's CADDYFILE or HAPROXY, or change the swarm key in Consul.",
  });
}

/** What an app claims that others have, and who. */
function tellClashes(app: Claimant, others: readonly Claimant[]): string[] {
  return findClashes([app, ...others])
    .filter(({ apps }) => apps.includes(app.name))
    .map(({ kind, value, apps }) => {
      const owners = apps.filter((name) => name !== app.name);
      return `${kind} ${value} belongs to ${owners.join(', ')}`;
    });
}
