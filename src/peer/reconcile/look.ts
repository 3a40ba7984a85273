import { uptime } from 'node:os';
import { writersOn } from '../../app/claims.ts';
import { composeSchema, volumeNames } from '../../app/definition/compose.ts';
import { projectOf } from '../../app/identity.ts';
import { APP_PREFIX, lockKey } from '../../app/keys.ts';
import { type AppRecord, assertNoVolumeLost, deployFolder, parseRecord } from '../../app/record.ts';
import { appIn, recordedIn, type View } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Locks } from '../../consul/lock.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { begunOf, readJournal, startersOf } from '../../engine/journal.ts';
import type { Keeper } from '../../lease/keeper.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Store } from '../../volumes/store.ts';
import type { Asked, Situation } from './decide.ts';
import type { Releases } from './releases.ts';

export interface LookDeps {
  node: string;
  deployRoot: string;
  engine: Pick<Engine, 'containers'>;
  compose: Pick<Compose, 'config'>;
  store: Pick<Store, 'list' | 'provisional'>;
  locks: Pick<Locks, 'holder'>;
  kv: Pick<Kv, 'get'>;
  /** What tells the full paths of an app's folders on this node, by one look at the disk. */
  deployments(): Promise<(app: string) => string[]>;
  lease: Pick<Keeper, 'forbids' | 'covers'>;
  releases: Pick<Releases, 'isHere'>;
  /** What this node knew when it last ran. */
  remembered: View | undefined;
}

/** All by what they are looked for: there may be thousands of apps. */
export interface Here {
  /** By the project that they are of. */
  containers: ReadonlyMap<string, readonly Container[]>;
  volumes: ReadonlySet<string>;
  /** Volume -> apps that have it, or write to it here. */
  writers: ReadonlyMap<string, readonly string[]>;
  folders: (app: string) => string[];
  /** When the machine was started, in unix ms. */
  bootedAt: number;
}

/** What the loop itself knows of an app. */
export type Course = Pick<Situation, 'isBoot' | 'isCurrent' | 'isDue' | 'later'>;

export async function lookAt(
  { node, engine, store, deployments }: LookDeps,
  { view, signal, project }: { view: View; signal: AbortSignal; project?: string },
): Promise<Here> {
  const containers = await engine.containers({ signal, ...(project === undefined ? {} : { project }) });
  return {
    containers: Map.groupBy(containers, (one) => one.project),
    volumes: new Set(await store.list()),
    writers: writersOn(node, recordedIn(view)),
    folders: await deployments(),
    bootedAt: Date.now() - uptime() * 1000,
  };
}

/** The apps of the records, and by their projects' names those of which something is here. */
export function namesOf({ apps }: View, { containers }: Here): string[] {
  const projects = new Set(apps.map(({ name }) => projectOf(name)));
  const others = [...containers.keys()].filter((name) => name !== '' && !projects.has(name));
  return [...apps.map(({ name }) => name), ...others];
}

export async function situationOf(
  deps: LookDeps,
  { view, here, name }: { view: View; here: Here; name: string },
  course: Course,
): Promise<Situation> {
  const { node, deployRoot, lease, remembered } = deps;
  const app = appIn(view, name);
  const recorded = app && 'record' in app ? app : undefined;
  const project = projectOf(name);
  // Of another master's app those that `leave` takes: none that a third app has too.
  const isTaken = (volume: string) =>
    recorded?.record.master === node || !here.writers.get(volume)?.some((other) => other !== name);
  return {
    node,
    deployRoot,
    app,
    ...course,
    isDestroyed:
      app === undefined &&
      view.apps.length > 0 &&
      (remembered?.apps.some((one) => projectOf(one.name) === project) ?? false),
    bootedAt: here.bootedAt,
    containers: here.containers.get(project) ?? [],
    volumes: (recorded?.record.volumes ?? []).filter((volume) => here.volumes.has(volume) && isTaken(volume)),
    folders: here.folders(name),
    isOut: 'out' in (view.balance?.get(name) ?? {}),
    hasRelease: !course.isCurrent || !recorded || (await deps.releases.isHere(recorded)),
    isForbidden: lease.forbids(name),
  };
}

/** Without Consul no operation runs, but a takeover of an app that others may take over. */
export async function isLocked(
  { locks, lease }: LookDeps,
  app: string,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    return (await locks.holder(lockKey(app), signal)) !== undefined;
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'unavailable' && !lease.covers(app)) return false;
    throw thrown;
  }
}

/** What to know before an own app starts. One question leads to the next: none is in vain. */
export async function askBeforeStart(
  deps: LookDeps,
  { name, record }: { name: string; record: AppRecord },
  signal: AbortSignal,
): Promise<Asked> {
  const asked: Asked = { isLocked: await isLocked(deps, name, signal), isToBeUndone: false };
  if (asked.isLocked) return asked;
  asked.isToBeUndone = await isToBeUndone(deps, name, record, signal);
  if (asked.isToBeUndone) return asked;
  // An app that nobody can take over need not be asked for: it starts without Consul too.
  if (deps.lease.covers(name)) {
    asked.master = await masterOf(deps, name, signal);
    if (asked.master !== deps.node) return asked;
  }
  asked.lost = await lostOf(deps, name, record, signal);
  return asked;
}

/**
 * An undo here may put a volume back, which nothing may have mounted then. A slave that took over,
 * and was lost before that was recorded, may still run the app.
 */
async function isToBeUndone(
  { kv, node, lease }: LookDeps,
  app: string,
  record: AppRecord,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const entry = (await readJournal(kv, app, signal))?.entry;
    if (entry === undefined || entry.committed) return false;
    if (record.takeover && startersOf(entry).some((other) => other !== node)) return true;
    return begunOf(entry).some(({ step }) => step.node === node);
  } catch (thrown) {
    // Without Consul nothing is undone, and what can't be read nobody undoes.
    if (['unavailable', 'invalid'].includes(asCoveyError(thrown).code) && !lease.covers(app)) return false;
    throw thrown;
  }
}

/** The records that this node follows come late, and another may have taken over. */
async function masterOf({ kv }: LookDeps, app: string, signal: AbortSignal): Promise<string | undefined> {
  const found = await kv.get(`${APP_PREFIX}${app}`, { signal, consistent: true });
  return found && parseRecord(app, found.value).master;
}

/** The original's records name volumes that no service uses too; those were never made. */
async function lostOf(
  { store, compose, deployRoot }: LookDeps,
  app: string,
  record: AppRecord,
  signal: AbortSignal,
): Promise<string | undefined> {
  const provisional = await store.provisional();
  const present = (await store.list()).filter((volume) => !provisional.includes(volume));
  if (record.volumes.every((volume) => present.includes(volume))) return undefined;
  const project = projectOf(app);
  const folder = deployFolder(deployRoot, app, record);
  const config = composeSchema.parse(await compose.config(folder, project, { signal }));
  try {
    assertNoVolumeLost(record, volumeNames(config, project), present);
    return undefined;
  } catch (thrown) {
    const { message, hint = '' } = asCoveyError(thrown);
    return joinSentences([message, hint]);
  }
}
