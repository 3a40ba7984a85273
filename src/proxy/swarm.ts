import { isDeepStrictEqual } from 'node:util';
import { SWARM_PREFIX } from '../app/keys.ts';
import type { ClusterView } from '../cluster/view.ts';
import { CoveyError } from '../lib/errors.ts';
import { incrementalFlatMap } from '../lib/incremental.ts';
import { memoizeByObject } from '../lib/memoize.ts';
import type { HaproxyApp, HaproxySwarm } from '../render/haproxy/config.ts';
import { findProxyConflicts, type ProxyClaimant, type ProxyConflict } from '../render/haproxy/conflicts.ts';
import { hostsOfDomains } from '../render/haproxy/domains.ts';
import type { PartOrError } from './quarantine.ts';

/** A part of HAProxy's configuration. Maps key it by app name or `swarm/<key>`. */
export type HaproxyConfigPart = HaproxyApp | HaproxySwarm;

export function isSwarmPart(part: HaproxyConfigPart): part is HaproxySwarm {
  return 'key' in part;
}

/** Separates the parts of apps from those of swarm keys. */
export const splitHaproxyParts = memoizeByObject((parts: ReadonlyMap<string, HaproxyConfigPart>) => {
  const all = [...parts.values()];
  const apps: readonly HaproxyApp[] = all.filter((part): part is HaproxyApp => !isSwarmPart(part));
  const swarm: readonly HaproxySwarm[] = all.filter(isSwarmPart);
  return { apps, swarm };
});

/** Returns a part's name as `covey status` shows it. */
export function haproxyPartName(part: HaproxyConfigPart): string {
  return isSwarmPart(part) ? `${SWARM_PREFIX}${part.key}` : part.name;
}

export interface ResolvedSwarm {
  parts: Map<string, PartOrError<HaproxySwarm>>;
  /** The reason why a key is not served as written. It is the same on every node. */
  faults: Map<string, string>;
  /** The last good parts, except those of keys that now conflict with an app or another key. */
  good: ReadonlyMap<string, HaproxyConfigPart>;
}

/**
 * Builds the parts of the swarm keys and resolves their conflicts. An app takes precedence over a
 * key, and an older key over a newer one, so the error appears on the key that introduced the
 * conflict. A faulty key keeps its last good part unless that conflicts too.
 */
export function resolveSwarmKeys(
  { swarm = [], maintenance }: Pick<ClusterView, 'swarm' | 'maintenance'>,
  apps: ReadonlyMap<string, PartOrError<HaproxyApp>>,
  good: ReadonlyMap<string, HaproxyConfigPart>,
): ResolvedSwarm {
  const resolved: ResolvedSwarm = { parts: new Map(), faults: new Map(), good };
  if (swarm.length === 0) return resolved;
  const stillGood = new Map(good);
  const claimed: ProxyClaimant[] = [...apps].flatMap(([name, part]) => {
    const live = 'value' in part ? part.value : good.get(name);
    return live ? [claimant(live)] : [];
  });
  for (const each of swarm.toSorted((a, b) => a.index - b.index)) {
    const name = `${SWARM_PREFIX}${each.key}`;
    const desired = 'error' in each ? undefined : { ...each.value, maintenance: maintenance.has(each.key) };
    const fault = 'error' in each ? each.error : desired && describeConflicts(claimant(desired), claimed);
    const last = good.get(name);
    const lastClashes = last !== undefined && describeConflicts(claimant(last), claimed) !== undefined;
    if (lastClashes) stillGood.delete(name);
    if (desired && fault === undefined) {
      resolved.parts.set(name, { value: desired });
      claimed.push(claimant(desired));
      continue;
    }
    const error = fault ?? '';
    resolved.faults.set(name, error);
    resolved.parts.set(name, { error });
    if (last && !lastClashes) claimed.push(claimant(last));
  }
  return { ...resolved, good: stillGood };
}

/**
 * Replaces the parts that HAProxy has already rejected with errors, so that their claims do not
 * apply.
 */
export function withoutRejectedParts(
  parts: ReadonlyMap<string, PartOrError<HaproxyApp>>,
  rejected: ReadonlyMap<string, HaproxyApp>,
): Map<string, PartOrError<HaproxyApp>> {
  const isRejected = (app: string, part: PartOrError<HaproxyApp>) =>
    'value' in part && rejected.has(app) && isDeepStrictEqual(part.value, rejected.get(app));
  return new Map(
    [...parts].map(([app, part]) => [
      app,
      isRejected(app, part) ? { error: 'HAProxy rejected the configuration.' } : part,
    ]),
  );
}

/** Removes the swarm keys that conflict with an app. */
export function withoutConflictingKeys(
  parts: ReadonlyMap<string, HaproxyConfigPart>,
): Map<string, HaproxyConfigPart> {
  const apps = splitHaproxyParts(parts).apps.map(claimant);
  const stays = (part: HaproxyConfigPart) =>
    !isSwarmPart(part) || describeConflicts(claimant(part), apps) === undefined;
  return new Map([...parts].filter(([, part]) => stays(part)));
}

/**
 * Returns a part's exclusive claims. The site addresses of apps are omitted, because the deploy
 * checks them.
 */
function claimant(part: HaproxyConfigPart): ProxyClaimant {
  return {
    name: haproxyPartName(part),
    urls: [],
    hosts: hostsOfPart(part),
    haproxy: part.haproxy ?? {},
    swarm: isSwarmPart(part),
  };
}

/** A cached `hostsOfDomains` for a part's domains. */
export const hostsOfPart = memoizeByObject((part: HaproxyConfigPart) =>
  hostsOfDomains(haproxyPartName(part), part.domains),
);

/** Describes the claims that conflict with existing ones. Returns undefined if there are none. */
function describeConflicts(mine: ProxyClaimant, claimed: readonly ProxyClaimant[]): string | undefined {
  const clashes = findProxyConflicts([...claimed, mine]).filter(({ apps }) => apps.includes(mine.name));
  return clashes.length === 0
    ? undefined
    : `${mine.name} claims ${clashes.map(describeClash(mine.name)).join('; ')}.`;
}

const describeClash =
  (own: string) =>
  ({ kind, value, apps }: ProxyConflict): string =>
    `${kind === 'bind' ? 'port' : kind} ${value}, which is already used by ${apps.filter((name) => name !== own).join(', ')}`;

/**
 * Rejects conflicting claims. HAProxy itself would let two frontends bind the same port and
 * distribute the clients between them.
 * @throws CoveyError `invalid`, naming both apps or swarm keys
 */
export function assertNoPartConflicts(parts: ReadonlyMap<string, HaproxyConfigPart>): void {
  const { apps, swarm } = splitHaproxyParts(parts);
  // Apps may share hosts, so without swarm keys only their HAPROXY sections can conflict.
  const clash = firstConflictOf(swarm.length > 0 ? [...parts.values()] : appsWithSections(apps));
  if (clash === undefined) return;
  const label = clash.kind === 'bind' ? 'port' : clash.kind;
  const claim = `${label} ${clash.value} is claimed by ${clash.apps.join(' and ')}`;
  throw new CoveyError('invalid', clash.kind === 'domain' ? `The ${claim}.` : `HAPROXY: the ${claim}`);
}

const appsWithSections = incrementalFlatMap((app: HaproxyApp) =>
  Object.keys(app.haproxy ?? {}).length > 0 ? [app] : [],
);

const firstConflictOf = memoizeByObject(
  (parts: readonly HaproxyConfigPart[]) => findProxyConflicts(parts.map(claimant))[0],
);
