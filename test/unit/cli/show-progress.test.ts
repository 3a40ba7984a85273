import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import {
  type ProgressOptions,
  showOperationProgress,
  withSlowSteps,
} from '../../../src/cli/show-progress.ts';
import type { Progress__Output as Progress } from '../../../src/generated/covey/v1/Progress.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

const service = (name: string, change: string, reasons: string[] = [], startFirst = false) => ({
  service: name,
  change,
  reasons,
  startFirst,
});
const SERVICES = [service('web', 'replaced', ['new image']), service('db', 'kept')];
const STEPS = [{ id: 'start@n1', node: 'n1', title: 'start', afterCommit: false }];

const plan = (fields: object = {}) => ({
  plan: { app: 'shop', operation: 'deploy', steps: STEPS, services: [], changes: [], ...fields },
});
const step = (title: string, state: string, detail = '') => ({
  step: { id: `${title}@n1`, node: 'n1', title, state, percent: -1, detail },
});
const outcome = (fields: object = {}) => ({
  outcome: { app: 'shop', deployId: 'id-1', silentNodes: [], snapshots: [], formerSlave: '', ...fields },
});
const DONE = '[  0.0s] shop: done, deploy id-1';

/** A message, a pause in milliseconds, or the error that ends the stream. */
type Event = object | number | Error;

/** Returns the lines that an operation prints without a terminal. */
async function printed(events: Event[], options: ProgressOptions = {}, verbose = false): Promise<string[]> {
  let output = '';
  vi.spyOn(process.stdout, 'write').mockImplementation((text) => {
    output += text;
    return true;
  });
  const defaults = { plan: null, step: null, warning: '', warningDetail: null, outcome: null };
  async function* stream(): AsyncGenerator<Progress> {
    for (const event of events) {
      if (event instanceof Error) throw event;
      if (typeof event === 'number') vi.advanceTimersByTime(event);
      else yield { ...defaults, ...event };
    }
  }
  const shown = showOperationProgress(stream(), { json: false, verbose, shownWarnings: [] }, options);
  if (events.at(-1) instanceof Error) await expect(shown).rejects.toThrow(CoveyError);
  else await shown;
  expect(vi.getTimerCount()).toBe(0);
  return output.split('\n').slice(0, -1);
}

describe('the plan', () => {
  test('lists the changed services with their reasons, and no steps', async () => {
    const services = [
      service('db', 'kept'),
      service('web', 'replaced', ['new image', 'changed \u001b[1mvariables']),
      service('worker', 'added'),
      service('cron', 'removed'),
      service('cache', 'kept'),
    ];
    const quick = [step('start', 'RUNNING'), step('start', 'DONE')];
    expect(await printed([plan({ services }), ...quick, outcome()])).toEqual([
      'Plan: deploy shop',
      '  web     replaced: new image, changed variables',
      '  worker  added',
      '  cron    removed',
      '  Unchanged: db, cache',
      DONE,
    ]);
  });

  test('reports that nothing restarts if every service is kept', async () => {
    expect(await printed([plan({ services: [service('db', 'kept')] })])).toEqual([
      'Plan: deploy shop',
      '  No service has changed, so nothing restarts.',
    ]);
  });

  test.each([
    [{ purpose: 'move', newMaster: 'n2' }, 'move shop to n2'],
    [{ purpose: 'failover', newMaster: 'n2' }, 'failover shop to n2'],
    [{ operation: 'snapshot', purpose: 'backup' }, 'backup shop'],
    [{ purpose: 'replica' }, 'change the replication of shop'],
  ])('with %j is headed "%s"', async (fields, heading) => {
    expect(await printed([plan(fields)])).toEqual([`Plan: ${heading}`]);
  });

  test.each([false, true])('is not repeated after its confirmation (verbose: %s)', async (verbose) => {
    const confirmed = plan({ services: SERVICES });
    expect(await printed([confirmed, outcome()], { shown: confirmed.plan }, verbose)).toEqual([DONE]);
  });

  test('is shown again if other services change than the user has confirmed', async () => {
    const { plan: shown } = plan({ services: [service('web', 'kept'), service('db', 'kept')] });
    expect(await printed([plan({ services: SERVICES })], { shown })).toEqual([
      'Plan: deploy shop',
      '  web  replaced: new image',
      '  Unchanged: db',
    ]);
  });

  test('has one heading if the operation sends it twice, and none if the command has printed its own', async () => {
    expect(await printed([plan(), plan({ steps: [] })])).toEqual(['Plan: deploy shop']);
    expect(await printed([plan()], { isAnnounced: true })).toEqual([]);
  });
});

