import { describe, expect, it } from 'vitest';
import { formatHold, type HoldState } from '../../../src/app/hold.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import { placeOf, type Standing, standingOf } from '../../../src/proxy/cutover/standing.ts';

/** Of n1 (the master so far), n2 (to which it moves) and n3. */
function move(state: HoldState, { master = 'n1', index = 5 } = {}): Standing[] {
  const hold = { node: 'n2', from: 'n1', operation: 'r', state, index: 7 };
  return ['n1', 'n2', 'n3'].map((node) => standingOf(node, { master, index }, hold));
}

describe('what a node does for an app', () => {
  it('follows from the record alone where there is no cutover', () => {
    const record = { master: 'n1', index: 5 };
    expect(standingOf('n1', record, undefined)).toEqual({ leadsTo: 'n1', hasSite: true });
    expect(standingOf('n2', record, undefined)).toEqual({ leadsTo: 'n1', hasSite: false });
  });

  it('lets requests wait on the node where the app is started anew, and all others lead there', () => {
    const hold = { node: 'n1', from: 'n1', operation: 'r', state: 'held' as const, index: 7 };
    const record = { master: 'n1', index: 5 };
    expect(standingOf('n1', record, hold)).toEqual({
      leadsTo: 'n1',
      hasSite: true,
      isAside: true,
      waits: 'closed',
      ports: 'closed',
    });
    expect(standingOf('n2', record, hold)).toEqual({ leadsTo: 'n1', hasSite: false });
    const open = { ...hold, state: 'open' as const };
    expect(standingOf('n1', { ...record, index: 7 }, open)).toEqual({
      leadsTo: 'n1',
      hasSite: true,
      waits: 'open',
      ports: 'open',
    });
  });

  it('of a move: the new master is ready first, and the way to it; then the others turn, and the old one passes on', () => {
    expect(move('preparing')).toEqual([
      { leadsTo: 'n1', hasSite: true, passesTo: 'n2' },
      { leadsTo: 'n2', hasSite: true, isAside: true, waits: 'closed', ports: 'closed' },
      { leadsTo: 'n1', hasSite: false },
    ]);
    expect(move('held')).toEqual([
      { leadsTo: 'n1', hasSite: true, isAside: true, passesTo: 'n2', ports: 'closed' },
      { leadsTo: 'n2', hasSite: true, isAside: true, waits: 'closed', ports: 'closed' },
      { leadsTo: 'n2', hasSite: false },
    ]);
    expect(move('open', { master: 'n2', index: 7 })).toEqual([
      { leadsTo: 'n1', hasSite: true, isAside: true, passesTo: 'n2', ports: 'open' },
      { leadsTo: 'n2', hasSite: true, waits: 'open', ports: 'open' },
      { leadsTo: 'n2', hasSite: false },
    ]);
  });

  it('of a move that is undone: the old master serves first, and the other one passes on what has waited', () => {
    expect(move('returning')).toEqual([
      { leadsTo: 'n1', hasSite: true, ports: 'open' },
      { leadsTo: 'n2', hasSite: true, isAside: true, waits: 'closed', ports: 'closed' },
      { leadsTo: 'n2', hasSite: false },
    ]);
    expect(move('returned')).toEqual([
      { leadsTo: 'n1', hasSite: true, ports: 'open' },
      { leadsTo: 'n2', hasSite: true, isAside: true, passesTo: 'n1', waits: 'open', ports: 'open' },
      { leadsTo: 'n1', hasSite: false },
    ]);
  });

  it('is as before the end as long as the record that goes with it is not there', () => {
    expect(move('open')).toEqual(move('held'));
    expect(move('open', { index: 6 })).toEqual(move('held'));
  });

  it('follows the newest record, when the app has moved once more since', () => {
    expect(move('open', { master: 'n3', index: 9 })).toEqual([
      { leadsTo: 'n1', hasSite: true, isAside: true, passesTo: 'n3', ports: 'open' },
      { leadsTo: 'n2', hasSite: true, isAside: true, passesTo: 'n3', waits: 'open', ports: 'open' },
      { leadsTo: 'n3', hasSite: true },
    ]);
  });
});

function place(node: string, state: HoldState, to = 'n2', more: object = {}) {
  const record = { repo_url: 'https://h/a', branch: 'm', master: 'n1', ip: '192.0.2.1' };
  const hold = { node: to, from: 'n1', operation: 'r', state, ...more };
  const view = viewOf({
    apps: [{ key: 'app/a', value: JSON.stringify(record), modifyIndex: 5 }],
    maintenance: [],
    members: [{ name: 'n2', address: '2001:db8::2' }],
    holds: [{ key: 'covey/hold/a', value: formatHold(hold), modifyIndex: 7 }],
  });
  const [app] = view.apps;
  if (app === undefined || !('record' in app)) throw new Error('the record is read');
  return placeOf(view, app, node);
}

describe('a node in a cutover', () => {
  it('has no place in it where it does what it would do anyhow', () => {
    expect(place('n3', 'preparing')).toBeUndefined();
  });

  it("has one where connections to the app's ports go on, though its site is there as ever", () => {
    const there = place('n1', 'returning');
    expect(there).toEqual({ standing: { leadsTo: 'n1', hasSite: true, ports: 'open' } });
  });

  it('passes on to the address of the other one, and knows it beforehand', () => {
    const address = '2001:db8::2';
    expect(place('n1', 'held')).toMatchObject({ standing: { passesTo: 'n2', isAside: true }, address });
    expect(place('n1', 'preparing')).toEqual({
      standing: { leadsTo: 'n1', hasSite: true, passesTo: 'n2' },
      address,
    });
  });

  it('knows of requests that may wait longer than usual', () => {
    expect(place('n1', 'held', 'n1')).not.toHaveProperty('longer');
    expect(place('n1', 'held', 'n1', { longer: 30 })).toMatchObject({ longer: 30 });
    expect(place('n1', 'held', 'n2', { longer: 30 })).toMatchObject({ longer: 30 });
  });

  it('cannot pass on to a node of which no address is known', () => {
    expect(() => place('n1', 'held', 'n9')).toThrow(
      'Cannot forward requests for a to n9: the address of that node is unknown.',
    );
  });
});
