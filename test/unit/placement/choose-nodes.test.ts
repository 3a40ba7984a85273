import { expect, test } from 'vitest';
import { GIB } from '../../../src/lib/bytes.ts';
import { afterPlacement, type NodeCandidate } from '../../../src/placement/candidates.ts';
import { chooseNodes } from '../../../src/placement/choose-nodes.ts';

type Differences = Record<string, Partial<NodeCandidate>>;

const nodesWith = (differences: Differences, names = ['n1', 'n2', 'n3']): NodeCandidate[] =>
  names.map((name) => ({
    name,
    exclusion: undefined,
    isUnhealthy: false,
    architecture: 'amd64',
    freeMemoryBytes: 6 * GIB,
    freeDiskBytes: 100 * GIB,
    masters: 0,
    slaves: 0,
    ...differences[name],
  }));
const request = { app: 'shop', master: '', slave: '', noSlave: false };
const arm = { architecture: 'arm64' };

test.each<[string, Differences, Partial<typeof request>, string[]]>([
  ['equal nodes are chosen by name', {}, {}, ['n1', 'n2']],
  ['a small difference changes nothing', { n3: { freeMemoryBytes: 7 * GIB } }, {}, ['n1', 'n2']],
  ['more memory wins the master', { n3: { freeMemoryBytes: 32 * GIB } }, {}, ['n3', 'n1']],
  [
    'more disk wins the replica',
    { n1: { freeMemoryBytes: 32 * GIB }, n3: { freeDiskBytes: 900 * GIB } },
    {},
    ['n1', 'n3'],
  ],
  [
    'little disk outweighs much memory',
    { n1: { freeMemoryBytes: 64 * GIB, freeDiskBytes: GIB } },
    {},
    ['n2', 'n3'],
  ],
  ['a cordoned node is skipped', { n1: { cordon: 'drained' } }, {}, ['n2', 'n3']],
  ['a named node is used despite a cordon', { n1: { cordon: 'cordoned' } }, { master: 'n1' }, ['n1', 'n2']],
  [
    'the replica is in another zone',
    { n1: { zone: 'a' }, n2: { zone: 'a' }, n3: { zone: 'b', slaves: 9 } },
    {},
    ['n1', 'n3'],
  ],
  [
    'a replica that has no memory left for this master comes last',
    { n2: { standbyMemoryBytes: new Map([['n1', 7 * GIB]]) } },
    {},
    ['n1', 'n3'],
  ],
  [
    "one master's apps have their replicas on different nodes",
    { n2: { standbyApps: new Map([['n1', 1]]), slaves: 1 }, n3: { slaves: 5 } },
    { master: 'n1' },
    ['n1', 'n3'],
  ],
  ['fewer apps win', { n1: { masters: 1 }, n2: { slaves: 1 } }, {}, ['n3', 'n1']],
  ['an excluded node is skipped', { n1: { exclusion: 'is a witness' } }, {}, ['n2', 'n3']],
  [
    'an unhealthy node comes last',
    { n1: { isUnhealthy: true, freeMemoryBytes: 64 * GIB } },
    {},
    ['n2', 'n3'],
  ],
  ['the replica has the architecture of the master', { n2: arm }, {}, ['n1', 'n3']],
  ['a master with a possible replica wins', { n1: { ...arm, freeMemoryBytes: 64 * GIB } }, {}, ['n2', 'n3']],
  ['a named master wins without space', { n3: { freeDiskBytes: 0 } }, { master: 'n3' }, ['n3', 'n1']],
  ['the master fits a named replica', { n1: arm, n3: arm }, { slave: 'n1' }, ['n3', 'n1']],
  ['the replica can be declined', {}, { noSlave: true }, ['n1', '']],
])('for a new app, %s', (_, differences, named, [master, slave]) => {
  for (const nodes of [nodesWith(differences), nodesWith(differences).toReversed()])
    expect(chooseNodes({ ...request, ...named }, undefined, nodes)).toEqual({ master, slave, warnings: [] });
});

const placed = { master: 'n2', slave: 'n3' };

test.each<[string, Parameters<typeof chooseNodes>[1], Differences, Partial<typeof request>, string[]]>([
  ['stays on full nodes', placed, { n2: { freeDiskBytes: 0 }, n3: { freeDiskBytes: 0 } }, {}, ['n2', 'n3']],
  ['keeps its replica in a move', placed, {}, { master: 'n1' }, ['n1', 'n3']],
  ['swaps its nodes in a move to its replica', placed, {}, { master: 'n3' }, ['n3', 'n2']],
  ['gets another replica on another architecture', placed, { n3: arm }, { master: 'n1' }, ['n1', 'n2']],
  ['gets a named replica', placed, {}, { slave: 'n1' }, ['n2', 'n1']],
  ['can drop its replica', placed, {}, { noSlave: true }, ['n2', '']],
  ['stays without a replica that it never had', { master: 'n2', slave: null }, {}, {}, ['n2', '']],
  [
    'gets a replica after a failover',
    { master: 'n2', slave: null, slave_lost: true },
    { n1: { exclusion: 'is down' } },
    {},
    ['n2', 'n3'],
  ],
])('an existing app %s', (_, current, differences, named, [master, slave]) => {
  const chosen = chooseNodes({ ...request, ...named }, current, nodesWith(differences));
  expect(chosen).toEqual({ master, slave, warnings: [] });
});

test.each([
  [nodesWith({}, ['n1']), 'the cluster has no other node'],
  [nodesWith({ n2: arm }, ['n1', 'n2']), 'n2 has another CPU architecture than n1'],
])('a new app without a possible slave gets a warning (%#)', (nodes, reason) => {
  expect(chooseNodes(request, undefined, nodes)).toMatchObject({
    slave: '',
    warnings: [{ reason: 'no-replica-node', message: expect.stringContaining(reason) }],
  });
});

test('the error for a full cluster names the free space of each node', () => {
  const differences = {
    n1: { freeDiskBytes: GIB / 8 },
    n2: { freeDiskBytes: 0 },
    n3: { exclusion: 'is a witness' },
  };
  expect(() => chooseNodes(request, undefined, nodesWith(differences))).toThrow(
    expect.objectContaining({
      code: 'refused',
      message:
        'No node can run shop: n1 has only 128 MiB of free disk space; n2 has only 0 B of free disk space; n3 is a witness.',
      hint: expect.stringContaining('256 MiB'),
    }),
  );
});

test.each([{ slave: 'n2' }, { master: 'n1', slave: 'n1' }, { slave: 'n1', noSlave: true }])(
  'the contradicting nodes %j are rejected',
  (named) => {
    expect(() => chooseNodes({ ...request, ...named }, placed, nodesWith({}))).toThrow(
      expect.objectContaining({ code: 'invalid' }),
    );
  },
);

test("a series of choices, as in a drain, spreads the new replicas of one master's apps", () => {
  let nodes = nodesWith({ n2: { standbyApps: new Map([['n1', 2]]), slaves: 2 } });
  const needs = { memoryBytes: 0, dataBytes: 0, allowedNodes: [] };
  const chosen = Array.from({ length: 6 }, () => {
    const to = chooseNodes({ ...request, master: 'n1' }, undefined, nodes, needs);
    nodes = afterPlacement(nodes, { from: { master: 'n1', slave: 'drained' }, to }, needs);
    return to.slave;
  });
  expect(chosen.toSorted()).toEqual(['n2', 'n2', 'n3', 'n3', 'n3', 'n3']);
});
