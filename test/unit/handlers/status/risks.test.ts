import { describe, expect, it } from 'vitest';
import { filterStatusForTenant } from '../../../../src/access/response-filters.ts';
import type { TenantView } from '../../../../src/access/tenant-view.ts';
import { formatDeployDate } from '../../../../src/app/record.ts';
import type { NodeStatus } from '../../../../src/generated/covey/v1/NodeStatus.ts';
import type { VolumeStatus } from '../../../../src/generated/covey/v1/VolumeStatus.ts';
import { GIB } from '../../../../src/lib/bytes.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { nodeLoad } from '../../../support/node-load.ts';
import { identities, statusFrom } from '../../../support/status.ts';

interface TestApp {
  master?: string;
  slave?: string | null;
  record?: object;
  /** Changes to the master's report of the volume. */
  sent?: VolumeStatus;
  hasReplica?: boolean;
  memory?: number;
  data?: number;
}

interface TestCluster {
  count?: number;
  /** Changes to the nodes' reports. An unreachable node has also failed in Consul. */
  nodes?: Record<string, NodeStatus>;
  ifLost?: string;
  tenantNodes?: string[];
}

const ago = (seconds: number) => Date.now() - seconds * 1_000;
const manual = { protection_goal: null };

/** By default, an app runs on n1, is fully protected, and was replicated to n2 five seconds ago. */
function status(
  given: Record<string, TestApp>,
  { count = 3, nodes: changes = {}, ...request }: TestCluster = {},
) {
  const apps = Object.entries(given).map(([app, each]) => ({
    app,
    volume: `${app}_db`,
    master: 'n1',
    slave: 'n2',
    hasReplica: true,
    memory: 1,
    data: 1,
    ...each,
  }));
  const nodes = Array.from({ length: count }, (_, at) => `n${at + 1}`).map((name) => {
    const own = apps.filter(({ master }) => master === name);
    const replicas = apps.filter(({ slave, hasReplica }) => slave === name && hasReplica);
    return {
      name,
      reachable: true,
      load: nodeLoad(),
      containers: own.map(({ app }) => ({ app, service: 'web', name: `${app}-web-1`, state: 'running' })),
      sizes: own.map(({ app, memory, data }) => ({ app, memoryBytes: memory * GIB, dataBytes: data * GIB })),
      volumes: [
        ...own.map(({ volume, slave, sent }) => ({
          volume,
          live: true,
          replicatedTo: slave ?? '',
          replicatedAt: ago(5),
          intervalMs: 3_600_000,
          ...sent,
        })),
        ...replicas.map(({ volume }) => ({ volume, newest: 'replica', newestAt: ago(86_400) })),
      ],
      ...changes[name],
    };
  });
  const lease = { incarnation: 'x', counter: 1, apps: Object.keys(given), guarded: true };
  const base = {
    repo_url: 'r',
    branch: 'b',
    deploy_date: formatDeployDate(new Date(ago(600))),
    protection_goal: { replica: true, failover: true },
  };
  const memory = fakeMemory({
    nodes,
    members: nodes.map(({ name, reachable }, at) => ({
      name,
      address: '127.0.0.1',
      state: reachable ? 'alive' : 'failed',
      server: at < 5,
    })),
    records: Object.fromEntries(
      apps.map(({ app, master, slave, volume, record }) => [
        app,
        JSON.stringify({ ...base, master, slave, volumes: [volume], ...record }),
      ]),
    ),
    leases: Object.fromEntries(
      nodes.map(({ name }) => [name, { lease, silentFor: 0, hasChanged: true, seenAfter: 0 }]),
    ),
  });
  return statusFrom(memory, 'n1', undefined, request);
}

describe('an app whose slave would refuse the failover', () => {
  const standbyObstacles = [{ app: 'a', cause: 'port 81 is in use', fix: 'Free the port.' }];

  it('is reported with the cause and the fix right after its deploy, and would be down', async () => {
    const record = { deploy_date: formatDeployDate(new Date()) };
    const reply = await status(
      { a: { record }, b: {} },
      { nodes: { n2: { standbyObstacles } }, ifLost: 'n1' },
    );
    expect(reply.details).toMatchObject([{ app: 'a', reason: 'failover-blocked', fix: 'Free the port.' }]);
    expect(reply.ifLost?.apps).toMatchObject([
      { effect: 'down', reason: 'port 81 is in use', risk: { failover: 'none' } },
      { effect: 'restarts' },
    ]);
  });

  it('is not affected by the report of a former slave', async () => {
    const { risks } = await status({ a: {} }, { nodes: { n3: { standbyObstacles } } });
    expect(risks).toMatchObject([{ failover: 'automatic' }]);
  });
});

