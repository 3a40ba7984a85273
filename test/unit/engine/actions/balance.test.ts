import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { BalanceState } from '../../../../src/cluster/view.ts';
import { createBalanceStep } from '../../../../src/engine/actions/balance.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { finishTimeOf, useVirtualTimers } from '../../../support/virtual-timers.ts';

type Balance = Extract<Action, { kind: 'balance' }>;

/** The time until every HAProxy has checked the node. */
const CHECK_ROUND_MS = 50;

const record = JSON.stringify({ repo_url: 'u', branch: 'b', master: 'n1', balanced: null });
const action = { kind: 'balance', name: 'shop', project: 'shop', record: '', index: 5 } as const;

/** Returns a fake node that records its calls. Its check site responds from probe `upAfter` on. */
function node({ upAfter = 1, timeout = 60_000, isDeaf = false } = {}) {
  const calls: string[] = [];
  const reported: string[] = [];
  let probes = 0;
  const describeState = (state: BalanceState | undefined) =>
    state === undefined
      ? 'in'
      : 'out' in state
        ? state.out
        : `in with ${state.record.master} of ${state.index}`;
  const deps = {
    balance: {
      set: async (app: string, state: BalanceState | undefined, signal: AbortSignal) => {
        if (isDeaf) await pause(60_000, undefined, { signal });
        calls.push(`${app} ${describeState(state)}`);
      },
      isServing: async () => {
        probes += 1;
        if (probes === upAfter) calls.push('answers');
        return probes >= upAfter;
      },
    },
    caddyContainer: 'caddy',
    proxiesIdle: async () => void calls.push('idle'),
    engine: { containers: async () => [], exec: async () => ({ stdout: '', stderr: '', exitCode: 0 }) },
    cutover: { drain: 5_000 },
    health: { timeout, steady: 0 },
  } as unknown as StepFakes;
  const options = {
    signal: new AbortController().signal,
    report: (detail: string) => void reported.push(detail),
    mandate: { app: 'shop', fence: 1, operation: 'o' },
  };
  const { run, undo } = createBalanceStep(CHECK_ROUND_MS);
  return {
    done: calls,
    reported,
    run: (action: Balance) => run(deps, action, options),
    undo: (action: Balance) => undo?.(deps, action, undefined, options),
  };
}

describe('the balance step', () => {
  it('takes a node out by failing its checks, and removes its sites after every HAProxy has checked', async () => {
    const time = useVirtualTimers();
    const { run, done: calls } = node();
    const running = run({ ...action, in: false });
    await time.runTo(CHECK_ROUND_MS - 1);
    expect(calls).toEqual(['shop leaving']);
    await finishTimeOf(time, running);
    expect(calls).toEqual(['shop leaving', 'shop gone', 'idle']);
  });

  it('puts a node in with the given record, and waits until its sites respond', async () => {
    const { run, done: calls } = node({ upAfter: 3 });
    await run({ ...action, in: true, record });
    expect(calls).toEqual(['shop in with n1 of 5', 'answers']);
  });

  it('fails if the sites do not respond in time', async () => {
    const { run } = node({ upAfter: 1e9, timeout: 50 });
    await expect(run({ ...action, in: true, record })).rejects.toThrow(
      'The sites of shop did not respond on this node within 0.05 s.',
    );
  });

  it.each([true, false])('times out if Caddy does not load the configuration (in: %s)', async (goesIn) => {
    const { run } = node({ timeout: 50, isDeaf: true });
    await expect(run({ ...action, in: goesIn, record })).rejects.toThrow(
      'Caddy on this node did not load the sites of shop within 0.05 s.',
    );
  });

  it('undoes one direction with the other, and rejoins with the current record even if the sites do not respond', async () => {
    const out = node();
    await out.undo({ ...action, in: true, record });
    expect(out.done).toEqual(['shop leaving', 'shop gone', 'idle']);
    const unresponsive = node({ upAfter: 1e9, timeout: 50 });
    await unresponsive.undo({ ...action, in: false });
    expect(unresponsive.done).toEqual(['shop in']);
    expect(unresponsive.reported).toEqual(['The sites of shop did not respond on this node within 0.05 s.']);
  });
});
