import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  assertSnapshotLabel,
  assertSnapshotName,
  assertVolumeName,
  bySnapshotDate,
  formatSnapshotName,
  formatSnapshotStamp,
  newestSnapshotOf,
  parseSnapshotName,
  parseSnapshotStamp,
} from '../../../src/volumes/snapshot-name.ts';

const at = (iso: string, micros = 0) => Date.parse(iso) * 1000 + micros;

describe('parseSnapshotName', () => {
  it.each([
    ['db@2026-03-04T05:06:07.123456', 'plain', at('2026-03-04T05:06:07.123Z', 456), null],
    ['db@2026-03-04T05:06:07.000001', 'plain', at('2026-03-04T05:06:07Z', 1), null],
    ['db@2026-03-04T05:06:07.5', 'plain', at('2026-03-04T05:06:07.500Z'), null],
    ['db@2026-03-04T05:06:07.123456@node2', 'sent', at('2026-03-04T05:06:07.123Z', 456), 'node2'],
    ['db@2026-03-04T05:06:07.123456@10.0.0.2', 'sent', at('2026-03-04T05:06:07.123Z', 456), '10.0.0.2'],
    [
      'db@2026-03-04T05:06:07.123456@+before-restore',
      'aside',
      at('2026-03-04T05:06:07.123Z', 456),
      'before-restore',
    ],
    ['db@yesterday', 'undated', null, null],
    ['db@', 'undated', null, null],
    ['db@2026-02-30T05:06:07.123456', 'undated', null, null],
    ['db@2026-02-03T24:00:00.000000', 'undated', null, null],
    ['db@2026-03-04 05:06:07.123456', 'undated', null, null],
    ['db@yesterday@node2', 'undated', null, 'node2'],
  ])('parses %s as %s', (name, kind, date, mark) => {
    expect(parseSnapshotName(name)).toEqual({ name, volume: 'db', kind, at: date, mark });
  });

  it.each([
    'db',
    '',
    '@2026-03-04T05:06:07.123456',
    '.incoming@x',
    '.db@2026-03-04T05:06:07.123456',
    'db@2026-03-04T05:06:07.123456@a\nb',
  ])('returns null for %j', (name) => expect(parseSnapshotName(name)).toBeNull());

  it('parses the names that it formats, and they sort in date order', async () => {
    const stamps = fc.integer({ min: 0, max: at('2200-01-01T00:00:00Z') });
    await fc.assert(
      fc.property(stamps, stamps, (a, b) => {
        expect(parseSnapshotStamp(formatSnapshotStamp(a))).toBe(a);
        expect(parseSnapshotName(formatSnapshotName('db', a))).toMatchObject({
          volume: 'db',
          at: a,
          kind: 'plain',
        });
        expect(Math.sign(a - b)).toBe(
          formatSnapshotStamp(a) < formatSnapshotStamp(b)
            ? -1
            : formatSnapshotStamp(a) > formatSnapshotStamp(b)
              ? 1
              : 0,
        );
      }),
    );
  });

  it('never throws for any text', async () => {
    await fc.assert(fc.property(fc.string(), (text) => void parseSnapshotName(text)));
    await fc.assert(fc.property(fc.string(), (text) => void parseSnapshotName(`v@${text}`)));
  });
});

describe('newestSnapshotOf', () => {
  it('ignores sent markers, safety snapshots and undated snapshots', () => {
    const names = [
      'db@2026-01-02T00:00:00.000000',
      'db@2026-01-03T00:00:00.000000',
      'db@2026-01-04T00:00:00.000000@node2',
      'db@2026-01-05T00:00:00.000000@+before-restore',
      'db@zzzz',
    ].map((name) => assertSnapshotName(name));
    expect(newestSnapshotOf(names)?.name).toBe('db@2026-01-03T00:00:00.000000');
    expect(newestSnapshotOf(names.slice(2))).toBeNull();
    expect([...names].reverse().sort(bySnapshotDate)[0]?.name).toBe('db@zzzz');
  });
});

describe('name validation', () => {
  it.each([
    ['', 'The volume name "" is invalid: it is empty.'],
    ['a@b', 'it contains "@"'],
    ['a/b', 'it contains "/"'],
    ['..', 'it starts with a dot'],
    ['.hidden', 'dot'],
    ['a\nb', 'it contains a control character'],
    ['a\u0000', 'control'],
    ['x'.repeat(181), 'longer'],
  ])('rejects the volume name %j', (name, expected) => {
    expect(() => assertVolumeName(name)).toThrow(
      expect.objectContaining({ code: 'invalid', message: expect.stringContaining(expected) }),
    );
  });

  it.each(['db', 'foobarmasterddb14_data', 'A.b-c_d', 'a..b', '_x'])('accepts the volume name %j', (name) => {
    expect(() => assertVolumeName(name)).not.toThrow();
  });

  it.each(['db', '../x@2026', 'db@../../etc', 'db@a\nb', '@x'])('rejects the snapshot name %j', (name) => {
    expect(() => assertSnapshotName(name)).toThrow(
      /(is not a snapshot name of the form VOLUME@DATE|contains a slash or a control character, or is longer than 255 bytes|it contains "[@/]"|it is empty)\.$/,
    );
  });

  it.each(['', '+x', 'a@b', 'a/b', 'a b', 'x'.repeat(41)])('rejects the label %j', (label) => {
    expect(() => assertSnapshotLabel(label)).toThrow(
      `The snapshot label ${JSON.stringify(label)} is invalid.`,
    );
  });
});
