import { expect, it } from 'vitest';
import { readApp } from '../../../../src/cluster/view.ts';
import type { Fact } from '../../../../src/observed/facts.ts';
import { createSyncTimeCache } from '../../../../src/peer/gossip/sync-times.ts';

const fact = (replicatedAt: number, replicatedTo = 'n2') =>
  ({ app: 'shop', volume: 'db', replicatedTo, replicatedAt }) as Fact<'volume'>;

/** Returns the sync times after n1 has reported the time 5,000 and then `next`. */
function timesAfter(next: Fact<'volume'>[], { master = 'n1', setBackBy = 0 } = {}): number[] {
  const record = JSON.stringify({ repo_url: 'r', branch: 'b', master, slave: 'n2', volumes: ['db'] });
  const view = { apps: [readApp('shop', record, 1)], maintenance: new Set<string>(), members: [] };
  const toLocalTime = (_node: string, _event: string, at: number) => (at === 5_000 ? at : at + setBackBy);
  const complete = createSyncTimeCache({ toLocalTime }, () => view);
  complete('n1', [fact(5_000)]);
  return complete('n1', next).map(({ replicatedAt }) => replicatedAt);
}

it('a restarted peer does not make a replica older', () => {
  expect(timesAfter([])).toEqual([5_000]);
  expect(timesAfter([fact(1_000)])).toEqual([5_000]);
});

it('a later sync, a reset, another slave or a clock that was set back replaces the time', () => {
  expect(timesAfter([fact(6_000)])).toEqual([6_000]);
  expect(timesAfter([fact(0)])).toEqual([0]);
  expect(timesAfter([fact(1_000, 'n3')])).toEqual([1_000]);
  expect(timesAfter([fact(1_000)], { setBackBy: 9_000 })).toEqual([1_000]);
});

it('the volumes of a former master are forgotten', () => {
  expect(timesAfter([], { master: 'n3' })).toEqual([]);
});
