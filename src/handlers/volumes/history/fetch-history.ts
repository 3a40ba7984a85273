import { replicationIntervalMs } from '../../../app/definition/schedules.ts';
import { projectOf } from '../../../app/identity.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { loadReleases } from '../../../cluster/releases.ts';
import type { EngineContext } from '../../../engine/context.ts';
import { readJournal } from '../../../engine/journal.ts';
import { type BackgroundRunner, runWithoutLock } from '../../../engine/operations/background-preparation.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { poll } from '../../../lib/retry.ts';
import { logFailedWrite } from '../../../lib/state-file.ts';
import type { ReplicationStates } from '../../../volumes/replicas.ts';
import { isReplicationSnapshot } from '../../../volumes/sets.ts';
import {
  assertSnapshotName,
  bySnapshotDate,
  newestSnapshotOf,
  type SnapshotName,
} from '../../../volumes/snapshot-name.ts';
import type { VolumeSnapshot, VolumeStore } from '../../../volumes/store.ts';
import type { SnapshotPins } from '../../../volumes/transfer/pins.ts';
import { querySnapshotsOnNodes } from '../snapshots.ts';
import type { PastSnapshots } from './past-snapshots.ts';
import { historyVolumesOf, retainedHistoryOf, selectSnapshotsToFetch } from './retained.ts';

export interface HistoryFetchDeps
  extends Pick<
    EngineContext,
    'node' | 'kv' | 'peer' | 'members' | 'timeouts' | 'logger' | 'fenceWithoutLock' | 'performerFor'
  > {
  store: Pick<VolumeStore, 'snapshots'>;
  pins: Pick<SnapshotPins, 'common'>;
  replicas: Pick<ReplicationStates, 'of' | 'recordPending'>;
  past: Pick<PastSnapshots, 'observe'>;
  /** Returns the free share of the volume store, from 0 to 1. */
  freeShare(): Promise<number>;
}

interface HistoryFetch {
  app: NamedRecord;
  others: readonly NamedRecord[];
  /** The nodes to query. If absent, all nodes are queried. */
  nodes?: readonly string[] | undefined;
  /** No further transfer starts after this many milliseconds. Tests override it. */
  turnMs?: number;
}

interface HistoryFetchResult {
  /** False if the turn was over before all snapshots were fetched. */
  isFinished: boolean;
  /** False if a live node could not be queried. */
  haveAllResponded: boolean;
}

/** A long history is fetched in turns, so that it does not hold up new snapshots or other apps. */
const TURN_MS = 30_000;

/** Old snapshots must not use the space that running apps need. `covey node doctor` warns below 10%. */
const MIN_FREE_SHARE = 0.15;

const GUARD_INTERVAL_MS = 1_000;

/**
 * Fetches the snapshots of an app's history that this node, its master or slave, lacks. A snapshot
 * that cannot be fetched does not hold up the others.
 * Errors: `locked` or `cancelled` if an operation on the app is running or unfinished; `refused` if
 * the store is nearly full; those of the first failed transfer.
 */
export async function fetchHistory(
  deps: HistoryFetchDeps,
  request: HistoryFetch,
  signal: AbortSignal,
): Promise<HistoryFetchResult> {
  const { node, kv, past, logger } = deps;
  const { name: app } = request.app;
  const stop = new AbortController();
  const options = { app, signal: AbortSignal.any([signal, stop.signal]), onChange: () => undefined };
  return runWithoutLock(deps, options, async (runner) => {
    // The snapshots of an unfinished operation may still be undone.
    const journal = await readJournal(kv, app, signal);
    if (journal && !journal.entry.committed)
      throw new CoveyError('locked', `An operation on ${app} is unfinished.`);
    const owner = { ...request.app, others: request.others, releases: await loadReleases(kv, app, signal) };
    const query = { project: projectOf(app), volumes: historyVolumesOf(owner) };
    const members = (await deps.members()).filter(
      ({ name, state }) => name !== node && state !== 'left' && (request.nodes?.includes(name) ?? true),
    );
    const { replies, failures } = await querySnapshotsOnNodes(deps, members, query, signal);
    const local = (await deps.store.snapshots()).filter(
      ({ volume, subvolume }) =>
        subvolume.readonly && (query.volumes.includes(volume) || volume.startsWith(`${query.project}_`)),
    );
    const own = local.map(({ name }) => name);
    await runner.assertUninterrupted();
    await requestReplication(deps, owner, local);

    const anywhere = [...own, ...replies.flatMap(({ snapshots }) => snapshots)];
    const isComplete = request.nodes === undefined && failures.length === 0;
    const earlier = await past.observe(app, own, isComplete ? anywhere : undefined);
    const missing = selectSnapshotsToFetch(
      owner,
      { node, own, now: Date.now() },
      retainedHistoryOf(owner, anywhere, Date.now()),
    );
    // The partner shares the most snapshots with this node, so its increments are the smallest.
    const isPartner = (name: string) => name === owner.record.master || name === owner.record.slave;
    const sources = replies.toSorted((a, b) => Number(isPartner(b.node)) - Number(isPartner(a.node)));
    const fetched: string[] = [];
    const errors: CoveyError[] = [];
    const turnEndsAt = performance.now() + (request.turnMs ?? TURN_MS);
    let isFinished = true;
    try {
      for (const snapshot of missing.filter(({ name }) => !earlier.has(name))) {
        isFinished = fetched.length === 0 || performance.now() < turnEndsAt;
        if (!isFinished) break;
        const holders = sources
          .filter(({ snapshots }) => snapshots.includes(snapshot.name))
          .map((each) => each.node);
        const error = await whileAllowed(deps, runner, stop, () =>
          fetchFromAny(node, runner, snapshot, holders),
        );
        signal.throwIfAborted();
        if (error === undefined) fetched.push(snapshot.name);
        // The holder has purged it in the meantime.
        else if (error.code !== 'not-found') errors.push(error);
      }
    } finally {
      if (fetched.length > 0) {
        await past.observe(app, [...own, ...fetched]);
        logger.info({ app, count: fetched.length, snapshots: fetched }, 'Fetched earlier snapshots');
      }
    }
    if (isFinished && errors[0]) throw errors[0];
    const isAlive = (name: string) => members.some((each) => each.name === name && each.state === 'alive');
    return { isFinished, haveAllResponded: !failures.some((each) => isAlive(each.node)) };
  });
}

