import { beforeEach, describe, expect, it } from 'vitest';
import { APP_PREFIX, JOURNAL_PREFIX } from '../../../../src/app/keys.ts';
import type { ViewedApp } from '../../../../src/cluster/view.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createUncommittedGuard, type UncommittedGuard } from '../../../../src/peer/reconcile/uncommitted.ts';
import { createVirtualTime, type VirtualTime } from '../../../support/virtual-time.ts';
import { app, journal, view } from './loop-fixture.ts';

const APP = 'shop_m.1';
const target = { folder: '/deploy/shop', project: 'shopm1', newVolumes: [] };
const start: Action = { kind: 'start', ...target };
const script: Action = { kind: 'script', ...target, script: 'update.sh', args: [] };
const clear: Action = {
  kind: 'clear',
  folder: '',
  project: 'shopm1',
  name: APP,
  everything: true,
  volumes: [],
  leftTo: 'n1',
};

let time: VirtualTime;
/** `recorded` is the leader's record, and `viewed` the one in the view of this node, n2. */
let recorded: ViewedApp | undefined;
let isCommitted: boolean;
let viewed: ViewedApp | undefined;
let isPartitioned: boolean;
let reached: string[];
/** Requests to Consul neither succeed nor fail. */
let hangs: boolean;
/** The time that has passed while the node did not run. */
let pausedMs: number;
let isRunning: boolean;
let startSucceeds: boolean;
let starting: Promise<void> | undefined;
let done: string[];
let errors: string[];
let uncommitted: UncommittedGuard;

const seconds = () => Math.floor(time.now() / 1000);

beforeEach(() => {
  time = createVirtualTime();
  pausedMs = 0;
  recorded = app(APP, 'n1');
  viewed = recorded;
  [isPartitioned, hangs, isRunning, startSucceeds, isCommitted] = [false, false, true, true, false];
  [reached, done, errors, starting] = [['n3'], [], [], undefined];
  uncommitted = createUncommittedGuard({
    node: 'n2',
    kv: {
      get: async (key, { signal } = {}) => {
        if (hangs)
          await new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason)));
        if (isPartitioned) throw new CoveyError('unavailable', 'no leader');
        const record = recorded && 'record' in recorded ? JSON.stringify(recorded.record) : undefined;
        const value = key.startsWith(JOURNAL_PREFIX) ? journal('n2', isCommitted) : record;
        return value === undefined ? undefined : { key, value, modifyIndex: 1, createIndex: 1 };
      },
    },
    view: () => view(...(viewed ? [viewed] : [])),
    reaches: (node) => reached.includes(node),
    stop: async (apps, { graceSeconds }) => {
      if (!isRunning) return { ran: [], failed: [] };
      isRunning = false;
      done.push(`${seconds()} stop ${apps.join()} within ${graceSeconds}`);
      return { ran: [...apps], failed: [] };
    },
    time: { ...time, now: () => time.now() + pausedMs },
    logger: { error: (_fields: object, text: string) => errors.push(text), debug: () => undefined } as never,
  });
  const restart = async (name: string) => {
    done.push(`${seconds()} start ${name}`);
    await starting;
    isRunning = startSucceeds;
    return startSucceeds;
  };
  void uncommitted.run(restart, new AbortController().signal);
});

function partition(options: { except?: string; until?: number; knowing?: ViewedApp | undefined } = {}) {
  isPartitioned = true;
  reached = options.except === undefined ? [] : [options.except];
  if ('knowing' in options) viewed = options.knowing;
  const heal = () => {
    isPartitioned = false;
  };
  if (options.until !== undefined) time.at(options.until, heal);
}

