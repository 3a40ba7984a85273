import { isIP } from 'node:net';
import { snapshotted } from '../app/definition/schedules.ts';
import { type Hold, parseHold } from '../app/hold.ts';
import { APP_PREFIX, HOLD_PREFIX, MAINTENANCE_PREFIX } from '../app/keys.ts';
import { keptIn, type Maintained } from '../app/maintained.ts';
import { type AppRecord, parseRecord } from '../app/record.ts';
import { parseSwarm, type SwarmKey, swarmKeyOf } from '../app/swarm.ts';
import type { KvEntry } from '../consul/kv.ts';
import type { Member } from '../consul/members.ts';
import { asCoveyError } from '../lib/errors.ts';
import { isIdentifier } from '../render/haproxy/line.ts';

/** One app as its record says, or why its record cannot be read. */
export type ViewedApp = { name: string; index: number } & ({ record: AppRecord } | { error: string });

/** One whose record can be read. */
export type RecordedApp = Extract<ViewedApp, { record: AppRecord }>;

/** Returns the names of the members that are alive. */
export function liveNames(members: readonly Member[]): string[] {
  return members.filter((member) => member.state === 'alive').map((member) => member.name);
}

type Apps = Pick<View, 'apps'>;

export const recordedIn = ({ apps }: { apps: readonly ViewedApp[] }): readonly RecordedApp[] =>
  indexOf(apps).recorded;

export const appIn = (view: Apps | undefined, name: string): ViewedApp | undefined =>
  view && indexOf(view.apps).byName.get(name);

/** Undefined also where it can't be read. */
export function recordOf(view: Apps | undefined, name: string): AppRecord | undefined {
  const app = appIn(view, name);
  return app && 'record' in app ? app.record : undefined;
}

interface Index {
  recorded: readonly RecordedApp[];
  byName: ReadonlyMap<string, ViewedApp>;
}

/** Who looks at each of thousands of apps asks for one of them, or for all, each time. */
const indexes = new WeakMap<readonly ViewedApp[], Index>();

function indexOf(apps: readonly ViewedApp[]): Index {
  const found = indexes.get(apps) ?? {
    recorded: apps.flatMap((app) => ('record' in app ? [app] : [])),
    byName: new Map(apps.map((app) => [app.name, app])),
  };
  indexes.set(apps, found);
  return found;
}

/** One swarm key as it is written, or why it cannot be read. */
type ViewedSwarm = { key: string; index: number } & ({ value: SwarmKey } | { error: string });

/** A hold, and the version of its key in Consul. */
export type ViewedHold = Hold & { index: number };

/** Whether the record that was committed with an open hold is not here yet. */
export const isEarly = ({ state, index }: Pick<ViewedHold, 'state' | 'index'>, record: number): boolean =>
  state === 'open' && record < index;

/**
 * What this node knows better than generation `index` of an app's record: that it is being taken
 * out, or which release runs here before that is recorded.
 */
export type BalanceState =
  | { readonly out: 'leaving' | 'gone' }
  | { readonly record: AppRecord; readonly index: number };

/** Containers to which requests go that are for others by their names. */
export interface StandIns {
  /** Container -> the hosts that stand in for it. */
  names: Readonly<Record<string, readonly string[]>>;
  /** The generation of the app's record after which they do. */
  after: number;
}

/** An app of which Consul has another record than the one that counts, or none. */
export interface Dispute {
  app: string;
  known: string;
  /** Consul's; null: it has none. */
  said: string | null;
  /** Consul's index of that; 0: it has none. */
  index: number;
}

/** All that the routes of a node follow from. */
export interface View {
  apps: ViewedApp[];
  maintenance: ReadonlySet<string>;
  members: readonly Pick<Member, 'name' | 'address'>[];
  /** Absent: none. */
  swarm?: ViewedSwarm[];
  /** What this node knows better than the records of apps that run on several nodes, by app. */
  balance?: ReadonlyMap<string, BalanceState>;
  /** What stands in on this node for containers of apps, by app. Absent: nothing. */
  standIns?: ReadonlyMap<string, StandIns>;
  /** How many containers services of apps have on this node, where they have several, by app. */
  replicas?: ReadonlyMap<string, Readonly<Record<string, number>>>;
  /** By the app's name. Absent: none. */
  holds?: ReadonlyMap<string, ViewedHold>;
  /** Apps of which Consul says something else than `apps`. Absent: none. */
  disputes?: readonly Dispute[];
  /** Apps whose maintenance, or its end, Consul had forgotten. Absent: none. */
  kept?: readonly string[];
}