/** Returns the last holder's error if none of them can send the snapshot. */
async function fetchFromAny(
  to: string,
  runner: BackgroundRunner,
  { volume, name }: SnapshotName,
  holders: readonly string[],
): Promise<CoveyError | undefined> {
  let error: CoveyError | undefined;
  for (const holder of holders) {
    try {
      await runner.prepare(holder, `send snapshot ${name} to ${to}`, {
        kind: 'send',
        volumes: [volume],
        snapshots: { [volume]: name },
        to,
        rounds: 1,
        passing: true,
        background: true,
      });
      return undefined;
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      error = new CoveyError(code, `${holder} cannot send snapshot ${name}: ${message}`, { cause: thrown });
    }
  }
  return error;
}

/**
 * Runs a transfer, but aborts it through `stop` and throws if the store becomes too full or an
 * operation starts. An operation itself aborts only the transfers of the nodes that run its steps.
 */
async function whileAllowed<T>(
  { node, freeShare }: HistoryFetchDeps,
  runner: BackgroundRunner,
  stop: AbortController,
  transfer: () => Promise<T>,
): Promise<T> {
  async function assertAllowed(): Promise<void> {
    await runner.assertUninterrupted();
    if ((await freeShare()) < MIN_FREE_SHARE)
      throw new CoveyError(
        'refused',
        `Less than ${MIN_FREE_SHARE * 100}% of the volume store of ${node} is free.`,
      );
  }
  const finished = new AbortController();
  const guard = () =>
    poll(assertAllowed, { intervalMs: GUARD_INTERVAL_MS, waitsFirst: true }, finished.signal);
  await assertAllowed();
  const guarding = guard().catch((thrown: unknown) => stop.abort(thrown));
  const result = await transfer().finally(() => finished.abort());
  await guarding;
  stop.signal.throwIfAborted();
  return result;
}

/**
 * Makes the next replication due if this master has a manual or a release's snapshot that is later
 * than the replica. The slave cannot fetch it before then, which may be an hour away.
 */
async function requestReplication(
  { node, pins, replicas, logger }: HistoryFetchDeps,
  { record }: NamedRecord,
  local: readonly VolumeSnapshot[],
): Promise<void> {
  const { master, slave, volumes } = record;
  if (master !== node || slave === null) return;
  // A received snapshot may have the diverged data of a former master.
  const requested = local.filter(
    (each) => !isReplicationSnapshot(each) && each.subvolume.receivedUuid === null,
  );
  for (const volume of volumes.filter((each) => replicationIntervalMs(record, each) > 0)) {
    const newest = newestSnapshotOf(requested.filter((each) => each.volume === volume));
    const common = pins.common(volume, slave).at(-1);
    if (!newest || !common || bySnapshotDate(newest, assertSnapshotName(common)) <= 0) continue;
    if (replicas.of(volume, slave).pending !== null) continue;
    const at = Math.min(Date.now(), Math.floor((newest.at ?? 0) / 1000));
    await logFailedWrite(logger, replicas.recordPending(volume, slave, { snapshot: newest.name, at }));
  }
}
