import type { IncomingMessage } from 'node:http';
import { expect, it } from 'vitest';
import { clientAddressOf, createLoginAttemptLimiter } from '../../../src/ui/login-attempts.ts';

it('allows ten invalid tokens a minute from each address', () => {
  let now = 0;
  const { assertAllowed, recordFailure } = createLoginAttemptLimiter(() => now);
  for (let token = 0; token < 10; token += 1) {
    assertAllowed('a');
    recordFailure('a', `${token}`);
    now += 1_000;
  }
  expect(() => assertAllowed('a')).toThrow('Too many invalid tokens from a.');
  expect(() => assertAllowed('b')).not.toThrow();
  now = 60_000;
  expect(() => assertAllowed('a')).not.toThrow();
  recordFailure('a', 'next');
  expect(() => assertAllowed('a')).toThrow();
});

it.each([
  ['10.0.0.9', undefined, '10.0.0.9'],
  ['::ffff:10.0.0.9', undefined, '10.0.0.9'],
  ['10.0.0.1', '203.0.113.9, 198.51.100.7', '198.51.100.7'],
  ['10.0.0.1', undefined, '10.0.0.1'],
  ['10.0.0.9', '198.51.100.7', '10.0.0.9'],
])(
  'a request from %s with X-Forwarded-For %s has the client address %s',
  (remoteAddress, forwardedFor, address) => {
    const request = { socket: { remoteAddress }, headers: { 'x-forwarded-for': forwardedFor } };
    expect(clientAddressOf(request as unknown as IncomingMessage, (each) => each === '10.0.0.1')).toBe(
      address,
    );
  },
);
