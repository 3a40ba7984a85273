import { randomUUID } from 'node:crypto';
import type { Outcome__Output as Outcome } from '../generated/covey/v1/Outcome.ts';
import type { Plan__Output as Plan } from '../generated/covey/v1/Plan.ts';
import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import type { StepProgress__Output as StepProgress } from '../generated/covey/v1/StepProgress.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Problem } from '../lib/problem.ts';
import { readProgressWarning } from '../lib/warnings.ts';
import { createWatched, type Watched } from '../lib/watched.ts';
import type { Load } from '../workflows/drill.ts';

/** An operation that a page has asked for, as far as it has got. */
export interface Operation {
  id: string;
  method: string;
  request: object;
  /** Unix milliseconds. */
  begun: number;
  ended?: number;
  plan?: Plan;
  /** The last word of each step, by its id. */
  steps: Record<string, StepProgress>;
  /** What its steps wrote last, the newest last. */
  output: string[];
  warnings: Problem[];
  outcome?: Outcome;
  /** Of a drill. */
  load?: Load;
  error?: { code: string; message: string; hint: string };
}

/** What an operation says; `load` replaces what was said of it before. */
type Said = Progress & { load?: Load };

/** Lines of a build that are kept of each operation: its end tells why it failed. */
const LINES = 200;
/** Of those that have ended so many are kept. */
const KEPT = 20;

/**
 * Operations that go on whether a page looks or not: a peer undoes what nobody waits for, so this
 * process waits for them.
 */
export interface Operations {
  all: Watched<readonly Operation[]>;
  /** Gives its id. */
  begin(method: string, request: object): string;
  /** Gives one up: the peer undoes it, or finishes it if it has committed. */
  cancel(id: string): void;
  /** Tells no more of one that has ended. */
  forget(id: string): void;
  /** Resolves once none is under way. */
  done(): Promise<void>;
}

export function createOperations(
  run: (method: string, request: object, signal: AbortSignal) => AsyncIterable<Said>,
): Operations {
  const all = createWatched<readonly Operation[]>([]);
  const running = new Map<string, { controller: AbortController; end: Promise<void> }>();

  const change = (id: string, next: (operation: Operation) => Operation) =>
    all.set(all.get().map((each) => (each.id === id ? next(each) : each)));

  async function follow(id: string, method: string, request: object, signal: AbortSignal): Promise<void> {
    try {
      for await (const progress of run(method, request, signal)) change(id, (each) => told(each, progress));
    } catch (thrown) {
      const { code, message, hint = '' } = asCoveyError(thrown);
      change(id, (each) => ({ ...each, error: { code, message, hint } }));
    } finally {
      change(id, (each) => ({ ...each, ended: Date.now() }));
    }
  }

  return {
    all,
    begin: (method, request) => {
      // Peers know it by this id too, and do it once however often they are asked.
      const id = randomUUID();
      const wanted = { ...request, requestId: id };
      const past = all.get().filter(({ ended }) => ended !== undefined);
      const others = all.get().filter((each) => !past.slice(0, -KEPT).includes(each));
      const fresh = { id, method, request, begun: Date.now(), steps: {}, output: [], warnings: [] };
      all.set([...others, fresh]);
      const controller = new AbortController();
      // Some end before they are noted here: the call is refused at once.
      const end = follow(id, method, wanted, controller.signal).finally(() => running.delete(id));
      running.set(id, { controller, end });
      return id;
    },
    cancel: (id) =>
      running.get(id)?.controller.abort(
        new CoveyError('cancelled', 'The operation was cancelled.', {
          hint: 'Check the history for the outcome. covey is undoing the operation, or finishing it if it has already committed.',
        }),
      ),
    forget: (id) => all.set(all.get().filter((each) => each.id !== id || running.has(id))),
    done: async () => {
      while (running.size > 0) await Promise.all([...running.values()].map(({ end }) => end));
    },
  };
}

/** The operation with one more thing that it says. */
export function told(operation: Operation, said: Said): Operation {
  const { plan, step, outcome, load } = said;
  const warning = readProgressWarning(said);
  return {
    ...operation,
    ...(plan && { plan }),
    ...(step && { steps: { ...operation.steps, [step.id]: step } }),
    ...(step?.detail && { output: [...operation.output, step.detail].slice(-LINES) }),
    ...(warning && { warnings: [...operation.warnings, warning] }),
    ...(outcome && { outcome }),
    ...(load && { load }),
  };
}
