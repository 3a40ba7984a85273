import { expect, test } from 'vitest';
import { statusProblem } from '../../../../src/cluster/status-reasons.ts';
import { createProblemTimes } from '../../../../src/handlers/status/problem-times.ts';
import type { Problem } from '../../../../src/lib/problem.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { statusFrom } from '../../../support/status.ts';

const MINUTE = 60_000;

const down = (app: string, message = 'Down.') => statusProblem('app-not-running', { app, message });
const shop = down('shop');

function tracking() {
  const clock = { minute: 100 };
  const times = createProblemTimes(() => clock.minute * MINUTE);
  /** Returns "APP: SINCE-UNTIL" for each listed problem, in minutes. "<" means "or earlier". */
  const at = (minute: number, ...problems: Problem[]) => {
    clock.minute = minute;
    return times.update(problems).map(({ problem, since, until, orEarlier }) => {
      return `${problem.app}: ${orEarlier ? '<' : ''}${since / MINUTE}-${until === 0 ? '' : until / MINUTE}`;
    });
  };
  const lastingAt = (minute: number) => {
    clock.minute = minute;
    return times.lasting();
  };
  return { at, lastingAt, times, clock };
}

test('a problem keeps its start time while its message changes, and has the latest message', () => {
  const { at, lastingAt } = tracking();
  expect(at(100, down('wiki'))).toEqual(['wiki: <100-']);
  expect(at(101, down('wiki'), shop)).toEqual(['wiki: <100-', 'shop: 101-']);
  const reworded = down('shop', 'Entirely different words.');
  expect(at(113, down('blog'), reworded)).toEqual(['shop: 101-', 'blog: 113-', 'wiki: <100-113']);
  expect(lastingAt(113)).toEqual([down('wiki'), reworded]);
});

test('a resolved problem is listed for an hour, unless it was transient', () => {
  const { at } = tracking();
  at(100);
  at(101, shop, down('blog'));
  expect(at(101.5, shop)).toEqual(['shop: 101-']);
  expect(at(110)).toEqual(['shop: 101-110']);
  expect(at(170)).toEqual(['shop: 101-110']);
  expect(at(170.1)).toEqual([]);
});

test('a problem that returns within a minute keeps its start time, and a later one does not', () => {
  const { at } = tracking();
  at(100);
  at(101, shop);
  at(103);
  expect(at(103.5, shop)).toEqual(['shop: 101-']);
  at(105);
  expect(at(107, shop)).toEqual(['shop: 107-']);
});

test('at most 50 resolved problems are listed', () => {
  const { at } = tracking();
  at(100, ...Array.from({ length: 2_000 }, (_, index) => down(`app${index}`)));
  expect(at(110)).toHaveLength(50);
});

test('a problem is lasting from a minute after its start until a minute after its end', () => {
  const { at, lastingAt } = tracking();
  at(5);
  at(10, shop);
  expect([lastingAt(10.5), lastingAt(11)]).toEqual([[], [shop]]);
  at(20);
  expect([lastingAt(20.5), lastingAt(21)]).toEqual([[shop], []]);
});

test('a problem that the peer finds at its start becomes lasting too', () => {
  const { at, lastingAt } = tracking();
  at(10, shop);
  expect([lastingAt(10.5), lastingAt(11)]).toEqual([[], [shop]]);
});

test('more than 50 problems that disappear for less than a minute all stay lasting', () => {
  const { at, lastingAt } = tracking();
  const many = Array.from({ length: 80 }, (_, index) => down(`app${index}`));
  at(5);
  at(10, ...many);
  at(20);
  expect(lastingAt(20.5)).toEqual(many);
});

test('a transient problem is never lasting, even a minute after its start', () => {
  const { at, lastingAt } = tracking();
  at(5);
  at(10, shop);
  at(10.5);
  expect(lastingAt(11.25)).toEqual([]);
});

test('a notice has a start time, but is neither listed nor lasting', () => {
  const { at, lastingAt, times } = tracking();
  const notice = statusProblem('commit-waiting', { app: 'shop', message: 'Waiting.' });
  at(100);
  expect(at(101, notice)).toEqual([]);
  expect([times.since(notice), lastingAt(110)]).toEqual([101 * MINUTE, []]);
  expect([at(120), times.since(notice)]).toEqual([[], 0]);
});

test('Status has the start time of a problem whose cause changes, and its fields once resolved', async () => {
  const { times, clock } = tracking();
  const statusAt = (minute: number, error: string) => {
    clock.minute = minute;
    return statusFrom(fakeMemory({ nodes: [{ name: 'n2', reachable: error === '', error }] }), 'n1', times);
  };
  const problem = { reason: 'peer-unreachable', node: 'n2', since: 100 * MINUTE, message: 'Timeout.' };
  await statusAt(100, 'Connection refused.');
  const current = await statusAt(105, 'Timeout.');
  expect(current).toMatchObject({
    details: [problem],
    times: [{ problem, text: current.problems?.[0], until: 0 }],
  });
  expect(await statusAt(110, '')).toMatchObject({ details: [], times: [{ problem, until: 110 * MINUTE }] });
});
