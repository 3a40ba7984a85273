import { isDeepStrictEqual } from 'node:util';
import { SWARM_PREFIX } from '../app/keys.ts';
import type { View } from '../cluster/view.ts';
import { CoveyError } from '../lib/errors.ts';
import { type Claimant, type Clash, findClashes } from '../render/haproxy/clashes.ts';
import type { HaproxyApp, HaproxySwarm } from '../render/haproxy/config.ts';
import { hostsOf } from '../render/haproxy/domains.ts';
import { memo } from './memo.ts';
import type { Part } from './settle.ts';

/** A part of HAProxy's configuration. Maps key it by app name or `swarm/<key>`. */
export type HaproxyPart = HaproxyApp | HaproxySwarm;

export function isSwarm(part: HaproxyPart): part is HaproxySwarm {
  return 'key' in part;
}

/** Separates the parts of apps from those of swarm keys. */
export function splitParts(parts: ReadonlyMap<string, HaproxyPart>): {
  apps: HaproxyApp[];
  swarm: HaproxySwarm[];
} {
  const all = [...parts.values()];
  return { apps: all.filter((part): part is HaproxyApp => !isSwarm(part)), swarm: all.filter(isSwarm) };
}

/** Returns a part's name as `covey status` shows it. */
export function nameOf(part: HaproxyPart): string {
  return isSwarm(part) ? `${SWARM_PREFIX}${part.key}` : part.name;
}

export interface PlacedSwarm {
  parts: Map<string, Part<HaproxySwarm>>;
  /** The reason why a key is not served as written. It is the same on every node. */
  faults: Map<string, string>;
  /** The last good parts, except those of keys that now conflict with an app or another key. */
  good: Map<string, HaproxyPart>;
}

/**
 * Builds the parts of the swarm keys and resolves their conflicts. An app takes precedence over a
 * key, and an older key over a newer one, so the error appears on the key that introduced the
 * conflict. A faulty key keeps its last good part unless that conflicts too.
 */
export function placeSwarm(
  { swarm = [], maintenance }: Pick<View, 'swarm' | 'maintenance'>,
  apps: ReadonlyMap<string, Part<HaproxyApp>>,
  good: ReadonlyMap<string, HaproxyPart>,
): PlacedSwarm {
  const resolved: PlacedSwarm = { parts: new Map(), faults: new Map(), good: new Map(good) };
  if (swarm.length === 0) return resolved;
  const claimed: Claimant[] = [...apps].flatMap(([name, part]) => {
    const live = 'value' in part ? part.value : good.get(name);
    return live ? [claimant(live)] : [];
  });
  for (const each of swarm.toSorted((a, b) => a.index - b.index)) {
    const name = `${SWARM_PREFIX}${each.key}`;
    const desired = 'error' in each ? undefined : { ...each.value, maintenance: maintenance.has(each.key) };
    const fault = 'error' in each ? each.error : desired && describeConflicts(claimant(desired), claimed);
    const last = good.get(name);
    const lastClashes = last !== undefined && describeConflicts(claimant(last), claimed) !== undefined;
    if (lastClashes) resolved.good.delete(name);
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
  return resolved;
}

/**
 * Replaces the parts that HAProxy has already rejected with errors, so that their claims do not
 * apply.
 */
export function withoutRefused(
  parts: ReadonlyMap<string, Part<HaproxyApp>>,
  rejected: ReadonlyMap<string, HaproxyApp>,
): Map<string, Part<HaproxyApp>> {
  const isRejected = (app: string, part: Part<HaproxyApp>) =>
    'value' in part && rejected.has(app) && isDeepStrictEqual(part.value, rejected.get(app));
  return new Map(
    [...parts].map(([app, part]) => [
      app,
      isRejected(app, part) ? { error: 'HAProxy rejected the configuration.' } : part,
    ]),
  );
}

/** Removes the swarm keys that conflict with an app. */
export function appsFirst(parts: ReadonlyMap<string, HaproxyPart>): Map<string, HaproxyPart> {
  const apps = splitParts(parts).apps.map(claimant);
  const stays = (part: HaproxyPart) =>
    !isSwarm(part) || describeConflicts(claimant(part), apps) === undefined;
  return new Map([...parts].filter(([, part]) => stays(part)));
}

/**
 * Returns a part's exclusive claims. The site addresses of apps are omitted, because the deploy
 * checks them.
 */
function claimant(part: HaproxyPart): Claimant {
  return {
    name: nameOf(part),
    urls: [],
    hosts: hostsIn(part),
    haproxy: part.haproxy ?? {},
    swarm: isSwarm(part),
  };
}

/** A cached `hostsOf` for a part's domains. */
export const hostsIn = memo((part: HaproxyPart) => hostsOf(nameOf(part), part.domains));

/** Describes the claims that conflict with existing ones. Returns undefined if there are none. */
function describeConflicts(mine: Claimant, claimed: readonly Claimant[]): string | undefined {
  const clashes = findClashes([...claimed, mine]).filter(({ apps }) => apps.includes(mine.name));
  return clashes.length === 0
    ? undefined
    : `${mine.name} claims ${clashes.map(describeClash(mine.name)).join('; ')}.`;
}

const describeClash =
  (own: string) =>
  ({ kind, value, apps }: Clash): string =>
    `${kind === 'bind' ? 'port' : kind} ${value}, which is already used by ${apps.filter((name) => name !== own).join(', ')}`;

/**
 * Rejects conflicting claims. HAProxy itself would let two frontends bind the same port and
 * distribute the clients between them.
 * @throws CoveyError `invalid`, naming both apps or swarm keys
 */
export function refuseClashes(parts: ReadonlyMap<string, HaproxyPart>): void {
  const [clash] = findClashes([...parts.values()].map(claimant));
  if (clash === undefined) return;
  const label = clash.kind === 'bind' ? 'port' : clash.kind;
  const claim = `${label} ${clash.value} is claimed by ${clash.apps.join(' and ')}`;
  throw new CoveyError('invalid', clash.kind === 'domain' ? `The ${claim}.` : `HAPROXY: the ${claim}`);
}
