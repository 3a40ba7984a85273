import { CoveyError } from '../../lib/errors.ts';
import { unlessAborted } from '../../lib/unless-aborted.ts';

/** A step's app, the fencing number of the app's lock, and whether the step is being undone. */
interface Turn {
  app: string;
  fence: number;
  undoes: boolean;
}

/**
 * Orders the steps that a node runs for an app.
 *
 * If a coordinator's machine dies, its step keeps running here until the dead connection is
 * detected, which takes longer than the expiry of the lock. An undo during that time would start
 * the previous release while the step is still starting the new one.
 */
export interface StepTurns {
  /**
   * Aborts the app's steps with a lower fencing number, waits for them to finish, and runs `work`.
   * An undo also aborts the steps with the same number. Errors: those of `work`, and the reason of
   * `signal` while waiting.
   */
  take<T>(turn: Turn, signal: AbortSignal, work: (signal: AbortSignal) => Promise<T>): Promise<T>;
}

interface RunningTurn extends Turn {
  controller: AbortController;
  finished: Promise<void>;
}

export function createStepTurns(): StepTurns {
  const running = new Set<RunningTurn>();

  return {
    take: async (turn, signal, work) => {
      const isSuperseded = ({ app, fence }: RunningTurn) =>
        app === turn.app && (fence < turn.fence || (turn.undoes && fence === turn.fence));
      const superseded = [...running].filter(isSuperseded);
      const controller = new AbortController();
      const finished = Promise.withResolvers<void>();
      const own: RunningTurn = { ...turn, controller, finished: finished.promise };
      running.add(own);
      try {
        for (const each of superseded) each.controller.abort(supersededError(turn.app));
        signal.throwIfAborted();
        await unlessAborted(Promise.all(superseded.map((each) => each.finished)), signal);
        // A newer step may have aborted this one while it was waiting.
        controller.signal.throwIfAborted();
        return await work(AbortSignal.any([signal, controller.signal]));
      } finally {
        running.delete(own);
        finished.resolve();
      }
    },
  };
}

function supersededError(app: string): CoveyError {
  const message = `Cancelled: the operation on ${app} is being undone, or another operation now holds the lock.`;
  const hint = `Check the app with \`covey app show ${app}\`, then run the command again.`;
  return new CoveyError('cancelled', message, { hint });
}
