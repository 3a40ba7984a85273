import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { GIB } from '../../../src/lib/bytes.ts';
import { planDrain } from '../../../src/workflows/drain-plan.ts';
import { nodeLoad } from '../../support/node-load.ts';

const app = (name: string, master: string, slave = '', error = '', on: string[] = []) => ({
  name,
  repo: `https://git.example.com/${name}`,
  branch: 'master',
  master,
  slave,
  error,
  balanced: on.map((node) => ({ node, members: [] as { service: string }[] })),
  quorum: [] as { service: string; members: number; well: number; needed: number }[],
  even: false,
});
type AnApp = ReturnType<typeof app>;
const node = (name: string, masters = 0, slaves = 0, state = 'alive', version = '1') => ({
  name,
  masters,
  slaves,
  state,
  version,
  witness: false,
  silent: version === '',
  load: nodeLoad(),
});
const three = [node('n1', 5), node('n2', 2), node('n3', 1)];

const plan = (apps: AnApp[], nodes = three, more: { to?: string; replicas?: boolean } = {}) =>
  planDrain({ node: 'n1', to: '', replicas: false, ...more }, { apps, nodes });
/** Returns each app's planned placement as "app: master/slave". */
const placements = (...args: Parameters<typeof plan>) =>
  plan(...args).moves.map(({ app: name, to }) => `${name}: ${to.master}/${to.slave}`);

describe('the apps of a drained node', () => {
  it.each<[string, AnApp, string]>([
    ['move to their replica, and the drained node becomes the replica', app('a', 'n1', 'n2'), 'a: n2/n1'],
    ['move to the node with the fewest apps if they have no replica', app('a', 'n1'), 'a: n3/'],
    [
      'move to the node with the fewest apps if their replica is dead, and the drained node replaces that replica',
      app('a', 'n1', 'n4'),
      'a: n3/n1',
    ],
  ])('%s', (_, given, placement) => {
    const nodes = [...three, node('n4', 0, 0, 'failed')];
    expect(placements([given], nodes)).toEqual([placement]);
    expect(plan([given], nodes).moves).toMatchObject([
      { repo: given.repo, branch: 'master', from: { master: 'n1', slave: given.slave } },
    ]);
  });

  it('move to the specified node if they have no live slave', () => {
    const apps = [app('a', 'n1'), app('b', 'n1', 'n3')];
    expect(placements(apps, three, { to: 'n2' })).toEqual(['a: n2/', 'b: n3/n1']);
  });

  it('are spread over the other nodes in name order, after counting the moves to slaves', () => {
    const apps = ['a', 'b', 'c', 'd'].map((name) => app(name, 'n1')).concat(app('z', 'n1', 'n3'));
    expect(placements(apps, [node('n1', 5), node('n2', 2), node('n3', 1, 1)])).toEqual([
      'a: n2/',
      'b: n3/',
      'c: n2/',
      'd: n3/',
      'z: n3/n1',
    ]);
  });

  it('do not move to a node whose peer is unreachable, even if it is their slave', () => {
    const nodes = [...three, node('n4', 0, 0, 'alive', '')];
    expect(placements([app('a', 'n1'), app('b', 'n1', 'n4')], nodes)).toEqual(['a: n3/', 'b: n2/n1']);
  });
});

describe('the replicas on a drained node', () => {
  const apps = [app('a', 'n2', 'n1'), app('b', 'n1', 'n2'), app('c', 'n2', 'n3'), app('d', 'n1')];

  it('stay by default, and their apps are listed', () => {
    expect(plan(apps)).toMatchObject({ moves: [{ app: 'b' }, { app: 'd' }], replicas: ['a'] });
  });

  it('move to other nodes with the replicas option, including those of the moved apps', () => {
    expect(placements(apps, three, { replicas: true })).toEqual(['a: n2/n3', 'b: n2/n3', 'd: n3/']);
    expect(plan(apps, three, { replicas: true }).replicas).toEqual([]);
  });

  it('are dropped if there is no other node', () => {
    expect(placements(apps.slice(0, 2), three.slice(0, 2), { replicas: true })).toEqual(['a: n2/', 'b: n2/']);
  });
});

