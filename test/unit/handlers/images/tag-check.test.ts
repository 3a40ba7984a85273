import { expect, it, vi } from 'vitest';
import type { ListTags } from '../../../../src/docker/images/registry-api/tags.ts';
import { withNewerTags } from '../../../../src/handlers/images/tag-check.ts';

const { signal } = new AbortController();

function setUp(images: string[], list: ListTags) {
  const listTags = vi.fn(list);
  const rows = images.map((image) => ({ image, outdated: true }));
  const check = withNewerTags(async () => rows, { listTags, tenantOf: () => 'agency', signal });
  return { listTags, check: (withinMs = 60_000) => check({ app: 'shop', now: false, withinMs }, signal) };
}

it("lists the tags of each image with a version once, with the tenant's login", async () => {
  const images = [
    'postgres:17',
    'postgres:17',
    'redis',
    'redis:latest',
    `redis@sha256:${'a'.repeat(64)}`,
    '',
  ];
  const { check, listTags } = setUp(images, async () => ({ tags: ['17', '18'], isComplete: true }));
  await check();
  const newer = [{ change: 'major', tag: '18', image: 'postgres:18' }];
  expect((await check(0)).map(({ newerTags }) => newerTags)).toEqual([newer, newer, ...Array(4)]);
  expect(listTags.mock.calls).toMatchObject([[{ repository: 'library/postgres' }, 'agency', signal]]);
});

it('a failed, slow or incomplete listing leaves the result of the digest check intact', async () => {
  const { check } = setUp(['failed.test/a:1', 'slow.test/a:1', 'large.test/a:1'], async ({ host }) => {
    if (host === 'failed.test') throw new Error('No route.');
    return host === 'slow.test' ? await new Promise(() => undefined) : { tags: ['2'], isComplete: false };
  });
  expect(await check(5)).toMatchObject([
    { outdated: true, tagsError: 'No route.' },
    { outdated: true, tagsError: expect.stringContaining('not listed the tags yet') },
    { outdated: true, tagsError: expect.stringContaining('too large'), newerTags: [{ tag: '2' }] },
  ]);
});

it('lists one repository at a time per registry', async () => {
  const { check, listTags } = setUp(
    ['node:24', 'redis:7', 'other.test/a:1'],
    () => new Promise(() => undefined),
  );
  await check(5);
  expect(listTags.mock.calls.map(([{ repository }]) => repository)).toEqual(['library/node', 'a']);
});
