import { describe, expect, it } from 'vitest';
import { describeRelease } from '../../../../src/app/definition/describe.ts';
import { failoverWarnings } from '../../../../src/app/definition/schedules.ts';
import {
  failoverLimits,
  MIN_FAILOVER_DELAY_MS,
  takeoverOf,
} from '../../../../src/app/definition/takeover.ts';
import { majorityWarnings } from '../../../../src/app/protection-goal.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import { parseCoveyExtension } from '../../../../src/app/settings/extension.ts';
import { aWarning } from '../../../support/warnings.ts';

function parseTakeover(xCovey: unknown) {
  const { extension, problems } = parseCoveyExtension(xCovey);
  return { takeover: extension.takeover ? takeoverOf(extension.takeover) : null, problems };
}

describe('x-covey', () => {
  it.each<[string, unknown, object | null]>([
    ['has no failover if it is missing', undefined, null],
    ['has no failover if it is empty', null, null],
    ['has no failover if `takeover` is null', { takeover: null }, null],
    ['accepts `scripts` without enabling failover', { scripts: 'web' }, null],
    [
      'parses `after` and `max-age`',
      { takeover: { after: '30s', 'max-age': '1h' } },
      { after: '30s', max_age: '1h' },
    ],
    ['defaults `after` to 10s', { takeover: { 'max-age': '15m' } }, { after: '10s', max_age: '15m' }],
  ])('%s', (_what, xCovey, takeover) => {
    expect(parseTakeover(xCovey)).toEqual({ takeover, problems: [] });
  });

  it.each<[string, unknown, string]>([
    [
      'a delay shorter than the lease allows',
      { takeover: { after: '9s', 'max-age': '1h' } },
      'x-covey: takeover.after: The delay 9s is too short: use at least 10 s',
    ],
    [
      'a missing `max-age`',
      { takeover: {} },
      'x-covey: takeover.max-age: must be the maximum age of the replicas, such as "1h"',
    ],
    [
      '`max-age: off`',
      { takeover: { 'max-age': 'off' } },
      'x-covey: takeover.max-age: "off" is not a valid age: to disable automatic failover, remove `takeover`',
    ],
    [
      'a `max-age` that is not an interval',
      { takeover: { 'max-age': 'new' } },
      'x-covey: takeover.max-age: "new" is not a valid interval',
    ],
    [
      'an unknown key in `takeover`',
      { takeover: { 'max-age': '1h', before: '1s' } },
      'x-covey: takeover: Unrecognized key: "before"',
    ],
    ['an unknown top-level key', { take: {} }, 'x-covey: Unrecognized key: "take"'],
    ['a string instead of a mapping', 'on', 'x-covey: Invalid input: expected object, received string'],
  ])('rejects %s', (_what, xCovey, problem) => {
    const { takeover, problems } = parseTakeover(xCovey);
    expect(takeover).toBeNull();
    expect(problems).toEqual([expect.stringContaining(problem)]);
  });

  it('is copied into the release if it is valid, and rejects the release otherwise', () => {
    const source = { project: 'foo', commit: 'c', driver: 'd', hasUpdateScript: false };
    const config = (takeover: object) => ({ name: 'foo', services: {}, 'x-covey': { takeover } });
    const read = (takeover: object) => describeRelease({ ...source, config: config(takeover) });
    expect(read({ 'max-age': '2h' }).takeover).toEqual({ after: '10s', max_age: '2h' });
    expect(() => read({ 'max-age': '2 hours' })).toThrow('x-covey: takeover.max-age');
  });
});

describe('the failover settings of a record', () => {
  const record = (takeover: unknown) =>
    JSON.stringify({ repo_url: 'https://h/a', branch: 'm', master: 'n1', takeover });

  it('are returned in milliseconds, or as undefined without automatic failover', () => {
    const read = (takeover: unknown) => failoverLimits(parseRecord('a', record(takeover)));
    expect(read({ after: '10s', max_age: '1h' })).toEqual({
      after: MIN_FAILOVER_DELAY_MS,
      maxAge: 3_600_000,
    });
    expect(read(null)).toBeUndefined();
    expect(read(undefined)).toBeUndefined();
  });

  it('are rejected if the delay is shorter than the lease allows', () => {
    expect(() => parseRecord('a', record({ after: '1s', max_age: '1h' }))).toThrow();
  });
});

describe('failover warnings', () => {
  const volume = (full: string, more: { replicated?: boolean; labels?: Record<string, string> } = {}) => ({
    short: full,
    full,
    replicated: true,
    labels: {},
    driver: 'd',
    ...more,
  });
  const takeover = { after: '10s', max_age: '1h' };

  it.each<[string, ReturnType<typeof volume>[], string | null, unknown[]]>([
    [
      'are empty if the app has a replica and frequent replication',
      [volume('db', { labels: { 'covey.replicate': '5m' } })],
      'node2',
      [],
    ],
    ['report a missing replica', [], null, [aWarning('failover-no-slave')]],
    [
      'report a volume that is not replicated',
      [volume('db', { replicated: false })],
      'node2',
      [aWarning('failover-volume-empty', { volume: 'db' })],
    ],
    [
      'report a volume whose replication is off',
      [volume('db', { labels: { 'covey.replicate': 'off' } })],
      'node2',
      [aWarning('failover-no-replica', { volume: 'db' })],
    ],
    [
      'report a volume that is replicated too rarely',
      [volume('db')],
      'node2',
      [
        aWarning('failover-replica-interval', {
          volume: 'db',
          message: expect.stringContaining('every 1 h'),
        }),
      ],
    ],
  ])('%s', (_what, volumes, slave, expected) => {
    expect(failoverWarnings({ takeover, volumes }, slave)).toEqual(expected);
    expect(failoverWarnings({ takeover: null, volumes }, slave)).toEqual([]);
  });

  it.each([
    [['alive'], 1],
    [['alive', 'alive', 'left'], 1],
    [['alive', 'alive', 'failed'], 0],
  ])('Consul servers in the states %j give %i warnings about the majority', (states, count) => {
    const members = [...states.map((state) => ({ server: true, state })), { server: false, state: 'alive' }];
    expect(majorityWarnings({ takeover }, members)).toHaveLength(count);
    expect(majorityWarnings({ takeover: null }, members)).toEqual([]);
  });

  it('counts only Consul servers in the warning about the majority', () => {
    const members = [true, false].map((server) => ({ server, state: 'alive' }));
    expect(majorityWarnings({ takeover }, members)[0]?.message).toContain('with 1 Consul server:');
  });
});
