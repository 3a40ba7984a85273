import { expect, test } from 'vitest';
import { requestedFloatingIp } from '../../../../../src/handlers/ingress/floating-ip/settings.ts';

const parse = (addresses: string[], device = '') =>
  requestedFloatingIp({ addresses, device, hook: '', credentials: {}, remove: false }, 'anna');

test.each([
  '',
  'host',
  '192.0.2.1/24',
  '0.0.0.0',
  '127.0.0.1',
  '224.0.0.1',
  '::',
  '::ffff:192.0.2.1',
  '2001:db8::1%eth0',
])('rejects the floating IP %j', (address) => {
  expect(() => parse([address])).toThrow('not a valid floating IP');
});

test('normalizes the addresses, and rejects an invalid interface', () => {
  expect(parse(['192.0.2.1', '2001:DB8:0::1', '2001:db8::1']).addresses).toEqual([
    '192.0.2.1',
    '2001:db8::1',
  ]);
  expect(() => parse(['192.0.2.1'], '-x')).toThrow('interface name');
});
