import { afterEach, describe, expect, it, vi } from 'vitest';
import type { ActionOptions } from '../../../../src/engine/actions/action.ts';
import { createStepTurns } from '../../../../src/engine/guards/turns.ts';
import type { StepRequest__Output } from '../../../../src/generated/covey/v1/StepRequest.ts';
import { runStepHandler, undoStepHandler } from '../../../../src/handlers/operations/run-step.ts';

/** Fakes a node whose actions run until the test ends them, even after an abort. */
function node() {
  const log: string[] = [];
  const running = new Map<string, { signal: AbortSignal; end: () => void }>();
  const act = async (verb: string, { signal, mandate }: ActionOptions) => {
    const name = `${verb} ${mandate.app} ${mandate.fence}`;
    log.push(`${name} begins`);
    const { promise, resolve } = Promise.withResolvers<void>();
    running.set(name, { signal, end: resolve });
    await promise;
    log.push(`${name} ends`);
    signal.throwIfAborted();
  };
  const deps = {
    actions: {
      run: (_action: unknown, options: ActionOptions) => act('run', options),
      undo: (_action: unknown, _result: unknown, options: ActionOptions) => act('undo', options),
    },
    fences: { pass: async () => undefined },
    faults: { reach: async () => undefined },
    turns: createStepTurns(),
    interruptionOf: () => undefined,
    watch: () => undefined,
  };
  const ask =
    (handler: ReturnType<typeof runStepHandler>) =>
    (app: string, fence: number, signal = never) => {
      const action = JSON.stringify({ kind: 'keep', volumes: [] });
      const request = { app, fence, operationId: 'o', action, result: '' } as StepRequest__Output;
      const done = (async () => {
        for await (const _ of handler(request, { signal, caller: { name: 'n', role: 'peer' } }));
        return 'done';
      })();
      return done.catch((thrown: Error) => thrown.message);
    };
  const has = (name: string) => expect.poll(() => running.has(name)).toBe(true);
  return { log, running, has, run: ask(runStepHandler(deps)), undo: ask(undoStepHandler(deps)) };
}

const never = new AbortController().signal;
const CANCELLED_MESSAGE =
  'Cancelled: the operation on foo is being undone, or another operation now holds the lock.';

describe('a running step', () => {
  it.each([
    ['an undo by the same operation', 'undo' as const, 5],
    ['an undo by the next lock holder', 'undo' as const, 6],
    ['a step of the next lock holder', 'run' as const, 6],
  ])('is aborted and has finished before %s starts', async (_, next, fence) => {
    const { log, running, has, ...ask } = node();
    const first = ask.run('foo', 5);
    await has('run foo 5');
    const second = ask[next]('foo', fence);
    await expect.poll(() => running.get('run foo 5')?.signal.aborted).toBe(true);
    expect(log).toEqual(['run foo 5 begins']);
    running.get('run foo 5')?.end();
    expect(await first).toBe(CANCELLED_MESSAGE);
    await has(`${next} foo ${fence}`);
    running.get(`${next} foo ${fence}`)?.end();
    expect(await second).toBe('done');
    expect(log.slice(1, 3)).toEqual(['run foo 5 ends', `${next} foo ${fence} begins`]);
  });

  it('is not aborted by another app or by another step of the same operation', async () => {
    const { running, has, ...ask } = node();
    const first = ask.run('foo', 5);
    await has('run foo 5');
    const others = [ask.undo('bar', 9), ask.run('foo', 5)];
    await has('undo bar 9');
    expect(running.get('run foo 5')?.signal.aborted).toBe(false);
    for (const { end } of running.values()) end();
    expect(await others[0]).toBe('done');
    running.get('run foo 5')?.end();
    expect(await others[1]).toBe('done');
    void first;
  });

  it("blocks an undo until it has finished, even if the undo's caller gives up and retries", async () => {
    const { log, running, has, ...ask } = node();
    const first = ask.run('foo', 5);
    await has('run foo 5');
    const caller = new AbortController();
    const undo = ask.undo('foo', 6, caller.signal);
    await expect.poll(() => running.get('run foo 5')?.signal.aborted).toBe(true);
    caller.abort(new Error('nobody waits'));
    expect(await undo).toBe('nobody waits');
    // The retry still waits for the unfinished step.
    const again = ask.undo('foo', 6);
    expect(log).toEqual(['run foo 5 begins']);
    running.get('run foo 5')?.end();
    await has('undo foo 6');
    running.get('undo foo 6')?.end();
    expect([await first, await again]).toEqual([CANCELLED_MESSAGE, 'done']);
  });
});

describe('the heartbeat of a step', () => {
  afterEach(() => vi.useRealTimers());

  /**
   * Returns the details that the caller receives within `minutes` from a step that first reports
   * `words`.
   */
  const detailsWithin = async (
    minutes: number,
    words: readonly string[],
  ): Promise<(string | undefined)[]> => {
    vi.useFakeTimers();
    const { promise, resolve } = Promise.withResolvers<void>();
    const script = async (_: unknown, { report }: ActionOptions) => {
      for (const word of words) report(word);
      await promise;
    };
    const handler = runStepHandler({
      actions: { run: script, undo: async () => undefined },
      fences: { pass: async () => undefined },
      faults: { reach: async () => undefined },
      turns: createStepTurns(),
      watch: () => undefined,
    });
    const action = JSON.stringify({ kind: 'keep', volumes: [] });
    const request = { app: 'foo', fence: 1, operationId: 'o', action, result: '' } as StepRequest__Output;
    const details: (string | undefined)[] = [];
    const reading = (async () => {
      for await (const { detail } of handler(request, { signal: never, caller: { name: 'n', role: 'peer' } }))
        details.push(detail);
    })();
    await vi.advanceTimersByTimeAsync(minutes * 60_000);
    resolve();
    await reading;
    expect(vi.getTimerCount()).toBe(0);
    return details.slice(0, -1);
  };

  it('repeats the last detail during a long step, so that the caller does not time out', async () => {
    expect(await detailsWithin(14, [])).toEqual(['still in progress', 'still in progress']);
    expect(await detailsWithin(14, ['dump', 'load'])).toEqual(['dump', 'load', 'load', 'load']);
  });

  it('is not sent during a short step', async () => {
    expect(await detailsWithin(4, ['dump'])).toEqual(['dump']);
  });
});
