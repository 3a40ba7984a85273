import { expect, it, onTestFinished, vi } from 'vitest';
import { recordSchema } from '../../../../src/app/record.ts';
import type { ClusterView } from '../../../../src/cluster/view.ts';
import { imageAgeJobs, withImageAges } from '../../../../src/handlers/images/image-ages.ts';
import { DAY_MS } from '../../../../src/lib/durations.ts';
import { fakeKv } from '../../../support/fake-kv.ts';

const { signal } = new AbortController();
const START = Date.UTC(2026, 0, 1);

function viewWith(minAge: string): ClusterView {
  const update = { schedule: '0 4 * * *', timezone: 'UTC', min_age: minAge };
  const record = recordSchema.parse({ repo_url: 'r', branch: 'b', master: 'n1', update });
  return { apps: [{ name: 'shop', index: 1, record }], maintenance: new Set(), members: [] };
}

/** Returns a function that checks an image with a minimum age of three days, on a given day. */
function createCheck() {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const kv = fakeKv();
  return async (day: number, newest: string, running = 'old') => {
    vi.setSystemTime(START + day * DAY_MS);
    const row = { image: 'node:24', running, newest, outdated: newest !== '' && newest !== running };
    // A new instance each time, as after a restart or a move.
    const check = withImageAges(async () => [row], { kv, view: () => viewWith('3d') });
    return (await check({ app: 'shop', now: false, withinMs: 1 }, signal))[0];
  };
}

it('lets an image wait from its first sighting, also if the registry fails in between', async () => {
  const check = createCheck();
  const waiting = { eligible: '', waitsUntil: START + 3 * DAY_MS };
  expect(await check(0, 'a')).toMatchObject(waiting);
  await check(1, '');
  expect(await check(2.9, 'a')).toMatchObject(waiting);
  expect(await check(3, 'a')).toMatchObject({ eligible: 'a', waitsUntil: 0 });
});

it('skips an image that was replaced while it was young', async () => {
  const check = createCheck();
  await check(0, 'faulty');
  await check(2, 'fixed');
  expect((await check(4, 'fixed'))?.eligible).toBe('');
  expect((await check(5, 'fixed'))?.eligible).toBe('fixed');
});

it('keeps updating from a tag that moves every day, always to an image that is old enough', async () => {
  const check = createCheck();
  const deployed: string[] = [];
  for (let day = 0; day <= 14; day++) {
    const eligible = (await check(day, `day ${day}`, deployed.at(-1)?.split(' on ')[0]))?.eligible;
    if (eligible) deployed.push(`${eligible} on ${day}`);
  }
  expect(deployed).toEqual(['day 3 on 6', 'day 7 on 10', 'day 11 on 14']);
});

it('forgets an image from which the tag has moved back', async () => {
  const check = createCheck();
  await check(0, 'withdrawn');
  await check(1, 'old');
  expect((await check(9, 'b'))?.eligible).toBe('');
  await check(10, 'withdrawn too');
  await check(11, 'b');
  expect((await check(20, 'c'))?.eligible).toBe('b');
});

it('offers no earlier image after the app has got one that was never seen', async () => {
  const check = createCheck();
  await check(0, 'a');
  expect((await check(9, 'c', 'b'))?.eligible).toBe('');
});

it('schedules checks only on the master of an app with a minimum age', async () => {
  const check = vi.fn(async () => []);
  expect(await imageAgeJobs('n2', check).jobs(viewWith('3d'))).toEqual([]);
  const kind = imageAgeJobs('n1', check);
  expect(await kind.jobs(viewWith('off'))).toEqual([]);
  const [job] = await kind.jobs(viewWith('3d'));
  await job?.run(signal);
  expect(check).toHaveBeenCalledOnce();
  expect((await kind.jobs(viewWith('3d')))[0]?.due).toBeGreaterThan(Date.now());
});
