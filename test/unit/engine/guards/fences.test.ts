import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { openFences } from '../../../../src/engine/guards/fences.ts';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-fences-'));
});
afterEach(() => rm(directory, { recursive: true }));

it('accepts the same number and higher ones, and rejects a lower one', async () => {
  const fences = await openFences(directory);
  await fences.pass('foo', 7);
  await fences.pass('foo', 7);
  await fences.pass('foo', 9);
  await expect(fences.pass('foo', 8)).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining('foo'),
  });
  await fences.pass('foo', 9);
});

it.each([
  ['an older index', 4],
  ['no index', undefined],
])('delays background work for a minute if a restore has left the lock with %s', async (_, restored) => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const lockIndex = vi.fn().mockResolvedValue(9);
  const fences = await openFences(directory, { lockIndex, logger: { error: vi.fn() } });
  await fences.pass('foo', 9);
  await fences.assertNoLostJournal('foo');

  lockIndex.mockResolvedValue(restored);
  await fences.assertNoLostJournal('bar');
  await expect(fences.assertNoLostJournal('foo')).rejects.toMatchObject({ code: 'locked' });

  // Recovery has held the lock.
  lockIndex.mockResolvedValueOnce(12);
  await fences.assertNoLostJournal('foo');

  now.mockReturnValue(59_999);
  await expect(fences.assertNoLostJournal('foo')).rejects.toMatchObject({ code: 'locked' });
  now.mockReturnValue(60_000);
  await fences.assertNoLostJournal('foo');
});

it('tracks each app separately', async () => {
  const fences = await openFences(directory);
  await fences.pass('foo', 9);
  await fences.pass('bar', 3);
  await expect(fences.pass('bar', 2)).rejects.toMatchObject({ code: 'refused' });
});

it('remembers the numbers after a restart of the peer', async () => {
  await (await openFences(directory)).pass('foo', 9);
  const reopened = await openFences(directory);
  await expect(reopened.pass('foo', 8)).rejects.toMatchObject({ code: 'refused' });
  await reopened.pass('foo', 9);
});

it('writes each number to disk before accepting it, even with concurrent calls', async () => {
  const fences = await openFences(directory);
  const numbers = Array.from({ length: 40 }, (_, index) => index + 1);
  const check = async (app: string, fence: number) => {
    await fences.pass(app, fence);
    const stored = JSON.parse(await readFile(join(directory, 'fences.json'), 'utf8'));
    expect(stored[app]).toBeGreaterThanOrEqual(fence);
  };
  await Promise.all(numbers.flatMap((fence) => [check('foo', fence), check(`app${fence}`, fence)]));
  const reopened = await openFences(directory);
  await expect(reopened.pass('foo', 39)).rejects.toMatchObject({ code: 'refused' });
  await expect(reopened.pass('app40', 39)).rejects.toMatchObject({ code: 'refused' });
});

it('accepts nothing while the file cannot be written, and recovers once it can', async () => {
  const state = join(directory, 'state');
  const fences = await openFences(state);
  await writeFile(state, 'a file where the folder should be');
  await expect(fences.pass('foo', 5)).rejects.toMatchObject({ code: 'failed' });
  await expect(fences.pass('foo', 5)).rejects.toMatchObject({ code: 'failed' });
  await rm(state);
  await mkdir(state);
  await fences.pass('foo', 5);
  await expect((await openFences(state)).pass('foo', 4)).rejects.toMatchObject({ code: 'refused' });
});

/** Returns dependencies with a fake Consul, whose lock index the test sets. */
function withConsul() {
  const consul: { index: number | undefined; asked: number } = { index: undefined, asked: 0 };
  const logged: string[] = [];
  const lockIndex = async () => {
    consul.asked += 1;
    return consul.index;
  };
  return {
    consul,
    logged,
    deps: { lockIndex, logger: { error: (text: string) => logged.push(text) } },
  };
}

const refused = { code: 'refused' };

it("accepts only the current lock holder after Consul's index was reset", async () => {
  const { consul, deps } = withConsul();
  const fences = await openFences(directory, deps);
  await fences.pass('foo', 48_211);
  expect(consul.asked).toBe(0);
  consul.index = 57;
  await fences.pass('foo', 57);
  await fences.pass('foo', 57);
  expect(consul.asked).toBe(1);
  const reopened = await openFences(directory, deps);
  // Numbers from before the reset are rejected, whether or not they were accepted then.
  for (const stale of [48_211, 48_100, 56])
    await expect(reopened.pass('foo', stale)).rejects.toMatchObject(refused);
  consul.index = 60;
  await expect(reopened.pass('foo', 57.5)).rejects.toMatchObject(refused);
  await reopened.pass('foo', 60);
  await reopened.pass('foo', 48_212);
  await expect(reopened.pass('foo', 60.5)).rejects.toMatchObject(refused);
});

it('accepts only the newer of two numbers that arrive during a Consul query', async () => {
  const { deps } = withConsul();
  await (await openFences(directory)).pass('foo', 1_000);
  const first = Promise.withResolvers<number>();
  const responses = [first.promise, Promise.resolve(9), Promise.resolve(9)];
  const fences = await openFences(directory, {
    ...deps,
    lockIndex: () => responses.shift() ?? Promise.resolve(9),
  });
  const slow = fences.pass('foo', 5);
  await fences.pass('foo', 9);
  first.resolve(5);
  await expect(slow).rejects.toMatchObject(refused);
  await fences.pass('foo', 9);
});

it('fails with `unavailable` if a lower number cannot be checked in Consul', async () => {
  const { deps } = withConsul();
  const lockIndex = async () => {
    throw new Error('no leader');
  };
  const fences = await openFences(directory, { ...deps, lockIndex });
  await fences.pass('foo', 9);
  await expect(fences.pass('foo', 8)).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('no leader'),
  });
});

it.each(['', '{', '[]', '{"foo": "7"}'])(
  'logs a corrupt file that contains %j, and then accepts only the lock holder',
  async (text) => {
    const { consul, logged, deps } = withConsul();
    await writeFile(join(directory, 'fences.json'), text);
    await openFences(directory, deps);
    expect(logged).toEqual([
      expect.stringContaining(`${join(directory, 'fences.json')} is corrupt or has an unexpected format`),
    ]);
    const fences = await openFences(directory, deps);
    consul.index = 8;
    await expect(fences.pass('foo', 7)).rejects.toMatchObject(refused);
    await fences.pass('foo', 8);
    await expect(fences.pass('foo', 7)).rejects.toMatchObject(refused);
  },
);
