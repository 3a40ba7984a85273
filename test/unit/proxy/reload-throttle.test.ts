import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createServedRoutes } from '../../../src/cluster/served.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { createReloadThrottle } from '../../../src/proxy/reload-throttle.ts';
import { createProxyRoutes } from '../../../src/proxy/routes.ts';
import { fakeClock } from './clock.ts';

const forever = new AbortController().signal;

function setUp() {
  const { clock, advance } = fakeClock();
  const throttle = createReloadThrottle(clock);
  const turns: number[] = [];
  const reload = async (signal = forever) => {
    await throttle.waitForTurn(signal);
    turns.push(clock.now());
    throttle.pause(1_000);
  };
  return { clock, advance, pace: throttle, turns, take: reload };
}

describe('the reload throttle', () => {
  it('allows the first reload immediately, and the next after the pause', async () => {
    const { turns, take: reload, advance } = setUp();
    await reload();
    const second = reload();
    await advance(999);
    expect(turns).toEqual([0]);
    await advance(1);
    await second;
    expect(turns).toEqual([0, 1_000]);
  });

  it('does not delay a reload that comes after the pause', async () => {
    const { turns, take: reload, advance } = setUp();
    await reload();
    await advance(5_000);
    await reload();
    expect(turns).toEqual([0, 5_000]);
  });

  it('keeps waiting if a timer fires slightly early', async () => {
    let time = 0;
    const pauses: number[] = [];
    const throttle = createReloadThrottle({
      now: () => time,
      sleep: async (ms) => {
        pauses.push(ms);
        time += ms - 0.5;
      },
    });
    throttle.pause(10);
    await throttle.waitForTurn(forever);
    expect(time).toBeGreaterThanOrEqual(10);
    expect(pauses).toEqual([10, 1]);
  });

  it('cancels a wait on abort, without delaying the next reload', async () => {
    const { turns, take: reload, advance } = setUp();
    await reload();
    const newer = new AbortController();
    const waiting = reload(newer.signal);
    const cancelled = expect(waiting).rejects.toMatchObject({
      code: 'cancelled',
      message: 'A newer proxy configuration replaced this one before it was loaded.',
    });
    await advance(400);
    newer.abort();
    await cancelled;
    const next = reload();
    await advance(600);
    await next;
    expect(turns).toEqual([0, 1_000]);
  });

  it('ignores an aborted signal if no pause is active', async () => {
    const { turns, take: reload } = setUp();
    await reload(AbortSignal.abort());
    expect(turns).toEqual([0]);
    await expect(reload(AbortSignal.abort())).rejects.toMatchObject({ code: 'cancelled' });
  });
});

describe('throttled routes', () => {
  it('apply the first view immediately, then at most one per second, and delay no change for longer', async () => {
    const gaps = fc.array(fc.integer({ min: 1, max: 700 }), { minLength: 1, maxLength: 30 });
    await fc.assert(
      fc.property(gaps, async (pauses) => {
        const { clock, advance, pace: throttle } = setUp();
        const applied: { at: number; generation: number }[] = [];
        const controller = new AbortController();
        const lines: string[] = [];
        const routes = createProxyRoutes({
          node: 'n1',
          applier: {
            apply: async ({ apps }, signal, outdated = signal) => {
              await throttle.waitForTurn(outdated);
              applied.push({ at: clock.now(), generation: apps[0]?.index ?? 0 });
              throttle.pause(1_000);
              return [];
            },
            invalidate: () => undefined,
          },
          served: createServedRoutes(),
          lastKnown: { load: async () => undefined, save: async () => undefined },
          logger: createLogger({ level: 'info' }, { write: (line) => lines.push(line) }),
          signal: controller.signal,
        });
        const updatedAt: number[] = [];
        for (const [index, gap] of pauses.entries()) {
          updatedAt.push(clock.now());
          const app = { key: 'app/foo', value: '{}', modifyIndex: index + 1 };
          routes.update({ apps: [app], maintenance: [], members: [] });
          await advance(gap);
        }
        await advance(1_000);
        controller.abort();
        expect(applied[0]).toEqual({ at: 0, generation: 1 });
        expect(applied.at(-1)?.generation).toBe(pauses.length);
        for (const [index, { at }] of applied.entries())
          if (index > 0) expect(at - (applied[index - 1]?.at ?? 0)).toBeGreaterThanOrEqual(1_000);
        for (const [index, at] of updatedAt.entries()) {
          const first = applied.find(({ generation }) => generation > index);
          expect((first?.at ?? Number.POSITIVE_INFINITY) - at).toBeLessThanOrEqual(1_000);
        }
        // A superseded view is not an error.
        expect(lines).toEqual([]);
      }),
      { numRuns: 30 },
    );
  });
});
