import { expect, it } from 'vitest';
import type { Quarantine } from '../../../../src/generated/covey/v1/Quarantine.ts';
import { nodesHandler } from '../../../../src/handlers/nodes/feature.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';
import { fakeMemory, type MemoryState } from '../../../support/memory.ts';
import { identities, statusFrom } from '../../../support/status.ts';

const call = { signal: new AbortController().signal } as CallContext;
const problems = async (remembered: MemoryState) =>
  identities((await statusFrom(fakeMemory(remembered))).details);

const record = JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1' });
const container = { app: 'shop', service: 'web', name: 'shop-web-1', state: 'running', health: '' };
const healthy = { name: 'n1', reachable: true, containers: [container] };

it('reports an invalid swarm key once, and a key that HAProxy rejects once per node', async () => {
  const quarantines: Quarantine[] = [
    { app: 'swarm/a', part: 'swarm', error: 'swarm/a is not valid JSON' },
    { app: 'swarm/b', part: 'haproxy', error: 'no such option' },
  ];
  const both = ['n1', 'n2'].map((name) => ({ name, reachable: true, quarantines }));
  expect(await problems({ nodes: both })).toEqual([
    'proxy-config-rejected n1 swarm/b',
    'proxy-config-rejected n2 swarm/b',
    'swarm-key-invalid swarm/a',
  ]);
});

it('reports stopped apps and failing containers only if their node is reachable', async () => {
  const problemsWith = (node: object) =>
    problems({ nodes: [{ ...healthy, ...node }], records: { shop: record } });
  expect(await problemsWith({})).toEqual([]);
  expect(await problemsWith({ containers: [] })).toEqual(['app-not-running shop n1']);
  expect(await problemsWith({ containers: [{ ...container, health: 'unhealthy' }] })).toEqual([
    'container-failing shop n1 shop-web-1',
  ]);
  const error = 'the peer of n1 does not answer: refused';
  expect(await problemsWith({ reachable: false, error, containers: [] })).toEqual([
    'peer-unreachable n1',
    'master-unreachable shop n1',
  ]);
});

it('derives problems, kinds and notices from the details, each on one line', async () => {
  const nodes = [
    { ...healthy, containers: [], lacking: [{ app: 'blog', error: 'no space\n  left' }] },
    { name: 'n2', reachable: false, error: 'The peer of n2 is unreachable: refused' },
  ];
  const { details, problems, kinds, notices } = await statusFrom(
    fakeMemory({ nodes, records: { shop: record } }),
  );
  expect(details?.[1]).toEqual({
    kind: 'service',
    reason: 'app-not-running',
    severity: 'error',
    app: 'shop',
    node: 'n1',
    since: expect.closeTo(Date.now(), -5),
    message: 'shop is not running on its master n1.',
    fix: 'Run `covey logs shop --node n1` to find the cause, then deploy the app again.',
  });
  expect(problems).toEqual(details?.slice(0, 2).map(({ message, fix }) => `${message} ${fix}`));
  expect(kinds).toEqual(['node', 'service']);
  expect(notices).toEqual([expect.stringMatching(/: no space left\.$/)]);
});

it('reports every role that a record assigns to a node that Consul has forgotten', async () => {
  const base = { repo_url: 'r', branch: 'b', master: 'n1' };
  const records = {
    shop: JSON.stringify({ ...base, master: 'n2', slave: 'n1' }),
    blog: JSON.stringify({ ...base, slave: 'n2' }),
    wiki: JSON.stringify({
      ...base,
      slave: 'n2',
      balanced: { nodes: ['n1', 'n2', 'n3'], services: ['web'], hosts: [] },
    }),
  };
  const containers = ['blog', 'wiki'].map((app) => ({ ...container, app }));
  const nodes = [{ ...healthy, containers }];
  expect(await problems({ nodes, records })).toEqual([
    'master-down shop n2',
    'master-not-member shop n2',
    'slave-not-member blog n2',
    'slave-not-member wiki n2',
    'node-not-member wiki n2',
    'node-not-member wiki n3',
  ]);
  // Once the nodes are members again but still unreachable, the usual problems apply.
  const back = ['n2', 'n3'].map((name) => ({ name, reachable: false, error: `${name} is away` }));
  expect(await problems({ nodes: [...nodes, ...back], records })).toEqual([
    'peer-unreachable n2',
    'peer-unreachable n3',
    'master-unreachable shop n2',
    'slave-unreachable blog n2',
    'slave-unreachable wiki n2',
  ]);
});

