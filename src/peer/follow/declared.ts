import { recordedIn } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import { followAsDeclared } from '../../handlers/apps/follow.ts';
import type { Job, Kind } from '../schedule/schedule.ts';
import type { Follows } from './follows.ts';

const RETRY = { first: 5_000, longest: 60_000 };

/** After each deploy of an app the master sees to it that it follows as the compose file says. */
export function declarations(deps: {
  node: string;
  kv: Pick<Kv, 'get' | 'cas' | 'remove'>;
  follows: Pick<Follows, 'get'>;
}): Kind {
  const { node, kv, follows } = deps;
  /** App -> the deploy of which that is done. */
  const seen = new Map<string, string>();
  return {
    failure: 'Cannot apply the `follow` setting of the compose file',
    atOnce: 3,
    jobs: (view) =>
      recordedIn(view).flatMap((existing): Job[] => {
        const { name: app, record } = existing;
        const { master, deploy_id: id = '' } = record;
        const isConcerned = record.follow || follows.get().get(app)?.declared;
        if (master !== node || !isConcerned || seen.get(app) === id) return [];
        const run: Job['run'] = async (signal) => {
          await followAsDeclared(kv, existing, signal);
          seen.set(app, id);
          return 'done';
        };
        return [{ key: app, about: { app }, givesWay: false, due: 0, retry: RETRY, run }];
      }),
  };
}
