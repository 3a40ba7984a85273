import { expect, it } from 'vitest';
import { plainNetworksOf } from '../../../../src/docker/compose/plain-networks.ts';

const modelWith = (options: object) => ({
  services: { web: { networks: { default: null } } },
  networks: { default: { name: 'shop_default', ipam: {}, ...options }, unused: { name: 'shop_unused' } },
});

it('returns the used bridge networks with the labels of compose', () => {
  expect(plainNetworksOf(modelWith({ labels: { team: 'web' } }), 'shop')).toEqual([
    {
      name: 'shop_default',
      labels: { team: 'web', 'com.docker.compose.project': 'shop', 'com.docker.compose.network': 'default' },
    },
  ]);
  expect(plainNetworksOf(undefined, 'shop')).toEqual([]);
});

it.each([
  { internal: true },
  { external: true },
  { driver: 'macvlan' },
  { driver_opts: { 'com.docker.network.driver.mtu': '1200' } },
  { ipam: { config: [{ subnet: '10.9.0.0/24' }] } },
  { name: '$NETWORK' },
])('leaves a network with %j to compose', (options) => {
  expect(plainNetworksOf(modelWith(options), 'shop')).toEqual([]);
});
