import { uptime } from 'node:os';
import { volumeWritersOn, writtenVolumes } from '../../app/claims.ts';
import { balancedServicesOn, releaseNeedsOf } from '../../app/definition/balanced.ts';
import { volumeNames } from '../../app/definition/compose.ts';
import { projectOf } from '../../app/identity.ts';
import { APP_PREFIX, lockKey, replicaCopyLockKey } from '../../app/keys.ts';
import { automaticFailoverOf } from '../../app/protection-goal.ts';
import { type AppRecord, assertNoVolumeLost, deployDirectory, parseRecord } from '../../app/record.ts';
import { appNamesByProject, createAppFilter, createNodeQuery } from '../../cluster/app-queries.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { appIn, type ClusterView } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Locks } from '../../consul/lock.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import type { OutgoingMoves } from '../../engine/guards/outgoing-moves.ts';
import { nodesThatStartedApp, readJournal, startedStepsOf } from '../../engine/journal.ts';
import type { LeaseKeeper } from '../../lease/keeper.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import type { ReconcilePreconditions, ReconcileSituation } from './decide.ts';
import { isOperationOnlyPreparing } from './restart.ts';
import type { StandbyReleases } from './standby-releases.ts';

const REPLICA_TIMEOUT_MS = 5_000;

export interface ReconcileInspectDeps extends Pick<ClusterContext, 'node' | 'deployRoot' | 'peer'> {
  /** Whether the records have been read from Consul since the peer started. */
  isCurrent(): boolean;
  engine: Pick<Engine, 'containers'>;
  compose: Pick<Compose, 'config'>;
  store: Pick<VolumeStore, 'list' | 'provisional'>;
  locks: Pick<Locks, 'holder'>;
  kv: Pick<Kv, 'get'>;
  /** Scans the deploy directory once. The result returns the full paths of an app's releases. */
  deployments(): Promise<(app: string) => string[]>;
  lease: Pick<LeaseKeeper, 'forbids' | 'covers'>;
  outgoingMoves: Pick<OutgoingMoves, 'interrupted' | 'end'>;
  releases: Pick<StandbyReleases, 'isHere'>;
  /** The view that this node stored when it last ran. */
  remembered: ClusterView | undefined;
}

/** The apps' resources on this node. They are indexed, because there may be thousands of apps. */
export interface LocalAppResources {
  /** The containers by Compose project. */
  containers: ReadonlyMap<string, readonly Container[]>;
  volumes: ReadonlySet<string>;
  /** For each volume, the apps that own it or write to it on this node. */
  writers: ReadonlyMap<string, readonly string[]>;
  releaseDirs: (app: string) => string[];
  /** When the machine booted, in Unix milliseconds. */
  bootedAt: number;
}

/** The part of an app's situation that the loop tracks itself. */
export type ReconcileLoopState = Pick<ReconcileSituation, 'isBoot' | 'isCurrent' | 'isDue' | 'inBackOff'>;

export async function scanLocalResources(
  { node, engine, store, deployments }: ReconcileInspectDeps,
  { view, signal, project }: { view: ClusterView; signal: AbortSignal; project?: string },
  cachedContainers?: readonly Container[],
): Promise<LocalAppResources> {
  const containers =
    cachedContainers ?? (await engine.containers({ signal, ...(project === undefined ? {} : { project }) }));
  return {
    containers: Map.groupBy(containers, (container) => container.project),
    volumes: new Set(await store.list()),
    writers: volumeWritersOn(node, appsWritingVolumes(view)),
    releaseDirs: await deployments(),
    bootedAt: Date.now() - uptime() * 1000,
  };
}

const appsWritingVolumes = createAppFilter(({ record }) => writtenVolumes(record).length > 0);

/**
 * Returns the names of the recorded apps, followed by the local Compose projects without a record.
 */
export function appNamesToReconcile(view: ClusterView, { containers }: LocalAppResources): string[] {
  const projects = appNamesByProject(view);
  const unrecorded = [...containers.keys()].filter((name) => name !== '' && !projects.has(name));
  return view.apps.map(({ name }) => name).concat(unrecorded);
}

/** The apps of other masters that this node needs the release of, or runs services of. */
const assignedAppsOf = createNodeQuery(({ name, record }, node) =>
  releaseNeedsOf(node, record) || balancedServicesOn(node, record).length > 0 ? [name] : [],
);

