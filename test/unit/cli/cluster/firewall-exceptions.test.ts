import { expect, it } from 'vitest';
import {
  changeFirewallExceptions,
  parseFirewallException,
} from '../../../../src/cli/cluster/firewall/run.ts';

it.each([
  ['9100', 'tcp 9100'],
  ['53-53/udp', 'udp 53'],
  ['60000-65535/udp', 'udp 60000-65535'],
  ['10.0.0.1/32', 'from 10.0.0.1'],
  ['172.16.0.0/12', 'from 172.16.0.0/12'],
  ['2001:DB8:0:0::/64', 'from 2001:db8::/64'],
  ['2001:db8::1/128', 'from 2001:db8::1'],
])('the exception %s becomes the entry %s', (text, entry) => {
  expect(parseFirewallException(text)).toBe(entry);
});

it.each([
  '',
  '0',
  '65536',
  '9-8',
  '80/sctp',
  '80\n',
  'example.com',
  '10.0.0.1/24',
  '10.0.0.0/33',
  '0.0.0.0',
  '::/0',
  '2001:db8::1/64',
  'fe80::1%eth0',
])('the exception %j is rejected', (text) => {
  expect(() => parseFirewallException(text)).toThrow('is not a valid port, address or network');
});

it('a node can have at most 100 exceptions', () => {
  const current = Array.from({ length: 100 }, (_, index) => `tcp ${index + 1}`);
  expect(changeFirewallExceptions(current, ['udp 1', 'tcp 2'], ['tcp 1'])).toHaveLength(100);
  expect(() => changeFirewallExceptions(current, ['udp 1'], [])).toThrow('at most 100');
});
