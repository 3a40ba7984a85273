import { describe, expect, it } from 'vitest';
import type { ClusterEvent } from '../../../../../src/handlers/events/detect/cluster-event.ts';
import { diffObservations } from '../../../../../src/handlers/events/detect/diff.ts';
import { createSenderElection } from '../../../../../src/handlers/events/webhooks/sender.ts';
import { createSharedGossip } from '../../../../support/shared-gossip.ts';
import { eventsBetween, member, NOW, node, observation, reachOf } from './observations.ts';

const [node1, node2, node3] = [node('node1'), node('node2'), node('node3')];
const unreachable = (more = {}) => node('node3', { reachable: false, error: 'no answer', ...more });
const without3 = (span = 6_000) => ({ reach: reachOf({ node3: span }) });

describe('membership events', () => {
  const all = [member('node1'), member('node2'), member('node3')];

  it.each([
    ['nothing if the members are unchanged', all, all, []],
    ['a node that joined', all.slice(0, 2), all, ['node.joined node3']],
    [
      'a node that rejoined after it left',
      [...all.slice(0, 2), member('node3', 'left')],
      all,
      ['node.joined node3'],
    ],
    ['a node that left', all, [...all.slice(0, 2), member('node3', 'left')], ['node.left node3']],
    ['a node that Consul no longer lists', all, all.slice(0, 2), ['node.left node3']],
    ['nothing if the previous members are unknown', undefined, all, []],
  ])('report %s', (_, before, after, expected) => {
    expect(eventsBetween({ members: before }, { members: after })).toEqual(expected);
  });

  it('include the address of a node that joined', () => {
    const [joined] = diffObservations(
      observation({ members: all.slice(0, 2) }),
      observation({ members: all }),
    );
    expect(joined).toEqual({
      kind: 'node.joined',
      at: NOW,
      node: 'node3',
      details: { address: '10.0.0.3' },
      text: 'node3 (10.0.0.3) joined the cluster.',
    });
  });
});

describe('a node', () => {
  const failed = [member('node1'), member('node2'), member('node3', 'failed')];
  const unreached = [node('node1', without3()), node('node2', without3()), unreachable()];
  const unreachedSince = (moment: number) => [
    node('node1', { reach: reachOf({ node3: NOW - moment }) }),
    node('node2', { reach: reachOf({ node3: NOW - moment }) }),
    unreachable(),
  ];
  const alone = node('node1', { reach: [] });

  it.each([
    ['lost if Consul reports it as failed', { members: failed }, ['node.lost node3']],
    ['lost if no node reaches its peer', { nodes: unreached }, ['node.lost node3']],
    [
      'reported as lost once if both Consul and the peers lose it',
      { members: failed, nodes: unreached },
      ['node.lost node3'],
    ],
    [
      'not lost if one other node reaches it',
      { nodes: [node('node1', without3()), node2, unreachable()] },
      [],
    ],
    [
      'not lost if only an unreachable node fails to reach it',
      {
        nodes: [
          node1,
          node('node2', { reachable: false, reach: reachOf({ node1: 6_000, node3: 6_000 }) }),
          node3,
        ],
      },
      [],
    ],
    [
      'not lost if Consul reported the failure but is now unreachable',
      { members: failed, isConsulReachable: false },
      ['consul.lost node1'],
    ],
    [
      'not lost if it has never reported a version',
      { nodes: [node1, node2, unreachable({ version: '' })] },
      [],
    ],
    ['not lost if no node has tried to contact it yet', { nodes: [alone, unreachable()] }, []],
  ])('is %s', (_, after, expected) => {
    expect(eventsBetween({}, after)).toEqual(expected);
  });

  it.each([
    ['Consul no longer reports it as failed', { members: failed }],
    ['its peer is reachable again', { nodes: unreached }],
  ])('is back once %s', (_, before) => {
    expect(eventsBetween(before, {})).toEqual(['node.back node3']);
    expect(eventsBetween(before, before)).toEqual([]);
  });

  it('is lost only after every peer has failed to reach it for 5 s without interruption', () => {
    const since = (one: number, other: number) => ({
      nodes: [node('node1', without3(one)), node('node2', without3(other)), unreachable()],
    });
    expect(eventsBetween({}, since(4_900, 4_900))).toEqual([]);
    expect(eventsBetween(since(4_900, 4_900), since(5_000, 5_000))).toEqual(['node.lost node3']);
    // node2 reached it in between.
    expect(eventsBetween(since(8_000, 8_000), since(9_000, 500))).toEqual(['node.back node3']);
    expect(eventsBetween({}, since(9_000, 500))).toEqual([]);
  });

  it('is lost even if the clock of one reporting node is far ahead', () => {
    const nodes = [node('node1', without3()), node('node2', without3(-3_600_000)), unreachable()];
    expect(eventsBetween({}, { nodes })).toEqual(['node.lost node3']);
  });

  it('does not flap between lost and back if it responds only intermittently while booting', () => {
    const failing = (span: number) => ({ at: NOW + span, nodes: unreachedSince(NOW) });
    const responding = { at: NOW + 4_000 };
    expect(eventsBetween({}, failing(2_000))).toEqual([]);
    expect(eventsBetween(failing(4_000), responding)).toEqual([]);
    expect(eventsBetween(responding, { at: NOW + 8_000, nodes: unreachedSince(NOW + 6_000) })).toEqual([]);
    // After Consul stops reporting the failure, the node is back only once its peer is reachable.
    expect(eventsBetween({ members: failed }, failing(6_000))).toEqual([]);
    expect(eventsBetween(failing(6_000), { at: NOW + 7_000 })).toEqual(['node.back node3']);
  });

  it('is not reported as lost again when Consul detects the failure later', () => {
    expect(eventsBetween({ nodes: unreached }, { nodes: unreached, members: failed })).toEqual([]);
  });

  it('is reported as lost with the cause, either Consul or the peers', () => {
    const [byConsul] = diffObservations(observation(), observation({ members: failed }));
    const [byPeers] = diffObservations(observation(), observation({ nodes: unreached }));
    expect([byConsul?.details, byPeers?.details]).toEqual([{ cause: 'consul' }, { cause: 'peer' }]);
    expect(byPeers?.text).toBe('node3 is lost: no node can reach its peer.');
  });

  it('reports all other nodes as lost if it is isolated itself', () => {
    const nodes = [
      node('node1', { reach: reachOf({ node2: 6_000, node3: 6_000 }) }),
      ...['node2', 'node3'].map((name) => node(name, { reachable: false })),
    ];
    expect(eventsBetween({}, { nodes })).toEqual(['node.lost node2', 'node.lost node3']);
  });

  it('is reported if its version changes, but not for its first version', () => {
    expect(eventsBetween({}, { nodes: [node1, node2, node('node3', { version: '1.1.0' })] })).toEqual([
      'node.version node3',
    ]);
    expect(eventsBetween({ nodes: [node1, node2, node('node3', { version: '' })] }, {})).toEqual([]);
  });
});

