import { beforeEach, describe, expect, it } from 'vitest';
import { APP_PREFIX, JOURNAL_PREFIX } from '../../../../src/app/keys.ts';
import type { ViewedApp } from '../../../../src/cluster/view.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createUncommitted, type Uncommitted } from '../../../../src/peer/reconcile/uncommitted.ts';
import { createVirtualTime, type VirtualTime } from '../../../support/virtual-time.ts';
import { app, journal, view } from './boot-node.ts';

const APP = 'shop_m.1';
const place = { folder: '/deploy/shop', project: 'shopm1', newVolumes: [] };
const start: Action = { kind: 'start', ...place };
const script: Action = { kind: 'script', ...place, script: 'update.sh', args: [] };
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
/** What Consul's leader has, what this node n2 knows of it, and whom it reaches. */
let recorded: ViewedApp | undefined;
let isCommitted: boolean;
let known: ViewedApp | undefined;
let isCut: boolean;
let reached: string[];
/** Of Consul alone: it neither answers nor refuses. */
let hangs: boolean;
let isRunning: boolean;
let starts: boolean;
let starting: Promise<void> | undefined;
let done: string[];
let errors: string[];
let uncommitted: Uncommitted;

const seconds = () => Math.floor(time.now() / 1000);

beforeEach(() => {
  time = createVirtualTime();
  recorded = app(APP, 'n1');
  known = recorded;
  [isCut, hangs, isRunning, starts, isCommitted] = [false, false, true, true, false];
  [reached, done, errors, starting] = [['n3'], [], [], undefined];
  uncommitted = createUncommitted({
    node: 'n2',
    kv: {
      get: async (key, { signal } = {}) => {
        if (hangs)
          await new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason)));
        if (isCut) throw new CoveyError('unavailable', 'no leader');
        const record = recorded && 'record' in recorded ? JSON.stringify(recorded.record) : undefined;
        const value = key.startsWith(JOURNAL_PREFIX) ? journal('n2', isCommitted) : record;
        return value === undefined ? undefined : { key, value, modifyIndex: 1, createIndex: 1 };
      },
    },
    view: () => view(...(known ? [known] : [])),
    reaches: (node) => reached.includes(node),
    stop: async (apps, { graceSeconds }) => {
      if (!isRunning) return { ran: [], failed: [] };
      isRunning = false;
      done.push(`${seconds()} stop ${apps.join()} within ${graceSeconds}`);
      return { ran: [...apps], failed: [] };
    },
    time,
    logger: { error: (_about: object, text: string) => errors.push(text), debug: () => undefined } as never,
  });
  const startAgain = async (name: string) => {
    done.push(`${seconds()} start ${name}`);
    await starting;
    isRunning = starts;
    return starts;
  };
  void uncommitted.run(startAgain, new AbortController().signal);
});

function cut(about: { except?: string; until?: number; knowing?: ViewedApp | undefined } = {}) {
  isCut = true;
  reached = about.except === undefined ? [] : [about.except];
  if ('knowing' in about) known = about.knowing;
  const heal = () => {
    isCut = false;
  };
  if (about.until !== undefined) time.at(about.until, heal);
}

describe('what a move has started before its commit', () => {
  it.each([
    ['start', start],
    ['script', script],
  ])('by %s is stopped where neither Consul nor the coordinator is reached', async (_, action) => {
    uncommitted.step(APP, 'n3', action, false);
    await time.runTo(30_000);
    expect(done).toEqual([]);
    cut();
    await time.runTo(60_000);
    expect(done).toEqual(['35 stop shop_m.1 within 2']);
    expect(errors).toEqual([
      "Stopped the app because the move to this node is not committed, so the app's master is still n1, and neither Consul's leader nor the coordinator n3 is reachable",
    ]);
    // Somebody starts it by hand.
    isRunning = true;
    await time.runTo(61_000);
    expect(done).toHaveLength(2);
  });

  it('is stopped in time too where Consul does not even refuse', async () => {
    uncommitted.step(APP, 'n3', start, false);
    [hangs, reached] = [true, []];
    await time.runTo(14_000);
    expect(done).toEqual(['6 stop shop_m.1 within 2']);
  });

  it.each<[string, () => void]>([
    ['its coordinator is reached', () => cut({ except: 'n3' })],
    ['Consul answers', () => reached.pop()],
    ['Consul answers again soon enough', () => cut({ until: 4_000 })],
    ['it is new: nobody else has it', () => cut({ knowing: undefined })],
    ['it is undone', () => [uncommitted.step(APP, 'n3', start, true), cut()]],
    ['it is cleared away', () => [uncommitted.step(APP, 'n2', clear, false), cut()]],
  ])('runs on where %s', async (_, happens) => {
    uncommitted.step(APP, 'n3', start, false);
    happens();
    await time.runTo(60_000);
    expect(done).toEqual([]);
  });

  it('runs on where it is committed, and known to be before the cut', async () => {
    uncommitted.step(APP, 'n3', start, false);
    await time.runTo(3_000);
    [recorded, isCommitted] = [app(APP, 'n2'), true];
    await time.runTo(5_000);
    cut();
    await time.runTo(60_000);
    expect(done).toEqual([]);
  });

  it('is started again where it was committed without this node, as often as it takes', async () => {
    uncommitted.step(APP, 'n3', start, false);
    await time.runTo(1_000);
    cut();
    await time.runTo(20_000);
    recorded = app(APP, 'n2');
    [known, isCommitted, starts] = [recorded, true, false];
    [isCut, reached] = [false, ['n3']];
    await time.runTo(22_500);
    starts = true;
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
    cut();
    await time.runTo(20_000);
    recorded = app(APP, 'n2');
    [known, isCommitted, isCut, reached] = [recorded, true, false, ['n3']];
    for (const [action, undoes] of steps) uncommitted.step(APP, 'n3', action, undoes);
    expect(uncommitted.remakes(APP)).toBe(false);
    await time.runTo(60_000);
    expect(done).toEqual(['5 stop shop_m.1 within 2', '21 start shop_m.1']);
    expect(uncommitted.has(APP)).toBe(false);
  });

  it('is not restarted after the partition if the move was undone', async () => {
    uncommitted.step(APP, 'n3', start, false);
    cut();
    await time.runTo(20_000);
    [isCut, reached] = [false, ['n3']];
    uncommitted.step(APP, 'n3', start, true);
    isCommitted = true; // has the same effect as a closed journal
    await time.runTo(60_000);
    expect(done).toEqual(['5 stop shop_m.1 within 2']);
    expect(uncommitted.has(APP)).toBe(false);
  });

  it('is stopped in time while the start of another app takes long', async () => {
    uncommitted.step(APP, 'n3', start, false);
    cut();
    await time.runTo(20_000);
    recorded = app(APP, 'n2');
    [known, isCommitted, isCut, reached] = [recorded, true, false, ['n3']];
    starting = new Promise(() => undefined);
    await time.runTo(22_500);
    [recorded, isCommitted, isRunning] = [app('blog_m.1', 'n1'), false, true];
    known = recorded;
    uncommitted.step('blog_m.1', 'n3', start, false);
    cut();
    await time.runTo(40_000);
    expect(done.slice(1)).toEqual(['21 start shop_m.1', '28 stop blog_m.1 within 2']);
  });

  it('is not started again before this node has heard of the commit', async () => {
    uncommitted.step(APP, 'n3', start, false);
    cut();
    await time.runTo(20_000);
    [recorded, isCommitted, isCut] = [app(APP, 'n2'), true, false];
    await time.runTo(25_000);
    expect(done).toEqual(['5 stop shop_m.1 within 2']);
    known = recorded;
    await time.runTo(60_000);
    expect(done).toEqual(['5 stop shop_m.1 within 2', '26 start shop_m.1']);
  });

  it('is let be where the operation has ended without this node', async () => {
    uncommitted.step(APP, 'n3', start, false);
    isCommitted = true;
    await time.runTo(2_000);
    expect(uncommitted.has(APP)).toBe(false);
  });

  it('is left to a coordinator on this node, and so are services that run on several nodes', async () => {
    uncommitted.step(APP, 'n2', start, false);
    uncommitted.step('many_m.1', 'n3', { ...start, services: ['web'] }, false);
    cut();
    await time.runTo(60_000);
    expect(done).toEqual([]);
  });
});

