import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { logStateLoss, openStateFile } from '../../../src/lib/state-file.ts';

const schema = z.record(z.string(), z.number());

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-state-'));
});
afterEach(() => rm(directory, { recursive: true }));

/** The errors that were logged for unreadable files. */
let logged: string[];
beforeEach(() => {
  logged = [];
});
const lossHandler = logStateLoss(
  { error: (message: string) => logged.push(message) },
  'all is done once more',
);
const open = (path: string, sync = false) =>
  openStateFile(path, { schema, empty: {}, loss: lossHandler, sync });

describe.each([false, true])('a state file with sync set to %s', (sync) => {
  it('is empty if the file is missing, and retains its value across a restart', async () => {
    const path = join(directory, 'sub', 'file.json');
    const file = await open(path, sync);
    expect(file.value()).toEqual({});
    await file.set({ a: 1 });
    expect((await open(path)).value()).toEqual({ a: 1 });
  });

  it('stores the last of several concurrent values', async () => {
    const path = join(directory, 'file.json');
    const file = await open(path, sync);
    await Promise.all([1, 2, 3].map((a) => file.set({ a })));
    expect(JSON.parse(await readFile(path, 'utf8'))).toEqual({ a: 3 });
  });

  it('retains a value in memory if the write fails, and stores it with the next write', async () => {
    const state = join(directory, 'state');
    const file = await open(join(state, 'file.json'), sync);
    await writeFile(state, 'a file where the folder should be');
    await expect(file.set({ a: 1 })).rejects.toMatchObject({ code: 'failed' });
    expect(file.value()).toEqual({ a: 1 });
    await rm(state);
    await file.set({ ...file.value(), b: 2 });
    expect((await open(join(state, 'file.json'))).value()).toEqual({ a: 1, b: 2 });
  });
});

describe('an unreadable state file', () => {
  const texts = ['', '{', '[1]', '{"a": "1"}'];

  it.each(texts)('starts empty and logs the loss if its content is %j', async (text) => {
    const path = join(directory, 'file.json');
    await writeFile(path, text);
    const file = await open(path);
    expect(file.value()).toEqual({});
    expect(logged).toEqual([
      `${path} is corrupt or has an unexpected format. As a result, all is done once more`,
    ]);
    await file.set({ a: 1 });
    expect((await open(path)).value()).toEqual({ a: 1 });
  });

  it('starts empty and logs the cause if the read itself fails', async () => {
    const path = join(directory, 'folder');
    await mkdir(path);
    expect((await open(path)).value()).toEqual({});
    expect(logged).toEqual([expect.stringContaining(`Cannot read ${path}: Error: EISDIR`)]);
  });
});
