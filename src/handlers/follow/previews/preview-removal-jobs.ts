import { randomUUID } from 'node:crypto';
import { normaliseRepo } from '../../../app/identity.ts';
import { isPreviewObsolete } from '../../../app/merge-requests.ts';
import { previewCodeOf } from '../../../app/preview.ts';
import type { AppRecord } from '../../../app/record.ts';
import { gitSourceOf } from '../../../app/settings/settings.ts';
import { createAppFilter } from '../../../cluster/app-queries.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { recordOf } from '../../../cluster/view.ts';
import type { Git } from '../../../git/git.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import type { VolumeSnapshot, VolumeStore } from '../../../volumes/store.ts';
import type { JobKind, ScheduledJob } from '../../job.ts';
import type { FollowWatcher } from '../follow-watcher.ts';

export interface PreviewRemovalDeps extends Pick<ClusterContext, 'node' | 'logger'> {
  git: Pick<Git, 'resolve'>;
  follows: Pick<FollowWatcher, 'get' | 'changes'>;
  destroy: RpcHandlers['Cluster']['Destroy'];
  store: Pick<VolumeStore, 'snapshots'>;
  /** Returns the reason why this node's clock is suspect, or null if nothing contradicts it. */
  checkClock(volume: string, snapshots: readonly VolumeSnapshot[]): string | null;
  times?: typeof TIMES_MS;
}

/** The interval between checks that a branch still exists, and the retry delays after a failure. */
const TIMES_MS = { every: 30 * 60_000, retry: { first: 10_000, longest: 10 * 60_000 } };

/**
 * Removes previews that have expired, whose merge request is closed or whose branch was deleted.
 * The master of a preview destroys it, which deletes its snapshots.
 */
export function previewRemovalJobs(deps: PreviewRemovalDeps): JobKind {
  const { node, git, follows, store, checkClock: findClockProblem, logger, times = TIMES_MS } = deps;
  /** For each preview, the time of the next branch check, in Unix milliseconds. */
  const nextBranchChecks = new Map<string, number>();
  /** For each removed preview, its expiry time. Its record leaves the view a moment later. */
  const removed = new Map<string, number>();

  /**
   * Returns true only if the branch of the previewed app still resolves. Otherwise the repository
   * itself may be unreadable.
   */
  async function isBranchDeleted(record: AppRecord, original: AppRecord | undefined, signal: AbortSignal) {
    const branchExists = ({ repo, branch }: { repo: string; branch: string }) =>
      git.resolve(repo, branch, { signal }).then(
        () => true,
        (thrown) => {
          signal.throwIfAborted();
          return asCoveyError(thrown).code === 'not-found' ? false : undefined;
        },
      );
    return (
      previewCodeOf(record) === 'branch' &&
      // A copy from a backup runs the saved commit, and stays until a user destroys it.
      !record.restored_from &&
      original !== undefined &&
      original.settings?.source?.kind !== 'upload' &&
      (await branchExists(gitSourceOf(record))) === false &&
      (await branchExists(gitSourceOf(original))) === true
    );
  }

  const isClosed = ({ branch, trial: preview }: AppRecord): boolean =>
    isPreviewObsolete(follows.get().get(preview?.of ?? '')?.requests ?? [], {
      branch,
      until: preview?.until ?? 0,
    });

  const ownPreviews = createAppFilter(({ record }) => record.trial && record.master === node);

  return {
    name: 'preview removal',
    failure: 'Cannot remove the preview',
    concurrency: 1,
    changes: follows.changes,
    jobs: (view) => {
      return ownPreviews(view).flatMap(({ name: app, record }): ScheduledJob[] => {
        const { trial: preview } = record;
        if (!preview) return [];
        const until = preview.until || Number.POSITIVE_INFINITY;
        const branchCheckAt = nextBranchChecks.get(app) ?? Date.now() + Math.random() * times.every;
        nextBranchChecks.set(app, branchCheckAt);
        const run: ScheduledJob['run'] = async (signal) => {
          const isMerged = isClosed(record);
          const isOver = isMerged || Date.now() >= until;
          for (const volume of isOver && !isMerged ? record.volumes : [])
            if (findClockProblem(volume, await store.snapshots(volume)) !== null) return 'later';
          if (isOver || (await isBranchDeleted(record, recordOf(view, preview.of), signal))) {
            logger.info(
              { app },
              isOver
                ? 'Removing the preview because it expired or its merge request was closed'
                : 'Removing the preview because its branch was deleted',
            );
            await removePreview(deps, app, record, signal);
            removed.set(app, preview.until);
          }
          nextBranchChecks.set(app, Date.now() + times.every);
          return 'done';
        };
        const next = isClosed(record) ? 0 : Math.min(until, branchCheckAt);
        const due = removed.get(app) === preview.until ? branchCheckAt : next;
        const job = {
          key: app,
          subject: { app },
          runsToCompletion: true,
          version: preview.until,
          retry: times.retry,
        };
        return [{ ...job, due, run }];
      });
    },
  };
}

export async function removePreview(
  { node, destroy, logger }: Pick<PreviewRemovalDeps, 'node' | 'destroy' | 'logger'>,
  app: string,
  record: AppRecord,
  signal: AbortSignal,
): Promise<void> {
  const { repo_url: repo, branch } = record;
  const request = { repo: normaliseRepo(repo), branch, wait: false, planOnly: false, lost: false };
  const caller = { name: 'covey: end of a preview', role: 'peer', user: node } as const;
  for await (const { warning } of destroy({ ...request, requestId: randomUUID() }, { signal, caller }))
    if (warning) logger.warn({ app }, warning);
}
