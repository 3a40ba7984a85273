import { lockKey } from '../../../app/keys.ts';
import { createAppFilter } from '../../../cluster/app-queries.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { linksTo } from '../../../cluster/links.ts';
import { loadRecords } from '../../../cluster/records.ts';
import type { JobKind, ScheduledJob } from '../../job.ts';
import { type PreviewRemovalDeps, removePreview } from './preview-removal-jobs.ts';

const RETRY_MS = { first: 5_000, longest: 60_000 };

/** Removes the copy of a link's target once no app has a link to it, as after the removal of its preview. */
export function linkedCopyRemovalJobs(
  deps: Pick<PreviewRemovalDeps, 'node' | 'logger' | 'destroy'> & Pick<ClusterContext, 'kv'>,
): JobKind {
  const { node, kv } = deps;
  const ownCopies = createAppFilter(({ record }) => record.trial?.serves && record.master === node);
  return {
    name: 'linked copy removal',
    failure: 'Cannot remove the copy of a linked app',
    concurrency: 1,
    jobs: (view) =>
      ownCopies(view)
        .filter(({ name }) => linksTo(view, name).length === 0)
        .map(({ name: app, record }): ScheduledJob => {
          const run: ScheduledJob['run'] = async (signal) => {
            // The copy is created first, under the lock of its preview.
            const lock = await kv.get(lockKey(record.trial?.serves ?? ''), { signal, consistent: true });
            if (lock?.session) return 'later';
            const { readable: apps, unreadable } = await loadRecords(kv, signal);
            const isInUse =
              linksTo({ apps }, app).length > 0 ||
              unreadable.some(({ name }) => name === record.trial?.serves);
            if (isInUse) return 'later';
            if (apps.some(({ name }) => name === app)) await removePreview(deps, app, record, signal);
            return 'done';
          };
          return { key: app, subject: { app }, runsToCompletion: true, retry: RETRY_MS, due: 0, run };
        }),
  };
}
