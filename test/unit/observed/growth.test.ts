import { expect, it } from 'vitest';
import { createFactPublisher, publishedFactsOf } from '../../../src/observed/node-facts.ts';
import { sizedCluster, sizedNode } from '../../support/sized-cluster.ts';

it("a change of one fact does not parse the node's other facts again", () => {
  const cluster = sizedCluster({ nodes: 2, apps: 1 });
  const { replica, publishLoad } = sizedNode(cluster, cluster.members[0] ?? expect.unreachable());
  const facts = () => publishedFactsOf(replica.states().get('node1') ?? expect.unreachable());
  const before = facts();
  publishLoad();
  expect(facts().load).not.toEqual(before.load);
  expect(facts().volumes[0]).toBe(before.volumes[0] ?? expect.unreachable());
});

it('only new, changed and removed facts are written', () => {
  const written: string[] = [];
  const { publish } = createFactPublisher((key) => written.push(key));
  for (const errors of [{ a: '1', b: '1' }, { a: '1', b: '2' }, { a: '1' }, { a: '1', b: '2' }])
    publish('lacking', new Map(Object.entries(errors).map(([app, error]) => [app, { app, error }])));
  expect(written).toEqual(['lacking/a', 'lacking/b', 'lacking/b', 'lacking/b', 'lacking/b']);
});
