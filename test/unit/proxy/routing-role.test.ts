import { describe, expect, it } from 'vitest';
import { formatHold, type HoldState } from '../../../src/app/hold.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import { cutoverStateOf, type RoutingRole, routingRoleOf } from '../../../src/proxy/cutover/routing-role.ts';

/** Returns the roles of n1 (the old master), n2 (the new master) and n3. */
function move(state: HoldState, { master = 'n1', index = 5 } = {}): RoutingRole[] {
  const hold = { node: 'n2', from: 'n1', operation: 'r', state, index: 7 };
  return ['n1', 'n2', 'n3'].map((node) => routingRoleOf(node, { master, index }, hold));
}

describe('the routing role of a node', () => {
  it('depends only on the record if there is no hold', () => {
    const record = { master: 'n1', index: 5 };
    expect(routingRoleOf('n1', record, undefined)).toEqual({ leadsTo: 'n1', hasSite: true });
    expect(routingRoleOf('n2', record, undefined)).toEqual({ leadsTo: 'n1', hasSite: false });
  });

  it('in a redeploy, holds requests on the master while the other nodes route to it', () => {
    const hold = { node: 'n1', from: 'n1', operation: 'r', state: 'held' as const, index: 7 };
    const record = { master: 'n1', index: 5 };
    expect(routingRoleOf('n1', record, hold)).toEqual({
      leadsTo: 'n1',
      hasSite: true,
      isAside: true,
      waits: 'closed',
      ports: 'closed',
    });
    expect(routingRoleOf('n2', record, hold)).toEqual({ leadsTo: 'n1', hasSite: false });
    const open = { ...hold, state: 'open' as const };
    expect(routingRoleOf('n1', { ...record, index: 7 }, open)).toEqual({
      leadsTo: 'n1',
      hasSite: true,
      waits: 'open',
      ports: 'open',
    });
  });

  it('in a move, prepares the new master first, then reroutes the others while the old master forwards', () => {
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

  it('in an undone move, restores the old master first, then forwards the held requests to it', () => {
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

  it('treats an open hold as held until the committed record arrives', () => {
    expect(move('open')).toEqual(move('held'));
    expect(move('open', { index: 6 })).toEqual(move('held'));
  });

  it('follows the newest record if the app has moved again', () => {
    expect(move('open', { master: 'n3', index: 9 })).toEqual([
      { leadsTo: 'n1', hasSite: true, isAside: true, passesTo: 'n3', ports: 'open' },
      { leadsTo: 'n2', hasSite: true, isAside: true, passesTo: 'n3', waits: 'open', ports: 'open' },
      { leadsTo: 'n3', hasSite: true },
    ]);
  });
});

function stateOf(node: string, state: HoldState, to = 'n2', more: object = {}) {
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
  return cutoverStateOf(view, app, node);
}

describe('the cutover state of a node', () => {
  it("is undefined if the cutover does not change the node's role", () => {
    expect(stateOf('n3', 'preparing')).toBeUndefined();
  });

  it("is set if only the connections to the app's ports are affected", () => {
    const state = stateOf('n1', 'returning');
    expect(state).toEqual({ standing: { leadsTo: 'n1', hasSite: true, ports: 'open' } });
  });

  it('has the address to forward to, from the preparing state on', () => {
    const address = '2001:db8::2';
    expect(stateOf('n1', 'held')).toMatchObject({ standing: { passesTo: 'n2', isAside: true }, address });
    expect(stateOf('n1', 'preparing')).toEqual({
      standing: { leadsTo: 'n1', hasSite: true, passesTo: 'n2' },
      address,
    });
  });

  it('has the extra hold time if the hold specifies one', () => {
    expect(stateOf('n1', 'held', 'n1')).not.toHaveProperty('longer');
    expect(stateOf('n1', 'held', 'n1', { longer: 30 })).toMatchObject({ longer: 30 });
    expect(stateOf('n1', 'held', 'n2', { longer: 30 })).toMatchObject({ longer: 30 });
  });

  it('cannot be built if the address of the node to forward to is unknown', () => {
    expect(() => stateOf('n1', 'held', 'n9')).toThrow(
      'Cannot forward requests for a to n9: the address of that node is unknown.',
    );
  });
});