/** The raw entries of a view, as they are kept on disk for the time without Consul. */
export interface Sources extends Maintained {
  apps: readonly Pick<KvEntry, 'key' | 'value' | 'modifyIndex'>[];
  members: readonly Pick<Member, 'name' | 'address'>[];
  /** Absent in what an older version kept: none. */
  swarm?: readonly Pick<KvEntry, 'key' | 'value' | 'modifyIndex'>[] | undefined;
  holds?: readonly Pick<KvEntry, 'key' | 'value' | 'modifyIndex'>[] | undefined;
  /** What Consul says besides, before the gate has made `apps` those that count. Not kept. */
  known?: readonly Pick<KvEntry, 'key' | 'value' | 'modifyIndex'>[] | undefined;
  /** Once they are. Not kept either. */
  disputes?: readonly Dispute[] | undefined;
  /** Not all nodes know them: one of these apps may turn out to be destroyed. Not kept. */
  isUntold?: boolean | undefined;
}

/** @param read and `readKey` give an app, or a swarm key, of its name, value and index */
export function viewOf(sources: Sources, read = readApp, readKey = readSwarm): View {
  const apps = readApps(sources.apps, read);
  const kept = keptIn(sources);
  return {
    apps,
    maintenance: new Set(sources.maintenance.map((key) => key.slice(MAINTENANCE_PREFIX.length))),
    members: withMasters(sources.members, apps),
    swarm: (sources.swarm ?? []).flatMap(({ key: path, value, modifyIndex }) => {
      const key = swarmKeyOf(path);
      return key === undefined ? [] : [readKey(key, value, modifyIndex)];
    }),
    holds: new Map((sources.holds ?? []).flatMap(readHold)),
    ...(sources.disputes?.length && { disputes: sources.disputes }),
    ...(kept.length > 0 && { kept }),
  };
}

/** What cannot be read holds nothing. */
function readHold({ key, value, modifyIndex }: Sources['apps'][number]): [string, ViewedHold][] {
  const hold = parseHold(value);
  return hold === undefined ? [] : [[key.slice(HOLD_PREFIX.length), { ...hold, index: modifyIndex }]];
}

/** What the entries below `app/` say; the folder itself, as Consul's web page makes it, is none. */
export function readApps(entries: Sources['apps'], read = readApp): ViewedApp[] {
  return entries.flatMap(({ key, value, modifyIndex }) => {
    const name = key.slice(APP_PREFIX.length);
    return name ? [read(name, value, modifyIndex)] : [];
  });
}

/** The replicated volumes that records name; undefined: one can't be read, and may name any. */
export function volumesIn(view: Pick<View, 'apps'>): ReadonlySet<string> | undefined {
  const apps = recordedIn(view);
  return apps.length < view.apps.length
    ? undefined
    : new Set(apps.flatMap(({ record }) => snapshotted(record)));
}

/** A node that boots hears of members one by one; the masters of apps it knows at once. */
function withMasters(members: View['members'], apps: readonly ViewedApp[]): View['members'] {
  const known = new Map(members.map(({ name, address }) => [name, address]));
  for (const { record } of recordedIn({ apps })) {
    const { master, ip } = record;
    // what is no node and no address is that app's own fault, and no part of the view of others
    if (!known.has(master) && isIP(ip) !== 0 && isIdentifier(master)) known.set(master, ip);
  }
  return [...known].map(([name, address]) => ({ name, address }));
}

export function readApp(name: string, value: string, index: number): ViewedApp {
  try {
    return { name, index, record: parseRecord(name, value) };
  } catch (thrown) {
    return { name, index, error: asCoveyError(thrown).message };
  }
}

function readSwarm(key: string, value: string, index: number): ViewedSwarm {
  try {
    return { key, index, value: parseSwarm(key, value) };
  } catch (thrown) {
    return { key, index, error: asCoveyError(thrown).message };
  }
}

/**
 * As `viewOf`, view after view: an app or a swarm key whose entry has not changed is the same
 * object as before, so nothing is read, judged or made of it anew.
 */
export function createViewer(): (sources: Sources) => View {
  const apps = remembering(readApp);
  const keys = remembering(readSwarm);
  return (sources) => viewOf(sources, apps(), keys());
}

type Read<T> = (name: string, value: string, index: number) => T;

/** Gives what reads the entries of one view, and knows those of the view before. */
function remembering<T extends { index: number }>(read: Read<T>): () => Read<T> {
  let now = new Map<string, { value: string; made: T }>();
  return () => {
    const known = now;
    now = new Map();
    return (name, value, index) => {
      const before = known.get(name);
      const isSame = before?.value === value && before.made.index === index;
      const made = isSame ? before.made : read(name, value, index);
      // the newest text, of which others know too: not two of each
      now.set(name, { value, made });
      return made;
    };
  };
}
