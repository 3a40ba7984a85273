import { expect, it } from 'vitest';
import { plainNetworksOf } from '../../../../src/docker/compose/plain-networks.ts';

const modelWith = (options: object) => ({
  services: { web: { networks: { default: null } } },
  networks: { default: { name: 'shop_default', ipam: {}, ...options }, unused: { name: 'shop_unused' } },
});

it('returns the used bridge networks with the labels of compose', () => {
  expect(plainNetworksOf(modelWith({ labels: { team: 'web' } }), 'shop')).toMatchObject([
    {
      name: 'shop_default',
      labels: { team: 'web', 'com.docker.compose.project': 'shop', 'com.docker.compose.network': 'default' },
    },
  ]);
  expect(plainNetworksOf(undefined, 'shop')).toEqual([]);
});

it('gives a network another definition label if any of its options changes', () => {
  const options = [
    {},
    { internal: true },
    { attachable: true },
    { enable_ipv6: false },
    { labels: { a: 'b' } },
    { driver_opts: { a: 'b' } },
  ];
  const digests = options
    .flatMap((each) => plainNetworksOf(modelWith(each), 'shop'))
    .map(({ labels }) => labels['covey.definition']);
  expect(new Set(digests).size).toBe(options.length);
});

it.each([
  { enable_ipv6: true },
  { external: true },
  { driver: 'macvlan' },
  { ipam: { config: [{ subnet: '10.9.0.0/24' }] } },
  { name: '$NETWORK' },
])('leaves a network with %j to compose', (options) => {
  expect(plainNetworksOf(modelWith(options), 'shop')).toEqual([]);
});
