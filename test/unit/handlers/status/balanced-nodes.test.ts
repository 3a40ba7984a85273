import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { assertStoppable } from '../../../../src/engine/operations/on-master.ts';
import type { Plan } from '../../../../src/engine/plan.ts';
import type { ContainerStatus } from '../../../../src/generated/covey/v1/ContainerStatus.ts';
import type { NodeStatus } from '../../../../src/generated/covey/v1/NodeStatus.ts';
import { appHandler, appsHandler } from '../../../../src/handlers/status/apps.ts';
import { createProblemTimes } from '../../../../src/handlers/status/problem-times.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { fakePeers } from '../../../support/peers.ts';
import { identities, statusFrom } from '../../../support/status.ts';

const record = (nodes: string[], services = ['web']) =>
  JSON.stringify({
    repo_url: 'r',
    branch: 'b',
    master: 'n1',
    slave: 'n2',
    ct: { web: 'shop-web-1' },
    balanced: { nodes, services, hosts: ['shop.lab'] },
  });
const web: ContainerStatus = {
  app: 'shop',
  service: 'web',
  name: 'shop-web-1',
  state: 'running',
  health: '',
};
const db = { ...web, service: 'db', name: 'shop-db-1' };
const node = (name: string, containers: ContainerStatus[] = [web]): NodeStatus => ({
  name,
  reachable: true,
  containers,
});
const unreachable: NodeStatus = {
  ...node('n3'),
  reachable: false,
  error: 'the peer of n3 does not answer: refused',
};
const call = { signal: new AbortController().signal } as CallContext;

/** Returns the status that a peer computes from these node reports. */
const statusOf = (nodes: NodeStatus[], shop = record(['n1', 'n2', 'n3'])) =>
  statusFrom(fakeMemory({ nodes, records: { shop } }));
/** Returns "NODE: STATE" for each node of the app, followed by its faults. */
const states = async (...args: Parameters<typeof statusOf>) =>
  ((await statusOf(...args)).balanced ?? []).map(({ node, state, faults = [] }) =>
    [`${node}: ${state}`, ...faults].join(', '),
  );

