import { expect, it } from 'vitest';
import { createReadCounter } from '../../../support/count-reads.ts';
import { sizedCluster } from '../../../support/sized-cluster.ts';
import { app, container, runPasses, view } from './loop-fixture.ts';

async function workOfTwoPasses(multiple: number) {
  const { apps } = sizedCluster({ nodes: 5 * multiple, apps: 50 * multiple });
  const { track, reads } = createReadCounter();
  const current = track(view(...apps.map((each) => ({ ...each, index: 1 }))));
  let listings = 0;
  const containers = async () => {
    listings += 1;
    return [];
  };
  await runPasses([current, current], { node: 'node1', engine: { containers }, cachedContainers: () => [] });
  return { listings, reads: reads() };
}

it.concurrent('a pass is linear in the number of apps, and only the first one lists the containers', async () => {
  const [usual, large] = await Promise.all([workOfTwoPasses(1), workOfTwoPasses(10)]);
  expect(large.listings).toBe(1);
  expect(large.reads / usual.reads).toBeLessThanOrEqual(10);
});

it.concurrent('an app that becomes due is not settled by cached containers that only appear to run', async () => {
  const disputed = { ...view(app('a', 'n2')), disputes: [{ app: 'a', known: '', inConsul: null, index: 0 }] };
  const returned = view(app('a', 'n1'));
  const started: string[] = [];
  const start = async (_: string, project: string) => void started.push(project);
  await runPasses([disputed, returned, returned], {
    cachedContainers: () => [container('a-web', 'a')],
    compose: { up: start, start, images: async () => ({}) },
  });
  expect(started).toEqual(['a']);
});
