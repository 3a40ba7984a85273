import { expect, it } from 'vitest';
import { countFreeSubnets } from '../../../src/docker/address-pools.ts';

const configured = [
  { Base: '10.8.0.0/22', Size: 24 },
  { Base: 'fd00::/48', Size: 64 },
];

it.each([
  ['the built-in pools', null, ['172.17.0.0/16', '192.168.16.0/20'], 29],
  ['subnets outside the pools', [], ['10.0.0.0/8', 'fd00::/64'], 31],
  ['small subnets that share one of a pool', null, ['172.20.1.0/24', '172.20.2.0/24'], 30],
  ['configured pools', configured, ['172.17.0.0/16', '10.8.3.0/24'], 3],
  ['a subnet that covers several of a pool', configured, ['10.8.0.0/23'], 2],
])('counts the free subnets with %s', (_, pools, used, free) => {
  expect(countFreeSubnets(pools, used)).toBe(free);
});
