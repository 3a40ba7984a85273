import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { createKvListParser, type KvEntry } from '../../../src/consul/kv-entries.ts';

const entry = (key: string, value = key): KvEntry => ({ key, value, modifyIndex: 7, createIndex: 3 });

/** Returns the items of Consul's response, with their fields in Consul's order. */
const itemsOf = (entries: readonly KvEntry[]) =>
  entries.map(({ key, value, modifyIndex, createIndex, session }) => ({
    LockIndex: 0,
    Key: key,
    Flags: 0,
    Value: value === '' ? null : Buffer.from(value).toString('base64'),
    Session: session,
    CreateIndex: createIndex,
    ModifyIndex: modifyIndex,
  }));

const responseOf = (entries: readonly KvEntry[]) => Buffer.from(JSON.stringify(itemsOf(entries)));

describe('createKvListParser', () => {
  test('returns the entries of each response, whatever the previous responses were', async () => {
    const anyEntry = fc.record(
      {
        key: fc.constantFrom('a', 'ab', 'b', 'c', 'é', '😀', 'd},{', 'e},{"LockIndex":0', 'f\\'),
        value: fc.constantFrom('', 'one', 'two', 'é'),
        modifyIndex: fc.constantFrom(1, 2),
        createIndex: fc.constant(1),
        session: fc.constant('s'),
      },
      { requiredKeys: ['key', 'value', 'modifyIndex', 'createIndex'] },
    );
    const anyList = fc.uniqueArray(anyEntry, { selector: ({ key }) => key });
    await fc.assert(
      fc.property(fc.array(anyList), fc.boolean(), (lists, isSorted) => {
        const parse = createKvListParser();
        for (const list of lists) {
          const entries = isSorted ? list.toSorted((a, b) => (a.key < b.key ? -1 : 1)) : list;
          expect(parse(responseOf(entries))).toEqual(entries);
        }
      }),
    );
  });

  test('returns the entries of long responses after entries were changed, added or deleted', async () => {
    const anyEdit = fc.tuple(fc.nat(199), fc.constantFrom(undefined, 'one', 'two', 'longer'));
    await fc.assert(
      fc.property(fc.array(fc.array(anyEdit, { maxLength: 3 })), (rounds) => {
        const parse = createKvListParser();
        const values: (string | undefined)[] = Array.from({ length: 200 }, (_, at) =>
          at % 2 === 0 ? 'one' : undefined,
        );
        for (const edits of [[], ...rounds]) {
          for (const [at, value] of edits) values[at] = value;
          const entries = values.flatMap((value, at) => (value ? entry(`${1000 + at}`, value) : []));
          expect(parse(responseOf(entries))).toEqual(entries);
        }
      }),
    );
  });

  test('reuses the unchanged entries if others were changed, added and deleted at once', () => {
    const parse = createKvListParser();
    const before = parse(responseOf(['a', 'b', 'c', 'e', 'f', 'g', 'h'].map((key) => entry(key))));
    const entries = [entry('a'), entry('b', 'longer'), ...['c', 'd', 'e', 'g', 'h'].map((key) => entry(key))];
    const after = parse(responseOf(entries));
    expect(after).toEqual(entries);
    // The entry after a deleted one is parsed again.
    expect(after.filter((each) => before.includes(each)).map(({ key }) => key)).toEqual(['a', 'c', 'e', 'h']);
  });

  test('returns the new value if a restored Consul repeats an index', () => {
    const parse = createKvListParser();
    parse(responseOf([entry('a', 'one')]));
    expect(parse(responseOf([entry('a', 'two')]))).toEqual([entry('a', 'two')]);
  });

  const entries = [entry('a'), entry('b')];
  test.each([
    ['indented JSON', JSON.stringify(itemsOf(entries), null, 4)],
    ['a final newline', `${responseOf(entries)}\n`],
    [
      'another field order',
      JSON.stringify(itemsOf(entries).map(({ Key, ...others }) => ({ Key, ...others }))),
    ],
  ])('parses a response with %s', (_, text) => {
    const parse = createKvListParser();
    expect(parse(Buffer.from(text))).toEqual(entries);
    expect(parse(Buffer.from(text))).toEqual(entries);
  });

  test.each(['', '{}', '[{"Key":1}]', `${responseOf(entries)}`.slice(0, -1)])(
    'throws for the malformed response %j, and parses the next one',
    (text) => {
      const parse = createKvListParser();
      parse(responseOf(entries));
      expect(() => parse(Buffer.from(text))).toThrow();
      expect(parse(responseOf(entries))).toEqual(entries);
    },
  );
});