it('multi-node services on a drained node are listed but not moved', () => {
  const apps = [app('c', 'n1', '', '', ['n1', 'n2']), app('b', 'n2', '', '', ['n2', 'n3'])];
  const another = app('a', 'n2', '', '', ['n2', 'n1']);
  const { moves, services } = plan([...apps, another], three, { replicas: true });
  expect(moves.map((move) => move.app)).toEqual(['c']);
  expect(services).toEqual(['a', 'c']);
});

describe('a quorum service', () => {
  const members = [{ service: 'db' }];
  const db = (healthy: number, { here = members, even = true } = {}): AnApp => ({
    ...app('db', 'n1'),
    balanced: [{ node: 'n1', members: here }, ...['n2', 'n3'].map((node) => ({ node, members }))],
    quorum: [{ service: 'db', members: 3, well: healthy, needed: 2 }],
    even,
  });

  it('is not moved if the app has only quorum services', () => {
    expect(plan([db(3)])).toMatchObject({ moves: [], services: ['db'] });
    expect(plan([db(3, { even: false })]).moves).toHaveLength(1);
  });

  it("blocks the drain if it needs the node's member for its majority", () => {
    expect(() => plan([db(2)])).toThrow(
      expect.objectContaining({
        code: 'refused',
        message: expect.stringMatching(/^n1 runs one of the last 2 healthy members of service db of db/),
      }),
    );
    expect(plan([db(2, { here: [] })]).moves).toEqual([]);
  });

  it('blocks the drain if the node runs its last healthy member', () => {
    expect(() => plan([db(1)])).toThrow(
      expect.objectContaining({
        code: 'refused',
        message:
          'n1 runs the last healthy member of service db of db (3 members in total). This member may have the only complete copy of the data.',
      }),
    );
    expect(plan([db(1, { here: [] })]).moves).toEqual([]);
  });
});

it('an app with an unreadable record is listed and not moved', () => {
  expect(plan([app('a', '', '', 'not JSON')])).toEqual({
    moves: [],
    warnings: [],
    replicas: [],
    services: [],
    unplaced: [],
    unreadable: [{ app: 'a', error: 'not JSON' }],
  });
});

describe('planDrain rejects', () => {
  const dead = [node('n1', 1, 0, 'failed'), node('n2')];
  it.each<[string, Parameters<typeof plan>, object]>([
    ['an unknown node', [[], []], { code: 'not-found', message: 'There is no node n1.' }],
    [
      'a dead node',
      [[], dead],
      { code: 'refused', message: 'n1 is not alive: its state in Consul is "failed".' },
    ],
    [
      'a dead target',
      [[], [node('n1'), node('n2', 0, 0, 'left')], { to: 'n2' }],
      {
        code: 'refused',
        message: 'n2 is not alive: its state in Consul is "left".',
        hint: 'Specify another node with `--to`, or omit `--to`.',
      },
    ],
    [
      'the drained node as the target',
      [[], three, { to: 'n1' }],
      { code: 'invalid', message: 'Cannot drain n1 to itself.' },
    ],
    [
      'the only node',
      [[app('a', 'n1')], [node('n1')]],
      { code: 'refused', message: 'No other node is available to run the apps.' },
    ],
  ])('%s', (_, args, error) => {
    expect(() => plan(...args)).toThrow(expect.objectContaining(error));
  });
});

