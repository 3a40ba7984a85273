import { mkdir, mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createJsonWriter } from '../../../src/lib/json-writer.ts';

async function setUp() {
  const directory = await mkdtemp(join(tmpdir(), 'covey-json-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const path = join(directory, 'state.json');
  return { directory, path, write: createJsonWriter(path) };
}

const items = Array.from({ length: 200 }, (_, number) => ({ number, text: '"ü"\n' }));

it('the file equals JSON.stringify after each change of the value', async () => {
  const { path, write } = await setUp();
  for (const value of [
    {},
    { absent: undefined, items, name: 'one' },
    { items: items.with(100, { number: -1, text: '' }), others: [] },
    { items: items.slice(64), others: items },
    { items: items.slice(0, 128) },
    { items: [] },
  ]) {
    await write(value);
    expect(await readFile(path, 'utf8')).toBe(JSON.stringify(value));
  }
});

it('a change at the end of a long array does not encode its first item again', async () => {
  const { write } = await setUp();
  const first = { toJSON: vi.fn(() => 'first') };
  await write({ items: [first, ...items] });
  await write({ items: [first, ...items, 'last'] });
  expect(first.toJSON).toHaveBeenCalledOnce();
});

it('an equal value is not written again', async () => {
  const { path, write } = await setUp();
  await write({ items });
  const { ino } = await stat(path);
  await write({ items: structuredClone(items) });
  expect((await stat(path)).ino).toBe(ino);
});

it('a value whose write has failed is written by the next call, and leaves no temporary file', async () => {
  const { directory, path, write } = await setUp();
  await mkdir(path);
  await expect(write({ items })).rejects.toThrow(`Cannot write ${path}`);
  await rm(path, { recursive: true });
  await write({ items });
  expect(await readdir(directory)).toEqual(['state.json']);
  expect(JSON.parse(await readFile(path, 'utf8'))).toEqual({ items });
});
