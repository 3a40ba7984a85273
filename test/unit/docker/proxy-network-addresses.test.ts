import { expect, it } from 'vitest';
import { countFreeSubnets, parseRouteTable } from '../../../src/docker/address-pools.ts';
import { leaveIdleFormerNetworks, movingAliasOf } from '../../../src/docker/addresses/former-networks.ts';
import { createBridgeTest, nodeSideAddressOf } from '../../../src/docker/addresses/node-side.ts';

const ROUTES = `Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT
eth0\t00000000\t0100000A\t0003\t0\t0\t0\t00000000\t0\t0\t0
tun0\t00000080\t0100000A\t0003\t0\t0\t0\t00000080\t0\t0\t0
eth0\t0000000A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0
br-0123456789ab\t000413AC\t00000000\t0001\t0\t0\t0\t00FCFFFF\t0\t0\t0
`;

function containerOn(networks: Record<string, string>, aliases: string[] = []) {
  const endpointOf = (name: string) => ({
    fixedAddress: undefined,
    aliases,
    links: [],
    ...(!/proxy|internal/.test(name) && { hasGateway: true as const }),
  });
  const endpoints = Object.fromEntries(Object.keys(networks).map((name) => [name, endpointOf(name)]));
  return { id: 'db', project: 'shop', networks, endpoints };
}

const OWN = { 'covey-proxy-shop': '172.16.128.2' };

it("reads the node's routes, except those to the whole internet", () => {
  expect(parseRouteTable(ROUTES)).toEqual(['10.0.0.0/24', '172.19.4.0/22']);
});

it("counts 1,024 small subnets in Docker's default pools, but no more than a pool's own small ones", () => {
  expect(countFreeSubnets(null, [], 22)).toBe(1_024);
  expect(countFreeSubnets([{ Base: '10.8.0.0/20', Size: 24 }], ['10.8.0.0/24'], 22)).toBe(15);
});

it.each([
  ['its default route', { ...OWN, a_internal: '172.19.5.1', shop_default: '172.19.4.9' }, '172.19.4.9'],
  [
    'its next default route',
    { ...OWN, cluster_default: '172.18.0.3', shop_default: '172.19.4.9' },
    '172.19.4.9',
  ],
  ['the proxy network, if that route is on a macvlan', { ...OWN, lan: '10.0.0.9' }, '172.16.128.2'],
  ['the proxy network, if it has no such route', { ...OWN, a_internal: '172.19.5.1' }, '172.16.128.2'],
  ['no special address, if it has no proxy network', { shop_default: '172.19.4.9' }, undefined],
])('connects to a container on %s', (_, networks, expected) => {
  expect(nodeSideAddressOf(containerOn(networks), createBridgeTest(ROUTES))).toBe(expected);
});

const socketAt = (local: string, state: string) =>
  `sl local_address\n0: ${local}:1538 010012AC:C000 ${state}`;

it.each([
  ['has no connection there', [movingAliasOf('shop')], socketAt('028010AC', '01'), ['cluster_default']],
  [
    'has closed its connection there',
    [movingAliasOf('shop')],
    socketAt('030012AC', '06'),
    ['cluster_default'],
  ],
  ['has a connection there', [movingAliasOf('shop')], socketAt('030012AC', '01'), []],
  ['cannot list its connections', [movingAliasOf('shop')], '', []],
  ['was not moved by covey', [], socketAt('028010AC', '01'), []],
])('decides whether a container that %s leaves cluster_default', async (_, aliases, stdout, expected) => {
  const left: string[] = [];
  const engine = {
    exec: async () => ({ exitCode: 0, stdout, stderr: '' }),
    disconnect: async (network: string) => void left.push(network),
  };
  const container = containerOn({ ...OWN, cluster_default: '172.18.0.3' }, aliases);
  await leaveIdleFormerNetworks(engine, container, new AbortController().signal);
  expect(left).toEqual(expected);
});