describe('what a deploy, a restore or a migrate has started on the app’s own master before its commit', () => {
  beforeEach(() => {
    recorded = app(APP, 'n2');
    known = recorded;
  });
  const said = [
    expect.stringMatching(
      /uncommitted operation, and neither Consul's leader nor the coordinator n3.*keeps running.*safety snapshot/,
    ),
  ];

  it.each([
    ['all of it', start],
    ['one service', { ...start, services: ['web'] }],
  ])(
    'goes on where this node is cut off, and people hear once what becomes of the data (%s)',
    async (_, action) => {
      uncommitted.step(APP, 'n3', action, false);
      await time.runTo(2_000);
      cut();
      await time.runTo(3_600_000);
      expect([done, errors]).toEqual([[], said]);
      expect(uncommitted.has(APP)).toBe(true);
    },
  );

  it('is as good as any other where the commit is known', async () => {
    uncommitted.step(APP, 'n3', start, false);
    cut({ knowing: { ...app(APP, 'n2'), index: 2 } });
    await time.runTo(60_000);
    expect([done, errors]).toEqual([[], []]);
  });
});

it('asks Consul only while there is something to be looked after', async () => {
  const asked: string[] = [];
  const own = createUncommitted({
    node: 'n2',
    kv: {
      get: async (key) => {
        asked.push(key);
        return undefined;
      },
    },
    view: () => undefined,
    reaches: () => true,
    stop: async () => ({ ran: [], failed: [] }),
    time,
    logger: { error: () => undefined, debug: () => undefined } as never,
  });
  void own.run(async () => true, new AbortController().signal);
  await time.runTo(10_000);
  expect(asked).toEqual([]);
  own.step(APP, 'n3', start, false);
  await time.runTo(11_000);
  expect(asked).toEqual([`${JOURNAL_PREFIX}${APP}`, `${APP_PREFIX}${APP}`]);
});

describe('volumes that a script has removed are made anew', () => {
  beforeEach(() => {
    recorded = app(APP, 'n2');
    known = recorded;
  });

  it('from the script on until its operation is committed, also by the start', async () => {
    expect(uncommitted.remakes(APP)).toBe(false);
    uncommitted.step(APP, 'n3', script, false);
    expect(uncommitted.remakes(APP)).toBe(true);
    uncommitted.step(APP, 'n3', start, false);
    await time.runTo(60_000);
    expect(uncommitted.remakes(APP)).toBe(true);
    isCommitted = true;
    await time.runTo(62_000);
    expect(uncommitted.remakes(APP)).toBe(false);
  });

  it('not once it is undone, nor by an operation that runs none', () => {
    uncommitted.step(APP, 'n3', script, false);
    uncommitted.step(APP, 'n3', script, true);
    uncommitted.step(APP, 'n3', start, false);
    expect(uncommitted.remakes(APP)).toBe(false);
    uncommitted.step(APP, 'n3', script, false);
    const stop: Action = { kind: 'stop', ...place, images: {}, running: true };
    uncommitted.step(APP, 'n3', stop, false);
    uncommitted.step(APP, 'n3', start, false);
    expect(uncommitted.remakes(APP)).toBe(false);
  });
});
