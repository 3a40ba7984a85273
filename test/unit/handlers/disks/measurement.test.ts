import { expect, test } from 'vitest';
import { createMeasurement } from '../../../../src/handlers/disks/measurement.ts';

test('a slow measurement runs once and returns the previous value, and its failure is thrown', async () => {
  const slow = Promise.withResolvers<number>();
  let calls = 0;
  const { refresh, latest } = createMeasurement(async () => (++calls === 1 ? 7 : slow.promise), 1);
  expect([await refresh(), await refresh(), await refresh(), calls]).toEqual([7, 7, 7, 2]);
  slow.reject(new Error('not mounted'));
  await expect(refresh()).rejects.toThrow('not mounted');
  expect(latest()).toBeUndefined();
});
