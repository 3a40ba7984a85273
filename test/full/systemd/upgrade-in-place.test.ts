// The upgrade from the previous release, one node at a time, while the app stays on its master.
import { expect, it, vi } from 'vitest';
import { version } from '../../../src/lib/version.ts';
import {
  expectHealthy,
  expectUnitsRunning,
  LONG_TEST_MS,
  must,
  placement,
  query,
  SERVERS,
  shell,
  underLoad,
  untilFailoverIsReady,
  useServers,
} from './servers.ts';
import { peerImages, setUpPreviousRelease, UPGRADE } from './upgrade.ts';

vi.setConfig({ testTimeout: LONG_TEST_MS });
useServers(['trixie', 'trixie', 'bookworm']);

/** Returns the IDs and start times of the app's containers on its master. */
const appContainers = () =>
  shell(
    'server1',
    `docker inspect --format '{{.Name}} {{.Id}} {{.State.StartedAt}}' $(docker ps --quiet) | grep ^/book | sort`,
  );

it('`cluster upgrade HOST` on each node in turn fails no request and restarts no app', async () => {
  const oldImages = await setUpPreviousRelease();
  const before = await appContainers();
  expect(before.split('\n')).toHaveLength(2);

  for (const server of SERVERS)
    await underLoad(async () => {
      expect(await must([...UPGRADE, `root@${server}`])).toContain('cuts off open WebSockets');
      await expectHealthy();
      await untilFailoverIsReady();
    });

  expect(await appContainers()).toBe(before);
  expect(await placement()).toEqual({ master: 'server1', slave: 'server2' });
  expect((await peerImages()).filter((image) => oldImages.includes(image))).toEqual([]);
  expect((await query('node', 'list')).nodes).toMatchObject(SERVERS.map((name) => ({ name, version })));
  await expectUnitsRunning();
});