/**
 * Returns a test whether an app has containers, volumes or releases on this node, or needs some as a
 * slave or additional node. Any other app is settled unless it is due, and in a large cluster that
 * is most apps.
 */
export function createLocalAppTest(
  node: string,
  view: ClusterView,
  local: LocalAppResources,
): (name: string) => boolean {
  const projects = appNamesByProject(view);
  const withVolumes = appsWritingVolumes(view).filter(({ record }) =>
    record.volumes.some((volume) => local.volumes.has(volume)),
  );
  const names = new Set([
    ...assignedAppsOf(node, view),
    ...[...local.containers.keys()].flatMap((project) => projects.get(project) ?? project),
    ...withVolumes.map(({ name }) => name),
  ]);
  return (name) => names.has(name) || local.releaseDirs(name).length > 0;
}

export async function buildReconcileSituation(
  deps: ReconcileInspectDeps,
  { view, local, name }: { view: ClusterView; local: LocalAppResources; name: string },
  { isBoot, isCurrent, isDue, inBackOff }: ReconcileLoopState,
): Promise<ReconcileSituation> {
  const { node, deployRoot, lease, remembered } = deps;
  const app = appIn(view, name);
  const recorded = app && 'record' in app ? app : undefined;
  const project = projectOf(name);
  // For another master's app, only the volumes that `leave` would remove are relevant. It spares
  // those that another app also uses.
  const isRelevant = (volume: string) =>
    recorded?.record.master === node || !local.writers.get(volume)?.some((other) => other !== name);
  return {
    node,
    deployRoot,
    app,
    isBoot,
    isCurrent,
    isDue,
    inBackOff,
    isDestroyed:
      app === undefined &&
      view.apps.length > 0 &&
      (remembered?.apps.some((previous) => projectOf(previous.name) === project) ?? false),
    bootedAt: local.bootedAt,
    containers: local.containers.get(project) ?? [],
    volumes: (recorded?.record.volumes ?? []).filter(
      (volume) => local.volumes.has(volume) && isRelevant(volume),
    ),
    releaseDirs: local.releaseDirs(name),
    isOut: 'out' in (view.balance?.get(name) ?? {}),
    hasRelease: !isCurrent || !recorded || (await deps.releases.isHere(recorded)),
    isForbidden: lease.forbids(name),
  };
}

/**
 * Returns true if an operation holds the app's lock. If Consul is unavailable, returns false,
 * because no operation can run. For an app with automatic failover it throws instead, because a
 * failover may be running on the other side of a partition.
 */
export async function isAppLocked(
  { locks, lease }: ReconcileInspectDeps,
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

/** Returns true if this node is receiving the app in order to become its slave. */
export async function isBecomingSlave(
  { locks, node }: ReconcileInspectDeps,
  app: string,
  signal: AbortSignal,
): Promise<boolean> {
  return (await locks.holder(replicaCopyLockKey(app, node), signal)) !== undefined;
}

/**
 * Returns true if Consul's leader has another record of the app than this node's view. If Consul is
 * unavailable, returns false, because the view is the newest state that this node can know.
 */
export async function isRecordOutdated(
  { kv }: ReconcileInspectDeps,
  { name, record }: { name: string; record: AppRecord },
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const entry = await kv.get(`${APP_PREFIX}${name}`, { signal, consistent: true });
    return entry !== undefined && parseRecord(name, entry.value).revision !== record.revision;
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'unavailable') return false;
    throw thrown;
  }
}

/** Queries the preconditions for starting an app as its master. Stops at the first that fails. */
export async function queryStartPreconditions(
  deps: ReconcileInspectDeps,
  { name, record }: { name: string; record: AppRecord },
  signal: AbortSignal,
): Promise<ReconcilePreconditions> {
  const newMaster = deps.outgoingMoves.interrupted(deployDirectory(deps.deployRoot, name, record));
  // An app that cannot be running on another node also starts without Consul.
  const needsConsul = deps.lease.covers(name) || newMaster !== undefined;
  try {
    return await readPreconditions(deps, { name, record, needsConsul }, signal);
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    if (newMaster === undefined || code !== 'unavailable') throw thrown;
    const reason = `The app may have moved to ${newMaster}, and this node restarted before it learned the outcome.`;
    throw new CoveyError(code, joinSentences([reason, message]), { cause: thrown });
  }
}

