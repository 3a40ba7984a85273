import { describe, expect, test } from 'vitest';
import { releasesText } from '../../../src/cli/apps/releases.ts';
import { exitCodes, exitHelp } from '../../../src/cli/exit.ts';
import { renderLiveFrame } from '../../../src/cli/live.ts';
import { formatTable, sanitizeLine } from '../../../src/cli/output.ts';
import { planLines, stepLine } from '../../../src/cli/progress-text.ts';
import { snapshotsText } from '../../../src/cli/volumes/snapshots.ts';
import { retentionText, volumesText } from '../../../src/cli/volumes/volumes.ts';
import { createWarningPrinter } from '../../../src/cli/warning-text.ts';
import type { PastRelease__Output as PastRelease } from '../../../src/generated/covey/v1/PastRelease.ts';
import { createWarning } from '../../../src/lib/warnings.ts';
import { parsePeerTarget } from '../../../src/rpc/dial.ts';
import { planWarningFields } from '../../../src/workflows/warnings.ts';

describe('parseTarget', () => {
  test.each([
    ['node1', { host: 'node1', port: 7700 }],
    ['node1:7701', { host: 'node1', port: 7701 }],
    ['10.0.0.1', { host: '10.0.0.1', port: 7700 }],
    ['[fd00::1]', { host: 'fd00::1', port: 7700 }],
    ['[::1]:80', { host: '::1', port: 80 }],
  ])('parses %s', (text, target) => {
    expect(parsePeerTarget(text)).toEqual(target);
  });

  test.each(['', 'fd00::1', 'a:b', 'a:0', 'a:65536', 'http://a', 'a b', '[x]:1'])('rejects "%s"', (text) => {
    expect(() => parsePeerTarget(text)).toThrow(/is not a valid peer address/);
  });
});

test('a table is aligned, and has no trailing spaces or control characters', () => {
  expect(
    formatTable(
      ['A', 'LONG', 'C'],
      [
        ['one', 'x', 'y'],
        ['2', '\u001b[31mred\u001b[0m\nline', ''],
      ],
      'none',
    ),
  ).toBe(['A    LONG      C', 'one  x         y', '2    red line'].join('\n'));
  expect(formatTable(['A'], [], 'none')).toBe('none');
});

test.each([
  ['a\r\nb', 'a b'],
  ['\u001b]0;title\u0007x', 'x'],
  ['  ok ', 'ok'],
])('reduces %j to one line without control sequences', (text, clean) => {
  expect(sanitizeLine(text)).toBe(clean);
});

