import { expect, it } from 'vitest';
import { choosePublicAddress, publicAddressWarning } from '../../../../src/cli/cluster/public-address.ts';

it.each(['203.0.113.9', '172.32.0.1', '100.128.0.1'])('warns that %s is a public node address', (address) => {
  expect(publicAddressWarning(address)).toContain(`${address} is a public address`);
});

it.each(['10.1.2.3', '172.31.0.1', '192.168.1.1', '100.64.0.1', '127.0.0.1', '', 'fd00::1'])(
  'does not warn about the node address "%s"',
  (address) => {
    expect(publicAddressWarning(address)).toBeUndefined();
  },
);

it.each([
  ['the address of SSH behind a NAT', '10.0.0.1', [], '203.0.113.1', true, '203.0.113.1'],
  ['nothing for a gateway', '10.0.0.1', [], '203.0.113.1', false, undefined],
  ['nothing in a private network', '10.0.0.1', ['172.17.0.1'], '10.0.0.1', true, undefined],
  ['the only public interface', '10.0.0.1', ['203.0.113.1'], '10.0.0.1', true, '203.0.113.1'],
  ['nothing among two interfaces', '10.0.0.1', ['203.0.113.1', '203.0.113.2'], '10.0.0.1', true, undefined],
  ['nothing if the node address is public', '203.0.113.1', [], '203.0.113.1', true, undefined],
])('the stored public address is %s', (_, node, others, address, isDirect, expected) => {
  expect(choosePublicAddress(node, [node, ...others], { address, isDirect })).toBe(expected);
});