describe('an app on several nodes', () => {
  it('is healthy if its balanced services run on each node, whatever else runs on the master', async () => {
    const { balanced, problems } = await statusOf([node('n1', [web, db]), node('n2'), node('n3')]);
    expect(balanced?.[0]).toEqual({
      app: 'shop',
      node: 'n1',
      services: ['web'],
      state: 'up',
      faults: [],
      members: [],
    });
    expect(balanced?.map((each) => `${each.node} ${each.state}`)).toEqual(['n1 up', 'n2 up', 'n3 up']);
    expect(problems).toEqual([]);
  });

  it('has no balanced rows if it runs only on its master', async () => {
    expect((await statusOf([node('n1')], record(['n1']))).balanced).toEqual([]);
  });

  it.each<[string, ContainerStatus[], string, string[]]>([
    ['no container', [], 'n3: down, web is not running', ['service-down shop n3 web']],
    [
      'only a container of another app',
      [{ ...web, app: 'blog' }],
      'n3: down, web is not running',
      ['service-down shop n3 web'],
    ],
    [
      'an exited container',
      [{ ...web, state: 'exited' }],
      'n3: down, web is exited',
      ['service-down shop n3 web'],
    ],
    // These containers are problems themselves, so the service is not reported again.
    [
      'a restarting container',
      [{ ...web, state: 'restarting' }],
      'n3: down, web is restarting',
      ['container-failing shop n3 shop-web-1'],
    ],
    [
      'an unhealthy container',
      [{ ...web, health: 'unhealthy' }],
      'n3: down, web is unhealthy',
      ['container-failing shop n3 shop-web-1'],
    ],
    // A deploy waits for a starting container, so it is not a problem yet.
    [
      'a container that is still starting',
      [{ ...web, health: 'starting' }],
      'n3: starting, web is starting',
      [],
    ],
    [
      'a starting container whose health check gives a reason',
      [{ ...web, health: 'starting', complaint: 'waits for its disk' }],
      'n3: starting, web is starting: waits for its disk',
      [],
    ],
    ['an exited container next to a running one', [{ ...web, state: 'exited' }, web], 'n3: up', []],
  ])('has the expected state and problems if one node has %s', async (_, containers, state, problems) => {
    const nodes = [node('n1'), node('n2'), node('n3', containers)];
    expect(await states(nodes)).toEqual(['n1: up', 'n2: up', state]);
    expect(identities((await statusOf(nodes)).details)).toEqual(problems);
  });

  it('is down on a node where one of its services is missing', async () => {
    const shop = record(['n1', 'n2'], ['web', 'db']);
    expect(await states([node('n1', [web, db]), node('n2', [db])], shop)).toEqual([
      'n1: up',
      'n2: down, web is not running',
    ]);
  });

  it('gets no extra problem for a node that is unreachable or has left', async () => {
    expect(await states([node('n1'), node('n2'), unreachable])).toEqual(['n1: up', 'n2: up', 'n3: unknown']);
    expect(identities((await statusOf([node('n1'), node('n2'), unreachable])).details)).toEqual([
      'peer-unreachable n3',
    ]);
    expect(await states([node('n1'), node('n2')])).toEqual(['n1: up', 'n2: up', 'n3: left']);
    const members = [{ name: 'n3', address: '10.0.0.3', state: 'left', server: true } as const];
    const records = { shop: record(['n1', 'n2', 'n3']) };
    const memory = fakeMemory({ nodes: [node('n1'), node('n2')], members, records });
    expect((await statusFrom(memory)).problems).toEqual([]);
  });

  it('gets one problem if nothing runs on its master, and one if only a service is missing there', async () => {
    const others = [node('n2'), node('n3')];
    expect(identities((await statusOf([node('n1', []), ...others])).details)).toEqual([
      'app-not-running shop n1',
    ]);
    expect(identities((await statusOf([node('n1', [db]), ...others])).details)).toEqual([
      'service-down shop n1 web',
    ]);
  });

  it('has the same balanced rows in Status, Apps and App', async () => {
    const nodes = [node('n1'), node('n2', []), unreachable];
    const memory = fakeMemory({ nodes, records: { shop: record(['n1', 'n2', 'n3']) } });
    const { balanced } = await statusOf(nodes);
    expect(
      (await appsHandler({ allowedNodes: () => [], memory, follows: memory.follows })({}, call)).apps?.[0]
        ?.balanced,
    ).toEqual(balanced);
    const kv = { get: async () => undefined };
    const peer = fakePeers({ Snapshots: async () => ({}), Outdated: async () => ({ images: [] }) });
    const problemTimes = createProblemTimes();
    const deps = fakeContext({ memory, problemTimes, kv, peer, timeouts: { observe: 1_000 } });
    const one = await appHandler(deps)({ app: 'shop' }, call);
    expect(one.app?.balanced).toEqual(balanced);
    expect(identities(one.details)).toEqual(['service-down shop n2 web', 'app-node-unreachable shop n3']);
  });

  it('is listed with unknown states by a peer that has no node reports yet', async () => {
    const memory = fakeMemory({ records: { shop: record(['n1', 'n2']) } });
    const noReports = () => {
      throw new CoveyError('unavailable', 'n1 has not heard from Consul yet who the members are.');
    };
    const reply = await appsHandler({
      allowedNodes: () => [],
      follows: () => new Map(),
      memory: { ...memory, nodes: noReports },
    })({}, call);
    expect(reply.apps?.[0]?.balanced?.map(({ state }) => state)).toEqual(['unknown', 'unknown']);
  });
});

