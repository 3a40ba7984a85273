import { randomUUID } from 'node:crypto';
import { normaliseRepo } from '../../app/identity.ts';
import { isDone } from '../../app/merge-requests.ts';
import type { AppRecord } from '../../app/record.ts';
import { recordedIn } from '../../cluster/view.ts';
import type { Git } from '../../git/git.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { Snapshot, Store } from '../../volumes/store.ts';
import type { Follows } from '../follow/follows.ts';
import type { Job, Kind } from './schedule.ts';

export interface TrialDeps {
  node: string;
  git: Pick<Git, 'resolve'>;
  follows: Pick<Follows, 'get' | 'changes'>;
  destroy: Handlers['Cluster']['Destroy'];
  store: Pick<Store, 'snapshots' | 'removeSnapshot'>;
  /** Why the node's clock is not to be gone by; null: nothing contradicts it. */
  doubt(volume: string, snapshots: readonly Snapshot[]): string | null;
  logger: Logger;
  times?: typeof TIMES;
}

/** In milliseconds: between two looks whether a branch is still there, and after a failure. */
const TIMES = { every: 30 * 60_000, retry: { first: 10_000, longest: 10 * 60_000 } };

/**
 * Ends try-outs whose time has come, whose merge request is closed, or whose branch has gone: each
 * is destroyed by its master, and its snapshots go with it.
 */
export function trials(deps: TrialDeps): Kind {
  const { node, git, follows, destroy, store, doubt, logger, times = TIMES } = deps;
  /** When the branch of each is looked for next, in unix milliseconds. */
  const looks = new Map<string, number>();
  /** App -> the end that was seen to. Its record goes a moment later. */
  const ended = new Map<string, number>();

  /** Where the app's own branch can't be read either, nobody knows. */
  async function isGone(record: AppRecord, of: AppRecord | undefined, signal: AbortSignal) {
    const isThere = ({ repo_url: repo, branch }: AppRecord) =>
      git.resolve(repo, branch, { signal }).then(
        () => true,
        (thrown) => {
          signal.throwIfAborted();
          return asCoveyError(thrown).code === 'not-found' ? false : undefined;
        },
      );
    return of !== undefined && (await isThere(record)) === false && (await isThere(of)) === true;
  }

  async function end(app: string, record: AppRecord, signal: AbortSignal): Promise<void> {
    const { repo_url: repo, branch, volumes } = record;
    const request = { repo: normaliseRepo(repo), branch, wait: false, planOnly: false, lost: false };
    const caller = { name: 'covey: end of a preview', role: 'peer', user: node } as const;
    for await (const { warning } of destroy({ ...request, requestId: randomUUID() }, { signal, caller }))
      if (warning) logger.warn({ app }, warning);
    for (const volume of volumes)
      for (const { name } of await store.snapshots(volume, { parts: true }))
        await store.removeSnapshot(name, { signal });
  }

  const isClosed = ({ branch, trial }: AppRecord): boolean =>
    isDone(follows.get().get(trial?.of ?? '')?.requests ?? [], { branch, until: trial?.until ?? 0 });

  return {
    failure: 'Cannot remove the preview',
    atOnce: 1,
    changes: follows.changes,
    jobs: (view) => {
      const recorded = recordedIn(view);
      const all = new Map(recorded.map(({ name, record }) => [name, record]));
      return recorded.flatMap(({ name: app, record }): Job[] => {
        const { trial, master } = record;
        if (!trial || master !== node) return [];
        const until = trial.until || Number.POSITIVE_INFINITY;
        const look = looks.get(app) ?? Date.now() + Math.random() * times.every;
        looks.set(app, look);
        const run: Job['run'] = async (signal) => {
          const isMerged = isClosed(record);
          const isOver = isMerged || Date.now() >= until;
          for (const volume of isOver && !isMerged ? record.volumes : [])
            if (doubt(volume, await store.snapshots(volume)) !== null) return 'later';
          if (isOver || (await isGone(record, all.get(trial.of), signal))) {
            logger.info(
              { app },
              isOver
                ? 'Removing the preview because it expired or its merge request was closed'
                : 'Removing the preview because its branch was deleted',
            );
            await end(app, record, signal);
            ended.set(app, trial.until);
          }
          looks.set(app, Date.now() + times.every);
          return 'done';
        };
        const next = isClosed(record) ? 0 : Math.min(until, look);
        const due = ended.get(app) === trial.until ? look : next;
        const about = { key: app, about: { app }, isWhole: true, version: trial.until, retry: times.retry };
        return [{ ...about, due, run }];
      });
    },
  };
}
