// The faults that must not cause a failover.
import { describe, expect, it } from 'vitest';
import {
  app,
  HOST,
  MAX_FAILOVER_MS,
  recordAt,
  startedAt,
  timeUntilServed,
  useFailoverApp,
  waitUntilHealthy,
  waitUntilReady,
} from '../e2e/automatic-takeover-app.ts';
import { postNote } from '../e2e/placement.ts';
import { deploy, eventually, must } from '../e2e/support.ts';
import { overlaps, writePeriods } from '../e2e/write-log.ts';

useFailoverApp();

describe('automatic failover', () => {
  it('leaves an app running on its master while the master’s peer crashes and restarts', async () => {
    await waitUntilReady('node2', 'node3', 'one');
    const before = await startedAt('node1');
    const since = Date.now();
    await must('node1', 'sh', '-c', 'kill -9 "$(docker inspect -f "{{.State.Pid}}" covey-peer)"');
    await waitUntilHealthy('node1');
    // Wait longer than an unrenewed lease would last.
    await eventually(
      () => writePeriods(['node1']),
      (all) => (all.at(-1)?.to ?? 0) > since + 15_000,
    );
    expect(await startedAt('node1')).toBe(before);
    expect(await recordAt('node3')).toMatchObject({ master: 'node1', slave: 'node2' });
  });

  it('does not happen without a Consul majority, and the app is stopped until the majority returns', async () => {
    // The previously partitioned master may still hold the app's lock for its cleanup.
    await deploy('node3', app.http, '--master', 'node1', '--slave', 'node3', '--wait');
    await postNote('node3', HOST, 'three');
    await waitUntilReady('node3', 'node2', 'three');
    const since = Date.now();
    for (const node of ['node1', 'node2'] as const)
      await must(node, 'docker', 'stop', '--time', '0', 'covey-consul');
    await eventually(
      () => must('node1', 'docker', 'ps', '--format', '{{.Names}}'),
      (names) => !names.includes(app.project),
    );
    expect(Date.now() - since).toBeLessThan(MAX_FAILOVER_MS);
    // Wait longer than a failover would need.
    await eventually(
      async () => Date.now() - since,
      (elapsed) => elapsed > MAX_FAILOVER_MS,
    );
    expect(await must('node3', 'docker', 'ps', '--format', '{{.Names}}')).not.toContain(app.project);
    for (const node of ['node1', 'node2'] as const) await must(node, 'docker', 'start', 'covey-consul');
    await timeUntilServed('node3', 'three', since);
    expect(await recordAt('node3')).toMatchObject({ master: 'node1', slave: 'node3' });
    expect(overlaps(await writePeriods())).toEqual([]);
  });
});
