import { expect, it } from 'vitest';
import {
  type ClusterEvent,
  createClusterEvent,
} from '../../../../../src/handlers/events/detect/cluster-event.ts';
import { createSenderElection } from '../../../../../src/handlers/events/webhooks/sender.ts';
import { publishedFactsOf } from '../../../../../src/observed/node-facts.ts';
import { createSharedGossip } from '../../../../support/shared-gossip.ts';
import { member, NOW, observation } from '../detect/observations.ts';

const NAMES = ['node1', 'node2', 'node3'];
const gone = createClusterEvent('app.gone', { at: NOW, app: 'shop' }, '', {});
const problemAt = (at: number) =>
  createClusterEvent('problem.begun', { at, app: 'shop' }, '', {
    kind: 'site',
    reason: 'site-failing',
    volume: '',
    subject: '',
  });

function createCluster() {
  const join = createSharedGossip();
  const clock = { now: NOW };
  function start(self: string, startedAt = 1, hasChannels = true) {
    const gossip = join(self);
    gossip.publish('notifier', new Map([[undefined, { startedAt, hasChannels }]]));
    return { self, gossip, ...createSenderElection(gossip, () => clock.now) };
  }
  const [node1, node2, node3] = [start('node1'), start('node2'), start('node3')];
  /** Lets the live nodes observe the events. Returns "NODE CHANNEL" for each message to send. */
  function observe(events: ClusterEvent[], dead: string[] = [], channels = [0]): string[] {
    const members = NAMES.map((name) => member(name, dead.includes(name) ? 'failed' : 'alive'));
    const all = events.flatMap((event) => channels.map((channel) => ({ event, channel })));
    return [node1, node2, node3]
      .filter(({ self }) => !dead.includes(self))
      .flatMap(({ self, select }) =>
        select(observation({ self, members, at: clock.now }), all).map(({ channel }) => `${self} ${channel}`),
      );
  }
  return { node1, start, observe, clock };
}

it('the next node sends an event once if the sender dies before delivering it', () => {
  const { observe } = createCluster();
  expect([observe([gone]), observe([])]).toEqual([['node1 0'], []]);
  expect([observe([], ['node1']), observe([], ['node1'])]).toEqual([['node2 0'], []]);
  expect(observe([], ['node1', 'node2'])).toEqual(['node3 0']);
});

it('only the channels without a receipt get the event from the next node', () => {
  const { observe, node1 } = createCluster();
  observe([gone], [], [0, 1]);
  node1.confirm([{ event: gone, channel: 0 }]);
  expect(observe([], ['node1'])).toEqual(['node2 1']);
});

it("the next node sends an event if the sender's peer restarts with it in its queue", () => {
  const { observe, start } = createCluster();
  observe([gone]);
  start('node1', 2);
  expect(observe([])).toEqual(['node2 0']);
});

it('a problem that the dead sender has reported is not repeated, but its recurrence is sent', () => {
  const { observe, node1 } = createCluster();
  node1.confirm([{ event: problemAt(NOW), channel: 0 }]);
  expect(observe([problemAt(NOW + 30_000)], ['node1'])).toEqual([]);
  expect(observe([problemAt(NOW + 120_000)], ['node1'])).toEqual(['node2 0']);
});

it('problems are sent by the peer that has been running longest', () => {
  const { observe, start } = createCluster();
  start('node1', 2);
  expect([observe([problemAt(NOW)]), observe([gone])]).toEqual([['node2 0'], ['node1 0']]);
});

it('a node without channels is not the sender', () => {
  const { observe, start } = createCluster();
  start('node1', 1, false);
  expect(observe([gone])).toEqual(['node2 0']);
});

it('old receipts and old undelivered events are discarded', () => {
  const { observe, node1, clock } = createCluster();
  const receipts = () =>
    [...node1.gossip.states().values()].flatMap((state) => publishedFactsOf(state).receipts);
  observe([gone]);
  node1.confirm([{ event: problemAt(NOW), channel: 0 }]);
  expect(receipts()).toHaveLength(1);
  clock.now += 200_000;
  expect([observe([]), observe([], ['node1']), receipts()]).toEqual([[], [], []]);
});
