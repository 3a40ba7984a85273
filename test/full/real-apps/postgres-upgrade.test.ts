// Miniflux goes from PostgreSQL 15 to 17 by an edit of one line, while its client reads and writes.
// The tests run in order, on one app. postgres-faults.test.ts has the complete fault matrix.
import { describe, expect, it, onTestFinished } from 'vitest';
import { identify, namedAppSource } from '../../../src/app/identity.ts';
import { arm } from '../../e2e/fault-injection.ts';
import { destroy, eventually } from '../../e2e/support.ts';
import {
  BALLAST_ROWS,
  expectServing,
  expectUndone,
  loseMasterAt,
  NAME,
  PRINT_FACTS,
  underTraffic,
  useOutdatedDatabase,
  versionOfReplica,
} from './outdated-database.ts';

const reader = useOutdatedDatabase();
const attempt = (...args: string[]) => reader.laptop.attempt(NAME, args);

describe('the upgrade', () => {
  it('is in the plan, and stops nothing without consent', async () => {
    const before = await reader.containers();
    expect(await reader.covey('up', '--plan')).toContain('convert the data of db from PostgreSQL 15 to 17');
    const { exitCode, all } = await attempt('up');
    expect(exitCode, all).not.toBe(0);
    expect(all).toMatch(/data of PostgreSQL 15.*--yes/s);
    const declined = await reader.laptop.answer(NAME, ['up'], 'n\n');
    expect(declined).toMatch(/data of PostgreSQL 15.*A failure is undone\. Continue\?/s);
    expect(await reader.containers()).toEqual(before);
  });

  it('converts the copies of a kept rehearsal, without a failed request', async () => {
    const before = await reader.containers();
    const { repo } = namedAppSource(NAME);
    onTestFinished(() => destroy(repo, 'covey-rehearsal'), 120_000);
    await reader.expectNoFailedRequest('rehearsal', async () => {
      const output = await reader.laptop.answer(NAME, ['up', '--keep'], 'n\n');
      expect(output).toMatch(/The release works on node2.*clients wait/s);
      expect(output).toMatch(/Deploy the tested release of upgraded\?.*Nothing was deployed/s);
    });
    const copy = identify(repo, 'covey-rehearsal').name;
    expect(await reader.covey('exec', copy, 'db', '--', ...PRINT_FACTS)).toBe(`17|${BALLAST_ROWS}`);
    expect(await reader.containers()).toEqual(before);
  });

  it('keeps every row under load, and shows the maintenance page meanwhile', async () => {
    const failures = await underTraffic(reader, async () => {
      const point = await arm('node1', 'convert:data', 'wait');
      const up = reader.covey('up', '--yes');
      await Promise.race([point.reached(), up]);
      await expect(reader.client.read(AbortSignal.timeout(10_000))).rejects.toThrow(/503/);
      await point.release();
      await up;
    });
    // The client's write expects a redirect.
    expect(
      failures.filter((failure) => !/503|expected undefined to be '\/categories'/.test(failure)),
    ).toEqual([]);
    await expectServing(reader, 17);
    expect(await versionOfReplica()).toBe('17');
  });

  it('cannot be reversed without the data, but by a rollback', async () => {
    const { exitCode, all } = await attempt('rollback', NAME, '--code-only', '--yes');
    expect(exitCode, all).not.toBe(0);
    expect(all).toContain('cannot be downgraded');
    const startedAt = Date.now();
    await reader.covey('rollback', NAME, '--yes');
    const writes = await eventually(reader.traffic.audit, () => true);
    expect(writes[0]).toMatchObject({ isStored: true });
    expect(writes.findLast(({ sentAt }) => sentAt < startedAt)).toMatchObject({ isStored: false });
    await expectServing(reader, 15);
  });
});

describe('an interrupted upgrade', () => {
  it('is undone with every row, even after the files are replaced', () =>
    expectUndone(reader, { point: 'convert:sync', mode: 'fail' }));

  it('fails over to the old version with every row if the master loses power', async () => {
    await loseMasterAt(reader, 'convert:indexes', 'up');
    await expectServing(reader, 15);
  });
});
