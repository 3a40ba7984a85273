import { CoveyError } from '../../lib/errors.ts';
import { unlessAborted } from '../../lib/unless-aborted.ts';

/** What is done on this node, and under which fencing number of the app's lock. */
interface Turn {
  app: string;
  fence: number;
  undoes: boolean;
}

/**
 * Keeps what a node does for one app in order. Where a coordinator's machine dies, its step goes on
 * here until the connection is found to be dead, which takes longer than the lock does. To undo it
 * meanwhile would start the old release beside what that step is still starting.
 */
export interface Turns {
  /**
   * Does `work` once what runs here under a lower number is aborted and has ended; to undo, what
   * runs under the same one too. Errors: those of `work`; the reason of `signal` while it waits.
   */
  take<T>(turn: Turn, signal: AbortSignal, work: (signal: AbortSignal) => Promise<T>): Promise<T>;
}

interface Running extends Turn {
  giveUp: AbortController;
  ended: Promise<void>;
}

export function createTurns(): Turns {
  const running = new Set<Running>();

  return {
    take: async (turn, signal, work) => {
      const isGivenUp = ({ app, fence }: Running) =>
        app === turn.app && (fence < turn.fence || (turn.undoes && fence === turn.fence));
      const before = [...running].filter(isGivenUp);
      const giveUp = new AbortController();
      const ended = Promise.withResolvers<void>();
      const own: Running = { ...turn, giveUp, ended: ended.promise };
      running.add(own);
      try {
        for (const each of before) each.giveUp.abort(givenUp(turn.app));
        signal.throwIfAborted();
        await unlessAborted(Promise.all(before.map((each) => each.ended)), signal);
        // Who was waited for may have been waited for by somebody who comes later still.
        giveUp.signal.throwIfAborted();
        return await work(AbortSignal.any([signal, giveUp.signal]));
      } finally {
        running.delete(own);
        ended.resolve();
      }
    },
  };
}

function givenUp(app: string): CoveyError {
  const message = `Cancelled: the operation on ${app} is being undone, or another operation now holds the lock.`;
  const hint = `Check the app with \`covey app ${app}\`, then run the command again.`;
  return new CoveyError('cancelled', message, { hint });
}
