import { expect, test } from 'vitest';
import type { Container } from '../../../../../src/docker/containers.ts';
import type { TrafficReply__Output as NodeReply } from '../../../../../src/generated/covey/v1/TrafficReply.ts';
import { nodeTrafficHandler, trafficHandler } from '../../../../../src/handlers/metrics/usage/traffic.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakeMemory } from '../../../../support/memory.ts';
import { fakePeers } from '../../../../support/peers.ts';

const APP = 'shop_main.11111';
const TEN_MINUTES = 600_000;
const context = {
  signal: new AbortController().signal,
  caller: { name: 'alice', role: 'operator' },
} as const;
const site = (host: string, requests: number[], slow = 5) => ({
  host,
  requests,
  errors: requests.map((each) => Math.min(each, 1)),
  slowMs: requests.map((each) => (each < 0 ? -1 : slow)),
});

const certificate = (until: number) => ({ host: 'a.example', issuer: 'an authority', until });

const past = (node: string, cpu: number[]) => ({ node, cpu, cpuHundredths: [], memoryMb: cpu, lagS: cpu });

async function callTraffic(byNode: Record<string, Partial<NodeReply> | CoveyError>, app = APP, range = '') {
  const record = JSON.stringify({ repo_url: 'https://h/shop', branch: 'main', master: 'n1' });
  const deps = fakeContext({
    memory: fakeMemory({
      nodes: Object.keys(byNode).map((name) => ({ name })),
      members: [...Object.keys(byNode), 'dead'].map((name) => ({
        name,
        address: '10.0.0.1',
        server: true,
        state: name === 'dead' ? ('failed' as const) : ('alive' as const),
      })),
      records: { [APP]: record },
    }),
    peer: fakePeers({
      Traffic: async (node: string) => {
        const reply = byNode[node];
        if (!reply || reply instanceof CoveyError) throw reply;
        const none = { intervalMs: 0, sites: [], services: [], problems: [], certificates: [], past: [] };
        return { since: 10 * TEN_MINUTES, ...none, ...reply };
      },
    }),
    timeouts: { observe: 1_000 },
  });
  return trafficHandler(deps)({ app, range, owner: '' }, context);
}

test('merges the traffic of all live nodes, and aligns series that end at different intervals', async () => {
  const use = { node: 'n1', service: 'web', cpuMs: 5, memoryBytes: 7, at: 1 };
  const reply = await callTraffic({
    n1: {
      sites: [site('a.example', [-1, 0, 4], 9), site('b.example', [1, 1, 90])],
      services: [use],
      certificates: [certificate(5)],
      past: [past('n1', [4, 5, 6])],
    },
    n2: {
      since: 9 * TEN_MINUTES,
      sites: [site('a.example', [5, 6, 7])],
      certificates: [certificate(9)],
      past: [past('n2', [1, 2, 3])],
    },
    n3: new CoveyError('unavailable', 'it does not answer'),
  });
  expect(reply).toEqual({
    since: 10 * TEN_MINUTES,
    sites: [
      site('b.example', [1, 1, 90]),
      { host: 'a.example', requests: [6, 7, 4], errors: [1, 1, 1], slowMs: [5, 9, 9] },
    ],
    services: [use],
    problems: ['n3: it does not answer'],
    certificates: [certificate(9)],
    past: [past('n1', [4, 5, 6]), past('n2', [2, 3, -1])],
  });
});

test('fails with not-found for an unknown app', async () => {
  await expect(callTraffic({ n1: {} }, 'blog_main.22222')).rejects.toMatchObject({ code: 'not-found' });
});

test("a node sums the usage of each service's containers, and omits a service that it cannot measure", async () => {
  const container = (id: string, service: string, overrides = {}) =>
    ({ id, service, state: 'running', oneOff: false, ...overrides }) as Container;
  const handler = nodeTrafficHandler({
    node: 'n1',
    engine: {
      containers: async () => [
        ...[container('1', 'web'), container('2', 'web'), container('3', 'db'), container('4', 'odd')],
        ...[container('5', 'web', { state: 'exited' }), container('6', 'web', { oneOff: true })],
      ],
      usage: async (id) =>
        id === '4' ? undefined : { cpu: 10 * Number(id), diskBytes: 0, memory: Number(id) },
    },
    history: () => ({ since: 3, sites: [site('a.example', [1])], past: [] }),
    held: async () => [certificate(3)],
  });
  expect(await handler({ app: APP, range: '', owner: '' }, context)).toMatchObject({
    since: 3,
    sites: [{ host: 'a.example' }],
    services: [
      { node: 'n1', service: 'web', cpuMs: 30, memoryBytes: 3, at: expect.any(Number) },
      { node: 'n1', service: 'db', cpuMs: 30, memoryBytes: 3 },
    ],
    certificates: [certificate(3)],
  });
});

test('rejects an unknown range', async () => {
  await expect(callTraffic({ n1: {} }, APP, 'constructor')).rejects.toMatchObject({ code: 'invalid' });
});
