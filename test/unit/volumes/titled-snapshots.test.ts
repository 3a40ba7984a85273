import { expect, it } from 'vitest';
import { selectExpiredLabeledSnapshots } from '../../../src/volumes/labeled-retention.ts';
import { assertSnapshotName } from '../../../src/volumes/snapshot-name.ts';
import { titleLabelOf, titleOf } from '../../../src/volumes/titled-snapshots.ts';

const END = Date.parse('2027-03-01T10:00:00Z');
const labeled = (label: string) => assertSnapshotName(`shop_data@2026-03-01T10:00:03.214159@+${label}`);

it.each([
  [{ title: 'before-upgrade', until: 0 }, 'manual-before-upgrade'],
  [{ title: '20270301', until: END }, 'manual-20270301.20270301T1000'],
  [{ title: '', until: END }, 'manual.20270301T1000'],
])('stores %j in a label', (title, label) => {
  expect(titleLabelOf(title)).toBe(label);
  expect(titleOf(labeled(label))).toEqual(title);
});

it('rounds the end up to a minute, and limits it to four digits for the year', () => {
  expect(titleLabelOf({ title: '', until: END - 59_999 })).toBe('manual.20270301T1000');
  expect(titleLabelOf({ title: '', until: END * 1_000 })).toBe('manual.99990101T0000');
});

it.each(['Upper', 'a b', 'a.b', '-a', '../a', 'a@b', 'a'.repeat(31)])('refuses the name %j', (title) => {
  expect(() => titleLabelOf({ title, until: 0 })).toThrow('is not a valid name');
});

it('expires only the snapshots whose lifetime has ended', () => {
  const labels = [
    'manual-kept',
    'manual-over.20270301T1000',
    'manual.20270301T1001',
    'manual.20279999T9999',
    'removed',
  ];
  expect(selectExpiredLabeledSnapshots(labels.map(labeled), END)).toEqual([
    labeled('manual-over.20270301T1000').name,
  ]);
});
