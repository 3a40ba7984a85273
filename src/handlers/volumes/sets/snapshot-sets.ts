import { projectOf } from '../../../app/identity.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { ClusterView } from '../../../cluster/view.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import { holdExecStarts } from '../../../docker/exec-gate.ts';
import { type ContainerFreezer, FREEZE_LIMIT_MS } from '../../../docker/freezer.ts';
import type { SnapshotSetSteps } from '../../../engine/actions/snapshots.ts';
import { type Check, combineFindings, errorFinding, okFinding } from '../../../lib/check.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { singleLine } from '../../../lib/output-block.ts';
import { flushSubvolume } from '../../../volumes/flush.ts';
import { createKeyedLock } from '../../../volumes/keyed-lock.ts';
import { newestCompleteSet } from '../../../volumes/sets.ts';
import { snapshotsOfVolumes } from '../../../volumes/snapshot-list.ts';
import type { VolumeSnapshot, VolumeStore } from '../../../volumes/store.ts';
import { openSnapshotStaging } from '../../../volumes/transfer/staging.ts';
import { areVolumesUnchangedSince } from '../../../volumes/unchanged.ts';
import { createFreezeBudget, type FreezeBudget } from './freeze-budget.ts';
import { setRecordIn } from './members.ts';
import {
  cloneWithJournals,
  findMountedDatabases,
  type MountedDatabase,
  rollBackTransactions,
} from './open-transactions.ts';

interface SetOptions
  extends Pick<Parameters<SnapshotSetSteps['create']>[2], 'signal' | 'report' | 'isManual'> {
  isForReplication?: boolean | undefined;
}

/** Creates the snapshot sets of the apps on this node. See volumes/sets.ts. */
export interface SnapshotSets extends SnapshotSetSteps, Pick<FreezeBudget, 'restMs' | 'earlyRestMs'> {
  /** Returns the volumes that exist, or that were lost. Omits those that were never created. */
  createdVolumes(volumes: readonly string[]): Promise<string[]>;
  /**
   * Returns the newest set by volume if none of the volumes has changed since, or else null.
   * @param accepts selects the snapshots to consider
   */
  findCurrent(
    app: string,
    volumes: readonly string[],
    options: { signal: AbortSignal; accepts?: (snapshot: VolumeSnapshot) => boolean },
  ): Promise<Record<string, string> | null>;
  /** Reports the apps whose containers cannot be frozen. */
  check: Check;
}

interface SnapshotSetDeps extends Pick<ClusterContext, 'node' | 'logger'> {
  view: () => ClusterView | undefined;
  store: VolumeStore;
  engine: Pick<Engine, 'containers' | 'readFile'>;
  freezer: ContainerFreezer;
  onFreeze?: (app: string, frozenMs: number) => void;
}

/** A single slow snapshot is only logged, so that the status does not flap. */
const REPORTED_AFTER_FAILURES = 3;

const FREEZE_HINT =
  'Check that the container covey-peer has /sys/fs/cgroup mounted writable at /run/cgroup, and that the disk is not overloaded. Until then, `covey snapshot create APP --stop` creates snapshots that agree.';

