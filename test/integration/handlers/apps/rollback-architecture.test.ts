import { expect, it } from 'vitest';
import { RELEASES_PREFIX } from '../../../../src/app/keys.ts';
import { formatReleases } from '../../../../src/app/releases.ts';
import { NODE_ARCHITECTURE } from '../../../../src/lib/architecture.ts';
import { kv } from '../../../support/consul-fixture.ts';
import { fakePeers } from '../../../support/peers.ts';
import { app, redeploy, releasesOf, rollBack, useReleases } from './rollback-app.ts';
import { name } from './rollback-cluster.ts';

useReleases();

/** No machine that runs these tests has this architecture. */
const FOREIGN = 's390x';

/** Stores the first release as version 0.2.0 did, without an architecture. Returns its image. */
async function storeFirstRelease(node: string): Promise<string> {
  const releases = await releasesOf();
  const images = releases[0]?.images;
  if (images === undefined) throw new Error('The app has no release.');
  images.node = node;
  delete images.architecture;
  await kv.put(`${RELEASES_PREFIX}${name}`, formatReleases(releases));
  app.world.imageArchitecture = FOREIGN;
  app.deps.peer = fakePeers(
    { Hello: async (each) => ({ architecture: each === 'n3' ? FOREIGN : NODE_ARCHITECTURE }) },
    app.deps.peer,
  );
  return images.ids['shop-web']?.replace('sha256:', '') ?? '';
}

it.each([
  ['has the same architecture', 'n1'],
  ['has left the cluster', 'removed'],
])('a rollback keeps an emulated image if the node that ran it %s', async (_name, node) => {
  const pinned = await storeFirstRelease(node);
  await rollBack({ codeOnly: true });
  expect(app.world.running).toBe(pinned);
  expect((await releasesOf()).at(-1)?.images.architecture).toBe(NODE_ARCHITECTURE);
});

it('a rollback rebuilds an image that ran on a node of another architecture', async () => {
  const pinned = await storeFirstRelease('n3');
  await rollBack({ codeOnly: true });
  expect(app.world.running).toMatch(/^a-built-/);
  expect(app.world.running).not.toBe(pinned);
});

it('a deploy stores the architecture of older releases for a rollback after their node has left', async () => {
  const pinned = await storeFirstRelease('n3');
  await redeploy('b', 'third');
  const members = await app.deps.members();
  app.deps.members = async () => members.filter((member) => member.name !== 'n3');
  await rollBack({ to: 'first', codeOnly: true });
  expect(app.world.running).toMatch(/^a-built-/);
  expect(app.world.running).not.toBe(pinned);
});
