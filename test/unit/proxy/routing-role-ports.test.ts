import { describe, expect, it } from 'vitest';
import type { HoldState } from '../../../src/app/hold.ts';
import type { ViewedHold } from '../../../src/cluster/view.ts';
import { routingRoleOf } from '../../../src/proxy/cutover/routing-role.ts';

/** The record and the hold that a node has received. */
interface NodeState {
  record: { master: string; index: number };
  hold?: ViewedHold;
}

const move = (state: HoldState, index: number, [from, node] = ['n1', 'n2']): ViewedHold => ({
  node: node ?? '',
  from: from ?? '',
  operation: 'r',
  state,
  index,
});
const ON_N1 = { master: 'n1', index: 5 };
const ON_N2 = { master: 'n2', index: 9 };
const BACK_ON_N1 = { master: 'n1', index: 14 };

/**
 * Returns the node that connections to the app's ports are sent to, or undefined if they are held
 * or go to the local container.
 */
function sendsTo(node: string, { record, hold }: NodeState): string | undefined {
  const { ports } = routingRoleOf(node, record, hold);
  return ports === 'closed' || record.master === node ? undefined : record.master;
}

const before: NodeState = { record: ON_N1 };
const prepared: NodeState = { record: ON_N1, hold: move('preparing', 6) };
const held: NodeState = { record: ON_N1, hold: move('held', 7) };
const opened: NodeState = { record: ON_N2, hold: move('open', 9) };
/** The record and the hold of a commit arrive through separate watches, in either order. */
const opening: NodeState[] = [{ ...opened, record: ON_N1 }, { ...opened, hold: move('held', 7) }, opened];
const returning: NodeState = { record: ON_N1, hold: move('returning', 8) };
const returned: NodeState = { record: ON_N1, hold: move('returned', 9) };
const back: NodeState[] = (['preparing', 'held'] as const).map((state, at) => ({
  record: ON_N2,
  hold: move(state, 11 + at, ['n2', 'n1']),
}));
const backAgain: NodeState = { record: BACK_ON_N1, hold: move('open', 14, ['n2', 'n1']) };

describe("connections to an app's ports during a move", () => {
  it.each<[string, { old: NodeState[]; next: NodeState[] }]>([
    // The new master has acknowledged `preparing` before anything else is written.
    ['before the commit', { old: [before, prepared, held], next: [before, prepared] }],
    [
      'at the commit, whichever node sees it first',
      { old: [before, prepared, held, ...opening], next: [prepared, held, ...opening] },
    ],
    [
      'after the hold is removed',
      { old: [...opening, { record: ON_N2 }], next: [held, ...opening, { record: ON_N2 }] },
    ],
    // The node that has to serve again may be unreachable.
    [
      'when the move is undone',
      {
        old: [before, prepared, held, returning, returned],
        next: [before, prepared, held, returning, returned],
      },
    ],
    // A hold starts only if both nodes serve the current record, and the receiver has acknowledged
    // it before the other node continues.
    ['when the app moves back', { old: [...back, backAgain], next: [opened, ...back, backAgain] }],
  ])('never loop between the two nodes %s', (_, { old, next }) => {
    for (const first of old)
      for (const second of next) {
        const both = [sendsTo('n1', first), sendsTo('n2', second)];
        expect(both, JSON.stringify([first, second])).not.toEqual(['n2', 'n1']);
      }
  });

  it("are not forwarded by either master during the hold, and otherwise go to the record's master", () => {
    for (const node of ['n1', 'n2']) expect(sendsTo(node, held)).toBeUndefined();
    expect(sendsTo('n3', held)).toBe('n1');
    expect(sendsTo('n1', opened)).toBe('n2');
    expect(sendsTo('n2', returned)).toBe('n1');
  });
});
