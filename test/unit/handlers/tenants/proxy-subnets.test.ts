import { expect, it } from 'vitest';
import { createProxySubnets } from '../../../../src/handlers/tenants/proxy-subnets.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { fakeKv } from '../../../support/fake-kv.ts';

type Deps = Parameters<typeof createProxySubnets>[0];

function createNode(
  kv: Deps['kv'],
  { used = [] as string[], range = '10.9.0.0/24', apps = [] as string[] } = {},
) {
  const warnings: unknown[] = [];
  const logger = { warn: (text: unknown) => void warnings.push(text) };
  const subnets = createProxySubnets({
    range,
    kv,
    engine: { usedSubnets: async () => used },
    apps: () => apps,
    logger,
  });
  return { ...subnets, warnings, subnetOf: (app: string) => subnets.choose(`covey-proxy-${app}`, undefined) };
}

it('gives each of 200 apps its own subnet, which is the same on every node', async () => {
  const kv = fakeKv();
  const [master, replica] = [0, 1].map(() => createNode(kv, { range: '172.16.128.0/17' }));
  const apps = Array.from({ length: 200 }, (_, index) => `app${index}`);
  const subnets = [];
  for (const app of apps) subnets.push(await master?.subnetOf(app));
  expect(new Set(subnets).size).toBe(200);
  expect(await replica?.subnetOf('app199')).toBe(subnets[199]);
  expect([master?.warnings, replica?.warnings]).toEqual([[], []]);
});

it('gives different subnets to apps that reserve them at the same time', async () => {
  const kv = fakeKv();
  const subnets = await Promise.all(['a', 'b', 'c', 'd'].map((app) => createNode(kv).subnetOf(app)));
  expect(subnets.toSorted()).toEqual(['10.9.0.0/26', '10.9.0.128/26', '10.9.0.192/26', '10.9.0.64/26']);
});

it("avoids the node's routes and networks, and leaves the choice to Docker if they cover the range", async () => {
  const node = createNode(fakeKv(), { used: ['10.9.0.0/25', '10.9.0.200/32', 'fd00::/64'] });
  expect(await node.subnetOf('shop')).toBe('10.9.0.128/26');
  expect(node.proxyAddressIn('10.9.0.128/26')).toBe('10.9.0.190');
  expect(node.proxyAddressIn('172.20.0.0/16')).toBeUndefined();
  const inSameRange = createNode(fakeKv(), { used: ['10.0.0.0/8'] });
  expect(await inSameRange.subnetOf('shop')).toBeUndefined();
  expect(inSameRange.warnings).toEqual([expect.stringContaining('proxyNetworks')]);
});

it('reuses only the old reservations of apps that no longer exist', async () => {
  const kv = fakeKv();
  const holders = [
    ['0', 'live', 0],
    ['64', 'deploying', Date.now()],
    ['128', 'destroyed', 0],
    ['192', 'live2', 0],
  ];
  for (const [last, app, at] of holders)
    kv.write(`covey/proxy-subnets/10.9.0.${last}`, JSON.stringify({ network: `covey-proxy-${app}`, at }));
  expect(await createNode(kv, { apps: ['live', 'live-2'] }).subnetOf('shop')).toBe('10.9.0.128/26');
});

it('chooses the usual subnet without Consul', async () => {
  const fail = () => Promise.reject(new CoveyError('unavailable', 'Consul is down.'));
  expect(await createNode({ list: fail, cas: fail }).subnetOf('shop')).toBe(
    await createNode(fakeKv()).subnetOf('shop'),
  );
});
