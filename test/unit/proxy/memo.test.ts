import { expect, it } from 'vitest';
import { memoizeByObject } from '../../../src/lib/memoize.ts';

it('caches by object identity, not by equality', () => {
  const seen: object[] = [];
  const make = memoizeByObject((key: { name: string }) => {
    seen.push(key);
    return { of: key.name };
  });
  const [one, two] = [{ name: 'a' }, { name: 'a' }];
  expect(make(one)).toBe(make(one));
  expect(make(two)).not.toBe(make(one));
  expect(seen).toEqual([one, two]);
});

it('caches undefined, but not a call that threw', () => {
  let calls = 0;
  const make = memoizeByObject((key: { fails: boolean }) => {
    calls++;
    if (key.fails) throw new Error('broken');
    return undefined;
  });
  const [working, broken] = [{ fails: false }, { fails: true }];
  expect([make(working), make(working)]).toEqual([undefined, undefined]);
  expect(calls).toBe(1);
  expect(() => make(broken)).toThrow('broken');
  expect(() => make(broken)).toThrow('broken');
  expect(calls).toBe(3);
});
