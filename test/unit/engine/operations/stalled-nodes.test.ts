import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { waitingForStalledNodes } from '../../../../src/engine/operations/stalled-nodes.ts';
import type { Action, Step } from '../../../../src/engine/plan.ts';
import { asCoveyError, CoveyError } from '../../../../src/lib/errors.ts';
import { createVirtualTime } from '../../../support/virtual-time.ts';

const stepOn = (node: string, action: object = { kind: 'build' }): Step => ({
  id: 'step',
  node,
  title: '',
  afterCommit: false,
  action: action as Action,
});

interface Scenario {
  /** The node that does not respond from the start, and for how many seconds. */
  silent: [node: string, seconds: number];
  /** The app's failover delay, if it has automatic failover. Its master is `master`. */
  failoverAfter?: string;
  /** Whether there is no connection yet, so that a call fails after 3 s instead of waiting. */
  isDisconnected?: boolean;
  isKernelUp?: boolean;
  live?: string[];
  /** Whether an undo on the silent node fails before the steps run. */
  followsUndo?: boolean;
}

/** Runs the steps, and returns the outcome with its time in seconds. */
async function run(steps: Step[], scenario: Scenario): Promise<{ outcome: string; reports: string[] }> {
  const { silent, failoverAfter, isDisconnected, isKernelUp = false, live = ['master', 'target'] } = scenario;
  const [silentNode, seconds] = silent;
  const time = createVirtualTime();
  const takeover = failoverAfter && { after: failoverAfter, max_age: '1h' };
  const fields = { repo_url: 'u', branch: 'b', master: 'master', slave: 'target', deploy_id: 'd', takeover };
  const isSilent = (node: string) => node === silentNode && time.now() < seconds * 1000;
  const performer = waitingForStalledNodes(
    {
      node: 'coordinator',
      record: () => parseRecord('foo', JSON.stringify(fields)),
      liveNodes: async () => live,
      isReachable: async (node) => isKernelUp || !isSilent(node),
      isPeerResponding: async (node) => !isSilent(node),
      time,
    },
    {
      run: async ({ node, action }, { signal }) => {
        if (!isSilent(action.kind === 'send' ? action.to : node)) return;
        await time.sleep(isDisconnected ? 3_000 : seconds * 1000 - time.now(), signal);
        signal.throwIfAborted();
        if (isDisconnected) throw new CoveyError('unavailable', 'Cannot connect.', { reason: 'no-response' });
      },
      undo: async () => {
        throw new CoveyError('unavailable', 'Cannot connect.', { reason: 'no-response' });
      },
    },
  );
  const reports: string[] = [];
  const { signal } = new AbortController();
  const options = { signal, report: (detail: string) => void reports.push(detail), results: new Map() };
  async function runAll(): Promise<string> {
    if (scenario.followsUndo)
      await expect(performer.undo(stepOn(silentNode), null, options)).rejects.toThrow('Cannot connect.');
    for (const step of steps) await performer.run(step, options);
    return 'done';
  }
  const finished = runAll()
    .catch((thrown) => asCoveyError(thrown).message)
    .then((outcome) => `${time.now() / 1000} s: ${outcome}`);
  await time.runTo(120_000);
  return { outcome: await finished, reports };
}

const cutover = [stepOn('master', { kind: 'stop' }), stepOn('target', { kind: 'start' })];

describe('a step waits for', () => {
  it('a node that is paused for 20 s, and reports that', async () => {
    const { outcome, reports } = await run([stepOn('target')], { silent: ['target', 20] });
    expect([outcome, reports[0]]).toEqual(['20 s: done', 'waiting for target, which does not respond']);
  });

  it.each<[string, Step[], Scenario, string]>([
    [
      'a paused node to which it must connect',
      [stepOn('target')],
      { silent: ['target', 20], isDisconnected: true },
      '20 s: done',
    ],
    [
      'the paused receiver of a transfer',
      [stepOn('master', { kind: 'send', to: 'target' })],
      { silent: ['target', 20], isDisconnected: true },
      '20 s: done',
    ],
    [
      'a paused master whose failover is not due',
      [stepOn('master')],
      { silent: ['master', 20], failoverAfter: '5m' },
      '20 s: done',
    ],
    [
      'a master that is paused for less than its failover delay',
      [stepOn('master')],
      { silent: ['master', 9], failoverAfter: '10s' },
      '9 s: done',
    ],
    [
      'a new master that is paused for 9 s while the app is stopped',
      cutover,
      { silent: ['target', 9] },
      '9 s: done',
    ],
    [
      'a slow peer whose kernel responds',
      cutover,
      { silent: ['target', 20], isKernelUp: true },
      '20 s: done',
    ],
  ])('%s', async (_, steps, scenario, expected) => {
    expect((await run(steps, scenario)).outcome).toBe(expected);
  });
});

it.each<[string, Step[], Scenario, string]>([
  [
    'a peer that hangs',
    cutover,
    { silent: ['target', 99], isKernelUp: true },
    '30 s: target did not respond for 25 s.',
  ],
  ['any dead node', [stepOn('target')], { silent: ['target', 99] }, '26 s: target did not respond for 25 s.'],
  [
    'a dead new master while the app is stopped',
    cutover,
    { silent: ['target', 99] },
    '11 s: target did not respond for 10 s.',
  ],
  [
    'a dead master whose app can fail over',
    [stepOn('master')],
    { silent: ['master', 99], failoverAfter: '10s' },
    '11 s: master did not respond for 10 s.',
  ],
  [
    'a node that was down before the operation',
    [stepOn('target')],
    { silent: ['target', 99], isDisconnected: true, live: [] },
    '3 s: Cannot connect.',
  ],
  [
    'a node that an undo could not reach, so that another peer can continue the undo',
    [stepOn('target', { kind: 'stop' })],
    { silent: ['target', 99], isDisconnected: true, followsUndo: true },
    '3 s: Cannot connect.',
  ],
  [
    'a dead node after the commit',
    [{ ...stepOn('target'), afterCommit: true }],
    { silent: ['target', 99], isDisconnected: true },
    '3 s: Cannot connect.',
  ],
])('a step gives up on %s', async (_, steps, scenario, expected) => {
  expect((await run(steps, scenario)).outcome).toBe(expected);
});
