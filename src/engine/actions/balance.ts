import { z } from 'zod';
import { parseRecord } from '../../app/record.ts';
import type { BalanceState } from '../../cluster/view.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { pollUntil } from '../../lib/retry.ts';
import { sleepOrThrow } from '../../lib/sleep.ts';
import type { BalanceControl } from '../../proxy/balance.ts';
import type { ActionOptions } from './action.ts';
import { type InFlightDeps, waitUntilDrained } from './drain.ts';
import type { HealthTimes } from './health.ts';
import { defineNodeStep } from './kind.ts';

/**
 * The time until every HAProxy has checked this node. A check starts at least every 0.8 s and takes
 * at most 0.75 s (`render/haproxy/balance.ts`).
 */
const CHECK_ROUND_MS = 2_000;

/** The interval for polling the check site. */
const POLL_INTERVAL_MS = 100;

const schema = z.object({
  kind: z.literal('balance'),
  name: z.string(),
  project: z.string(),
  in: z.boolean(),
  /** The record to serve until it is committed. Empty means the current record. */
  record: z.string(),
  /** The generation of the app's record during which `record` overrides it. */
  index: z.int(),
});
type BalanceTarget = Omit<z.output<typeof schema>, 'kind' | 'in'>;

interface BalanceDeps extends InFlightDeps {
  balance: BalanceControl;
  health: HealthTimes;
}

/** Creates the `balance` step. Tests shorten the time until every HAProxy has checked the node. */
export const createBalanceStep = (checkRoundMs: number) => {
  const setState = (
    { balance: control, health }: BalanceDeps,
    name: string,
    state: BalanceState | undefined,
    signal: AbortSignal,
  ) => updateCaddyWithTimeout(name, health, signal, (withDeadline) => control.set(name, state, withDeadline));

  const takeOut = async (deps: BalanceDeps, { name, project }: BalanceTarget, options: ActionOptions) => {
    const { signal } = options;
    await setState(deps, name, { out: 'leaving' }, signal);
    // The delay is intended: there is no way to find out which HAProxies have checked.
    await sleepOrThrow(checkRoundMs, signal);
    // Caddy makes clients reconnect, and the new connections go to other nodes.
    await setState(deps, name, { out: 'gone' }, signal);
    await waitUntilDrained(deps, { project }, options);
  };

  const putIn = async (
    deps: BalanceDeps,
    { name, record, index }: BalanceTarget,
    { signal }: ActionOptions,
  ) => {
    const { balance: control, health } = deps;
    const state = record === '' ? undefined : { record: parseRecord(name, record), index };
    await setState(deps, name, state, signal);
    const times = { intervalMs: POLL_INTERVAL_MS, timeoutMs: health.timeout };
    if (!(await pollUntil(() => control.isServing(name, 'http', signal), times, signal))) {
      const message = `The sites of ${name} did not respond on this node within ${health.timeout / 1000} s.`;
      throw new CoveyError('failed', message, {
        hint: "Check the container's logs and the port in CADDYFILE.",
      });
    }
    await sleepOrThrow(checkRoundMs, signal); // Wait until every HAProxy has checked, as in `takeOut`.
  };

  return defineNodeStep({
    schema,
    run: (deps: BalanceDeps, action, options) => (action.in ? putIn : takeOut)(deps, action, options),
    undo: async (deps, action, _result, options) => {
      if (action.in) return takeOut(deps, action, options);
      try {
        // The recorded release runs here again.
        await putIn(deps, { ...action, record: '' }, options);
      } catch (thrown) {
        options.signal.throwIfAborted();
        options.report(asCoveyError(thrown).message); // The node rejoins as soon as the app responds.
      }
    },
  });
};

/**
 * Removes the node from an app's load balancing or adds it again, and waits until every HAProxy has
 * noticed. Undo: does the opposite.
 */
export const balanceStep = createBalanceStep(CHECK_ROUND_MS);

/**
 * Runs `update`, which changes Caddy's configuration for an app, within `health.timeout`. Errors:
 * those of `update`, and `unavailable` on a timeout.
 */
export async function updateCaddyWithTimeout(
  app: string,
  { timeout }: HealthTimes,
  signal: AbortSignal,
  update: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const deadline = AbortSignal.timeout(timeout);
  try {
    await update(AbortSignal.any([signal, deadline]));
  } catch (cause) {
    signal.throwIfAborted();
    if (!deadline.aborted) throw cause;
    const message = `Caddy on this node did not load the sites of ${app} within ${timeout / 1000} s.`;
    const hint = 'Check the logs of the peer and of Caddy on this node.';
    throw new CoveyError('unavailable', message, { cause, hint });
  }
}
