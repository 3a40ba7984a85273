import type { IncomingMessage } from 'node:http';
import { expect, it } from 'vitest';
import { addressOf, createAttempts } from '../../../../src/peer/login/attempts.ts';

it('ten wrong tokens a minute are borne of each address', () => {
  let now = 0;
  const { assertLeft, failed } = createAttempts(() => now);
  for (let token = 0; token < 10; token += 1) {
    assertLeft('a');
    failed('a', `${token}`);
    now += 1_000;
  }
  expect(() => assertLeft('a')).toThrow('Too many invalid tokens from a.');
  expect(() => assertLeft('b')).not.toThrow();
  now = 60_000;
  expect(() => assertLeft('a')).not.toThrow();
  failed('a', 'next');
  expect(() => assertLeft('a')).toThrow();
});

it.each([
  ['10.0.0.9', undefined, '10.0.0.9'],
  ['::ffff:10.0.0.9', undefined, '10.0.0.9'],
  ['10.0.0.1', '203.0.113.9, 198.51.100.7', '198.51.100.7'],
  ['10.0.0.1', undefined, '10.0.0.1'],
  ['10.0.0.9', '198.51.100.7', '10.0.0.9'],
])('from %s, said to be for %s, is %s', (remoteAddress, said, address) => {
  const request = { socket: { remoteAddress }, headers: { 'x-forwarded-for': said } };
  expect(addressOf(request as unknown as IncomingMessage, (each) => each === '10.0.0.1')).toBe(address);
});
