import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { openFences } from '../../../../src/engine/guards/fences.ts';

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'covey-fences-'));
});
afterEach(() => rm(folder, { recursive: true }));

it('passes the same number and higher ones, and refuses a lower one', async () => {
  const fences = await openFences(folder);
  await fences.pass('foo', 7);
  await fences.pass('foo', 7);
  await fences.pass('foo', 9);
  await expect(fences.pass('foo', 8)).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining('foo'),
  });
  await fences.pass('foo', 9);
});

it('knows each app by itself', async () => {
  const fences = await openFences(folder);
  await fences.pass('foo', 9);
  await fences.pass('bar', 3);
  await expect(fences.pass('bar', 2)).rejects.toMatchObject({ code: 'refused' });
});

it('survives a restart of the peer', async () => {
  await (await openFences(folder)).pass('foo', 9);
  const reopened = await openFences(folder);
  await expect(reopened.pass('foo', 8)).rejects.toMatchObject({ code: 'refused' });
  await reopened.pass('foo', 9);
});

it('has on disk what it has let pass, however many come at once', async () => {
  const fences = await openFences(folder);
  const numbers = Array.from({ length: 40 }, (_, index) => index + 1);
  const check = async (app: string, fence: number) => {
    await fences.pass(app, fence);
    const kept = JSON.parse(await readFile(join(folder, 'fences.json'), 'utf8'));
    expect(kept[app]).toBeGreaterThanOrEqual(fence);
  };
  await Promise.all(numbers.flatMap((fence) => [check('foo', fence), check(`app${fence}`, fence)]));
  const reopened = await openFences(folder);
  await expect(reopened.pass('foo', 39)).rejects.toMatchObject({ code: 'refused' });
  await expect(reopened.pass('app40', 39)).rejects.toMatchObject({ code: 'refused' });
});

it('lets nothing pass while it cannot write it down, and goes on once it can', async () => {
  const state = join(folder, 'state');
  const fences = await openFences(state);
  await writeFile(state, 'a file where the folder should be');
  await expect(fences.pass('foo', 5)).rejects.toMatchObject({ code: 'failed' });
  await expect(fences.pass('foo', 5)).rejects.toMatchObject({ code: 'failed' });
  await rm(state);
  await mkdir(state);
  await fences.pass('foo', 5);
  await expect((await openFences(state)).pass('foo', 4)).rejects.toMatchObject({ code: 'refused' });
});

/** A node whose Consul has this index of the lock of `foo`. */
function withConsul() {
  const consul: { index: number | undefined; asked: number } = { index: undefined, asked: 0 };
  const told: string[] = [];
  const lockIndex = async () => {
    consul.asked += 1;
    return consul.index;
  };
  return { consul, told, deps: { lockIndex, logger: { error: (text: string) => told.push(text) } } };
}

const refused = { code: 'refused' };

it('goes on with a Consul that counts anew, with who holds the lock there and nobody else', async () => {
  const { consul, deps } = withConsul();
  const fences = await openFences(folder, deps);
  await fences.pass('foo', 48_211);
  expect(consul.asked).toBe(0);
  consul.index = 57;
  await fences.pass('foo', 57);
  await fences.pass('foo', 57);
  expect(consul.asked).toBe(1);
  const reopened = await openFences(folder, deps);
  // of before: neither the one that passed nor one that would have
  for (const late of [48_211, 48_100, 56])
    await expect(reopened.pass('foo', late)).rejects.toMatchObject(refused);
  consul.index = 60;
  await expect(reopened.pass('foo', 57.5)).rejects.toMatchObject(refused);
  await reopened.pass('foo', 60);
  await reopened.pass('foo', 48_212);
  await expect(reopened.pass('foo', 60.5)).rejects.toMatchObject(refused);
});

it('lets the later of two pass that come while Consul is asked', async () => {
  const { deps } = withConsul();
  await (await openFences(folder)).pass('foo', 1_000);
  const first = Promise.withResolvers<number>();
  const answers = [first.promise, Promise.resolve(9), Promise.resolve(9)];
  const fences = await openFences(folder, {
    ...deps,
    lockIndex: () => answers.shift() ?? Promise.resolve(9),
  });
  const slow = fences.pass('foo', 5);
  await fences.pass('foo', 9);
  first.resolve(5);
  await expect(slow).rejects.toMatchObject(refused);
  await fences.pass('foo', 9);
});

it('says that Consul does not answer where it has to be asked', async () => {
  const { deps } = withConsul();
  const lockIndex = async () => {
    throw new Error('no leader');
  };
  const fences = await openFences(folder, { ...deps, lockIndex });
  await fences.pass('foo', 9);
  await expect(fences.pass('foo', 8)).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('no leader'),
  });
});

it.each(['', '{', '[]', '{"foo": "7"}'])(
  'lets only who holds the lock pass after a file that holds %j, and names it',
  async (text) => {
    const { consul, told, deps } = withConsul();
    await writeFile(join(folder, 'fences.json'), text);
    await openFences(folder, deps);
    expect(told).toEqual([
      expect.stringContaining(`${join(folder, 'fences.json')} is corrupt or has an unexpected format`),
    ]);
    const fences = await openFences(folder, deps);
    consul.index = 8;
    await expect(fences.pass('foo', 7)).rejects.toMatchObject(refused);
    await fences.pass('foo', 8);
    await expect(fences.pass('foo', 7)).rejects.toMatchObject(refused);
  },
);