describe('the data at risk', () => {
  const seconds = async (app: TestApp) => Number((await status({ a: app })).risks?.[0]?.atRiskSeconds);

  it.each([
    ['the last replication, not from the date of the snapshot', '', 600],
    ['the last comparison if the volume equals the replica', 'replica', 10],
    ['the last replication if the volume equals a snapshot that the replica does not have', 'other', 600],
  ])('is counted from %s', async (_, unchangedSince, age) => {
    const result = await seconds({ sent: { replicatedAt: ago(600), unchangedSince, unchangedAt: ago(10) } });
    expect(result).toBeGreaterThanOrEqual(age + 2);
    expect(result).toBeLessThan(age + 8);
  });

  it.each<[string, TestApp, number]>([
    ['the app has no volumes', { record: { volumes: [] } }, 0],
    ['the app has no replica', { slave: null }, -1],
    ['one of two volumes has no replica', { record: { volumes: ['a_db', 'a_files'] } }, -1],
    ['the replica is dated in the future', { sent: { replicatedAt: ago(-3_600) } }, -1],
    ['the app writes to a volume outside the store', { sent: { troubleReason: 'volume-not-on-btrfs' } }, -1],
  ])('has a fixed value if %s', async (_, app, expected) => {
    expect(await seconds(app)).toBe(expected);
  });
});

const uncopied = { hasReplica: false, sent: { replicatedAt: 0 } };
const suspended = { protection_goal: { replica: true, failover: true, suspended: true } };

it.each<[string, TestApp, TestCluster, string, string[]]>([
  ['full protection', {}, {}, 'automatic', []],
  ['no automatic failover', { record: manual }, {}, 'manual', []],
  ['no replica by choice', { slave: null, record: manual }, {}, 'none', []],
  ['one node', { slave: null, record: suspended }, { count: 1 }, 'none', []],
  ['two nodes', { record: suspended }, { count: 2 }, 'manual', []],
  [
    'one node after a recovery',
    { slave: null, record: { ...suspended, slave_lost: true } },
    { count: 1 },
    'none',
    ['slave-lost a'],
  ],
  ['only one allowed node', { slave: null, record: { owner: 't' } }, { tenantNodes: ['n1'] }, 'none', []],
  ['no replica yet', { slave: null }, {}, 'none', ['replica-missing a']],
  ['a lost replica', { slave: null, record: { slave_lost: true } }, {}, 'none', ['slave-lost a']],
  ['a dead replica', {}, { nodes: { n2: { reachable: false } } }, 'none', ['slave-unreachable a n2']],
  ['no spare voter', {}, { nodes: { n3: { reachable: false } } }, 'manual', ['failover-blocked a n2']],
  ['a first copy that takes long', uncopied, {}, 'none', ['failover-blocked a n2']],
  ['a deleted replica', { hasReplica: false, record: manual }, {}, 'none', ['replica-missing a n2 a_db']],
  ['a small replica', { memory: 9 }, {}, 'automatic', ['failover-no-capacity a n2']],
  [
    'a full replica',
    {},
    { nodes: { n2: { load: nodeLoad(8, 0.1) } } },
    'automatic',
    ['failover-no-capacity a n2'],
  ],
  [
    'a move to a small replica',
    { memory: 9 },
    { nodes: { n2: { containers: [{ app: 'a', state: 'running' }] } } },
    'automatic',
    [],
  ],
  [
    'a replica in its zone',
    {},
    { nodes: { n1: { zone: 'x' }, n2: { zone: 'x' }, n3: { zone: 'y' } } },
    'automatic',
    ['replica-same-zone a n2'],
  ],
])(
  'the status reports the failover and the problems of an app with %s',
  async (_, app, cluster, failover, expected) => {
    const { risks, details } = await status({ a: app }, cluster);
    expect(risks).toMatchObject([{ failover, restartOn: failover === 'none' ? '' : 'n2' }]);
    expect(identities(details)).toEqual(expected);
  },
);

