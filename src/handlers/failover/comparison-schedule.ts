import { createAppFilter } from '../../cluster/app-queries.ts';
import { DAY_MS, HOUR_MS } from '../../lib/durations.ts';
import type { JobKind } from '../job.ts';
import { type CompareDeps, compareReplicas } from './compare-replica.ts';
import { type FailoverTestStates, failoverTestOf } from './test-state.ts';

/** A comparison reads all of an app's data on both nodes. */
const INTERVAL_MS = 7 * DAY_MS;

/** After a boot or an upgrade, the disks are needed for the apps. */
const DELAY_AFTER_START_MS = HOUR_MS;

const RETRY_MS = { first: HOUR_MS, longest: DAY_MS };

/**
 * Compares the replicas on this node with their masters, one app at a time. Increments never rewrite the
 * unchanged data, so damage would otherwise stay unnoticed until a failover.
 */
export function replicaComparisonJobs(deps: CompareDeps & { states: () => FailoverTestStates }): JobKind {
  const earliest = Date.now() + DELAY_AFTER_START_MS;
  const replicatedApps = createAppFilter(
    ({ record }) => record.slave === deps.node && record.volumes.length > 0 && !record.importing,
  );
  /** When the comparisons here have finished. This bridges the delay until Consul reports them. */
  const finishedAt = new Map<string, number>();
  return {
    name: 'replica comparison',
    failure: 'Cannot compare the replica with its master',
    concurrency: 1,
    jobs: (view) =>
      replicatedApps(view).map((app) => {
        const key = `${app.name}@${app.record.created_at ?? 0}`;
        const stored = failoverTestOf(deps.states(), app).compared_at ?? app.record.created_at ?? 0;
        // A clock that was set back must not postpone the comparison.
        const lastAt = Math.min(Math.max(stored, finishedAt.get(key) ?? 0), Date.now());
        async function run(signal: AbortSignal): Promise<'done' | 'later'> {
          // The volume of a service that has never run has no copy. Status reports any other missing copy.
          const volumes: string[] = [];
          for (const volume of app.record.volumes) if (await deps.store.newest(volume)) volumes.push(volume);
          const copied = { ...app, record: { ...app.record, volumes } };
          const { result, detail } = await compareReplicas(deps, copied, { signal, report: () => undefined });
          deps.logger.info({ app: app.name, result }, `Compared the replica with its master: ${detail}`);
          if (result === 'skipped') return 'later';
          finishedAt.set(key, Date.now());
          return 'done';
        }
        return {
          key,
          subject: { app: app.name },
          due: Math.max(earliest, lastAt + INTERVAL_MS),
          retry: RETRY_MS,
          run,
        };
      }),
  };
}
