import { expect, it } from 'vitest';
import type { Member } from '../../../../src/consul/members.ts';
import type { NodeState } from '../../../../src/gossip/node-state.ts';
import { createGossipPeers } from '../../../../src/peer/gossip/peers.ts';

const member = (name: string, state: Member['state']): Member => ({
  name,
  state,
  address: `10.0.0.${name.slice(4)}`,
  server: true,
});

const stateOf = (node: string, value?: string, goneAt = 0): [string, NodeState] => [
  node,
  {
    stamp: { node, incarnation: 1, version: 1, floor: 0, goneAt },
    entries: value === undefined ? [] : [{ key: 'peer', version: 1, value }],
  },
];

const peerFact = (address: string) => JSON.stringify({ version: '0.1.0', address });

function makePeers(...states: [string, NodeState][]) {
  const clock = { now: 1_000_000 };
  const statesByNode = new Map(states);
  return {
    clock,
    statesByNode,
    peers: createGossipPeers({ node: 'node1', states: () => statesByNode, now: () => clock.now }),
  };
}

it('gossips with the live members', () => {
  const { peers } = makePeers(stateOf('node1', peerFact('10.0.0.1')), stateOf('node4', peerFact('10.0.0.4')));
  peers.update([
    ...[member('node1', 'alive'), member('node2', 'alive')],
    ...[member('node3', 'failed'), member('node4', 'left')],
  ]);
  expect(peers.others()).toEqual(new Map([['node2', '10.0.0.2']]));
});

it('gossips with every node that has published an address while Consul is unavailable', () => {
  const { peers } = makePeers(
    ...[
      stateOf('node1', peerFact('10.0.0.1')),
      stateOf('node2', peerFact('10.0.0.22')),
      stateOf('node3', peerFact('10.0.0.3')),
    ],
    ...[stateOf('node4'), stateOf('node5', 'x'), stateOf('node6', '{}'), stateOf('node7', undefined, 1)],
  );
  const gossiped = { node2: '10.0.0.22', node3: '10.0.0.3' };
  expect(peers.others()).toEqual(new Map(Object.entries(gossiped)));
  peers.update([member('node2', 'alive'), member('node8', 'alive')]);
  peers.lost();
  const both = { node2: '10.0.0.2', node3: '10.0.0.3', node8: '10.0.0.8' };
  expect(peers.others()).toEqual(new Map(Object.entries(both)));
});

it('reports a node as departed when it has left Consul, or has been absent for a minute', () => {
  const states = ['node1', 'node2', 'node3', 'node4'].map((name) => stateOf(name));
  const { peers, clock } = makePeers(...states, stateOf('node5', undefined, 1));
  expect(peers.departed()).toEqual([]);
  peers.update([member('node2', 'left'), member('node3', 'failed')]);
  expect(peers.departed()).toEqual(['node2']);
  clock.now += 59_999;
  expect(peers.departed()).toEqual([]);
  clock.now += 1;
  // node2 has refuted its departure, but Consul still lists it as left.
  expect(peers.departed()).toEqual(['node2', 'node4']);
  peers.lost();
  clock.now += 60_000;
  expect(peers.departed()).toEqual([]);
});

it('restarts the absence timer when a node reappears', () => {
  const { peers, clock } = makePeers(stateOf('node2'));
  peers.update([]);
  expect(peers.departed()).toEqual([]);
  clock.now += 50_000;
  peers.update([member('node2', 'alive')]);
  expect(peers.departed()).toEqual([]);
  peers.update([]);
  clock.now += 50_000;
  expect(peers.departed()).toEqual([]);
});
