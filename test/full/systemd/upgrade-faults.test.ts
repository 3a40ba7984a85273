// A power cut during the upgrade from the previous release, for `npm run test:faults -- --of servers`.
import { expect, it } from 'vitest';
import {
  covey,
  expectHealthy,
  LONG_TEST_MS,
  machines,
  must,
  placement,
  query,
  SERVERS,
  shell,
  underLoad,
  untilOutput,
  useServers,
  WAIT,
} from './servers.ts';
import { peerImages, setUpPreviousRelease, UPGRADE } from './upgrade.ts';

useServers(['trixie', 'trixie', 'trixie']);

it('`cluster upgrade` fails no request if a node loses power while its services are replaced', {
  timeout: 2 * LONG_TEST_MS,
}, async () => {
  const oldImages = await setUpPreviousRelease();
  const containersOfServer3 = () => shell('server3', 'docker ps --all --quiet --filter name=covey-');
  const oldContainers = await containersOfServer3();
  await underLoad(async () => {
    const interrupted = covey(UPGRADE);
    await untilOutput(interrupted, "[server3]   Starting the node's services");
    await expect.poll(containersOfServer3, { ...WAIT, interval: 100 }).not.toBe(oldContainers);
    await machines.cutPower('server3');
    await machines.powerOn('server3');
    await interrupted;
    expect(await must(UPGRADE)).not.toMatch(/\[server[12]\]/);
  });
  expect((await peerImages()).filter((image) => oldImages.includes(image))).toEqual([]);
  expect((await query('node', 'list')).nodes).toMatchObject(SERVERS.map((name) => ({ name, cordon: '' })));
  expect(await placement()).toEqual({ master: 'server1', slave: 'server2' });
  await expectHealthy();
});
