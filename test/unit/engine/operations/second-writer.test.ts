import { describe, expect, it } from 'vitest';
import { preventSecondWriter } from '../../../../src/engine/operations/second-writer.ts';
import type { Action, Step } from '../../../../src/engine/plan.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';

const step = (node: string, action: Action): Step => ({
  id: `${action.kind}@${node}`,
  node,
  title: action.kind,
  afterCommit: false,
  action,
});
const release = { folder: '/deploy/shop-2', project: 'shop' };
const stop = { kind: 'stop', folder: '/deploy/shop-1', project: 'shop', images: {}, running: true } as const;
const start: Action = { kind: 'start', ...release, newVolumes: [] };
const script: Action = { kind: 'script', ...release, script: 'update.sh', args: [], newVolumes: [] };

/** Prepares the undo of a step on the node `old`, and returns the steps that ran for it. */
async function prepareUndo({
  undone = stop as Action,
  earlier = [] as Step[],
  started = [step('next', start)],
  stops = true,
  state = 'alive',
  hasLeader = true,
}) {
  const ran: Step[] = [];
  const run = async (each: Step) => {
    if (!stops) throw new CoveyError('unavailable', 'Cannot connect to next.');
    ran.push(each);
  };
  const get = async () => {
    if (!hasLeader) throw new CoveyError('unavailable', 'Consul has no leader.');
  };
  await preventSecondWriter(
    { kv: { get }, members: async () => [{ name: 'next', address: '', state }] } as never,
    {
      app: 'shop',
      journal: { started: () => [...earlier, step('old', undone), ...started] },
      performer: { run } as never,
    },
    step('old', undone),
    { signal: new AbortController().signal, report: () => undefined },
  );
  return ran;
}

describe('before an undo restarts the app on the old master', () => {
  it.each([start, script])('the new master stops what a $kind step has started', async (action) => {
    expect(await prepareUndo({ started: [step('next', action)] })).toMatchObject([
      { node: 'next', action: { kind: 'stop', ...release } },
    ]);
  });

  it.each([
    ['Consul reports it as alive', {}],
    ['this node may be the one that is cut off', { state: 'failed', hasLeader: false }],
  ])('the undo waits for a new master that does not respond, if %s', async (_, situation) => {
    await expect(prepareUndo({ stops: false, ...situation })).rejects.toThrow(
      'The app stays stopped, because it may still be running on next. Cannot connect to next. Repair',
    );
  });

  it('the undo does not wait for a new master that the cluster has lost', async () => {
    expect(await prepareUndo({ stops: false, state: 'failed' })).toEqual([]);
  });
});

it.each([
  ['the start is undone', { started: [] }],
  ['the new master started first', { earlier: [step('next', start)], started: [] }],
  ['the app stays on its node', { started: [step('old', start)] }],
  [
    'the other node runs only balanced services',
    { started: [step('next', { ...start, services: ['web'] })] },
  ],
  ['the undo restarts only balanced services', { undone: { ...stop, services: ['web'] } }],
  ['the app was not running', { undone: { ...stop, running: false } }],
])('stops nothing if %s', async (_, situation) => {
  expect(await prepareUndo(situation)).toEqual([]);
});