describe('progress', () => {
  const planText = (plan: object, printer = createWarningPrinter()) =>
    planLines({ services: [], changes: [], ...plan }, printer, { hasSteps: true }).join('\n');
  const step = { id: 'build@node1', node: 'node1', title: 'build', percent: -1, detail: '', elapsedMs: 0 };
  test.each([
    [{ ...step, state: 'DONE' as const }, '[  3.2s] node1  build  done'],
    [{ ...step, state: 'RUNNING' as const }, '[  3.2s] node1  build  running'],
    [
      { ...step, state: 'RUNNING' as const, percent: 40, detail: 'layer 2' },
      '[  3.2s] node1  build  running 40%: layer 2',
    ],
    [{ ...step, state: 'FAILED' as const, detail: 'no space' }, '[  3.2s] node1  build  failed: no space'],
  ])('formats a step as a line: case %#', (progress, line) => {
    expect(stepLine(progress, 3210)).toBe(line);
  });

  test('the live view cuts running steps to the terminal width, and counts the finished steps', () => {
    const running = { ...step, state: 'RUNNING' as const, percent: 40, detail: 'layer 2 of many' };
    const undoing = { ...step, id: 'stop@n2', node: 'n2', title: 'stop', state: 'UNDOING' as const };
    const both = [
      { step: running, since: 1000 },
      { step: undoing, since: 3000 },
    ];
    expect(renderLiveFrame(both, 3, 17, 3200, 40)).toEqual([
      '[  2.2s] | node1  build  running 40%: l',
      '[  0.2s] | n2  stop  undoing',
      '3 of 17 steps done',
    ]);
    expect(renderLiveFrame(both.slice(1), 0, 0, 3200, 40)).toEqual(['[  0.2s] | n2  stop  undoing']);
    expect(renderLiveFrame([], 3, 17, 3200, 40)).toEqual([]);
  });

  test('a plan marks the point of its commit', () => {
    const steps = [
      { id: '1', node: 'node1', title: 'build', afterCommit: false },
      { id: '2', node: 'n2', title: 'write the record', afterCommit: true },
      { id: '3', node: 'n2', title: 'clean up', afterCommit: true },
    ];
    expect(
      planText({
        app: 'shop',
        operation: 'deploy',
        steps,
        ...planWarningFields([createWarning('volume-removed', { message: 'volume x goes' })]),
        snapshots: [],
        target: '',
        from: '',
        expected: null,
      }),
    ).toBe(
      [
        'Plan: deploy shop',
        '   1  node1  build',
        '      -- from here on, a failure no longer undoes the operation --',
        '   2  n2     write the record',
        '   3  n2     clean up',
        'warning: volume x goes',
      ].join('\n'),
    );
  });

  test.each([
    [
      { bytes: 41_900_000, holdMs: 4_100 },
      'about 40 MiB to transfer; requests held for about 4 s, as measured last time',
    ],
    [{ bytes: 0, holdMs: -1 }, 'about 0 B to transfer'],
    [{ bytes: -1, holdMs: 200 }, 'requests held for about 1 s, as measured last time'],
    [{ bytes: -1, holdMs: -1 }, undefined],
  ])('the plan of a move shows its estimates: %j', (expected, line) => {
    const planFields = { app: 'shop', operation: 'deploy', snapshots: [], target: '', from: '' };
    const [, estimateLine] = planText({
      ...planFields,
      steps: [],
      warnings: [],
      warningDetails: [],
      expected,
    }).split('\n');
    expect(estimateLine).toBe(line && `Expected: ${line}`);
  });

  test('the plan of a test restore is headed "verify"', () => {
    const plan = { app: 'shop', operation: 'prove', steps: [], snapshots: [], target: '', from: '' };
    expect(planText({ ...plan, warnings: [], warningDetails: [], expected: null })).toBe('Plan: verify shop');
  });
});

test('exit statuses are distinct, and the help explains each one', () => {
  const codes = Object.values(exitCodes);
  expect(new Set([0, 1, 64, ...codes]).size).toBe(codes.length + 3);
  for (const code of Object.keys(exitCodes)) expect(exitHelp()).toContain(`(${code})`);
});

test('volumes are printed as a table, followed by errors and diverged data', () => {
  const at = Date.UTC(2026, 0, 2, 3, 4, 5);
  const row = {
    app: 'shop',
    volume: 'shop_db',
    master: 'node1',
    slave: 'node2',
    lastSnapshot: 'shop_db@x',
    lastSnapshotAt: at,
    lastReplicatedAt: at + 60_000,
    lagMs: 35_000,
    intervalMs: 3_600_000,
    error: '',
    diverged: [],
  };
  const alone = {
    ...row,
    volume: 'b',
    slave: '',
    lastSnapshotAt: 0,
    lastReplicatedAt: 0,
    lagMs: -1,
    intervalMs: 0,
  };
  const diverged = [{ node: 'node3', snapshot: 'c@x@+diverged' }];
  const off = { ...row, volume: 'c', intervalMs: 0, error: 'no room', diverged };
  expect(volumesText([row, alone, off])).toBe(
    [
      'VOLUME   APP   MASTER  SLAVE  LAST SNAPSHOT         LAST REPLICATED       LAG   EVERY',
      'shop_db  shop  node1   node2  2026-01-02T03:04:05Z  2026-01-02T03:05:05Z  35 s  1 h',
      'b        shop  node1   -      -                     -                     -     -',
      'c        shop  node1   node2  2026-01-02T03:04:05Z  2026-01-02T03:05:05Z  35 s  off',
      'Replication of volume c to node2: no room',
      'node3 has data that the master does not have, in snapshot c@x@+diverged',
    ].join('\n'),
  );
  expect(volumesText([])).toBe('No replicated volumes.');
});

