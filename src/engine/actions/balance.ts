import { z } from 'zod';
import { parseRecord } from '../../app/record.ts';
import type { BalanceState } from '../../cluster/view.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { sleepOrThrow } from '../../lib/sleep.ts';
import type { BalanceControl } from '../../proxy/balance.ts';
import type { ActionOptions } from './action.ts';
import { type InFlightDeps, untilQuiet } from './drain.ts';
import type { HealthTimes } from './health.ts';
import { onNode } from './kind.ts';

/**
 * By then every HAProxy has asked this node, in milliseconds: a check begins at least each 0.8 s,
 * and takes no more than 0.75 s (`render/haproxy/balance.ts`).
 */
const SEEN = 2_000;

/** Polls the check site this often, in milliseconds. */
const POLL = 100;

const schema = z.object({
  kind: z.literal('balance'),
  name: z.string(),
  project: z.string(),
  in: z.boolean(),
  /** The release that it answers with until that is recorded; empty: the one that is. */
  record: z.string(),
  /** Generation of the record as long as which that is so. */
  index: z.int(),
});
type Wanted = Omit<z.output<typeof schema>, 'kind' | 'in'>;

interface BalanceDeps extends InFlightDeps {
  balance: BalanceControl;
  health: HealthTimes;
}

/** @param seen until all have asked, in milliseconds; changed by tests */
export const balanceSeen = (seen: number) => {
  const set = (
    { balance: control, health }: BalanceDeps,
    name: string,
    state: BalanceState | undefined,
    signal: AbortSignal,
  ) => tellCaddy(name, health, signal, (bounded) => control.set(name, state, bounded));

  const takeOut = async (deps: BalanceDeps, { name, project }: Wanted, options: ActionOptions) => {
    const { signal } = options;
    await set(deps, name, { out: 'leaving' }, signal);
    // Time itself is meant: nobody tells who has asked.
    await sleepOrThrow(seen, signal);
    // Visitors' connections are told to come back by new ones, which other nodes get.
    await set(deps, name, { out: 'gone' }, signal);
    await untilQuiet(deps, { project }, options);
  };

  const putIn = async (deps: BalanceDeps, { name, record, index }: Wanted, { signal }: ActionOptions) => {
    const { balance: control, health } = deps;
    const state = record === '' ? undefined : { record: parseRecord(name, record), index };
    await set(deps, name, state, signal);
    const bound = AbortSignal.any([signal, AbortSignal.timeout(health.timeout)]);
    while (!(await control.answers(name, 'http', signal))) {
      signal.throwIfAborted();
      if (bound.aborted) {
        const message = `The sites of ${name} did not respond on this node within ${health.timeout / 1000} s.`;
        const hint = "Check the container's logs and the port in CADDYFILE.";
        throw new CoveyError('failed', message, { hint });
      }
      await sleepOrThrow(POLL, signal);
    }
    await sleepOrThrow(seen, signal); // as above
  };

  return onNode({
    schema,
    run: (deps: BalanceDeps, action, options) => (action.in ? putIn : takeOut)(deps, action, options),
    undo: async (deps, action, _result, options) => {
      if (action.in) return takeOut(deps, action, options);
      try {
        // What is recorded runs here again.
        await putIn(deps, { ...action, record: '' }, options);
      } catch (thrown) {
        options.signal.throwIfAborted();
        options.report(-1, asCoveyError(thrown).message); // it is in as soon as it answers
      }
    },
  });
};

/** Takes the node out of an app's balance, or puts it in again, until all know. Undo: the other. */
export const balance = balanceSeen(SEEN);

/**
 * Has Caddy here take something of an app: one that does not answer is given up. Errors: those of
 * `tell`, and `unavailable` when its time is over.
 */
export async function tellCaddy(
  app: string,
  { timeout }: HealthTimes,
  signal: AbortSignal,
  tell: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const bound = AbortSignal.timeout(timeout);
  try {
    await tell(AbortSignal.any([signal, bound]));
  } catch (cause) {
    signal.throwIfAborted();
    if (!bound.aborted) throw cause;
    const message = `Caddy on this node did not load the sites of ${app} within ${timeout / 1000} s.`;
    const hint = 'Check the logs of the peer and of Caddy on this node.';
    throw new CoveyError('unavailable', message, { cause, hint });
  }
}
