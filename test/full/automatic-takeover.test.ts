// The faults that must not cause a failover.
import { describe, expect, it } from 'vitest';
import {
  recordAt,
  startedAt,
  useFailoverApp,
  waitUntilHealthy,
  waitUntilReady,
} from '../e2e/automatic-takeover-app.ts';
import { eventually, must } from '../e2e/support.ts';
import { writePeriods } from '../e2e/write-log.ts';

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
});
