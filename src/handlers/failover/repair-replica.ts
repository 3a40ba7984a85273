import { z } from 'zod';
import type { NamedRecord } from '../../app/record.ts';
import { createAppFilter } from '../../cluster/app-queries.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import { STEP_IDLE_TIMEOUT_MS } from '../../engine/operations/remote-steps.ts';
import { HOUR_MS } from '../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { backoffDelay } from '../../lib/retry.ts';
import { findDifferingBucket, formatDigestPath } from '../../volumes/digest.ts';
import { createFreeSpaceCheck, repeatCheck } from '../../volumes/free-space.ts';
import type { JobKind } from '../job.ts';
import { type CompareDeps, digestOnBothNodes, readResult } from './compare-replica.ts';
import {
  type Damage,
  type FailoverTestStates,
  failoverTestOf,
  readFailoverTest,
  repairableDamageOf,
  updateFailoverTest,
} from './test-state.ts';

const RETRY_MS = { first: 15_000, longest: HOUR_MS };

/**
 * Repairs the damaged replicas on this node. The master sends a full copy next to the replica, which
 * stays in use. Once both nodes have read the same data from that copy, it becomes the parent of a new
 * replica. No snapshot is deleted for this.
 */
export function replicaRepairJobs(deps: CompareDeps & { states: () => FailoverTestStates }): JobKind {
  const { node, kv, peer, store, replicaChecks, logger } = deps;
  const replicatedApps = createAppFilter(({ record }) => record.slave === node);
  /** The jobs that have a verified copy, and only wait for the master to continue from it. */
  const verified = new Set<string>();
  /** The scheduler's back-off ends with every change of the store, which each attempt causes. */
  const failures = new Map<string, { count: number; retryAt: number }>();

  /** Stops the transfer before it fills the store, because the size of the copy is an estimate. */
  async function receiveCopy({ name: app, record }: NamedRecord, volume: string, signal: AbortSignal) {
    const stop = new AbortController();
    const options = { signal: AbortSignal.any([signal, stop.signal]), idle: STEP_IDLE_TIMEOUT_MS };
    const fullError = new CoveyError('refused', `The volume store of ${node} is too full for a full copy.`);
    try {
      const snapshot = await Promise.race([
        readResult(peer(record.master).SendRepairCopy({ app, volume }, options)),
        repeatCheck(createFreeSpaceCheck(store.root, fullError), stop.signal),
      ]);
      return z.string().parse(snapshot);
    } finally {
      stop.abort();
    }
  }

  async function fetchVerifiedCopy(app: NamedRecord, { volume, kind, bytes }: Damage, signal: AbortSignal) {
    const { master } = app.record;
    // No existing snapshot may be the parent of the copy, including the copy of an earlier attempt.
    await replicaChecks.damage.mark(volume, kind);
    await replicaChecks.removeRepairCopies(volume);
    await replicaChecks.assertRoomForCopy(bytes);
    const snapshot = await receiveCopy(app, volume, signal);
    try {
      const [copy, original] = await digestOnBothNodes(deps, master, snapshot, { signal });
      const unreadable = copy.unreadable ?? original.unreadable;
      if (unreadable !== undefined)
        throw new CoveyError(
          'failed',
          `${copy.unreadable ? node : master} cannot read ${formatDigestPath(unreadable)} in the full copy.`,
        );
      if (findDifferingBucket(copy, original) !== undefined)
        throw new CoveyError('failed', `The full copy on ${node} differs from the data on ${master} too.`);
    } catch (thrown) {
      await replicaChecks.damage.mark(volume, kind);
      await replicaChecks.removeRepairCopies(volume);
      throw thrown;
    }
  }

  async function repair(app: NamedRecord, volume: string, key: string, signal: AbortSignal): Promise<'soon'> {
    // The watched state can be older than the previous run.
    const state = await readFailoverTest(kv, app, signal);
    const damage = repairableDamageOf(state, app).find((each) => each.volume === volume);
    if (damage === undefined) return 'soon';
    const replaceWith = (replacement: Damage[]) => {
      const replace = (each: Damage) => (each.volume === volume && each.node === node ? replacement : each);
      return updateFailoverTest(kv, app, (all) => ({ ...all, damage: all.damage?.flatMap(replace) }), signal);
    };
    try {
      if (!verified.has(key)) await fetchVerifiedCopy(app, damage, signal);
      verified.add(key);
      using _stopped = replicaChecks.damage.stopInheriting(volume);
      const options = { signal, idle: STEP_IDLE_TIMEOUT_MS };
      await readResult(peer(app.record.master).RenewReplica({ app: app.name, volume }, options));
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (code === 'locked') return 'soon';
      const count = (failures.get(key)?.count ?? 0) + 1;
      failures.set(key, { count, retryAt: Date.now() + backoffDelay(count, RETRY_MS) });
      if (code !== 'unavailable') verified.delete(key);
      if (!signal.aborted) await replaceWith([{ ...damage, repair_error: singleLine(message) }]);
      throw thrown;
    }
    await replicaChecks.removeRepairCopies(volume);
    await replaceWith([]);
    verified.delete(key);
    logger.info({ app: app.name, volume }, 'Repaired the replica with a full copy');
    // The job stays listed until the watch reports the new state.
    return 'soon';
  }

  return {
    name: 'replica repair',
    hasOwnProblem: true,
    failure: 'Cannot repair the replica',
    concurrency: 1,
    jobs: (view) => {
      const jobs = replicatedApps(view).flatMap((app) =>
        repairableDamageOf(failoverTestOf(deps.states(), app), app).map(({ volume }) => {
          const key = JSON.stringify([app.name, volume, app.record.master]);
          const run = (signal: AbortSignal) => repair(app, volume, key, signal);
          const due = Math.min(failures.get(key)?.retryAt ?? 0, Date.now() + RETRY_MS.longest);
          return { key, subject: { app: app.name, volume }, due, retry: RETRY_MS, run };
        }),
      );
      for (const byKey of [verified, failures])
        for (const key of byKey.keys()) if (!jobs.some((job) => job.key === key)) byKey.delete(key);
      return jobs;
    },
  };
}

/** Returns a problem for each volume that a failover test has found damaged on its master or slave. */
export function damageProblems(states: FailoverTestStates, apps: readonly NamedRecord[]): Problem[] {
  return apps.flatMap((existing) => {
    const { name: app, record } = existing;
    const state = failoverTestOf(states, existing);
    const repairable = repairableDamageOf(state, existing);
    return (state.damage ?? []).flatMap((damage) => {
      const { volume, node, detail, repair_error: error } = damage;
      if (!record.volumes.includes(volume)) return [];
      const guide = 'See docs/guides/test-failover.md, "If the test finds damaged data".';
      if (node === record.master)
        return statusProblem('master-damaged', {
          app,
          node,
          volume,
          message: `Volume ${volume} of ${app} may be damaged on its master: ${detail}.`,
          fix: `Check the app's data, and then run \`covey failover test ${app}\` again. ${guide}`,
        });
      if (node !== record.slave) return [];
      const progress = error
        ? `covey retries the repair, which has failed: ${error}`
        : 'covey is repairing it with a full copy.';
      return statusProblem('replica-damaged', {
        app,
        node,
        volume,
        message: `The replica of volume ${volume} of ${app} is damaged: ${detail}. ${repairable.includes(damage) ? progress : 'The master cannot repair it.'}`,
        fix: `Check the disk of ${node} with \`covey node doctor --all\`. ${guide}`,
      });
    });
  });
}
