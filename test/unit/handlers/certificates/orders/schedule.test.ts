import { expect, it } from 'vitest';
import type { Readiness } from '../../../../../src/handlers/certificates/orders/readiness.ts';
import { nextAttempt, nextOrderTime } from '../../../../../src/handlers/certificates/orders/schedule.ts';
import { HOUR_MS, MINUTE_MS } from '../../../../../src/lib/durations.ts';
import type { OrderAttempt } from '../../../../../src/proxy/certificates/order-gate.ts';

const observed = (kind: Readiness['kind'], since = 0) => ({ kind, cause: '', since, firstCheckedAt: 0 });

const failure = (kind: Readiness['kind'], startedAt: number, last?: OrderAttempt): OrderAttempt => ({
  ...nextAttempt('example.test', kind, last),
  settings: '',
  startedAt,
  error: 'failed',
});

it.each([
  ['arrives', [0, 2, 32, 92]],
  ['unverified', [1, 31, 91, 211]],
  ['elsewhere', [15, 1_455, 2_895, 4_335]],
] as const)('orders that fail with the result %s start at the minutes %j', (kind, minutes) => {
  let last: OrderAttempt | undefined;
  for (const minute of minutes) {
    expect(nextOrderTime(observed(kind), last)).toBe(minute * MINUTE_MS);
    last = failure(kind, minute * MINUTE_MS, last);
  }
});

it('orders at once if DNS is corrected after a failure, but not each time that it flaps', () => {
  const blind = failure('elsewhere', 0);
  expect(nextOrderTime(observed('arrives', MINUTE_MS), blind)).toBe(MINUTE_MS);
  const later = failure('elsewhere', HOUR_MS, failure('arrives', MINUTE_MS, blind));
  expect(nextOrderTime(observed('arrives', HOUR_MS), later)).toBe(HOUR_MS + 30 * MINUTE_MS);
});

it('does not wait forever for a result that keeps changing', () => {
  expect(nextOrderTime(observed('unverified', HOUR_MS), undefined)).toBe(15 * MINUTE_MS);
});

it('waits for a rate limit even if DNS was corrected', () => {
  const error =
    'HTTP 429 urn:ietf:params:acme:error:rateLimited - too many, retry after 1970-01-01 01:00:00 UTC';
  expect(nextOrderTime(observed('arrives'), { ...failure('elsewhere', 0), error })).toBe(HOUR_MS);
});
