import { expect, it } from 'vitest';
import { offlineIpamConfig } from '../../../../src/docker/offline/subnets.ts';

it.each([
  ['20.10.24+dfsg1', { DefaultGatewayIPv4: '198.18.254.254' }],
  ['24.0.9', { DefaultGatewayIPv4: '198.18.254.254' }],
  ['25.0.0', undefined],
  ['28.5.2', undefined],
])('on Docker %s an offline network has the dead-end gateway %j', (version, expected) => {
  expect(offlineIpamConfig('198.18.254.0/24', [], version).AuxiliaryAddresses).toEqual(expected);
});

it("gives a preview the first free subnet, and never the copy's", () => {
  const all = Array.from({ length: 126 }, (_, index) => `198.18.${128 + index}.0/24`);
  expect(offlineIpamConfig(undefined, all.slice(0, 2), '26.1.5')).toEqual({
    Subnet: '198.18.130.0/24',
    Gateway: '198.18.130.1',
  });
  expect(() => offlineIpamConfig(undefined, all, '26.1.5')).toThrow('no subnet left');
});
