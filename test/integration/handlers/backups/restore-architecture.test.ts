import { rm } from 'node:fs/promises';
import { afterAll, expect, it } from 'vitest';
import { RELEASES_PREFIX } from '../../../../src/app/keys.ts';
import { useDisk } from '../../../support/disk-fixture.ts';
import { fakePeers } from '../../../support/peers.ts';
import { APP, createBackupCluster, MEMORY } from './backup-cluster.ts';

useDisk();
afterAll(() => rm(MEMORY, { recursive: true, force: true }));

it.each([
  ['stored in the backup', { architecture: 's390x' }, 's390x'],
  ['of the former master if the backup has none', {}, 'arm64'],
])('a restore compares images with the architecture %s', async (_name, stored, expected) => {
  const { kv, deps, of, record, set, backup, lose, restore } = await createBackupCluster();
  const images = { node: 'n1', ids: { 'shop-web': 'sha256:a' }, ...stored };
  kv.write(
    `${RELEASES_PREFIX}${APP}`,
    JSON.stringify({ releases: [{ record: record(), images, ended: null }] }),
  );
  for (const node of ['n1', 'n2']) of(node).engine.image = async () => undefined;
  await set();
  await backup();
  await lose();

  // Only the former master reports an architecture, so no placement is rejected.
  deps.peer = fakePeers(
    { Hello: async (node) => ({ architecture: node === 'n1' ? 'arm64' : '' }) },
    deps.peer,
  );
  const { perform } = of('n2');
  const builds: object[] = [];
  of('n2').perform = (step) => {
    if (step.action.kind === 'build') builds.push(step.action);
    return perform(step);
  };
  await restore({ master: 'n2' });
  expect(builds[0]).toMatchObject({ reuse: images.ids, sourceArchitecture: expected });
});