it('a fresh deploy without a replica is a notice and not a problem', async () => {
  const { problems, details } = await status({ a: { ...uncopied, record: { revision: Date.now() } } });
  expect([problems, identities(details)]).toEqual([[], ['failover-pending a n2']]);
});

it("a slave's memory must suffice for all apps of one master, but not for those of two masters", async () => {
  const { risks = [] } = await status({ a: { memory: 5 }, b: { memory: 5 }, c: { master: 'n3', memory: 5 } });
  expect(risks.map(({ capacity }) => capacity)).toEqual(['no-memory', 'no-memory', 'ok']);
});

describe('the simulated loss of a node', () => {
  const apps = {
    a: { data: 60 },
    b: { record: manual },
    c: { master: 'n2', slave: 'n1', data: 60 },
    d: { master: 'n2', slave: 'n3' },
  };

  it('lists failovers and rebuilds, and uses no capacity twice', async () => {
    expect((await status(apps, { ifLost: 'n1' })).ifLost).toMatchObject({
      keepsMajority: true,
      apps: [
        { app: 'a', effect: 'restarts', risk: { restartOn: 'n2' }, newSlave: 'n3' },
        { app: 'b', effect: 'down', risk: { failover: 'manual' } },
        {
          app: 'c',
          effect: 'loses-replica',
          newSlave: '',
          reason: expect.stringContaining('n3 has only 40 GiB'),
        },
      ],
      demands: [
        { node: 'n2', memoryBytes: 2 * GIB, diskBytes: 0 },
        { node: 'n3', memoryBytes: 0, diskBytes: 60 * GIB },
      ],
    });
  });

  it('counts only voters, and stops an app with a lease if its slave and the majority are lost', async () => {
    const cluster = { count: 7, nodes: { n4: { reachable: false }, n5: { reachable: false } } };
    const { ifLost } = await status(apps, { ...cluster, ifLost: 'n1' });
    expect(ifLost).toMatchObject({ keepsMajority: false, voters: 5, votersLeft: 2 });
    expect(ifLost?.apps?.map(({ effect }) => effect)).toEqual(['down', 'down', 'stops']);
    expect((await status(apps, { ...cluster, ifLost: 'n7' })).ifLost).toMatchObject({
      keepsMajority: true,
      apps: [],
    });
  });

  it('shows a tenant only their own apps', async () => {
    const view = { owns: (app) => app === 'b' } as TenantView;
    const { risks, ifLost } = filterStatusForTenant(await status(apps, { ifLost: 'n1' }), view);
    expect(risks).toMatchObject([{ app: 'b' }]);
    expect(ifLost).toEqual({
      node: 'n1',
      keepsMajority: true,
      apps: [expect.objectContaining({ app: 'b' })],
    });
  });

  it('does not stop an app without a slave, which has no lease', async () => {
    const cluster = { nodes: { n3: { reachable: false } }, ifLost: 'n2' };
    const { ifLost } = await status({ a: { slave: null } }, cluster);
    expect(ifLost).toMatchObject({ keepsMajority: false, apps: [] });
  });

  it("does not show a tenant a node's free space", async () => {
    const large = { record: { owner: 't' }, data: 500 };
    const reply = await status({ a: large, b: { ...large, slave: null } }, { ifLost: 'n2' });
    const { problems, ifLost } = filterStatusForTenant(reply, { owns: (_app) => true } as TenantView);
    const reason = 'n3 has too little free disk space for 500 GiB of data';
    expect(ifLost?.apps).toMatchObject([{ app: 'a', reason }]);
    expect(problems).toEqual([expect.stringContaining(reason)]);
  });

  it('is rejected for an unknown node', async () => {
    await expect(status(apps, { ifLost: 'n9' })).rejects.toMatchObject({ code: 'not-found' });
  });

  it('spreads the new replicas in a cluster with 2,000 apps', async () => {
    const many = Array.from({ length: 2_000 }, (_, at) => [
      `a${at}`,
      { master: `n${(at % 50) + 1}`, slave: `n${((at + 1) % 50) + 1}`, memory: 0.1 },
    ]);
    const { ifLost } = await status(Object.fromEntries(many), { count: 50, ifLost: 'n1' });
    expect(ifLost?.apps).toHaveLength(80);
    expect(new Set(ifLost?.apps?.map(({ newSlave }) => newSlave)).size).toBeGreaterThan(40);
  });
});
