import { describe, expect, it } from 'vitest';
import {
  chooseRecordSource,
  formatLastKnown,
  isNewerRecord,
  type KnownAppState,
  nextRevision,
  parseLastKnown,
} from '../../../src/app/last-known.ts';
import { parseRecord } from '../../../src/app/record.ts';

const text = (more: object) => JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1', ...more });
const record = (more: object) => parseRecord('shop', text(more));
const day = (n: number) => `2026-03-0${n}T100000.000000`;

describe('isNewerRecord', () => {
  const cases: [string, object, object, boolean][] = [
    ['is true for a higher revision', { revision: 9 }, { revision: 8 }, true],
    [
      'is true for a higher revision with an earlier date',
      { revision: 9, deploy_date: day(1) },
      { revision: 8, deploy_date: day(2) },
      true,
    ],
    ['is false for a manual edit', { revision: 9, slave: 'n2' }, { revision: 9 }, false],
    [
      'is false if the other record was rewritten manually without its revision',
      { revision: 9, deploy_id: 'a', slave: 'n2' },
      { deploy_id: 'a' },
      false,
    ],
    [
      'is false for the same release without revisions',
      { deploy_id: 'a', slave: 'n2' },
      { deploy_id: 'a' },
      false,
    ],
    [
      'is true for a revision later than the date of a record without one',
      { revision: Date.UTC(2026, 3) },
      { deploy_date: day(1) },
      true,
    ],
    [
      'is true for the later date if neither has a revision',
      { deploy_id: 'c', deploy_date: day(3) },
      { deploy_id: 'a', deploy_date: day(1) },
      true,
    ],
    [
      'is true for the successor without revisions, even if a clock was behind',
      { deploy_id: 'b', previous_deploy_id: 'a', deploy_date: day(1) },
      { deploy_id: 'a', deploy_date: day(3) },
      true,
    ],
    [
      'is true for a successor into which an older version copied the revision',
      { revision: 9, deploy_id: 'b', previous_deploy_id: 'a' },
      { revision: 9, deploy_id: 'a' },
      true,
    ],
  ];
  it.each(cases)('%s', (_, one, other, isFirst) => {
    expect(isNewerRecord(record(one), record(other))).toBe(isFirst);
    // Two records are never each newer than the other.
    expect(isNewerRecord(record(other), record(one))).toBe(false);
  });
});

it('a new revision exceeds all known revisions, even if the clock is behind', () => {
  expect(nextRevision(100, undefined)).toBe(100);
  expect(nextRevision(100, record({ revision: 500 }))).toBe(501);
  expect(nextRevision(100, record({ revision: 50 }), 700)).toBe(701);
  expect(nextRevision(100, record({ deploy_date: day(1) }))).toBe(Date.UTC(2026, 2, 1, 10) + 1);
});

describe('the authoritative record', () => {
  const [old, now, next] = [3, 5, 7].map((revision) => text({ revision })) as [string, string, string];
  const lastKnown = (value: string): KnownAppState => ({ record: value, instead: 0 });
  const cases: [string, Parameters<typeof chooseRecordSource>[1], ReturnType<typeof chooseRecordSource>][] = [
    ["is Consul's for a new app", { inConsul: now, known: undefined, remembered: undefined }, 'inConsul'],
    ["is Consul's after a deploy", { inConsul: next, known: undefined, remembered: now }, 'inConsul'],
    [
      "is Consul's after a deploy that follows a conflict",
      { inConsul: next, known: lastKnown(now), remembered: now },
      'inConsul',
    ],
    [
      'is the cached one after Consul is restored from an older backup',
      { inConsul: old, known: undefined, remembered: now },
      'remembered',
    ],
    [
      'is the last known one after a restore, on a node that was offline',
      { inConsul: old, known: lastKnown(now), remembered: old },
      'known',
    ],
    [
      'is the last known one after a restore, on a new node',
      { inConsul: old, known: lastKnown(now), remembered: undefined },
      'known',
    ],
    [
      'is the cached one after a restore, if that is the newest',
      { inConsul: old, known: lastKnown(now), remembered: next },
      'remembered',
    ],
    [
      'is the cached one if the record disappears without a destroy',
      { inConsul: undefined, known: undefined, remembered: now },
      'remembered',
    ],
    [
      'is the last known one on a new node if the record has disappeared',
      { inConsul: undefined, known: lastKnown(now), remembered: undefined },
      'known',
    ],
    [
      'does not exist after a destroy',
      { inConsul: undefined, known: { destroyed: 5 }, remembered: now },
      undefined,
    ],
    [
      'is the cached one if only an earlier app of that name was destroyed',
      { inConsul: undefined, known: { destroyed: 3 }, remembered: now },
      'remembered',
    ],
    [
      "is Consul's after a deploy that follows a destroy",
      { inConsul: next, known: { destroyed: 5 }, remembered: undefined },
      'inConsul',
    ],
    [
      "is Consul's if a version without revisions deploys after a destroy with its clock behind",
      { inConsul: text({ deploy_id: 'a' }), known: { destroyed: 5 }, remembered: now },
      'inConsul',
    ],
    [
      "is Consul's after a manual edit",
      { inConsul: text({ revision: 5, slave: 'n2' }), known: undefined, remembered: now },
      'inConsul',
    ],
    [
      "is Consul's after an edit that makes it unreadable",
      { inConsul: '{', known: undefined, remembered: now },
      'inConsul',
    ],
    [
      "is Consul's once an unreadable record is corrected",
      { inConsul: now, known: undefined, remembered: '{' },
      'inConsul',
    ],
    [
      'is the cached one if the record disappears, even if it was unreadable',
      { inConsul: undefined, known: undefined, remembered: '{' },
      'remembered',
    ],
    [
      'does not exist if no source has one',
      { inConsul: undefined, known: undefined, remembered: undefined },
      undefined,
    ],
  ];
  it.each(cases)('%s', (_, sources, expected) => {
    expect(chooseRecordSource('shop', sources)).toBe(expected);
  });
});

it('parseLastKnown returns valid values, and undefined for unreadable ones', () => {
  expect(parseLastKnown('{')).toBeUndefined();
  expect(parseLastKnown('{"later": 1}')).toBeUndefined();
  for (const known of [{ destroyed: 5 }, { record: 'x', instead: 7 }])
    expect(parseLastKnown(formatLastKnown(known))).toEqual(known);
});
