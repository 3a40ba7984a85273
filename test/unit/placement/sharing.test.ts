import { describe, expect, test } from 'vitest';
import { parseProjectModel } from '../../../src/app/compose/model.ts';
import { outsideResourcesOf } from '../../../src/app/definition/host-needs.ts';
import { recordSchema } from '../../../src/app/record.ts';
import { chooseNewSlave } from '../../../src/cluster/placement/cluster-nodes.ts';
import { replicaSeparationWarnings } from '../../../src/handlers/apps/replica/change.ts';
import { separationProblemSource } from '../../../src/handlers/nodes/placement/separation-problems.ts';
import { providersFirst, separationWarnings } from '../../../src/placement/sharing.ts';
import { fakeMemory } from '../../support/memory.ts';
import { nodeLoad } from '../../support/node-load.ts';

const NODES = ['n1', 'n2', 'n3', 'n4'];
const backend = { kind: 'network', name: 'backend' };

interface TestApp extends Record<string, unknown> {
  master: string;
  uses?: { kind: string; name: string }[];
}

function clusterOf(described: Record<string, TestApp>, down = '') {
  const apps = Object.entries(described).map(([name, { uses: _, ...fields }]) => ({
    name,
    index: 1,
    record: recordSchema.parse({ repo_url: name, branch: 'main', ...fields }),
  }));
  const nodes = NODES.map((name) => ({
    name,
    reachable: name !== down,
    load: nodeLoad(),
    outsideUses: Object.entries(described).flatMap(([app, { master, uses }]) =>
      master === name && uses ? [{ app, resources: uses }] : [],
    ),
  }));
  const records = Object.fromEntries(apps.map(({ name, record }) => [name, JSON.stringify(record)]));
  const memory = fakeMemory({ nodes, records });
  return { apps, nodes, memory, members: memory.members(), view: memory.view(), now: 0 };
}

const commandOf = ({ fix = '' }: { fix?: string | undefined }) => /`(.+?)`/.exec(fix)?.[1];

/** Returns each problem as its reason and its command. */
const statusOf = (...args: Parameters<typeof clusterOf>) =>
  separationProblemSource(clusterOf(...args))
    .flat()
    .map((problem) => `${problem.reason}: ${commandOf(problem)}`);

test('finds the external networks, volumes and containers of the started services', () => {
  const config = parseProjectModel({
    services: {
      web: {
        container_name: 'own',
        networks: { cluster_default: null, shared: null, default: null },
        volumes: [{ type: 'volume', source: 'media' }],
        external_links: ['db:database'],
      },
      sidecar: { network_mode: 'container:vpn', pid: 'container:own', volumes_from: ['container:files:ro'] },
      debug: { network_mode: 'container:other' },
    },
    networks: {
      cluster_default: { name: 'cluster_default', external: true },
      shared: { name: 'backend', external: true },
    },
    volumes: { media: { external: true } },
  });
  expect(outsideResourcesOf(config, ['web', 'sidecar']).map(({ kind, name }) => `${kind} ${name}`)).toEqual([
    'network backend',
    'volume media',
    'container db',
    'container vpn',
    'container files',
  ]);
});

test('orders apps after those whose resources they use, and tolerates a cycle', () => {
  const app = (name: string, uses: string[]) => ({ name, master: '', slave: '', uses, provides: [name] });
  const apps = [app('a', ['b']), app('b', ['c']), app('c', []), app('d', ['e']), app('e', ['d'])];
  expect(providersFirst(apps).map(({ name }) => name)).toEqual(['c', 'b', 'a', 'e', 'd']);
});

