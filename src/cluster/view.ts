import { isIP } from 'node:net';
import { snapshottedVolumes } from '../app/definition/schedules.ts';
import { type Hold, parseHold } from '../app/hold.ts';
import { APP_PREFIX, CORDON_PREFIX, HOLD_PREFIX, MAINTENANCE_PREFIX } from '../app/keys.ts';
import { type MaintenanceState, restoredMaintenanceApps } from '../app/maintenance.ts';
import { type AppRecord, parseRecord } from '../app/record.ts';
import { parseSwarm, type SwarmKey, swarmKeyOf } from '../app/swarm.ts';
import type { KvEntry } from '../consul/kv.ts';
import type { Member } from '../consul/members.ts';
import { asCoveyError } from '../lib/errors.ts';
import { incrementalFlatMap } from '../lib/incremental.ts';
import { memoizeByObject } from '../lib/memoize.ts';
import { type Cordon, parseCordon } from '../placement/cordon.ts';
import { isHaproxyIdentifier } from '../render/haproxy/line.ts';

/** An app with either its record or the reason why the record is unreadable. */
export type ViewedApp = { name: string; index: number } & ({ record: AppRecord } | { error: string });

/** An app whose record is readable. */
export type RecordedApp = Extract<ViewedApp, { record: AppRecord }>;

/** Returns the names of the members that are alive. */
export function liveMemberNames(members: readonly Member[]): string[] {
  return members.filter((member) => member.state === 'alive').map((member) => member.name);
}

type Apps = Pick<ClusterView, 'apps'>;

export const recordedAppsIn = ({ apps }: { apps: readonly ViewedApp[] }): readonly RecordedApp[] =>
  indexOf(apps).recorded;

export const appIn = (view: Apps | undefined, name: string): ViewedApp | undefined =>
  view && indexOf(view.apps).byName.get(name);

/** Returns undefined if the app does not exist or its record is unreadable. */
export function recordOf(view: Apps | undefined, name: string): AppRecord | undefined {
  const app = appIn(view, name);
  return app && 'record' in app ? app.record : undefined;
}

interface Index {
  recorded: readonly RecordedApp[];
  byName: ReadonlyMap<string, ViewedApp>;
}

/** Cached per list, because callers that loop over thousands of apps do a lookup for each one. */
const indexOf = memoizeByObject((apps: readonly ViewedApp[]): Index => {
  const byName = new Map<string, ViewedApp>();
  for (const app of apps) byName.set(app.name, app);
  return { recorded: apps.filter((app) => 'record' in app), byName };
});

/** A swarm key with either its value or the reason why the value is unreadable. */
type ViewedSwarm = { key: string; index: number } & ({ value: SwarmKey } | { error: string });

/** A hold, with the version of its key in Consul. */
export type ViewedHold = Hold & {
  index: number;
  /** Set for a renamed app that shares the hold of its former name. See `HaproxyApp.exitKeys`. */
  exitKeys?: Readonly<Record<string, string>>;
};

/** Returns whether a hold is open but the record that was committed with it has not arrived yet. */
export const isHoldAheadOfRecord = (
  { state, index }: Pick<ViewedHold, 'state' | 'index'>,
  recordIndex: number,
): boolean => state === 'open' && recordIndex < index;

/**
 * Local state that overrides the record of a multi-node app. Either this node is being taken out of
 * load balancing, or it already runs a release that is not committed yet and will replace
 * generation `index` of the record.
 */
export type BalanceState =
  { readonly out: 'leaving' | 'gone' } | { readonly record: AppRecord; readonly index: number };

/** Containers that receive the requests that the routes address to other containers. */
export interface ContainerReplacements {
  /** Container name -> the hosts that replace it. */
  names: Readonly<Record<string, readonly string[]>>;
  /** The replacements apply to generations of the app's record that are later than this one. */
  after: number;
}

/** An app whose record in Consul is missing or differs from the authoritative one, `known`. */
export interface RecordConflict {
  app: string;
  known: string;
  /** The record in Consul, or null if Consul has none. */
  inConsul: string | null;
  /** The index of the record in Consul, or 0 if Consul has none. */
  index: number;
}

/** The cluster state from which a node derives its routes. */
export interface ClusterView {
  apps: readonly ViewedApp[];
  maintenance: ReadonlySet<string>;
  members: readonly Pick<Member, 'name' | 'address'>[];
  /** Absent if there are no swarm keys. */
  swarm?: ViewedSwarm[];
  /** This node's overrides of the records of multi-node apps, by app name. */
  balance?: ReadonlyMap<string, BalanceState>;
  /** The replacement containers on this node, by app name. Absent if there are none. */
  standIns?: ReadonlyMap<string, ContainerReplacements>;
  /** The container count of each service that has several containers on this node, by app name. */
  replicas?: ReadonlyMap<string, Readonly<Record<string, number>>>;
  /** The holds by app name. Absent if there are none. */
  holds?: ReadonlyMap<string, ViewedHold>;
  /** The cordons by node name. Absent if there are none. */
  cordons?: ReadonlyMap<string, Cordon>;
  /** The apps whose record in Consul differs from the one in `apps`. Absent if there are none. */
  disputes?: readonly RecordConflict[];
  /** The apps whose maintenance state (on or off) Consul had lost. Absent if there are none. */
  kept?: readonly string[];
}

