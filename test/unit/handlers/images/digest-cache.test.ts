import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { createDigestCache } from '../../../../src/handlers/images/digest-cache.ts';

const HOUR = 60 * 60_000;
const { signal } = new AbortController();

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/**
 * Sets up a cache that records its registry queries. `fails` selects the images whose query fails.
 */
function setUp(fails: (image: string) => boolean = () => false) {
  const asked: string[] = [];
  const newest = createDigestCache(async (image, tenant) => {
    asked.push(tenant ? `${tenant}: ${image}` : image);
    if (fails(image)) throw new Error('no route');
    return `sha256:${asked.length}`;
  }, signal);
  return {
    asked,
    lookUp: (image: string, overrides = {}) => newest(image, { tenant: undefined, now: false, ...overrides }),
  };
}

it('caches a digest for four hours for each tenant, unless `now` is set', async () => {
  const { asked, lookUp } = setUp();
  await Promise.all([lookUp('node:24'), lookUp('node:24')]);
  vi.advanceTimersByTime(4 * HOUR - 1);
  expect(await lookUp('node:24')).toMatchObject({ digest: 'sha256:1', error: '' });
  await lookUp('node:24', { tenant: 'alice' });
  expect(asked).toEqual(['node:24', 'alice: node:24']);
  expect(await lookUp('node:24', { now: true })).toMatchObject({ digest: 'sha256:3' });
  vi.advanceTimersByTime(4 * HOUR);
  expect(await lookUp('node:24')).toMatchObject({ digest: 'sha256:4' });
});

it("returns a registry's error and retries after 15 minutes", async () => {
  const { asked, lookUp } = setUp((image) => image.startsWith('away'));
  expect(await lookUp('away.lab/x:1')).toMatchObject({ digest: '', error: 'no route' });
  expect(await lookUp('node:24')).toMatchObject({ error: '' });
  await lookUp('away.lab/x:1');
  expect(asked).toEqual(['away.lab/x:1', 'node:24']);
  vi.advanceTimersByTime(HOUR / 4);
  await lookUp('away.lab/x:1');
  expect(asked).toHaveLength(3);
});

it('serializes the queries to one registry, but not those to different registries', async () => {
  const pending: { image: string; answer: () => void }[] = [];
  const newest = createDigestCache(
    (image) => new Promise((resolve) => void pending.push({ image, answer: () => resolve('sha256:1') })),
    signal,
  );
  const images = ['node:24', 'redis', 'tools/wait', 'registry.lab:5000/shop'];
  const all = images.map((image) => newest(image, { tenant: undefined, now: false }));
  await vi.advanceTimersByTimeAsync(0);
  expect(pending.map(({ image }) => image)).toEqual(['node:24', 'registry.lab:5000/shop']);
  for (const [at] of images.entries()) {
    pending[at]?.answer();
    await vi.advanceTimersByTimeAsync(0);
  }
  expect(await Promise.all(all)).toHaveLength(4);
});