describe('status', () => {
  const user = (master: string, fields = {}) => ({ master, uses: [backend], ...fields });
  const settings = { settings: {} };

  test.each([
    [backend, { outside: { networks: ['backend'] } }],
    [{ kind: 'volume', name: 'db_data' }, { volumes: ['db_data'] }],
    [{ kind: 'container', name: 'postgres' }, { ct: { db: 'postgres' } }],
  ])('advises moving the user of %j to the nodes of its owner', (resource, owned) => {
    const apps = {
      app: { master: 'n3', slave: 'n4', uses: [resource] },
      db: { master: 'n1', slave: 'n2', ...owned },
    };
    expect(statusOf(apps)).toEqual(['apps-separated: covey move app --to n1 --replica n2 --same-commit']);
  });

  test('reports only the app that is away from the others', () => {
    expect(statusOf({ a: user('n1', settings), b: user('n2'), c: user('n2') })).toEqual([
      'apps-separated: covey move a --to n2 --same-commit',
    ]);
  });

  test('has only a notice for apps without settings on a network of neither', () => {
    expect(statusOf({ a: user('n1'), b: user('n2') })).toEqual([
      'apps-apart: covey move b --to n1 --same-commit',
    ]);
  });

  test('has a notice for apps that would fail over to different nodes', () => {
    expect(statusOf({ a: user('n1', { slave: 'n2' }), b: user('n1', { slave: 'n3' }) })).toEqual([
      'failover-separates: covey move b --to n1 --replica n2 --same-commit',
    ]);
  });

  const linked = (master: string) => ({ master, uses: [{ kind: 'container', name: 'db' }] });
  const owner = (master: string) => ({ master, ct: { db: 'db' } });

  test.each<[string, Record<string, TestApp>, string?]>([
    ['the apps have the same nodes', { a: user('n1', { slave: 'n2' }), b: user('n1', { slave: 'n2' }) }],
    ['the networks differ', { a: user('n1'), b: { master: 'n2', uses: [{ ...backend, name: 'other' }] } }],
    [
      'one app runs on both nodes',
      { a: user('n1'), b: user('n2', { balanced: { nodes: ['n1', 'n2'], services: ['web'], hosts: [] } }) },
    ],
    ['the linked container belongs to no app', { a: linked('n1'), b: linked('n2') }],
    [
      'each node has a container of that name',
      { a: linked('n1'), b: linked('n2'), c: owner('n1'), d: owner('n2') },
    ],
    ['a master is down', { a: user('n1'), b: user('n2') }, 'n2'],
  ])('reports nothing if %s', (_, apps, down = '') => {
    expect(statusOf(apps, down)).toEqual([]);
  });
});

describe('a new slave', () => {
  const cluster = clusterOf({
    a: { master: 'n1', slave: 'n2', uses: [backend] },
    b: { master: 'n1', slave: 'n4', uses: [backend] },
  });
  const [a] = cluster.apps as [(typeof cluster.apps)[0]];

  test('of a rebuild is the slave of the other app, although another node is emptier', () => {
    expect(chooseNewSlave(cluster, a, undefined)).toEqual({ node: 'n4' });
  });

  test('that the other app does not have causes a warning', () => {
    const changed = { name: 'a', record: { ...a.record, slave: 'n3' } };
    expect(replicaSeparationWarnings(cluster.memory, changed, a.record, NODES).map(commandOf)).toEqual([
      'covey move b --to n1 --replica n3 --same-commit',
    ]);
  });
});

test.each([
  ['a new app', undefined, NODES, 'covey move web --to n1 --replica n2 --same-commit'],
  ['a move', { master: 'n1', slave: 'n2' }, NODES, 'covey move db --to n2 --replica n3 --same-commit'],
  ['a failover', { master: 'n1', slave: 'n2' }, ['n2', 'n3'], 'covey failover now db'],
])(
  'the warning of %s that separates two apps has the command that reunites them',
  (_, before, live, command) => {
    const uses = ['network backend'];
    const [web, db] = [
      { name: 'web', master: 'n2', slave: 'n3', uses },
      { name: 'db', master: 'n1', slave: 'n2', uses },
    ];
    expect(separationWarnings(web, before, [db], live).map(commandOf)).toEqual([command]);
  },
);
