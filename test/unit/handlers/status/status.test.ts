import { expect, it } from 'vitest';
import type { Quarantine } from '../../../../src/generated/covey/v1/Quarantine.ts';
import { nodes } from '../../../../src/handlers/nodes/list.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';
import { memoryOf, type Remembered } from '../../../support/memory.ts';
import { identities, statusFrom } from '../../../support/status.ts';

const call = { signal: new AbortController().signal } as CallContext;
const problems = async (remembered: Remembered) =>
  identities((await statusFrom(memoryOf(remembered))).details);

const record = JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1' });
const container = { app: 'shop', service: 'web', name: 'shop-web-1', state: 'running', health: '' };
const well = { name: 'n1', reachable: true, containers: [container] };

it('tells once what is wrong with a swarm key, and of each node what its HAProxy refuses', async () => {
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

it('tells of apps that do not run, and of containers that are not well, where their node is reached', async () => {
  const ask = (node: object) => problems({ nodes: [{ ...well, ...node }], records: { shop: record } });
  expect(await ask({})).toEqual([]);
  expect(await ask({ containers: [] })).toEqual(['app-not-running shop n1']);
  expect(await ask({ containers: [{ ...container, health: 'unhealthy' }] })).toEqual([
    'container-failing shop n1 shop-web-1',
  ]);
  const error = 'the peer of n1 does not answer: refused';
  expect(await ask({ reachable: false, error, containers: [] })).toEqual([
    'peer-unreachable n1',
    'master-unreachable shop n1',
  ]);
});

it('derives problems, kinds and notices from the details, each on one line', async () => {
  const nodes = [
    { ...well, containers: [], lacking: [{ app: 'blog', error: 'no space\n  left' }] },
    { name: 'n2', reachable: false, error: 'The peer of n2 is unreachable: refused' },
  ];
  const { details, problems, kinds, notices } = await statusFrom(
    memoryOf({ nodes, records: { shop: record } }),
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

it('tells what records want of a node that Consul has forgotten, whatever its part', async () => {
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
  const nodes = [{ ...well, containers }];
  expect(await problems({ nodes, records })).toEqual([
    'master-down shop n2',
    'master-not-member shop n2',
    'slave-not-member blog n2',
    'slave-not-member wiki n2',
    'node-not-member wiki n2',
    'node-not-member wiki n3',
  ]);
  // back, though not well yet: that is told as ever
  const back = ['n2', 'n3'].map((name) => ({ name, reachable: false, error: `${name} is away` }));
  expect(await problems({ nodes: [...nodes, ...back], records })).toEqual([
    'peer-unreachable n2',
    'peer-unreachable n3',
    'master-unreachable shop n2',
    'slave-unreachable blog n2',
    'slave-unreachable wiki n2',
  ]);
});

it('tells what is in the way of a volume, and which volumes have subvolumes inside', async () => {
  const volume = { app: 'shop', volume: 'shop_db' };
  const volumes = [{ ...volume, subvolumes: ['a\nb'], trouble: '/x is in the way' }, volume];
  const reply = await statusFrom(memoryOf({ nodes: [{ ...well, volumes }] }));
  expect(identities(reply.details)).toEqual([
    'volume-blocked shop n1 shop_db',
    'nested-subvolumes shop n1 shop_db',
  ]);
  // Without a reason, the report is from an older peer and already contains the fix.
  expect(reply.problems).toEqual(['shop on n1: /x is in the way.']);
  expect(reply.notices).toEqual([expect.stringContaining('nested BTRFS subvolumes: "a\\nb". ')]);
});

it('tells who does not reach whom, of those that others reach', async () => {
  const since = Date.now() - 10 * 60_000 - 500;
  const away = { node: 'n3', reached: false, since };
  const cut = { name: 'n2', reachable: true, reach: [{ node: 'n1', reached: false, since }, away] };
  expect(
    await problems({ nodes: [well, cut, { name: 'n3', reachable: false, error: 'n3 is away' }] }),
  ).toEqual(['peer-unreachable n3', 'peer-link-down n2 n1']);
});

it('says that Consul does not answer, and shows what was last known', async () => {
  expect(await problems({ nodes: [well], records: { shop: record }, consulAnswers: false })).toEqual([
    'consul-unreachable n1',
  ]);
});

it('nodes are shown with what they told, those that left too', async () => {
  const load = { cpus: 2 };
  const memory = memoryOf({
    nodes: [{ ...well, version: '1.2.3', commit: '0123abcd', load }],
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
  expect((await nodes({ memory })({}, call)).nodes).toEqual([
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
    },
  ]);
});

it('tells what is not well with a node itself: errors as problems, warnings as notices', async () => {
  const finding = { check: 'host disk', found: 'it is full', hint: 'make room' };
  const findings = [
    { ...finding, state: 'error' },
    { ...finding, check: 'certificate dates', state: 'warning', found: 'it ends' },
  ];
  const nodes = [
    { ...well, containers: [], findings },
    { name: 'n2', reachable: false, findings },
  ];
  const reply = await statusFrom(memoryOf({ nodes }));
  expect(reply.problems).toEqual([
    'The check "host disk" failed on n1: it is full. Run `covey doctor n1` to see how to fix it.',
  ]);
  expect(reply.notices).toHaveLength(1);
  expect(identities(reply.details)).toEqual([
    'check-failed n1 host disk',
    'check-warning n1 certificate dates',
  ]);
});

it('tells whose the apps of tenants are', async () => {
  const records = {
    shop: JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1', owner: 'agency' }),
    wiki: record,
    bad: 'no JSON',
  };
  const reply = await statusFrom(memoryOf({ nodes: [well], records }));
  expect(reply.owners).toEqual({ shop: 'agency' });
});

it('tells of which apps Consul had forgotten the maintenance, or its end', async () => {
  const memory = memoryOf({ nodes: [], records: { blog: record, shop: record, wiki: record } });
  const view = { ...memory.view(), maintenance: new Set(['shop', 'wiki']), kept: ['blog', 'gone', 'shop'] };
  const { notices } = await statusFrom({ ...memory, view: () => view });
  expect(notices).toEqual([
    expect.stringMatching(/of blog, so covey turned it off again.*`covey maintenance on blog`/),
    expect.stringMatching(/of shop, so covey turned it on again.*`covey maintenance off shop`/),
  ]);
});
