import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { applyWithQuarantine, type PartOrError, type ProxyTarget } from '../../../src/proxy/quarantine.ts';

const equal = (a: string, b: string) => a === b;

/**
 * Creates a fake proxy that always rejects a part containing "bad", and one containing "worse" only
 * on apply.
 */
function proxy() {
  const applied: string[][] = [];
  const reject = (parts: ReadonlyMap<string, string>, word: RegExp) => {
    const bad = [...parts.values()].find((part) => word.test(part));
    if (bad) throw new CoveyError('invalid', `refused: ${bad}`);
  };
  const target: ProxyTarget<string> = {
    validate: async (parts) => reject(parts, /bad/),
    apply: async (parts) => {
      reject(parts, /bad|worse/);
      applied.push([...parts.values()]);
    },
  };
  return { applied, taker: target };
}

const parts = (entries: Record<string, string>): Map<string, PartOrError<string>> =>
  new Map(Object.entries(entries).map(([app, value]) => [app, { value }]));

describe('applyWithQuarantine', () => {
  it('applies all parts in one attempt if they are valid', async () => {
    const { taker: target, applied } = proxy();
    const result = await applyWithQuarantine(parts({ a: 'one', b: 'two' }), new Map(), equal, target);
    expect([...result.live]).toEqual([
      ['a', 'one'],
      ['b', 'two'],
    ]);
    expect(applied).toEqual([['one', 'two']]);
  });

  it('keeps the last good part of a rejected app, and updates the other apps', async () => {
    const { taker: target } = proxy();
    const good = new Map([
      ['a', 'one'],
      ['b', 'two'],
    ]);
    const result = await applyWithQuarantine(
      parts({ a: 'bad', b: 'newer', c: 'first' }),
      good,
      equal,
      target,
    );
    expect(Object.fromEntries(result.live)).toEqual({ a: 'one', b: 'newer', c: 'first' });
    expect(Object.fromEntries(result.quarantined)).toEqual({ a: 'refused: bad' });
  });

  it('omits a new app that is rejected', async () => {
    const result = await applyWithQuarantine(parts({ a: 'bad', b: 'two' }), new Map(), equal, proxy().taker);
    expect([...result.live.keys()]).toEqual(['b']);
  });

  it('keeps the live part of an app whose new part cannot be rendered', async () => {
    const desired = new Map<string, PartOrError<string>>([['a', { error: 'no JSON' }]]);
    const result = await applyWithQuarantine(desired, new Map([['a', 'one']]), equal, proxy().taker);
    expect(result.live.get('a')).toBe('one');
    expect(result.quarantined.get('a')).toBe('no JSON');
  });

  it('drops apps that no longer exist', async () => {
    const result = await applyWithQuarantine(
      parts({ b: 'bad' }),
      new Map([['a', 'one']]),
      equal,
      proxy().taker,
    );
    expect(result.live.size).toBe(0);
  });

  it('finds a part that passes validation but fails on apply', async () => {
    const { taker: target, applied } = proxy();
    const result = await applyWithQuarantine(
      parts({ a: 'worse', b: 'newer', c: 'bad' }),
      new Map([['b', 'two']]),
      equal,
      target,
    );
    expect(Object.fromEntries(result.live)).toEqual({ b: 'newer' });
    expect([...result.quarantined.keys()].sort()).toEqual(['a', 'c']);
    expect(applied.at(-1)).toEqual(['newer']);
  });

  it('applies no intermediate configuration if validation finds the faulty part', async () => {
    const { taker: target, applied } = proxy();
    await applyWithQuarantine(parts({ a: 'bad', b: 'two', c: 'three' }), new Map(), equal, target);
    expect(applied).toEqual([['two', 'three']]);
  });

  it('finds one faulty part among 32 in at most 12 attempts', async () => {
    const { taker: target } = proxy();
    const names = Array.from({ length: 32 }, (_, index) => `app${index}`);
    let attempts = 0;
    const bisectingFlags: boolean[] = [];
    const counting: ProxyTarget<string> = {
      validate: target.validate,
      apply: async (combined, isBisecting) => {
        attempts += 1;
        bisectingFlags.push(isBisecting);
        await target.apply(combined, isBisecting);
      },
    };
    const desired = parts(Object.fromEntries(names.map((name) => [name, name === 'app20' ? 'worse' : 'x'])));
    const result = await applyWithQuarantine(desired, new Map(), equal, counting);
    expect([...result.quarantined.keys()]).toEqual(['app20']);
    expect(result.live.size).toBe(31);
    expect(attempts).toBeLessThanOrEqual(12);
    // A newer configuration may replace the first attempt, but not the bisection.
    expect(bisectingFlags).toEqual(bisectingFlags.map((_, index) => index > 0));
  });

  it('does not retry the faulty part if it is the only changed one', async () => {
    const { taker: target } = proxy();
    const tried: string[][] = [];
    const counting: ProxyTarget<string> = {
      validate: target.validate,
      apply: async (combined, isBisecting) => {
        tried.push([...combined.values()]);
        await target.apply(combined, isBisecting);
      },
    };
    const { quarantined } = await applyWithQuarantine(
      parts({ a: 'one', b: 'worse' }),
      new Map([['a', 'one']]),
      equal,
      counting,
    );
    expect([...quarantined]).toEqual([['b', 'refused: worse']]);
    expect(tried).toEqual([['one', 'worse'], ['one']]);
  });

  it('throws if the proxy does not respond', async () => {
    const fail = async () => {
      throw new CoveyError('unavailable', 'no answer');
    };
    const target: ProxyTarget<string> = { validate: fail, apply: fail };
    await expect(applyWithQuarantine(parts({ a: 'one' }), new Map(), equal, target)).rejects.toThrow(
      'no answer',
    );
  });

  it("never lets one app's part affect the live part of another", async () => {
    const text = fc.constantFrom('x', 'y', 'z', 'bad 1', 'bad 2', 'worse');
    const apps = fc.dictionary(fc.constantFrom('a', 'b', 'c', 'd'), text);
    const goodApps = fc.dictionary(fc.constantFrom('a', 'b', 'c', 'd'), fc.constantFrom('x', 'y', 'z'));
    await fc.assert(
      fc.property(apps, goodApps, async (desired, before) => {
        const { live, quarantined } = await applyWithQuarantine(
          parts(desired),
          new Map(Object.entries(before)),
          equal,
          proxy().taker,
        );
        for (const [app, part] of Object.entries(desired)) {
          const bad = /bad|worse/.test(part);
          expect(live.get(app)).toBe(bad ? before[app] : part);
          expect(quarantined.has(app)).toBe(bad);
        }
      }),
    );
  });
});
