import { describe, expect, it } from 'vitest';
import { filterStatusForTenant } from '../../../../src/access/response-filters.ts';
import { createTenantView } from '../../../../src/access/tenant-view.ts';
import { toTenantViewApp } from '../../../../src/cluster/tenant-view.ts';
import type { Member } from '../../../../src/consul/members.ts';
import { appsHandler } from '../../../../src/handlers/status/apps.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';
import { fakeMemory, type MemoryState } from '../../../support/memory.ts';
import { identities, statusFrom } from '../../../support/status.ts';

const call = { signal: new AbortController().signal } as CallContext;
const statusOf = (cluster: MemoryState) => statusFrom(fakeMemory(cluster), 'n2');
const problemsOf = async (cluster: MemoryState) => (await statusOf(cluster)).problems;
const statesOf = async (cluster: MemoryState) =>
  (
    await appsHandler({ allowedNodes: () => [], follows: () => new Map(), memory: fakeMemory(cluster) })(
      {},
      call,
    )
  ).apps?.map(({ state }) => state);

const REPO = 'https://git.example.com/shop';
const record = (fields: object = {}) =>
  JSON.stringify({ repo_url: REPO, branch: 'main', master: 'n1', ct: { web: 'shop-web-1' }, ...fields });
const web = { app: 'shop', service: 'web', name: 'shop-web-1', state: 'running', health: '' };

/** Three servers. Each node last reported the container `web`; the `dead` ones have failed. */
function cluster(dead: string[], records: Record<string, string>) {
  const names = ['n1', 'n2', 'n3'];
  const members = names.map(
    (name): Member => ({ name, address: '', state: dead.includes(name) ? 'failed' : 'alive', server: true }),
  );
  const nodes = names.map((name) => {
    const reachable = !dead.includes(name);
    return { name, reachable, error: reachable ? '' : `${name} is not alive`, containers: [web] };
  });
  return { members, nodes, records };
}

describe('an app whose master is dead', () => {
  it('is reported as down, with the failover command', async () => {
    const scenario = cluster(['n1'], { shop: record({ slave: 'n2' }) });
    expect(await statusOf(scenario)).toMatchObject({
      problems: [
        'n1 is not alive. Start n1, or check its network connection.',
        'shop is down: its master n1 is not alive. Start n1, or make sure that it is off and fail over with ' +
          '`covey failover now shop`.',
      ],
      kinds: ['node', 'master'],
      details: [
        { reason: 'node-down', node: 'n1' },
        { reason: 'master-down', app: 'shop', node: 'n1' },
      ],
    });
    expect(await statesOf(scenario)).toEqual(['down']);
  });

  it.each([
    ['it has no replica', ['n1'], {}, {}, 'Start n1. A failover is not possible without a replica.'],
    [
      'its replica is dead too',
      ['n1', 'n3'],
      { slave: 'n3' },
      {},
      'Start n1. A failover is not possible, because the replica n3 is not alive either.',
    ],
    [
      'Consul has no leader',
      ['n1', 'n3'],
      { slave: 'n2' },
      { consulHasLeader: false },
      'Start n1. If Consul has lost its majority for good, `covey cluster recover` starts the app on n2.',
    ],
  ])('gets no failover command if %s', async (_, dead, fields, consul, advice) => {
    const problems = await problemsOf({ ...cluster(dead, { shop: record(fields) }), ...consul });
    expect(problems?.at(-1)).toMatch(/^shop is down/);
    expect(problems?.at(-1)).toContain(advice);
  });

  it('gets a command without the password of its repository', async () => {
    const fields = { slave: 'n2', repo_url: 'https://ci:hunter2@git.example.com/shop', branch: 'a;b' };
    const line = (await problemsOf(cluster(['n1'], { shop: record(fields) })))?.at(-1);
    expect(line).not.toContain('hunter2');
    expect(line).toContain('`covey failover now shop`');
  });

  it('is degraded, not down, while another node runs its services', async () => {
    const balanced = { nodes: ['n1', 'n2'], services: ['web'], hosts: [] };
    const scenario = cluster(['n1'], { shop: record({ slave: 'n2', balanced }) });
    expect((await problemsOf(scenario))?.at(-1)).toMatch(/^shop is degraded: its master n1 is not alive/);
    expect(await statesOf(scenario)).toEqual(['degraded']);
  });

  it('is shown to its tenant and to no other tenant', async () => {
    const records = {
      shop: record({ owner: 'anna' }),
      blog: record({ owner: 'bob', repo_url: 'https://h/b' }),
    };
    const scenario = cluster(['n1'], records);
    const tenantView = createTenantView('anna', {
      apps: fakeMemory(scenario).view().apps.map(toTenantViewApp),
      nodes: [],
    });
    expect(filterStatusForTenant(await statusOf(scenario), tenantView)).toMatchObject({
      problems: [expect.stringMatching(/^shop is down/)],
      kinds: ['master'],
    });
  });
});

