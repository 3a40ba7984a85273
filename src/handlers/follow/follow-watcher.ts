import { FOLLOW_DISABLED, type Follow, parseFollow } from '../../app/follow.ts';
import { FOLLOW_PREFIX } from '../../app/keys.ts';
import type { Kv } from '../../consul/kv.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { createWatched, type Watched } from '../../lib/watched.ts';

/** The apps that follow their branch, by name, as last read from Consul. */
export interface FollowWatcher extends Pick<Watched<ReadonlyMap<string, Follow>>, 'get' | 'changes'> {
  /** Watches Consul until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
}

/** @param deps.changed is set after each change, for consumers that watch all of a node's state */
export function createFollowWatcher(deps: {
  kv: Pick<Kv, 'watch'>;
  changed: Pick<Watched<void>, 'set'>;
  logger: Logger;
}): FollowWatcher {
  const { kv, changed, logger } = deps;
  const all = createWatched<ReadonlyMap<string, Follow>>(new Map());
  let invalidValues = new Map<string, string>();

  return {
    ...all,
    run: async (signal) => {
      for await (const { entries } of kv.watch(FOLLOW_PREFIX, signal)) {
        const alreadyLogged = invalidValues;
        invalidValues = new Map();
        const follows = new Map<string, Follow>();
        for (const { key, value } of entries) {
          const app = key.slice(FOLLOW_PREFIX.length);
          try {
            if (app !== '' && value !== FOLLOW_DISABLED) follows.set(app, parseFollow(app, value));
          } catch (thrown) {
            const { message, hint } = asCoveyError(thrown);
            if (alreadyLogged.get(app) !== value) logger.warn({ app, why: hint }, message);
            invalidValues.set(app, value);
          }
        }
        all.set(follows);
        changed.set();
      }
    },
  };
}