export function createSnapshotSets(deps: SnapshotSetDeps): SnapshotSets {
  const { node, view, store, engine, freezer, logger } = deps;
  const locked = createKeyedLock();
  const budget = createFreezeBudget();
  /** For each app, the consecutive sets that were created without a complete freeze. */
  const unfrozen = new Map<string, { count: number; problem: string }>();

  function recordFreeze(app: string, problem: string | null): void {
    if (problem === null) return void unfrozen.delete(app);
    const count = (unfrozen.get(app)?.count ?? 0) + 1;
    unfrozen.set(app, { count, problem });
    if (count === 1) logger.warn({ app }, `The volumes were not snapshotted at the same instant: ${problem}`);
  }

  /** Returns the containers to freeze and the databases that they mount as files, or why these are unknown. */
  async function findWriters(app: string, volumes: readonly string[], signal: AbortSignal) {
    const none = { writers: [], databases: [], problem: null };
    const hasDataFiles = setRecordIn(view(), app)?.settings?.paths.some(({ file }) => file === 'sqlite');
    if (volumes.length < 2 && !hasDataFiles) return none;
    try {
      const containers = await engine.containers({ project: projectOf(app), signal });
      const databases = await findMountedDatabases(store, containers, volumes);
      if (volumes.length < 2 && databases.length === 0) return none;
      const writers = containers.filter(
        ({ state, mounts }) =>
          state === 'running' && mounts.some(({ name = '', writable }) => writable && volumes.includes(name)),
      );
      return { writers, databases, problem: null };
    } catch (thrown) {
      signal.throwIfAborted();
      return { ...none, problem: asCoveyError(thrown).message };
    }
  }

  /** Returns why the writers were not frozen during all of `snapshot`, as in `ContainerFreezer`. */
  async function snapshotFrozen(
    app: string,
    writers: readonly Container[],
    snapshot: () => Promise<void>,
    { limitMs, signal }: { limitMs: number; signal: AbortSignal },
  ) {
    let frozenMs = 0;
    const onThawed = (durationMs: number) => {
      frozenMs = durationMs;
      logger.debug({ app, frozenMs }, 'Froze the containers for a snapshot set');
      deps.onFreeze?.(app, frozenMs);
    };
    const timed = async () => {
      const startedAt = performance.now();
      await snapshot();
      return performance.now() - startedAt;
    };
    const outcome = await freezer.whileFrozen(writers, timed, signal, { limitMs, onThawed });
    budget.record(app, { limitMs, frozenMs, snapshotMs: outcome.result, isLate: outcome.isLate });
    return outcome;
  }

  /** Creates a set during a freeze. It discards the set and tries again as the budget allows. */
  async function createFrozen(
    app: string,
    volumes: readonly string[],
    found: { writers: readonly Container[]; databases: readonly MountedDatabase[] },
    options: Omit<SetOptions, 'report'>,
    [limitMs = FREEZE_LIMIT_MS, ...laterLimits] = budget.limitsOf(app, options.isForReplication ?? false),
  ): Promise<{ snapshots: Record<string, string>; problem: string | null }> {
    const { signal } = options;
    const discarded = new CoveyError(
      'timeout',
      'The containers were thawed before the snapshots were complete.',
    );
    const { writers, databases } = found;
    await using staging = databases.length > 0 ? await openSnapshotStaging(store, logger) : undefined;
    const request = staging && { databases, volumes, directory: staging.directory, signal };
    let problem: string | null = null;
    let clones: Map<string, string> | undefined;
    const onUnreadable = (reason: string) => {
      problem = reason;
    };
    const around = async (snapshot: () => Promise<void>) => {
      // Each snapshot writes out the cached data of its volume, which would prolong the freeze.
      await Promise.all(
        volumes.map((volume) => flushSubvolume(store.root, store.volumePath(volume), { signal })),
      );
      const snapshotOrClone = async () => {
        clones = request && (await cloneWithJournals(deps, request, onUnreadable));
        if (!clones) await snapshot();
      };
      const outcome = await snapshotFrozen(app, writers, snapshotOrClone, { limitMs, signal });
      if (outcome.isLate && laterLimits.length > 0) throw discarded;
      problem ??= outcome.problem;
    };
    try {
      const snapshots = await store.snapshotSet(volumes, { ...options, around });
      if (!request || !clones) return { snapshots, problem };
      await rollBackTransactions(request);
      return { snapshots: await store.snapshotSetFrom(clones, options), problem };
    } catch (thrown) {
      if (thrown !== discarded) throw thrown;
      logger.info({ app }, `Taking a snapshot set again. ${discarded.message}`);
      return await createFrozen(app, volumes, found, options, laterLimits);
    }
  }

  const create: SnapshotSets['create'] = async (app, volumes, { report, ...options }) => {
    // A one-off container that started from now on would not be frozen.
    using _held = await holdExecStarts([projectOf(app)]);
    const found = await findWriters(app, volumes, options.signal);
    const { snapshots, problem } =
      found.writers.length + found.databases.length > 0
        ? await createFrozen(app, volumes, found, options)
        : { snapshots: await store.snapshotSet(volumes, options), problem: found.problem };
    recordFreeze(app, problem);
    if (problem !== null) report?.(`The snapshots may not be from the same instant. ${singleLine(problem)}`);
    return snapshots;
  };

  return {
    restMs: budget.restMs,
    earlyRestMs: budget.earlyRestMs,
    isUsedBy: (app) => setRecordIn(view(), app) !== undefined,
    create: (app, volumes, options) => locked(app, () => create(app, volumes, options), options.signal),

    async createdVolumes(volumes) {
      const live = await store.list();
      if (volumes.every((volume) => live.includes(volume))) return [...volumes];
      const snapshotted = (await snapshotsOfVolumes(store, volumes)).map(({ volume }) => volume);
      return volumes.filter((volume) => live.includes(volume) || snapshotted.includes(volume));
    },

    async findCurrent(app, volumes, { signal, accepts = () => true }) {
      const all = (await snapshotsOfVolumes(store, volumes)).filter(
        (each) => each.subvolume.readonly && accepts(each),
      );
      const members = newestCompleteSet(all, volumes);
      if (members.length < volumes.length) return null;
      for (const volume of volumes) if (!(await store.exists(volume))) return null;
      const snapshots = Object.fromEntries(members.map(({ volume, name }) => [volume, name]));
      if (!(await areVolumesUnchangedSince(store, snapshots, { signal }))) return null;
      // The set equals the live volumes, so its members agree even if it had no freeze.
      recordFreeze(app, null);
      return snapshots;
    },

    check: {
      name: 'snapshot sets',
      hint: FREEZE_HINT,
      run: async () => {
        const findings = [...unfrozen]
          .filter(([app]) => setRecordIn(view(), app)?.master === node)
          .filter(([, { count }]) => count >= REPORTED_AFTER_FAILURES)
          .map(([app, { problem }]) =>
            errorFinding(
              `The volumes of ${app} are not snapshotted at the same instant, so they may disagree after a failover or a restore: ${singleLine(problem)}`,
              FREEZE_HINT,
            ),
          );
        return findings.length > 0 ? combineFindings(findings) : okFinding('no failed freezes');
      },
    },
  };
}