/** The raw entries of a view. They are cached on disk for use while Consul is unreachable. */
export interface ViewSources extends MaintenanceState {
  apps: readonly Pick<KvEntry, 'key' | 'value' | 'modifyIndex'>[];
  members: readonly Pick<Member, 'name' | 'address'>[];
  /** Absent in a cache that an older version wrote, which means that there are no swarm keys. */
  swarm?: readonly Pick<KvEntry, 'key' | 'value' | 'modifyIndex'>[] | undefined;
  cordons?: readonly Pick<KvEntry, 'key' | 'value' | 'modifyIndex'>[] | undefined;
  holds?: readonly Pick<KvEntry, 'key' | 'value' | 'modifyIndex'>[] | undefined;
  /**
   * The `covey/known/` entries, from which the gate determines the authoritative `apps`. Not
   * cached.
   */
  known?: readonly Pick<KvEntry, 'key' | 'value' | 'modifyIndex'>[] | undefined;
  /** The conflicts that the gate has found. Not cached. */
  disputes?: readonly RecordConflict[] | undefined;
  /**
   * True while some conflicts are not published to all nodes yet. One of those apps may still turn
   * out to be destroyed. Not cached.
   */
  isUntold?: boolean | undefined;
}

/**
 * Builds a view. `read` parses the apps' entries, and `readKey` a swarm key from its name, value and index.
 */
export function viewOf(
  sources: ViewSources,
  read: (entries: ViewSources['apps']) => readonly ViewedApp[] = readApps,
  readKey = readSwarm,
): ClusterView {
  const apps = read(sources.apps);
  const restoredMaintenance = restoredMaintenanceApps(sources);
  return {
    apps,
    maintenance: new Set(sources.maintenance.map((key) => key.slice(MAINTENANCE_PREFIX.length))),
    members: withMasters(sources.members, apps),
    swarm: (sources.swarm ?? []).flatMap(({ key: path, value, modifyIndex }) => {
      const key = swarmKeyOf(path);
      return key === undefined ? [] : [readKey(key, value, modifyIndex)];
    }),
    holds: new Map((sources.holds ?? []).flatMap(readHold)),
    ...(sources.cordons?.length && {
      cordons: new Map(
        sources.cordons.map(({ key, value }) => [key.slice(CORDON_PREFIX.length), parseCordon(value)]),
      ),
    }),
    ...(sources.disputes?.length && { disputes: sources.disputes }),
    ...(restoredMaintenance.length > 0 && { kept: restoredMaintenance }),
  };
}

/** An unreadable hold is ignored, so it holds no requests. */
function readHold({ key, value, modifyIndex }: ViewSources['apps'][number]): [string, ViewedHold][] {
  const hold = parseHold(value);
  return hold === undefined ? [] : [[key.slice(HOLD_PREFIX.length), { ...hold, index: modifyIndex }]];
}

/** Parses the entries under `app/`. Skips the folder key that Consul's web UI creates. */
export function readApps(entries: ViewSources['apps'], read = readApp): ViewedApp[] {
  return entries
    .filter(({ key }) => key.length > APP_PREFIX.length)
    .map(({ key, value, modifyIndex }) => read(key.slice(APP_PREFIX.length), value, modifyIndex));
}

/**
 * Returns the replicated volumes that the records name. Returns undefined if a record is
 * unreadable, because that record could name any volume.
 */
export function replicatedVolumesIn(view: Pick<ClusterView, 'apps'>): ReadonlySet<string> | undefined {
  return recordedAppsIn(view).length < view.apps.length ? undefined : setOf(volumesOf(view.apps));
}

const volumesOf = incrementalFlatMap((app: ViewedApp) =>
  'record' in app ? snapshottedVolumes(app.record) : [],
);
const setOf = memoizeByObject((volumes: readonly string[]) => new Set(volumes));

/**
 * Adds the apps' masters to the members. A booting node discovers members one by one, but has the
 * masters from the records immediately.
 */
function withMasters(members: ClusterView['members'], apps: readonly ViewedApp[]): ClusterView['members'] {
  const addresses = new Map(members.map(({ name, address }) => [name, address]));
  for (const { name, address } of mastersOf(apps)) if (!addresses.has(name)) addresses.set(name, address);
  return [...addresses].map(([name, address]) => ({ name, address }));
}

/** An invalid node name or address is a fault of that app, and must not affect other apps. */
const mastersOf = incrementalFlatMap((app: ViewedApp) => {
  if (!('record' in app)) return [];
  const { master, ip } = app.record;
  return isIP(ip) !== 0 && isHaproxyIdentifier(master) ? [{ name: master, address: ip }] : [];
});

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
 * Returns a function like `viewOf` for successive views. An app or swarm key whose entry is
 * unchanged keeps its object identity, so it is not parsed, validated or rendered again.
 */
export function createViewBuilder(): (sources: ViewSources) => ClusterView {
  let last: ClusterView | undefined;
  const values = new WeakMap<ViewedApp | ViewedSwarm, string>();

  /** An entry may be a new object with the same content, such as the record of a conflict. */
  const reusing =
    <T extends ViewedApp | ViewedSwarm>(read: Read<T>, findLast: (name: string) => T | undefined): Read<T> =>
    (name, value, index) => {
      const before = findLast(name);
      const parsed =
        before?.index === index && values.get(before) === value ? before : read(name, value, index);
      // Store the newest string, which other code also references, to avoid two copies in memory.
      values.set(parsed, value);
      return parsed;
    };
  const readChanged = reusing(readApp, (name) => appIn(last, name));
  const apps = incrementalFlatMap((entry: ViewSources['apps'][number]) => readApps([entry], readChanged));
  const readKey = reusing(readSwarm, (name) => last?.swarm?.find(({ key }) => key === name));
  return (sources) => {
    last = viewOf(sources, apps, readKey);
    return last;
  };
}

type Read<T> = (name: string, value: string, index: number) => T;
