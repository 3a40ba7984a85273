// The provider pauses the master's machine while a deploy is building. The pause is longer than the lease
// lets the app run, and shorter than the failover delay.
import { expect, it } from 'vitest';
import { pauseMachine } from '../../../lab/degrade.ts';
import { covey, rootCertificate } from '../support.ts';
import { startTraffic } from '../traffic.ts';
import { fetchPage } from './laptop.ts';
import {
  APP,
  HOST,
  MASTER,
  SLAVE,
  startBuild,
  stateOf,
  THIRD,
  useSlowBuildApp,
  WAIT,
} from './slow-build-app.ts';

useSlowBuildApp();

it('restarts no container and fails no request if the master is paused for 9 s during a build', async () => {
  const startTimes = () => Promise.all([stateOf('web', 'StartedAt'), stateOf('migrate', 'StartedAt')]);
  const before = await startTimes();
  await fetchPage(THIRD, HOST, '/release');
  const build = await startBuild('two\n');
  const traffic = startTraffic(HOST, '/release', [SLAVE, THIRD], await rootCertificate(MASTER));
  await pauseMachine(MASTER, 9_000, { isSilent: true });
  await expect
    .poll(async () => (await covey(THIRD, 'app', 'history', APP)).stdout, WAIT)
    .toContain('lease expired');
  expect(await fetchPage(THIRD, HOST, '/release')).toBe('one\n');
  expect(await startTimes()).toEqual(before);

  await build.finish();
  expect(await fetchPage(THIRD, HOST, '/release')).toBe('two\n');
  expect((await traffic.end()).failed).toEqual([]);
});
