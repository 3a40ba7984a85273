import type { KnownBackups } from '../../backups/last.ts';
import { recordedIn } from '../../cluster/view.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Kind } from './schedule.ts';

/** To the next try where another backup is being proven, in milliseconds. */
const RETRY = { first: 5 * 60_000, longest: 60 * 60_000 };

/** A whole restore is not done again at once: what was in its way needs somebody. */
const AFTER_FAILURE = 24 * 60 * 60_000;

/** The newest backups of the apps that run here, to be proven; whichever node has the copy. */
export function proofs(deps: {
  node: string;
  known: () => KnownBackups | undefined;
  prove: (app: string, signal: AbortSignal) => Promise<unknown>;
  retry?: typeof RETRY;
}): Kind {
  const { node, known, prove, retry = RETRY } = deps;
  /** When those ended that were begun here, until Consul tells of them. */
  const ended = new Map<string, number>();

  async function once(app: string, signal: AbortSignal): Promise<'done' | 'soon'> {
    try {
      await prove(app, signal);
    } catch (thrown) {
      if (asCoveyError(thrown).code === 'locked') return 'soon';
      ended.set(app, Date.now());
      throw thrown;
    }
    ended.set(app, Date.now());
    return 'done';
  }

  return {
    failure: 'Cannot verify the newest backup',
    atOnce: 1,
    jobs: (view) => {
      const { prove: every = 0, last, proofs: tried } = known() ?? {};
      if (every === 0) return [];
      return recordedIn(view)
        .filter(({ name, record }) => record.master === node && last?.get(name)?.good)
        .map(({ name: app }) => {
          const { good, failed } = tried?.get(app) ?? {};
          const at = Math.max(good?.when ?? 0, failed?.when ?? 0, ended.get(app) ?? 0);
          const wait = failed ? Math.min(every, AFTER_FAILURE) : every;
          // A clock that was set back must not put it off.
          const due = Math.min(at, Date.now()) + wait;
          return { key: app, about: { app }, due, retry, run: (signal) => once(app, signal) };
        });
    },
  };
}