it('for any cluster, no app stays on the node, no node has both roles, and no dead node gets an app', async () => {
  const names = ['n1', 'n2', 'n3', 'n4'];
  const anApp = fc.record({ master: fc.constantFrom(...names), slave: fc.constantFrom('', ...names) });
  const states = fc.array(fc.constantFrom('alive', 'failed'), { minLength: 2, maxLength: 2 });
  await fc.assert(
    fc.property(
      fc.array(anApp, { maxLength: 30 }),
      states,
      fc.boolean(),
      (given, [third, fourth], replicas) => {
        const apps = given
          .filter(({ master, slave }) => master !== slave)
          .map(({ master, slave }, index) => app(`a${String(index).padStart(2, '0')}`, master, slave));
        const nodes = [node('n1'), node('n2'), node('n3', 0, 0, third), node('n4', 0, 0, fourth)];
        const { moves, replicas: remaining } = plan(apps, nodes, { replicas });
        const alive = nodes.filter(({ state }) => state === 'alive').map(({ name }) => name);
        for (const { from, to } of moves) {
          expect(to.master).not.toBe('n1');
          expect(to.master).not.toBe(to.slave);
          if (from.master === 'n1') expect(alive).toContain(to.master);
          else expect(to.master).toBe(from.master);
          expect(['', ...alive]).toContain(to.slave);
          if (replicas) expect(to.slave).not.toBe('n1');
          else expect(to.slave).toBe(from.slave === '' ? '' : 'n1');
        }
        const touched = apps.filter(({ master, slave }) => master === 'n1' || slave === 'n1');
        expect([...moves.map((move) => move.app), ...remaining].sort()).toEqual(
          touched.map(({ name }) => name),
        );
      },
    ),
  );
});

describe('a drain in a cluster with a witness', () => {
  const witness = { ...node('n4'), witness: true };
  const nodes = [...three, witness];

  it.each<[string, AnApp, { to?: string; replicas?: boolean }, string]>([
    ['moves no app to it', app('a', 'n1'), {}, 'a: n3/'],
    ['moves no app to it that has its replica there', app('a', 'n1', 'n4'), {}, 'a: n3/n1'],
    ['moves no replica to it', app('a', 'n2', 'n1'), { replicas: true }, 'a: n2/n3'],
  ])('%s', (_, given, options, placement) => {
    expect(placements([given], nodes, options)).toEqual([placement]);
  });

  it('is refused if the witness is specified', () => {
    expect(() => plan([app('a', 'n1')], nodes, { to: 'n4' })).toThrow('n4: it is a witness');
  });

  it('is refused if the witness is the only other node', () => {
    expect(() => plan([app('a', 'n1')], [node('n1'), witness])).toThrow('No other node is available');
  });
});

