import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { BalanceState } from '../../../../src/cluster/view.ts';
import { balanceSeen } from '../../../../src/engine/actions/balance.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import type { StepFakes } from '../../../support/steps.ts';

type Balance = Extract<Action, { kind: 'balance' }>;

/** Until all have asked, in milliseconds. */
const SEEN = 50;

const record = JSON.stringify({ repo_url: 'u', branch: 'b', master: 'n1', balanced: null });
const action = { kind: 'balance', name: 'shop', project: 'shop', record: '', index: 5 } as const;

/** What is done on the node; its check site answers from the `upAfter`th question on. */
function node({ upAfter = 1, timeout = 60_000, isDeaf = false } = {}) {
  const done: string[] = [];
  const told: string[] = [];
  let asked = 0;
  const tell = (state: BalanceState | undefined) =>
    state === undefined
      ? 'in'
      : 'out' in state
        ? state.out
        : `in with ${state.record.master} of ${state.index}`;
  const deps = {
    balance: {
      set: async (app: string, state: BalanceState | undefined, signal: AbortSignal) => {
        if (isDeaf) await pause(60_000, undefined, { signal });
        done.push(`${app} ${tell(state)}`);
      },
      answers: async () => {
        asked += 1;
        if (asked === upAfter) done.push('answers');
        return asked >= upAfter;
      },
    },
    caddyContainer: 'caddy',
    proxiesIdle: async () => void done.push('idle'),
    engine: { containers: async () => [], exec: async () => ({ stdout: '', stderr: '', exitCode: 0 }) },
    cutover: { drain: 5_000 },
    health: { timeout, steady: 0 },
  } as unknown as StepFakes;
  const options = {
    signal: new AbortController().signal,
    report: (_: number, detail: string) => void told.push(detail),
    mandate: { app: 'shop', fence: 1, operation: 'o' },
  };
  const { run, undo } = balanceSeen(SEEN);
  return {
    done,
    told,
    run: (action: Balance) => run(deps, action, options),
    undo: (action: Balance) => undo?.(deps, action, undefined, options),
  };
}

describe('balance', () => {
  it('takes a node out: its checks say so, and when all have asked its sites go', async () => {
    const { run, done } = node();
    const begun = performance.now();
    await run({ ...action, in: false });
    expect(performance.now() - begun).toBeGreaterThanOrEqual(SEEN - 1);
    expect(done).toEqual(['shop leaving', 'shop gone', 'idle']);
  });

  it('puts it in with the release that runs there, and resolves when it answers and all have asked', async () => {
    const { run, done } = node({ upAfter: 3 });
    await run({ ...action, in: true, record });
    expect(done).toEqual(['shop in with n1 of 5', 'answers']);
  });

  it('fails where it does not answer in time', async () => {
    const { run } = node({ upAfter: 1e9, timeout: 50 });
    await expect(run({ ...action, in: true, record })).rejects.toThrow(
      'The sites of shop did not respond on this node within 0.05 s.',
    );
  });

  it.each([true, false])('does not wait for a Caddy that does not answer, in: %s', async (goesIn) => {
    const { run } = node({ timeout: 50, isDeaf: true });
    await expect(run({ ...action, in: goesIn, record })).rejects.toThrow(
      'Caddy on this node did not load the sites of shop within 0.05 s.',
    );
  });

  it('is undone by the other one: in with what is recorded, whether it answers or not', async () => {
    const out = node();
    await out.undo({ ...action, in: true, record });
    expect(out.done).toEqual(['shop leaving', 'shop gone', 'idle']);
    const silent = node({ upAfter: 1e9, timeout: 50 });
    await silent.undo({ ...action, in: false });
    expect(silent.done).toEqual(['shop in']);
    expect(silent.told).toEqual(['The sites of shop did not respond on this node within 0.05 s.']);
  });
});