it('reports a blocked volume and nested subvolumes', async () => {
  const volume = { app: 'shop', volume: 'shop_db' };
  const volumes = [{ ...volume, subvolumes: ['a\nb'], trouble: '/x is in the way' }, volume];
  const reply = await statusFrom(fakeMemory({ nodes: [{ ...healthy, volumes }] }));
  expect(identities(reply.details)).toEqual([
    'volume-blocked shop n1 shop_db',
    'nested-subvolumes shop n1 shop_db',
  ]);
  // Without a reason, the report is from an older peer and already contains the fix.
  expect(reply.problems).toEqual(['shop on n1: /x is in the way.']);
  expect(reply.notices).toEqual([expect.stringContaining('nested BTRFS subvolumes: "a\\nb". ')]);
});

it('reports a broken link only to a peer that other nodes can reach', async () => {
  const since = Date.now() - 10 * 60_000 - 500;
  const unreachableLink = { node: 'n3', reached: false, since };
  const partitioned = {
    name: 'n2',
    reachable: true,
    reach: [{ node: 'n1', reached: false, since }, unreachableLink],
  };
  expect(
    await problems({ nodes: [healthy, partitioned, { name: 'n3', reachable: false, error: 'n3 is away' }] }),
  ).toEqual(['peer-unreachable n3', 'peer-link-down n2 n1']);
});

it('reports only that Consul is unreachable, and uses the cached state', async () => {
  expect(await problems({ nodes: [healthy], records: { shop: record }, isConsulReachable: false })).toEqual([
    'consul-unreachable n1',
  ]);
});

it("the node list has each node's report, and includes nodes that have left", async () => {
  const load = { cpus: 2 };
  const memory = fakeMemory({
    nodes: [
      {
        ...healthy,
        version: '1.2.3',
        commit: '0123abcd',
        load,
        zone: 'a',
        cordon: 'drained',
        architecture: 'amd64',
        witness: true,
      },
    ],
    members: [
      { name: 'n1', address: '10.0.0.1', state: 'alive', server: true },
      { name: 'n2', address: '10.0.0.2', state: 'left', server: true },
    ],
    records: {
      shop: record,
      blog: JSON.stringify({
        repo_url: 'r',
        branch: 'b',
        master: 'n2',
        slave: 'n1',
        balanced: { nodes: ['n2', 'n1'], services: ['web', 'api'], hosts: [] },
      }),
    },
  });
  expect((await nodesHandler({ memory })({}, call)).nodes).toEqual([
    {
      name: 'n1',
      address: '10.0.0.1',
      state: 'alive',
      version: '1.2.3',
      commit: '0123abcd',
      masters: 1,
      slaves: 1,
      servicesOf: 1,
      silent: false,
      load,
      witness: true,
      zone: 'a',
      cordon: 'drained',
      architecture: 'amd64',
      voter: true,
      unhealthy: false,
      incomingBytes: 0,
    },
    {
      name: 'n2',
      address: '10.0.0.2',
      state: 'left',
      version: '',
      commit: '',
      masters: 1,
      slaves: 0,
      servicesOf: 0,
      silent: true,
      load: null,
      witness: false,
      zone: '',
      cordon: '',
      architecture: '',
      voter: false,
      unhealthy: false,
      incomingBytes: 0,
    },
  ]);
});

it("reports a node's failed checks as problems and its warnings as notices", async () => {
  const finding = { check: 'host disk', found: 'it is full', hint: 'make room' };
  const findings = [
    { ...finding, state: 'error' },
    { ...finding, check: 'certificate dates', state: 'warning', found: 'it ends' },
  ];
  const nodes = [
    { ...healthy, containers: [], findings },
    { name: 'n2', reachable: false, findings },
  ];
  const reply = await statusFrom(fakeMemory({ nodes }));
  expect(reply.problems).toEqual([
    'The check "host disk" failed on n1: it is full. Run `covey node doctor n1` to see how to fix it.',
  ]);
  expect(reply.notices).toHaveLength(1);
  expect(identities(reply.details)).toEqual([
    'check-failed n1 host disk',
    'check-warning n1 certificate dates',
  ]);
});

it("returns the owner of each tenant's app", async () => {
  const records = {
    shop: JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1', owner: 'agency' }),
    wiki: record,
    bad: 'no JSON',
  };
  const reply = await statusFrom(fakeMemory({ nodes: [healthy], records }));
  expect(reply.owners).toEqual({ shop: 'agency' });
});

it('reports the apps whose maintenance mode was restored after Consul lost it', async () => {
  const memory = fakeMemory({ nodes: [], records: { blog: record, shop: record, wiki: record } });
  const view = { ...memory.view(), maintenance: new Set(['shop', 'wiki']), kept: ['blog', 'gone', 'shop'] };
  const { notices } = await statusFrom({ ...memory, view: () => view });
  expect(notices).toEqual([
    expect.stringMatching(/of blog, so covey turned it off again.*`covey app maintenance on blog`/),
    expect.stringMatching(/of shop, so covey turned it on again.*`covey app maintenance off shop`/),
  ]);
});
