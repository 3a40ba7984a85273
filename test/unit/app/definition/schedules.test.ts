import { describe, expect, it } from 'vitest';
import {
  replicationIntervalMs,
  retentionOn,
  scheduleProblems,
  schedulesOf,
  snapshotIntervalMs,
} from '../../../../src/app/definition/schedules.ts';
import { formatDeployDate, parseDeployDate, parseRecord } from '../../../../src/app/record.ts';
import type { ReleaseVolume } from '../../../../src/app/release.ts';

const SECOND_MS = 1_000;
const HOUR_MS = 3_600 * SECOND_MS;

const volume = (labels: Record<string, string>, more: Partial<ReleaseVolume> = {}): ReleaseVolume => ({
  short: 'data',
  full: 'shop_data',
  driver: 'd',
  replicated: true,
  labels,
  ...more,
});

describe('volume schedules', () => {
  it('list only the replicated volumes that have a schedule label', () => {
    const volumes = [
      volume({ 'covey.replicate': '30s' }),
      volume({ other: 'x' }, { full: 'shop_plain' }),
      volume({ 'covey.replicate': '1m' }, { full: 'shop_local', replicated: false }),
      volume({ 'covey.replicate': 'off' }, { full: 'shop_cache' }),
      volume({ 'covey.snapshot': '2h', 'covey.retention': '1h:1d' }, { full: 'shop_kept' }),
    ];
    expect(schedulesOf(volumes)).toEqual([
      { volume: 'shop_data', replicate: '30s' },
      { volume: 'shop_cache', replicate: 'off' },
      { volume: 'shop_kept', snapshot: '2h', retention: '1h:1d' },
    ]);
  });

  it.each<[string, ReleaseVolume, RegExp | null]>([
    ['no problem without a label', volume({}), null],
    ['no problem for a valid label', volume({ 'covey.replicate': '30s' }), null],
    [
      'no problem for a volume that is not replicated',
      volume({ 'covey.replicate': 'x' }, { replicated: false }),
      null,
    ],
    [
      'an invalid replication interval',
      volume({ 'covey.replicate': 'hourly' }),
      /^volume data: label `covey\.replicate`: "hourly" is not a valid interval\. .*"off"/,
    ],
    [
      'an invalid snapshot interval',
      volume({ 'covey.snapshot': '5x' }),
      /^volume data: label `covey\.snapshot`: "5x" is not a valid interval/,
    ],
    [
      'an invalid retention pattern',
      volume({ 'covey.replicate': '5m', 'covey.retention': '1h' }),
      /^volume data: label `covey\.retention`: "1h" is not a valid retention pattern\. Use at least two ages/,
    ],
  ])('report %s', (_, input, problem) => {
    expect(scheduleProblems(input)).toEqual(problem === null ? [] : [expect.stringMatching(problem)]);
  });
});

describe('replicationIntervalMs', () => {
  const schedules = [
    { volume: 'fast', replicate: '30s' },
    { volume: 'never', replicate: 'off' },
    { volume: 'plain' },
  ];
  it.each([
    ['the default for a record without schedules', { slave: 'b' }, 'data', HOUR_MS],
    ['the default for a volume without a label', { slave: 'b', schedules }, 'data', HOUR_MS],
    ['the default if the schedule has no replication interval', { slave: 'b', schedules }, 'plain', HOUR_MS],
    ["the label's interval", { slave: 'b', schedules }, 'fast', 30 * SECOND_MS],
    ['0 if the label is "off"', { slave: 'b', schedules }, 'never', 0],
    ['0 without a replica', { slave: null, schedules }, 'fast', 0],
  ])('returns %s', (_, record, name, interval) => {
    expect(replicationIntervalMs(record, name)).toBe(interval);
  });
});

describe('snapshotIntervalMs', () => {
  const schedules = [
    { volume: 'fast', snapshot: '30s' },
    { volume: 'never', snapshot: 'off' },
    { volume: 'plain', replicate: '5m' },
  ];
  it.each([
    ['the default without a replica', { slave: null }, 'data', HOUR_MS],
    ['the default if only another label is set', { slave: null, schedules }, 'plain', HOUR_MS],
    ['0 with a replica, because replication takes snapshots', { slave: 'b', schedules }, 'plain', 0],
    ["the label's interval without a replica", { slave: null, schedules }, 'fast', 30 * SECOND_MS],
    ["the label's interval with a replica", { slave: 'b', schedules }, 'fast', 30 * SECOND_MS],
    [
      '0 with a replica, even if replication is off',
      { slave: 'b', schedules: [{ volume: 'data', replicate: 'off' }] },
      'data',
      0,
    ],
    ['0 if the label is "off"', { slave: null, schedules }, 'never', 0],
  ])('returns %s', (_, record, name, interval) => {
    expect(snapshotIntervalMs(record, name)).toBe(interval);
  });
});

describe('retentionOn', () => {
  const pattern = '1h:1d:1w:4w:1y';
  const schedules = [
    { volume: 'db', retention: '5m:1h' },
    { volume: 'alone', replicate: 'off' },
  ];
  const record = { master: 'a', slave: 'b', volumes: ['db', 'data', 'alone'], schedules };
  it.each<[string, Parameters<typeof retentionOn>, object | null]>([
    [
      'the default pattern on the master, with the replica as partner',
      ['a', record, 'data'],
      { pattern, partner: 'b' },
    ],
    [
      'the default pattern on the replica, with the master as partner',
      ['b', record, 'data'],
      { pattern, partner: 'a' },
    ],
    ["the label's pattern", ['a', record, 'db'], { pattern: '5m:1h', partner: 'b' }],
    [
      'no partner if the app has no replica',
      ['a', { ...record, slave: null }, 'data'],
      { pattern, partner: null },
    ],
    ['no partner if replication is off', ['b', record, 'alone'], { pattern, partner: null }],
    ['null on an unrelated node', ['c', record, 'data'], null],
    ['null for a volume that is not in the record', ['a', record, 'gone'], null],
  ])('returns %s', (_, input, expected) => {
    expect(retentionOn(...input)).toEqual(expected);
  });
});

describe('schedules in a record', () => {
  const record = (schedules: unknown) =>
    parseRecord('x', JSON.stringify({ repo_url: 'r', branch: 'b', master: 'm', slave: 's', schedules }));

  it('are preserved, including fields from a later version', () => {
    const schedules = [{ volume: 'v', replicate: '5m', retention: '1h:1d', more: 'x' }];
    expect(record(schedules).schedules).toEqual(schedules);
  });

  it('are rejected with the path of the invalid value', () => {
    expect(() => record([{ volume: 'v' }, { volume: 'w', replicate: 'x' }])).toThrow(
      /schedules\.1\.replicate: "x" is not a valid interval/,
    );
    expect(() => record([{ volume: 'v', snapshot: '1h', retention: '1s:1m' }])).toThrow(
      /schedules\.0\.retention: "1s:1m" is not a valid retention pattern/,
    );
  });
});

describe('parseDeployDate', () => {
  it.each([
    [formatDeployDate(new Date(1_800_000_000_123)), 1_800_000_000_123],
    ['2018-01-02T030405.000006', Date.UTC(2018, 0, 2, 3, 4, 5)],
    ['', null],
    ['2018-13-02T030405.000006', null],
  ])('converts %j to unix milliseconds, or to null if it is invalid', (text, at) => {
    expect(parseDeployDate(text)).toBe(at);
  });
});