describe('a quorum service', () => {
  const postgres = JSON.stringify({
    repo_url: 'r',
    branch: 'b',
    master: 'n1',
    slave: null,
    ct: { db: 'shop-db-1' },
    balanced: { nodes: ['n1', 'n2', 'n3'], services: ['db'], hosts: [], quorum: ['db'] },
  });
  const member = (role: string, health = 'healthy', lagBytes = 0) => [
    { ...db, health, member: { service: 'db', role, lagBytes } },
  ];

  it('reports the role and the lag of each member', async () => {
    const nodes = [
      node('n1', member('replica')),
      node('n2', member('leader')),
      node('n3', member('replica', 'healthy', 5)),
    ];
    const { balanced = [], problems } = await statusOf(nodes, postgres);
    expect(balanced.map(({ members }) => members)).toEqual([
      [{ service: 'db', role: 'replica', lagBytes: 0 }],
      [{ service: 'db', role: 'leader', lagBytes: 0 }],
      [{ service: 'db', role: 'replica', lagBytes: 5 }],
    ]);
    expect(problems).toEqual([]);
    const { apps: rows = [] } = await appsHandler({
      allowedNodes: () => [],
      follows: () => new Map(),
      memory: fakeMemory({ nodes, records: { shop: postgres } }),
    })({}, call);
    expect(rows).toMatchObject([{ even: true, quorum: [{ service: 'db', members: 3, well: 3, needed: 2 }] }]);
  });

  it("does not have its members' volumes listed as unreplicated", async () => {
    const { balanced, ...rest } = JSON.parse(postgres);
    const volumes = ['shop_data', 'shop_cache'];
    const overrides = {
      balanced: { ...balanced, volumes },
      outside: { volumes },
      schedules: [{ volume: 'shop_data' }],
    };
    const memory = fakeMemory({
      nodes: [node('n1')],
      records: { shop: JSON.stringify({ ...rest, ...overrides }) },
    });
    expect(
      (await appsHandler({ allowedNodes: () => [], memory, follows: memory.follows })({}, call)).apps,
    ).toMatchObject([{ unreplicated: ['shop_cache'] }]);
  });

  it.each<[string, string, string[], boolean]>([
    ['all members are healthy', 'stop', ['healthy', 'healthy', 'healthy'], false],
    ['another member is unhealthy', 'stop', ['healthy', 'healthy', 'starting'], true],
    ['it is the last healthy member', 'stop', ['healthy', 'starting', 'starting'], true],
    ['it is the unhealthy member', 'stop', ['starting', 'healthy', 'healthy'], false],
    ['the plan stops nothing', 'keep', ['healthy', 'healthy', 'starting'], false],
  ])(
    "allows stopping the master's member only if the quorum can spare it: %s",
    (_, kind, healths, isRefused) => {
      const nodes = healths.map((health, at) => node(`n${at + 1}`, member('replica', health)));
      const memory = fakeMemory({ nodes, records: { shop: postgres } });
      const shop = { name: 'shop', index: 1, record: parseRecord('shop', postgres) };
      const stop = () =>
        assertStoppable({ memory }, shop, { steps: [{ action: { kind } }] } as unknown as Plan);
      if (isRefused)
        expect(stop).toThrow(
          /^The operation would stop the member of db on n1, and only \d of 3 members are healthy/,
        );
      else expect(stop).not.toThrow();
    },
  );

  it.each<[string, ContainerStatus[][], string[]]>([
    [
      'it cannot lose another member',
      [member('leader'), member('replica'), member('replica', 'starting')],
      [
        'quorum-at-risk: Service db of shop has 2 of 3 healthy members (unhealthy: n3). If one more fails, it stops accepting writes.',
      ],
    ],
    [
      'too few members are healthy',
      [member('replica'), member('replica', 'starting'), member('replica', 'starting')],
      [
        'quorum-lost: Service db of shop has 1 of 3 healthy members (unhealthy: n2, n3). It needs 2 to accept writes.',
      ],
    ],
    [
      'it has no leader',
      [member('replica'), member('replica'), member('replica')],
      ['quorum-no-leader: Service db of shop has no leader.'],
    ],
  ])('has a problem if %s', async (_, containers, problems) => {
    const nodes = containers.map((each, at) => node(`n${at + 1}`, each));
    const { details = [] } = await statusOf(nodes, postgres);
    expect(details.map(({ reason, message }) => `${reason}: ${message}`)).toEqual(problems);
  });
});
