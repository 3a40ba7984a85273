import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { Kv } from '../../../src/consul/kv.ts';
import { actionSchema, kindOf, kinds } from '../../../src/engine/actions/table.ts';
import { readJournal } from '../../../src/engine/journal.ts';

const FOLDER = new URL('../../../src/engine/actions/', import.meta.url);

/** All that the files of steps export which is one. */
async function defined(): Promise<string[]> {
  const files = readdirSync(FOLDER, { recursive: true, encoding: 'utf8' }).filter((file) =>
    file.endsWith('.ts'),
  );
  const modules = files.map((file) => import(new URL(file, FOLDER).href));
  const exported: unknown[] = (await Promise.all(modules)).flatMap((each) => Object.values(each));
  const found = exported.filter((each) => typeof each === 'object' && each !== null && 'schema' in each);
  return (found as (typeof kinds)[number][]).map(({ schema }) => schema.shape.kind.value).sort();
}

describe('the list of kinds', () => {
  const names = kinds.map(({ schema }) => schema.shape.kind.value);

  it('has each kind that a file defines, once, and so has the schema', async () => {
    expect(names.toSorted()).toEqual(await defined());
    expect(new Set(names).size).toBe(names.length);
    expect(actionSchema.options.map(({ shape }) => shape.kind.value)).toEqual(names);
  });

  it('is where each action finds its own', () => {
    for (const kind of kinds) expect(kindOf({ kind: kind.schema.shape.kind.value })).toBe(kind);
  });
});

/**
 * A journal with two steps of each kind, one with all fields and one with as few as there may be,
 * as commit 9fcb087 wrote it.
 */
const written = readFileSync(new URL('journal-9fcb087.jsonl', import.meta.url), 'utf8').trim();

it('a journal of an older version opens as it did there, to the byte', async () => {
  const kv: Pick<Kv, 'get'> = {
    get: async () => ({ key: 'covey/journal/shop', value: written, modifyIndex: 5, createIndex: 5 }),
  };
  const read = await readJournal(kv, 'shop', new AbortController().signal);
  expect(JSON.stringify(read?.entry)).toBe(written);
  expect(new Set(read?.entry.steps.map(({ action }) => action.kind)).size).toBe(35);
});