test('retention is printed as a table, followed by the snapshots to remove or the reason for none', () => {
  const row = {
    app: 'shop',
    volume: 'db',
    node: 'node1',
    pattern: '1h:1d',
    snapshots: 7,
    remove: ['db@1', 'db@2'],
    held: '',
  };
  const held = { ...row, node: 'node2', snapshots: 0, remove: [], held: 'not known: node2 is away' };
  expect(retentionText([row, held])).toBe(
    [
      'VOLUME  NODE   RETENTION  SNAPSHOTS  TO REMOVE',
      'db      node1  1h:1d      7          2',
      'db      node2  1h:1d      0          0',
      'node1 would remove db@1',
      'node1 would remove db@2',
      'node2 would remove no snapshots of volume db: not known: node2 is away',
    ].join('\n'),
  );
});

test('snapshots are printed with their kind, followed by the unreachable nodes', () => {
  const at = Date.UTC(2026, 2, 1, 10, 0, 3);
  const row = { node: 'node1', volume: 'db', name: 'db@x', at, kind: 'plain', mark: '', newest: false };
  const rows = [
    { ...row, name: 'db@junk', at: 0, kind: 'undated' },
    row,
    { ...row, name: 'db@y', newest: true },
    { ...row, name: 'db@y@host', kind: 'sent', mark: 'host' },
    { ...row, name: 'db@z@+before-restore', kind: 'aside', mark: 'before-restore' },
    { ...row, node: 'node2', name: 'db@w', kind: 'unfinished' },
  ];
  expect(snapshotsText(rows, ['node3: it is not alive'])).toBe(
    [
      'NODE   VOLUME  SNAPSHOT              DATE                  KIND',
      'node1  db      db@junk               -                     no date',
      'node1  db      db@x                  2026-03-01T10:00:03Z  plain',
      'node1  db      db@y                  2026-03-01T10:00:03Z  plain, newest',
      'node1  db      db@y@host             2026-03-01T10:00:03Z  sent to host',
      'node1  db      db@z@+before-restore  2026-03-01T10:00:03Z  safety snapshot: before-restore',
      'node2  db      db@w                  2026-03-01T10:00:03Z  partially received',
      'warning: node3: it is not alive',
    ].join('\n'),
  );
  expect(snapshotsText([], [])).toBe('No snapshots.');
});

test('releases are printed with the availability of their images and data', () => {
  const at = Date.UTC(2026, 2, 1, 9);
  const row = (deployId: string, overrides: Partial<PastRelease> = {}): PastRelease => ({
    app: 'shop',
    deployId,
    deployedAt: at,
    commit: `${deployId}0123456789`,
    master: 'n1',
    endedAt: at + 3_600_000,
    snapshots: ['db@1'],
    missing: [],
    snapshotsFrom: [],
    hasImages: true,
    imagesFrom: '',
    movedTo: '',
    ...overrides,
  });
  const rows = [
    row('a'),
    row('b', { missing: ['db@1'], hasImages: false }),
    row('c', { snapshots: [], hasImages: false, imagesFrom: 'n2' }),
    row('d', { endedAt: 0 }),
    row('e', { missing: ['db@1'], snapshotsFrom: ['n2'] }),
  ];
  expect(releasesText(rows, '')).toBe(
    [
      'DEPLOY  DEPLOYED              COMMIT      ENDED                 IMAGES       DATA',
      'a       2026-03-01T09:00:00Z  a012345678  2026-03-01T10:00:00Z  there        there',
      'b       2026-03-01T09:00:00Z  b012345678  2026-03-01T10:00:00Z  needs build  missing db@1',
      'c       2026-03-01T09:00:00Z  c012345678  2026-03-01T10:00:00Z  on n2        none',
      'd       2026-03-01T09:00:00Z  d012345678  runs                  there        live',
      'e       2026-03-01T09:00:00Z  e012345678  2026-03-01T10:00:00Z  there        on n2',
    ].join('\n'),
  );
  expect(releasesText([row('a', { movedTo: 'n2' })], '')).toContain(
    '  2026-03-01T10:00:00Z, moved to n2  there ',
  );
  expect(releasesText(rows.slice(0, 1), 'n1: away')).toMatch(
    / \? +\?\nCannot check the images and data: n1: away$/,
  );
  expect(releasesText([], '')).toBe('No releases yet.');
});