describe('a broken connection between two nodes', () => {
  const cut = (span: number) => ({ nodes: [node1, node('node2', without3(span)), node3] });

  it('is reported once, after 15 s', () => {
    expect(eventsBetween({}, cut(14_000))).toEqual([]);
    expect(eventsBetween(cut(14_000), cut(16_000))).toEqual(['reach.lost node2']);
    expect(eventsBetween(cut(16_000), cut(20_000))).toEqual([]);
    expect(eventsBetween(cut(20_000), {})).toEqual(['reach.back node2']);
    expect(eventsBetween(cut(14_000), {})).toEqual([]);
  });

  it('is not reported if the target node is lost', () => {
    const nodes = [node('node1', without3(60_000)), node('node2', without3(60_000)), unreachable()];
    expect(eventsBetween({}, { nodes })).toEqual(['node.lost node3']);
    expect(eventsBetween({ nodes }, {})).toEqual(['node.back node3']);
  });
});

describe('the webhook sender', () => {
  const lost1 = { members: [member('node1', 'failed'), member('node2'), member('node3')] };
  // node1 has been unreachable only briefly. It stays the sender, and the others wait for its receipt.
  const unreachable1 = {
    nodes: [
      node('node1', { reachable: false }),
      ...['node2', 'node3'].map((name) => node(name, { reach: reachOf({ node1: 100 }) })),
    ],
  };
  function senders(event: ClusterEvent, more = {}): string[] {
    const join = createSharedGossip();
    const nodes = ['node1', 'node2', 'node3'].map((self) => ({ self, gossip: join(self) }));
    for (const { gossip } of nodes)
      gossip.publish('notifier', new Map([[undefined, { startedAt: 1, hasChannels: true }]]));
    return nodes.flatMap(({ self, gossip }) =>
      createSenderElection(gossip)
        .select(observation({ self, ...more }), [{ event, channel: 0 }])
        .map(() => self),
    );
  }
  const eventOf = (kind: string, nodeName?: string) =>
    ({ kind, at: NOW, text: '', details: {}, ...(nodeName && { node: nodeName }) }) as ClusterEvent;

  it.each([
    ['app.gone', undefined, {}, ['node1']],
    ['app.gone', undefined, lost1, ['node2']],
    ['node.lost', 'node3', {}, ['node1']],
    ['node.lost', 'node1', lost1, ['node2']],
    ['node.back', 'node1', {}, ['node2']],
    ['app.takeover', 'node2', lost1, ['node2']],
    ['container.died', 'node3', {}, ['node3']],
    ['replication.late', 'node2', {}, ['node2']],
    ['quarantine.begun', 'node2', {}, ['node2']],
    ['quarantine.begun', undefined, {}, ['node1']],
    ['consul.lost', 'node3', {}, ['node3']],
    ['app.gone', undefined, { members: undefined }, ['node1', 'node2', 'node3']],
    ['app.gone', undefined, unreachable1, ['node1']],
    ['node.lost', 'node3', unreachable1, ['node1']],
  ])('is selected for a %s event of node %s', (kind, nodeName, more, expected) => {
    expect(senders(eventOf(kind, nodeName), more)).toEqual(expected);
  });
});