async function readPreconditions(
  deps: ReconcileInspectDeps,
  app: { name: string; record: AppRecord; needsConsul: boolean },
  signal: AbortSignal,
): Promise<ReconcilePreconditions> {
  const { name, record, needsConsul } = app;
  const preconditions: ReconcilePreconditions = {
    isLocked: await isAppLocked(deps, name, signal),
    isToBeUndone: false,
  };
  if (preconditions.isLocked) {
    if (!(await isOperationOnlyPreparing(deps, name, signal))) return preconditions;
    preconditions.isOnlyPreparing = true;
  } else preconditions.isToBeUndone = await hasPendingUndo(deps, app, signal);
  if (preconditions.isToBeUndone) return preconditions;
  if (needsConsul) {
    preconditions.master = await readCurrentMaster(deps, name, signal);
    if (preconditions.master !== deps.node) return preconditions;
  } else if (!deps.isCurrent()) await assertNotOnReplica(deps, app, signal);
  preconditions.lost = await describeLostVolumes(deps, name, record, signal);
  return preconditions;
}

/**
 * A cached record does not show that the replica has taken over while this node was off, so the replica
 * has to confirm it. After `covey cluster recover`, its peer rejects this node.
 * @throws CoveyError `unavailable` if it does not respond, or has containers of the app
 */
async function assertNotOnReplica(
  { peer }: ReconcileInspectDeps,
  { name, record: { slave, volumes, balanced } }: { name: string; record: AppRecord },
  signal: AbortSignal,
): Promise<void> {
  if (!slave || volumes.length === 0) return;
  const waiting = (reason: string) =>
    new CoveyError(
      'unavailable',
      `Consul is unavailable, and the app may have failed over to ${slave}, which ${reason}.`,
      {
        hint: `Bring Consul or ${slave} back. If ${slave} is lost, run \`covey cluster recover\` on this node.`,
      },
    );
  const { containers } = await peer(slave)
    .Observe({}, { signal, deadline: REPLICA_TIMEOUT_MS })
    .catch(() => Promise.reject(signal.reason ?? waiting('does not respond')));
  // The services of such an app run on several nodes anyway.
  if (!balanced && containers.some(({ app, state }) => app === name && state !== 'created'))
    throw waiting('has its containers');
}

/**
 * Returns true if an uncommitted operation has to be undone before the app starts. An undo on this
 * node may restore a volume, which must not be mounted then. And a slave that was lost before it
 * committed its failover may still be running the app.
 */
async function hasPendingUndo(
  { kv, node }: ReconcileInspectDeps,
  { name, record, needsConsul }: { name: string; record: AppRecord; needsConsul: boolean },
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const entry = (await readJournal(kv, name, signal))?.entry;
    if (entry === undefined || entry.committed) return false;
    if (automaticFailoverOf(record) && nodesThatStartedApp(entry).some((other) => other !== node))
      return true;
    return startedStepsOf(entry).some(({ step }) => step.node === node);
  } catch (thrown) {
    // No undo runs while Consul is unavailable, or from a journal that cannot be parsed.
    if (['unavailable', 'invalid'].includes(asCoveyError(thrown).code) && !needsConsul) return false;
    throw thrown;
  }
}

/** Reads the master from Consul's leader, because the local view may not show a failover yet. */
async function readCurrentMaster(
  { kv }: ReconcileInspectDeps,
  app: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const entry = await kv.get(`${APP_PREFIX}${app}`, { signal, consistent: true });
  return entry && parseRecord(app, entry.value).master;
}

/**
 * Returns an error text if the app has lost a volume. Records of the original Python deployer also
 * list volumes that no service uses. Those were never created and are ignored.
 */
async function describeLostVolumes(
  { store, compose, deployRoot }: ReconcileInspectDeps,
  app: string,
  record: AppRecord,
  signal: AbortSignal,
): Promise<string | undefined> {
  const provisional = await store.provisional();
  const present = (await store.list()).filter((volume) => !provisional.includes(volume));
  if (record.volumes.every((volume) => present.includes(volume))) return undefined;
  const project = projectOf(app);
  const directory = deployDirectory(deployRoot, app, record);
  const config = await compose.config(directory, project, { signal });
  try {
    assertNoVolumeLost({ name: app, record }, volumeNames(config, project), present);
    return undefined;
  } catch (thrown) {
    const { message, hint = '' } = asCoveyError(thrown);
    return joinSentences([message, hint]);
  }
}
