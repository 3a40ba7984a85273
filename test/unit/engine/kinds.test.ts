import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { Kv } from '../../../src/consul/kv.ts';
import { actionSchema, stepKindOf, stepKinds } from '../../../src/engine/actions/table.ts';
import { readJournal } from '../../../src/engine/journal.ts';

const ACTIONS_DIRECTORY = new URL('../../../src/engine/actions/', import.meta.url);

/** Returns the names of all step kinds that the files in the actions directory export. */
async function exportedKindNames(): Promise<string[]> {
  const files = readdirSync(ACTIONS_DIRECTORY, { recursive: true, encoding: 'utf8' }).filter((file) =>
    file.endsWith('.ts'),
  );
  const modules = files.map((file) => import(new URL(file, ACTIONS_DIRECTORY).href));
  const exported: unknown[] = (await Promise.all(modules)).flatMap((each) => Object.values(each));
  const found = exported.filter((each) => typeof each === 'object' && each !== null && 'schema' in each);
  return (found as (typeof stepKinds)[number][]).map(({ schema }) => schema.shape.kind.value).sort();
}

describe('the table of step kinds', () => {
  const names = stepKinds.map(({ schema }) => schema.shape.kind.value);

  it('lists every exported kind exactly once, as does the action schema', async () => {
    expect(names.toSorted()).toEqual(await exportedKindNames());
    expect(new Set(names).size).toBe(names.length);
    expect(actionSchema.options.map(({ shape }) => shape.kind.value)).toEqual(names);
  });

  it('returns the matching kind for each action', () => {
    for (const kind of stepKinds) expect(stepKindOf({ kind: kind.schema.shape.kind.value })).toBe(kind);
  });
});

/**
 * A journal as commit 9fcb087 wrote it. It has two steps of each kind: one with all fields, and one
 * with only the required fields.
 */
const oldJournal = readFileSync(new URL('journal-9fcb087.jsonl', import.meta.url), 'utf8').trim();

it('a journal from an older version is parsed without any change', async () => {
  const kv: Pick<Kv, 'get'> = {
    get: async () => ({ key: 'covey/journal/shop', value: oldJournal, modifyIndex: 5, createIndex: 5 }),
  };
  const read = await readJournal(kv, 'shop', new AbortController().signal);
  expect(JSON.stringify(read?.entry)).toBe(oldJournal);
  expect(new Set(read?.entry.steps.map(({ action }) => action.kind)).size).toBe(35);
});
