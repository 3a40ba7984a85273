import { formatHold, type Hold, type HoldState, hasEnded, holdKey, parseHold } from '../../app/hold.ts';
import { liveNames } from '../../cluster/view.ts';
import type { KvOp } from '../../consul/kv.ts';
import type { Lock } from '../../consul/lock.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { EngineContext } from '../context.ts';
import { lost } from '../journal.ts';

/** How long a node's proxies may take to serve a generation. */
const GENERATION_DEADLINE_MS = 60_000;

/** One operation's hold of the requests for its app. */
export interface RequestHold {
  /**
   * Lets requests wait on `node` instead of on `from`, and resolves once these two do as they
   * should; another node that goes on sending to `from` is a warning, which may come later. Where
   * one of the two cannot serve the app's present record either, nothing is held: that is what an
   * operation may mend. Errors: `unavailable` where it did and now does not; `conflict` when the
   * lock is lost; those of Kv.
   */
  begin(ends: Ends, generation: number, signal: AbortSignal): Promise<void>;
  /** For how long requests have waited beyond `longer`, in milliseconds; undefined: none wait. */
  waited(): number | undefined;
  /** For how long both nodes have held new ones back, in milliseconds; undefined: they do not. */
  heldFor(): number | undefined;
  /**
   * For the transaction that commits: they go on to the node of its record (`open`), or to where
   * they came from. Where none wait, a new record ends what an earlier hold says of nodes.
   */
  endOps(to: 'open' | 'returned'): KvOp[];
  /** They go on to where they came from, whatever `begin` has done. Errors: `conflict`. */
  giveBack(signal: AbortSignal): Promise<void>;
}

/** Where an app is to be served (`node`), and is served now: the same where it does not move. */
type Ends = Pick<Hold, 'node' | 'from' | 'longer'>;

export function newHold(
  deps: EngineContext,
  about: { app: string; lock: Lock; requestId: string; warn: (warning: Problem) => void },
): RequestHold {
  const { app, lock, requestId: operation, warn } = about;
  const key = holdKey(app);
  let held: (Ends & { since: number; ready: number }) | undefined;

  /** Gives the index of what was written. */
  const write = async (ends: Ends, state: HoldState, signal: AbortSignal): Promise<number> => {
    const value = formatHold({ ...endsOf(ends), operation, state });
    const written = await deps.kv.transaction([lock.guard, { op: 'set', key, value }], signal);
    if (!written.ok) throw lost(app);
    return written.indexes.get(key) ?? 0;
  };

  /** Only who has to serve it gets the time of an acknowledgement: somebody waits. */
  const ask = async (
    generation: number,
    nodes: readonly string[],
    due: readonly string[],
    signal: AbortSignal,
  ) => {
    const { acknowledge, hold } = deps.bounds;
    const missing = await unserved(deps, { app, generation, nodes }, (node) =>
      AbortSignal.any([signal, AbortSignal.timeout(due.includes(node) ? acknowledge : hold)]),
    );
    signal.throwIfAborted();
    return missing;
  };

  return {
    begin: async (wanted, generation, signal) => {
      const { node, from } = wanted;
      const ends = [...new Set([from, node])];
      const before = (await ask(generation, ends, [], signal)).filter(({ isSilent }) => !isSilent);
      if (before.length > 0) {
        const message = joinSentences([`Requests are not held during this operation: ${problemsOf(before)}`]);
        return warn(createWarning('requests-not-held', { message }));
      }
      const ready = async (index: number) => {
        const problems = problemsOf(await ask(index, ends, ends, signal));
        if (problems === '') return;
        throw new CoveyError('unavailable', `Cannot hold the requests for ${app}: ${problems}`, {
          hint: 'Run `covey doctor --all` to check that HAProxy and Caddy are running, then run the command again.',
        });
      };
      // Who receives has to be ready before anybody sends, who passes on before anybody waits.
      if (node !== from) await ready(await write(wanted, 'preparing', signal));
      // Where the app stays nothing changes on the others.
      const turning = node === from ? [] : liveNames(await deps.members());
      const since = performance.now();
      const index = await write(wanted, 'held', signal);
      const isReady = ready(index);
      // People wait by now, and not for these: what still comes by them is passed on.
      const others = turning.filter((each) => !ends.includes(each));
      ask(index, others, [], signal).then(
        (missing) => {
          for (const { node: late, problem } of missing) {
            const message = joinSentences([
              problem,
              `${late} still sends requests to ${from}, which forwards them.`,
            ]);
            warn(createWarning('requests-forwarded', { node: late, message }));
          }
        },
        () => undefined, // the operation has ended, and nobody is told any more
      );
      await isReady;
      held = { ...endsOf(wanted), since, ready: performance.now() };
    },
    waited: () => held && Math.max(0, performance.now() - held.since - (held.longer ?? 0) * 1_000),
    heldFor: () => held && performance.now() - held.ready,
    endOps: (state) => {
      if (held) return [{ op: 'set', key, value: formatHold({ ...endsOf(held), operation, state }) }];
      return state === 'open' ? [{ op: 'delete', key }] : [];
    },
    giveBack: async (signal) => {
      const found = await deps.kv.get(key, { signal, consistent: true });
      const hold = found && parseHold(found.value);
      if (hold?.operation !== operation || hasEnded(hold)) return;
      const { node, from, state } = hold;
      // Nobody but a node that is to receive does anything about one that is prepared.
      const hasTurned = node !== from && state !== 'preparing';
      for (const next of hasTurned ? (['returning', 'returned'] as const) : (['returned'] as const)) {
        const index = await write(hold, next, signal);
        // Those who wait must get an answer: a silent node is not waited for any longer.
        await ask(index, [from], [], signal);
      }
    },
  };
}

function endsOf({ node, from, longer }: Ends): Ends {
  return { node, from, ...(longer && { longer }) };
}

export const problemsOf = (missing: readonly Unserved[]): string =>
  joinSentences(missing.map(({ problem }) => problem));

/** A node that does not serve what it should, and why. */
interface Unserved {
  node: string;
  /** A message for `joinSentences` that starts with the name of the node. */
  problem: string;
  /** It has not answered in time: nobody knows what it serves. */
  isSilent: boolean;
}

/** The nodes that do not serve an app's generation, in the order given; all are asked at once. */
export async function unserved(
  { peer }: Pick<EngineContext, 'peer'>,
  about: { app: string; generation: number; nodes: readonly string[] },
  signalOf: (node: string) => AbortSignal,
): Promise<Unserved[]> {
  const { app, generation, nodes } = about;
  const answers = await Promise.all(
    nodes.map(async (node): Promise<Unserved[]> => {
      try {
        const { error } = await peer(node).AwaitGeneration(
          { app, generation },
          { signal: signalOf(node), deadline: GENERATION_DEADLINE_MS },
        );
        return error
          ? [{ node, problem: `${node} cannot apply the app's routes: ${error}`, isSilent: false }]
          : [];
      } catch (thrown) {
        const problem = `${node} has not confirmed the app's routes: ${asCoveyError(thrown).message}`;
        return [{ node, problem, isSilent: true }];
      }
    }),
  );
  return answers.flat();
}
