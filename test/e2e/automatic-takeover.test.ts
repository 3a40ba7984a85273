import { describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import {
  app,
  HOST,
  MAX_FAILOVER_MS,
  recordAt,
  timeUntilServed,
  useFailoverApp,
  waitUntilAlive,
  waitUntilHealthy,
  waitUntilReady,
} from './automatic-takeover-app.ts';
import { postNote } from './placement.ts';
import { covey, deploy, eventually, must, shortName } from './support.ts';
import { overlaps, writePeriods } from './write-log.ts';

useFailoverApp();

describe('automatic failover', () => {
  it('serves the app from its replica within 20 s after the master’s machine is lost', async () => {
    await waitUntilReady('node2', 'node3', 'one');
    const since = Date.now();
    await lab.kill('node1');
    const elapsedMs = await timeUntilServed('node3', 'one', since);
    console.log(`served again ${elapsedMs} ms after the loss of the master's machine`);
    expect(elapsedMs).toBeLessThan(MAX_FAILOVER_MS);
    const record = await recordAt('node3');
    expect(record).toMatchObject({ master: 'node2', slave: null, commit: app.commit });
    await eventually(
      () => covey('node3', 'history', app.name, '--json'),
      ({ stdout }) => stdout.includes('"takeover":true') && stdout.includes('covey: automatic takeover'),
    );
    const { stdout } = await covey('node3', 'status');
    expect(stdout).toContain(`${shortName(app)} has automatic failover enabled, but no slave`);
    expect(stdout).toContain(`${shortName(app)} has had no replica since its failover`);
  });

  it('does not run the app on the old master when that machine returns', async () => {
    await lab.start('node1');
    await waitUntilHealthy('node1');
    await eventually(
      () => must('node1', 'docker', 'ps', '--all', '--format', '{{.Names}}'),
      (names) => !names.includes(app.project),
      120_000,
    );
    await waitUntilAlive('node3', 'node1');
    expect(overlaps(await writePeriods())).toEqual([]);
  });

  it('stops the app on a partitioned master before the slave starts it', async () => {
    await deploy('node3', app.http, '--master', 'node2', '--slave', 'node1');
    await postNote('node3', HOST, 'two');
    await waitUntilReady('node1', 'node3', 'two');
    const since = Date.now();
    await lab.partition('node2');
    const elapsedMs = await timeUntilServed('node3', 'two', since);
    console.log(`served again ${elapsedMs} ms after the master was cut off`);
    expect(elapsedMs).toBeLessThan(MAX_FAILOVER_MS);
    const all = await writePeriods();
    expect(overlaps(all)).toEqual([]);
    const last = Math.max(...all.filter(({ node }) => node === 'node2').map(({ to }) => to));
    const first = all.find(({ node, from }) => node === 'node1' && from > since)?.from ?? 0;
    console.log(`${first - last} ms between the last write of the old master and the first of the new one`);
    expect(last).toBeLessThan(first);
    await lab.heal('node2');
    await waitUntilAlive('node3', 'node2');
  });
});