describe('steps', () => {
  test('a slow step is reported after 2 s, and then every 30 s with its latest output', async () => {
    const events = [step('build', 'RUNNING'), 1_000, step('build', 'RUNNING', 'layer 1'), 20_000];
    const rest = [step('build', 'RUNNING', 'layer 2'), 20_000, step('build', 'DONE'), 60_000];
    expect(await printed([...events, ...rest])).toEqual([
      '[  2.0s] n1  build  running: layer 1',
      '[ 32.0s] n1  build  running: layer 2',
    ]);
  });

  test.each([
    [false, ['[  2.0s] n1  fetch  running\n']],
    [true, []],
  ])('a dry run whose plan is not printed shows its slow steps (JSON: %s)', async (json, expected) => {
    const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    async function* stream(): AsyncGenerator<Progress> {
      yield step('fetch', 'RUNNING');
      vi.advanceTimersByTime(3_000);
      yield plan();
    }
    expect(await Array.fromAsync(withSlowSteps(stream(), { json }))).toHaveLength(2);
    expect(write.mock.calls.flat()).toEqual(expected);
    expect(vi.getTimerCount()).toBe(0);
  });

  test('the finding of a quick step is printed', async () => {
    expect(await printed([step('ask', 'DONE', 'web responds')])).toEqual([
      '[  0.0s] n1  ask  done: web responds',
    ]);
  });

  test('with --verbose, the plan lists the steps and each change has a line', async () => {
    expect(await printed([plan(), step('start', 'RUNNING'), step('start', 'DONE')], {}, true)).toEqual([
      'Plan: deploy shop',
      '   1  n1  start',
      '[  0.0s] n1  start  running',
      '[  0.0s] n1  start  done',
    ]);
  });
});

describe('the URL', () => {
  const servingLines = async (app: string) => [`https://${app}.test`];

  test.each(['DONE', 'FAILED'])('is printed once, when the wait for the routes is %s', async (state) => {
    const routes = [step('acknowledge', 'RUNNING'), step('acknowledge', state)];
    const copy = [step('copy', 'RUNNING'), 3_000, step('copy', 'DONE')];
    expect(await printed([plan(), ...routes, ...copy, outcome()], { servingLines })).toEqual([
      'Plan: deploy shop',
      'https://shop.test',
      '[  2.0s] n1  copy  running',
      '[  3.0s] shop: done, deploy id-1',
    ]);
  });

  test('follows the outcome of a repeated request, which runs no steps', async () => {
    expect(await printed([outcome()], { servingLines })).toEqual([DONE, 'https://shop.test']);
  });

  test('is not printed for the recovery of an earlier operation', async () => {
    const events = [step('acknowledge', 'DONE'), plan(), new CoveyError('failed', 'No.')];
    expect(await printed(events, { servingLines })).toEqual(['Plan: deploy shop']);
  });
});

describe('a failure', () => {
  const error = new CoveyError('failed', 'web exited.');

  test('of a planned step is left to the error, but a slow undo is reported', async () => {
    const failed = [step('start', 'RUNNING'), step('start', 'FAILED', error.message)];
    const undo = [step('start', 'UNDOING'), 2_000, step('start', 'UNDONE'), step('stop', 'UNDOING')];
    expect(await printed([plan(), ...failed, ...undo, error])).toEqual([
      'Plan: deploy shop',
      '[  2.0s] n1  start  undoing',
    ]);
  });

  test('before the plan names the step without repeating the error', async () => {
    expect(await printed([step('build', 'FAILED', error.message), error])).toEqual([
      '[  0.0s] The step "build" failed on n1. The app was not changed.',
    ]);
  });

  test('from which the operation has recovered is not printed', async () => {
    expect(await printed([step('fetch', 'FAILED', 'No git.'), step('fetch', 'DONE'), error])).toEqual([]);
  });
});

describe('the outcome', () => {
  test('reports the wait and its fix', async () => {
    const wait = { heldMs: 1_500, causeMs: 900, cause: 'the startup', fix: 'Pass `--start-first web`.' };
    expect(await printed([outcome({ wait })])).toEqual([
      DONE,
      'Requests waited up to 1.5 s. Largest cause (0.9 s): the startup.',
      '    fix: Pass `--start-first web`.',
    ]);
  });

  test('of a start-first deploy reports that no request was held', async () => {
    const services = [service('web', 'replaced', ['new image'], true)];
    expect((await printed([plan({ services }), outcome()])).slice(1)).toEqual([
      '  web  replaced (start-first): new image',
      DONE,
      'No requests were held.',
    ]);
  });

  test('of a backup has its ID and size instead of its snapshots', async () => {
    const backup = { id: '1a2b3c4d5e6f', bytes: 5 * 1024 ** 2 };
    expect(await printed([outcome({ backup, snapshots: ['db@1'] })])).toEqual([
      '[  0.0s] shop: done',
      'saved backup 1a2b3c4d (5 MiB)',
    ]);
  });
});
