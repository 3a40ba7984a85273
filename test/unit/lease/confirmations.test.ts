import { expect, it } from 'vitest';
import { createLeaseConfirmations } from '../../../src/lease/confirmations.ts';
import { createCoverage } from '../../../src/lease/coverage.ts';
import { createVirtualTime } from '../../support/virtual-time.ts';

const logger = { warn: () => undefined };
const noRenewals = { since: Number.POSITIVE_INFINITY, at: 0 };

it.each([
  ['accepts a confirmation before the app is frozen', 7_000, 'other', 7_000],
  ['accepts a late confirmation with the same epoch', 60_000, 'first', 60_000],
  ['ignores a late confirmation with another epoch, because a failover may have begun', 9_000, 'other', 0],
])('a master %s', async (_, at, epoch, validAt) => {
  const time = createVirtualTime();
  const coverage = createCoverage(null, true);
  coverage.add({ apps: ['a'], slaves: { a: 'node2' } }, 0);
  const deps = { confirm: async () => epoch, time, logger };
  const confirmations = createLeaseConfirmations(deps, { node2: { at: 0, epoch: 'first' } });
  await time.runTo(at);
  // An ignored confirmation must not make the next one acceptable.
  for (const _attempt of [1, 2]) {
    await confirmations.request('node2', new AbortController().signal);
    coverage.extend(noRenewals, confirmations.periodOf);
  }
  expect(coverage.apps.get('a')?.validAt).toBe(validAt);
});