describe('an app that a move has started before its commit', () => {
  it.each([
    ['start', start],
    ['script', script],
  ])('is stopped after a %s step if neither Consul nor the coordinator is reachable', async (_, action) => {
    uncommitted.step(APP, 'n3', action, false);
    await time.runTo(30_000);
    expect(done).toEqual([]);
    partition();
    await time.runTo(60_000);
    expect(done).toEqual(['35 stop shop_m.1 within 2']);
    expect(errors).toEqual([
      "Stopped the app because the move to this node is not committed, so the app's master is still n1, and neither Consul's leader nor the coordinator n3 is reachable",
    ]);
    expect(errors).toEqual([`Stopped the app because ${uncommitted.stopOf(APP)?.reason}`]);
    // A user starts the app manually.
    isRunning = true;
    await time.runTo(61_000);
    expect(done).toHaveLength(2);
  });

  it.each([
    ['keeps running if Consul responds soon', 12_500, []],
    ['is stopped if Consul stays unreachable', undefined, ['13 stop shop_m.1 within 2']],
  ])('after a pause of this node, %s', async (_, until, expected) => {
    uncommitted.step(APP, 'n3', start, false);
    await time.runTo(10_500);
    pausedMs = 9_000;
    partition(until === undefined ? {} : { until });
    await time.runTo(60_000);
    expect(done).toEqual(expected);
  });

  it('is stopped in time if requests to Consul hang', async () => {
    uncommitted.step(APP, 'n3', start, false);
    [hangs, reached] = [true, []];
    await time.runTo(14_000);
    expect(done).toEqual(['6 stop shop_m.1 within 2']);
  });

  it.each([
    ['another node', 'n3'],
    ['this node', 'n2'],
  ])('is stopped before the lock expires if the coordinator is %s and is cut off too', async (_, by) => {
    uncommitted.step(APP, by, start, false);
    partition({ except: 'n3' });
    await time.runTo(60_000);
    expect(done).toEqual(['9 stop shop_m.1 within 2']);
    expect(errors).toEqual([
      expect.stringMatching(/master is still n1, and Consul's leader is unreachable$/),
    ]);
  });

  it.each<[string, () => void]>([
    ['the coordinator is reachable during a slow election', () => partition({ except: 'n3', until: 8_000 })],
    ['Consul is reachable', () => reached.pop()],
    ['Consul is reachable again in time', () => partition({ until: 4_000 })],
    ['it is new and has no other master', () => partition({ knowing: undefined })],
    ['the start was undone', () => [uncommitted.step(APP, 'n3', start, true), partition()]],
    ['it was removed from the node', () => [uncommitted.step(APP, 'n2', clear, false), partition()]],
  ])('is not stopped if %s', async (_, arrange) => {
    uncommitted.step(APP, 'n3', start, false);
    arrange();
    await time.runTo(60_000);
    expect(done).toEqual([]);
  });

  it('is not stopped if the node saw the commit before the partition', async () => {
    uncommitted.step(APP, 'n3', start, false);
    await time.runTo(3_000);
    [recorded, isCommitted] = [app(APP, 'n2'), true];
    await time.runTo(5_000);
    partition();
    await time.runTo(60_000);
    expect(done).toEqual([]);
  });

  it('is restarted, with retries, if the move was committed during the partition', async () => {
    uncommitted.step(APP, 'n3', start, false);
    await time.runTo(1_000);
    partition();
    await time.runTo(20_000);
    recorded = app(APP, 'n2');
    [viewed, isCommitted, startSucceeds] = [recorded, true, false];
    [isPartitioned, reached] = [false, ['n3']];
    await time.runTo(22_500);
    startSucceeds = true;
    await time.runTo(60_000);
    expect(done).toEqual([
      '6 stop shop_m.1 within 2',
      ...['21 start shop_m.1', '22 start shop_m.1', '23 start shop_m.1'],
    ]);
  });

  it.each<[string, [Action, boolean][]]>([
    ['the cleanup after the commit', [[{ ...clear, everything: false, leftTo: '' }, false]]],
    [
      'a later operation that is undone',
      [
        [script, false],
        [script, true],
      ],
    ],
  ])('is restarted after the partition even if %s reaches the node first', async (_, steps) => {
    uncommitted.step(APP, 'n3', start, false);
    partition();
    await time.runTo(20_000);
    recorded = app(APP, 'n2');
    [viewed, isCommitted, isPartitioned, reached] = [recorded, true, false, ['n3']];
    for (const [action, undoes] of steps) uncommitted.step(APP, 'n3', action, undoes);
    expect(uncommitted.recreatesVolumes(APP)).toBe(false);
    await time.runTo(60_000);
    expect(done).toEqual(['5 stop shop_m.1 within 2', '21 start shop_m.1']);
    expect(uncommitted.has(APP)).toBe(false);
  });

  it('is not restarted after the partition if the move was undone', async () => {
    uncommitted.step(APP, 'n3', start, false);
    partition();
    await time.runTo(20_000);
    [isPartitioned, reached] = [false, ['n3']];
    uncommitted.step(APP, 'n3', start, true);
    isCommitted = true; // has the same effect as a closed journal
    await time.runTo(60_000);
    expect(done).toEqual(['5 stop shop_m.1 within 2']);
    expect(uncommitted.has(APP)).toBe(false);
  });

  it('is stopped in time while another app is slow to start', async () => {
    uncommitted.step(APP, 'n3', start, false);
    partition();
    await time.runTo(20_000);
    recorded = app(APP, 'n2');
    [viewed, isCommitted, isPartitioned, reached] = [recorded, true, false, ['n3']];
    starting = new Promise(() => undefined);
    await time.runTo(22_500);
    [recorded, isCommitted, isRunning] = [app('blog_m.1', 'n1'), false, true];
    viewed = recorded;
    uncommitted.step('blog_m.1', 'n3', start, false);
    partition();
    await time.runTo(40_000);
    expect(done.slice(1)).toEqual(['21 start shop_m.1', '28 stop blog_m.1 within 2']);
  });

  it('is not restarted until the local view shows the commit', async () => {
    uncommitted.step(APP, 'n3', start, false);
    partition();
    await time.runTo(20_000);
    [recorded, isCommitted, isPartitioned] = [app(APP, 'n2'), true, false];
    await time.runTo(25_000);
    expect(done).toEqual(['5 stop shop_m.1 within 2']);
    viewed = recorded;
    await time.runTo(60_000);
    expect(done).toEqual(['5 stop shop_m.1 within 2', '26 start shop_m.1']);
  });

  it('is no longer monitored once the operation is over', async () => {
    uncommitted.step(APP, 'n3', start, false);
    isCommitted = true;
    await time.runTo(2_000);
    expect(uncommitted.has(APP)).toBe(false);
  });

  it('is not stopped if only balanced services were started', async () => {
    uncommitted.step('many_m.1', 'n3', { ...start, services: ['web'] }, false);
    partition();
    await time.runTo(60_000);
    expect(done).toEqual([]);
  });
});

describe('an app that an operation has started on its own master before the commit', () => {
  beforeEach(() => {
    recorded = app(APP, 'n2');
    viewed = recorded;
  });
  const expectedErrors = [
    expect.stringMatching(
      /uncommitted operation, and neither Consul's leader nor the coordinator n3.*keeps running.*safety snapshot/,
    ),
  ];

  it.each([
    ['all services', start],
    ['one service', { ...start, services: ['web'] }],
  ])('keeps running during a partition, with one logged error about its data (%s)', async (_, action) => {
    uncommitted.step(APP, 'n3', action, false);
    await time.runTo(2_000);
    partition();
    await time.runTo(3_600_000);
    expect([done, errors]).toEqual([[], expectedErrors]);
    expect(uncommitted.has(APP)).toBe(true);
  });

  it('causes no error during a partition if the local view shows the commit', async () => {
    uncommitted.step(APP, 'n3', start, false);
    partition({ knowing: { ...app(APP, 'n2'), index: 2 } });
    await time.runTo(60_000);
    expect([done, errors]).toEqual([[], []]);
  });
});

it('queries Consul only while an app is being monitored', async () => {
  const queriedKeys: string[] = [];
  const guard = createUncommittedGuard({
    node: 'n2',
    kv: {
      get: async (key) => {
        queriedKeys.push(key);
        return undefined;
      },
    },
    view: () => undefined,
    reaches: () => true,
    stop: async () => ({ ran: [], failed: [] }),
    time,
    logger: { error: () => undefined, debug: () => undefined } as never,
  });
  void guard.run(async () => true, new AbortController().signal);
  await time.runTo(10_000);
  expect(queriedKeys).toEqual([]);
  guard.step(APP, 'n3', start, false);
  await time.runTo(11_000);
  expect(queriedKeys).toEqual([`${JOURNAL_PREFIX}${APP}`, `${APP_PREFIX}${APP}`]);
});

describe('recreating the volumes that a script has removed', () => {
  beforeEach(() => {
    recorded = app(APP, 'n2');
    viewed = recorded;
  });

  it('is enabled from the script until the commit, including the start step', async () => {
    expect(uncommitted.recreatesVolumes(APP)).toBe(false);
    uncommitted.step(APP, 'n3', script, false);
    expect(uncommitted.recreatesVolumes(APP)).toBe(true);
    uncommitted.step(APP, 'n3', start, false);
    await time.runTo(60_000);
    expect(uncommitted.recreatesVolumes(APP)).toBe(true);
    isCommitted = true;
    await time.runTo(62_000);
    expect(uncommitted.recreatesVolumes(APP)).toBe(false);
  });

  it('is disabled after an undo, and in a later operation without a script', () => {
    uncommitted.step(APP, 'n3', script, false);
    uncommitted.step(APP, 'n3', script, true);
    uncommitted.step(APP, 'n3', start, false);
    expect(uncommitted.recreatesVolumes(APP)).toBe(false);
    uncommitted.step(APP, 'n3', script, false);
    const stop: Action = { kind: 'stop', ...target, images: {}, running: true };
    uncommitted.step(APP, 'n3', stop, false);
    uncommitted.step(APP, 'n3', start, false);
    expect(uncommitted.recreatesVolumes(APP)).toBe(false);
  });
});
