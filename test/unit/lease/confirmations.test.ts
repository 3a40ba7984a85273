import { expect, it } from 'vitest';
import { createLeaseConfirmations } from '../../../src/lease/confirmations.ts';
import { createVirtualTime } from '../../support/virtual-time.ts';

const logger = { info: () => undefined, warn: () => undefined };

it.each([
  ['accepts a confirmation within the lease', 4_000, 'other', 4_000],
  ['accepts a late confirmation with the same epoch', 60_000, 'first', 60_000],
  ['ignores a late confirmation with another epoch, because a failover may have begun', 60_000, 'other', 0],
])('a master %s', async (_, at, epoch, confirmedAt) => {
  const time = createVirtualTime();
  const deps = { confirm: async () => epoch, renewedAt: () => Number.NEGATIVE_INFINITY, time, logger };
  const confirmations = createLeaseConfirmations(deps, { node2: { at: 0, epoch: 'first' } });
  await time.runTo(at);
  // An ignored confirmation must not make the next one acceptable.
  for (const _attempt of [1, 2]) await confirmations.request(['node2'], new AbortController().signal);
  expect(confirmations.timeOf('node2')).toBe(confirmedAt);
});