describe('the targets of a drain', () => {
  const sized = (given: AnApp, memory: number, data = 0) => ({
    ...given,
    size: { app: given.name, memoryBytes: memory * GIB, dataBytes: data * GIB },
  });
  const nodesWith = (...changes: object[]) =>
    changes.map((change, at) => ({ ...node(`n${at + 1}`), ...change }));

  it('receive only as many apps as their memory fits, and the other apps stay', () => {
    const apps = ['a', 'b', 'c'].map((name) => sized(app(name, 'n1', 'n2'), 5));
    expect(placements(apps)).toEqual(['a: n2/n1', 'b: n3/n1']);
    expect(plan(apps).unplaced).toEqual([
      { app: 'c', error: expect.stringContaining('n2 has only 3 GiB of free memory') },
    ]);
    expect(placements(apps, three, { to: 'n3' })).toHaveLength(3);
  });

  it('need disk space for all copied apps, but none for a replica that they have', () => {
    const apps = [app('a', 'n1'), app('b', 'n1'), app('c', 'n1', 'n2')].map((each) => sized(each, 0, 60));
    expect(placements(apps, nodesWith({}, {}))).toEqual(['a: n2/', 'c: n2/n1']);
  });

  it('never cause an app to lose its replica because of a full disk or a cordon', () => {
    for (const third of [{ load: nodeLoad(8, 1) }, { cordon: 'cordoned' }])
      expect(
        plan([sized(app('a', 'n2', 'n1'), 0, 5)], nodesWith({}, {}, third), { replicas: true }),
      ).toMatchObject({ moves: [], unplaced: [{ app: 'a' }] });
  });

  it.each([
    ['cordoned', '', ['a: n3/n1']],
    ['drained', '', ['a: n3/n1']],
    ['drained', 'drained', ['a: n2/n1']],
    ['cordoned', 'drained', ['a: n3/n1']],
    ['cordoned', 'cordoned', []],
  ])('with the cordon "%s" on the slave and "%s" on the third node are %j', (second, third, expected) => {
    expect(placements([app('a', 'n1', 'n2')], nodesWith({}, { cordon: second }, { cordon: third }))).toEqual(
      expected,
    );
  });

  it("are among a tenant's nodes, even if another node is specified", () => {
    const owned = { ...app('a', 'n1'), owner: 'agency', allowedNodes: ['n1', 'n2'] };
    expect(placements([owned], three, { to: 'n3' })).toEqual(['a: n2/']);
  });

  it.each([
    ['in another zone', { zone: 'y' }, 'a: n2/n3'],
    ['in the same zone', { zone: 'x' }, 'a: n2/n1'],
    ['without a zone', {}, 'a: n2/n1'],
    ['cordoned', { zone: 'y', cordon: 'cordoned' }, 'a: n2/n1'],
  ])('for an app in one zone, with a third node that is %s (%j), are %s', (_, third, expected) => {
    const nodes = nodesWith({ zone: 'x' }, { zone: 'x' }, third);
    expect(placements([app('a', 'n1', 'n2')], nodes)).toEqual([expected]);
  });

  it('are in different zones for a master and its slave if possible', () => {
    const nodes = nodesWith({ zone: 'x' }, { zone: 'y' }, { zone: 'y' }, { zone: 'x', masters: 9 });
    expect(placements([app('a', 'n1', 'n2')], nodes, { replicas: true })).toEqual(['a: n2/n4']);
    expect(placements([app('a', 'n1', 'n2')], nodes.slice(0, 3), { replicas: true })).toEqual(['a: n2/n3']);
  });
});

describe('apps that share a network', () => {
  const sharing = (name: string, slave: string, fields = {}) => ({
    ...app(name, 'n1', slave),
    uses: ['network backend'],
    ...fields,
  });
  const sized = (memoryBytes: number) => ({ size: { app: '', memoryBytes, dataBytes: 0 } });
  const withMemory = (...sizes: number[]) =>
    three.map((each, at) => ({
      ...each,
      load: { ...each.load, memoryAvailableBytes: (sizes[at] ?? 0) * GIB },
    }));

  it('move to the slave of most of them, the owner of the network first', () => {
    const owner = sharing('z', 'n3', { uses: [], provides: ['network backend'] });
    const apps = [sharing('a', 'n2'), sharing('b', 'n3'), owner, app('c', 'n1', 'n2')];
    expect(placements(apps)).toEqual(['z: n3/n1', 'a: n3/n1', 'b: n3/n1', 'c: n2/n1']);
    expect(plan(apps).warnings).toEqual([]);
  });

  it('join the one that an interrupted drain has moved', () => {
    expect(placements([sharing('a', 'n1', { master: 'n3' }), sharing('b', 'n2')])).toEqual(['b: n3/n1']);
  });

  it('get the same new slave', () => {
    const apps = ['a', 'b'].map((name) => sharing(name, 'n1', { master: 'n2' }));
    const nodes = [node('n1'), node('n2'), node('n3'), node('n4')];
    expect(placements(apps, nodes, { replicas: true })).toEqual(['a: n2/n3', 'b: n2/n3']);
  });

  it('avoid a slave that can run only one of them, and are separated with a warning as a last resort', () => {
    const apps = [sharing('a', 'n2', sized(2 * GIB)), sharing('b', 'n2', sized(2 * GIB))];
    expect(placements(apps, withMemory(1, 3, 5))).toEqual(['a: n3/n1', 'b: n3/n1']);
    expect(plan(apps, withMemory(1, 3, 3)).warnings).toMatchObject([
      { reason: 'apps-separated', app: 'a', subject: 'b' },
    ]);
  });
});
