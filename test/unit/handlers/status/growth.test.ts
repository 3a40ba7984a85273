import { expect, it } from 'vitest';
import { formatRecord } from '../../../../src/app/record.ts';
import { publishedFactsOf } from '../../../../src/observed/node-facts.ts';
import { createReadCounter } from '../../../support/count-reads.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { sizedCluster, sizedNode } from '../../../support/sized-cluster.ts';
import { statusFrom } from '../../../support/status.ts';

async function readsOfStatus(multiple: number): Promise<number> {
  const cluster = sizedCluster({ nodes: 5 * multiple, apps: 50 * multiple });
  const { track, reads } = createReadCounter();
  const nodes = cluster.members.flatMap((member) =>
    [...sizedNode(cluster, member).replica.states().values()].map((state) => ({
      ...publishedFactsOf(state),
      name: member.name,
      reachable: true,
    })),
  );
  const records = Object.fromEntries(cluster.apps.map(({ name, record }) => [name, formatRecord(record)]));
  const memory = fakeMemory({ nodes: track(nodes), members: track(cluster.members), records });
  const { risks } = await statusFrom({ ...memory, view: () => track(memory.view()) });
  expect(risks).toHaveLength(cluster.apps.length);
  return reads();
}

it('status reads about ten times as much data in a cluster of ten times the size', async () => {
  // The margin is for the links between nodes, whose number is quadratic.
  expect((await readsOfStatus(10)) / (await readsOfStatus(1))).toBeLessThan(12);
});