describe('the state of an app is unknown, and no failover is suggested,', () => {
  const unknown = ['peer-unreachable n1', 'master-unreachable shop n1'];
  const dead = cluster(['n1'], { shop: record({ slave: 'n2' }) });

  it('if only the peer of its master is unreachable', async () => {
    const scenario = { ...dead, members: cluster([], {}).members };
    expect(identities((await statusOf(scenario)).details)).toEqual(unknown);
    expect(await statesOf(scenario)).toEqual(['unknown']);
  });

  it('if only the Consul agent of its master has failed', async () => {
    const reach = [{ node: 'n1', reached: true, since: 1 }];
    const scenario = { ...dead, nodes: dead.nodes.map((node) => ({ ...node, reach })) };
    expect(identities((await statusOf(scenario)).details)).toEqual(unknown);
    expect(await statesOf(scenario)).toEqual(['unknown']);
  });
});

it.each([
  ['live', [web]],
  ['down', []],
  ['down', [{ ...web, state: 'exited', down: true }]],
  ['degraded', [{ ...web, health: 'unhealthy' }]],
])('an app on a reachable master is %s with the containers %j', async (state, containers) => {
  const nodes = [{ name: 'n1', reachable: true, containers }];
  expect(await statesOf({ nodes, records: { shop: record() } })).toEqual([state]);
});

it('a completed one-shot service is not a problem, although Docker marks it as unhealthy', async () => {
  const migrate = {
    ...web,
    service: 'migrate',
    name: 'shop-migrate-1',
    state: 'exited',
    health: 'unhealthy',
  };
  const records = { shop: record({ ct: { web: web.name, migrate: migrate.name } }) };
  const scenario = (down: boolean) => ({
    nodes: [{ name: 'n1', reachable: true, containers: [web, { ...migrate, down }] }],
    records,
  });
  expect([await problemsOf(scenario(false)), await statesOf(scenario(false))]).toEqual([[], ['live']]);
  expect(await problemsOf(scenario(true))).toHaveLength(1);
});

it('an app is down if its master is no longer a member', async () => {
  expect(await statesOf(cluster([], { shop: record({ master: 'n9' }) }))).toEqual(['down']);
});

it('the apps of a dead slave are reported as unprotected', async () => {
  const scenario = cluster(['n3'], { shop: record({ slave: 'n3' }) });
  expect(identities((await statusOf(scenario)).details)).toEqual([
    'node-down n3',
    'slave-unreachable shop n3',
  ]);
  expect(await statesOf(scenario)).toEqual(['live']);
});

describe('Consul without a leader', () => {
  it('is reported with the servers to start', async () => {
    expect((await problemsOf({ ...cluster(['n1', 'n3'], {}), consulHasLeader: false }))?.[0]).toBe(
      'Consul has no majority: 1 of 3 servers up, 2 needed. ' +
        'Deploys, moves and failovers are not possible. Start n1, n3. If you cannot, run `covey cluster recover` to recover the cluster and its apps.',
    );
  });

  it('is reported even if all servers are alive', async () => {
    expect(await problemsOf({ ...cluster([], {}), consulHasLeader: false })).toEqual([
      expect.stringMatching(
        /^Consul has no leader, although 3 of 3 servers are up\..*docker exec covey-consul/,
      ),
    ]);
  });

  it('is reported as the only Consul problem if the agent also refuses to list the members', async () => {
    const scenario = { ...cluster(['n1', 'n3'], {}), members: cluster([], {}).members };
    const { problems, kinds } = await statusOf({
      ...scenario,
      consulHasLeader: false,
      isConsulReachable: false,
    });
    expect(problems?.[0]).toContain('1 of 3 servers up');
    expect(kinds).toEqual(['consul', 'node', 'node']);
  });
});
