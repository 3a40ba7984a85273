import { appsOfMaster } from '../../cluster/app-queries.ts';
import type { Kv } from '../../consul/kv.ts';
import type { JobKind, ScheduledJob } from '../job.ts';
import { followAsDeclared } from './follow.ts';
import type { FollowWatcher } from './follow-watcher.ts';

const RETRY_MS = { first: 5_000, longest: 60_000 };

/** Applies the compose file's `follow` setting on the app's master after each deploy. */
export function declaredFollowJobs(deps: {
  node: string;
  kv: Pick<Kv, 'get' | 'transaction'>;
  follows: Pick<FollowWatcher, 'get'>;
}): JobKind {
  const { node, kv, follows } = deps;
  /** For each app, the ID of the last deploy whose setting was applied. */
  const applied = new Map<string, string>();
  return {
    name: 'declared follow',
    failure: 'Cannot apply the `follow` setting of the compose file',
    concurrency: 3,
    jobs: (view) =>
      appsOfMaster(node, view)
        .filter(({ name, record }) => record.follow || follows.get().has(name))
        .flatMap(({ name: app, record: stored }): ScheduledJob[] => {
          // An upload has no branch to follow, whatever its compose file declares.
          const record = stored.settings?.source?.kind === 'upload' ? { ...stored, follow: null } : stored;
          const { deploy_id: id = '' } = record;
          const isRelevant = record.follow || follows.get().get(app)?.declared;
          if (!isRelevant || applied.get(app) === id) return [];
          const run: ScheduledJob['run'] = async (signal) => {
            await followAsDeclared(kv, { name: app, record }, signal);
            applied.set(app, id);
            return 'done';
          };
          return [{ key: app, subject: { app }, waitsForLock: false, due: 0, retry: RETRY_MS, run }];
        }),
  };
}
