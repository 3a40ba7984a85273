import { expect, it } from 'vitest';
import { checkReadiness } from '../../../../../src/handlers/certificates/orders/readiness.ts';
import type { Arrival } from '../../../../../src/proxy/arrival-probe.ts';

const [NODE, NAT, CDN, OLD, STOPPED, OTHER_CLUSTER] = [1, 2, 3, 4, 5, 6].map((last) => `192.0.2.${last}`);
const UNROUTABLE = '2001:db8::1';
const here: Arrival = { kind: 'covey', id: 'n1' };

async function check(views: (unknown[] | undefined)[], local: Arrival = here) {
  const arrivals = new Map<unknown, Arrival>([
    ['127.0.0.1', local],
    [NODE, here],
    [CDN, here],
    ['127.0.0.2', here],
    ['10.0.0.9', here],
    [OLD, { kind: 'other' }],
    [STOPPED, { kind: 'refused' }],
    [OTHER_CLUSTER, { kind: 'covey', id: 'other' }],
  ]);
  const deps = {
    arrivalId: 'n1',
    isTenantHost: () => true,
    clusterAddresses: () => [NODE, NAT].map(String),
    lookup: async () => views.map((view) => view?.map(String)),
    probe: async ({ address }: { address: string }) => arrivals.get(address) ?? { kind: 'silent' as const },
  };
  return (await checkReadiness(deps, 'example.test', new AbortController().signal)).kind;
}

it.each([
  ['a node', [NODE], 'arrives'],
  ['a public address without hairpin NAT', [NAT], 'own-address'],
  ['a CDN', [CDN], 'arrives'],
  ['a CDN whose IPv6 address the node cannot reach', [CDN, UNROUTABLE], 'own-address'],
  ['a node and an AAAA record that the node cannot test', [NODE, UNROUTABLE], 'unverified'],
  ['a node and the old server', [NODE, OLD], 'elsewhere'],
  ['a stopped server', [STOPPED], 'elsewhere'],
  ['another covey cluster', [OTHER_CLUSTER], 'elsewhere'],
  ['a loopback address, which is not probed,', ['127.0.0.2'], 'elsewhere'],
  ['a private address, which is not probed for a tenant,', ['10.0.0.9'], 'unverified'],
  ['nothing', [], 'elsewhere'],
  ['no response', undefined, 'unverified'],
])('a host that resolves to %s is classified', async (_, addresses, expected) => {
  expect(await check([addresses])).toBe(expected);
});

it('accepts a host that only one view of DNS has', async () => {
  expect(await check([[], [NODE]])).toBe('arrives');
});

it('leaves the order to the node that receives the challenges', async () => {
  expect(await check([[NODE]], { kind: 'covey', id: 'n2' })).toBe('other-node');
});
