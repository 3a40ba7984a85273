import { describe, expect, test } from 'vitest';
import { formatDrillPlan, formatDrillReport } from '../../../../src/cli/drill/plan.ts';
import { planDrill } from '../../../../src/workflows/drill-plan.ts';

const node = (name: string, masters = 0, state = 'alive', version = '1') => ({
  name,
  masters,
  state,
  version,
});
const three = [node('n1', 5), node('n2', 2), node('n3', 1)];

const plan = (slave: string, { to = '', redeployOnly = false, nodes = three } = {}) =>
  planDrill({ name: 'shop', master: 'n1', slave }, { to, redeployOnly }, nodes);
/** Returns "phase: master/slave" for each phase. */
const phases = (...args: Parameters<typeof plan>) =>
  plan(...args).phases.map(({ phase, master, slave }) => `${phase}: ${master}/${slave}`);

describe('the drill plan', () => {
  test.each<[string, string, Parameters<typeof plan>[1], string]>([
    ['moves the app to its replica, which swaps roles with the master', 'n2', {}, 'n2/n1'],
    ['moves an app without a replica to the node with the fewest apps', '', {}, 'n3/'],
    ['moves the app to the specified node and keeps its replica', 'n2', { to: 'n3' }, 'n3/n2'],
    [
      'moves the app to the node with the fewest apps if its replica is down',
      'n4',
      { nodes: [...three, node('n4', 0, 'failed')] },
      'n3/n4',
    ],
    [
      'never moves the app to a node whose peer is unreachable',
      '',
      { nodes: [...three, node('n0', 0, 'alive', '')] },
      'n3/',
    ],
  ])('%s', (_, slave, options, destination) => {
    expect(phases(slave, options)).toEqual([
      `redeploy: n1/${slave}`,
      `there: ${destination}`,
      `back: n1/${slave}`,
    ]);
  });

  test('does not move the app with redeployOnly', () => {
    expect(phases('n2', { redeployOnly: true })).toEqual(['redeploy: n1/n2']);
    expect(phases('', { redeployOnly: true, nodes: [node('n1')] })).toEqual(['redeploy: n1/']);
  });

  test('sends requests only through nodes that are alive', () => {
    const nodes = [...three, node('n4', 0, 'failed')];
    expect(plan('', { nodes }).nodes.map((each) => each.node)).toEqual(['n1', 'n2', 'n3']);
  });

  test.each<[string, Parameters<typeof plan>[1]]>([
    ['There is no node n9.', { to: 'n9' }],
    [
      'n2 is not alive: its state in Consul is "failed".',
      { to: 'n2', nodes: [node('n1'), node('n2', 0, 'failed')] },
    ],
    ['shop already runs on n1.', { to: 'n1' }],
    ['Cannot move shop: no other node is available.', { nodes: [node('n1')] }],
  ])('fails with: %s', (message, options) => {
    expect(() => plan('', options)).toThrow(message);
  });
});

describe('the drill output', () => {
  const drill = {
    app: 'shop',
    sites: ['http://shop.lab/', 'https://shop.lab/'],
    rate: 50,
    failures: [],
    ...plan('n2'),
  };

  test('lists the planned steps', () => {
    expect(formatDrillPlan(drill)).toBe(
      [
        'shop: send 50 requests per second to http://shop.lab/ and https://shop.lab/ through n1, n2 and n3 during these steps:',
        '   1  redeploy on n1',
        '   2  move to n2',
        '   3  move back to n1',
      ].join('\n'),
    );
  });

  test('reports the results of each phase and node, and the failed requests', () => {
    const [redeploy, destination, back] = drill.phases;
    if (!redeploy || !destination || !back) throw new Error('three phases');
    const counts = { requests: 500, failed: 0, retried: 1, p99Ms: 12, longestMs: 1900 };
    const failed = { requests: 20, failed: 2, retried: 0, p99Ms: 30_000, longestMs: 30_000 };
    const done = {
      ...drill,
      before: { ...counts, requests: 100, retried: 0 },
      phases: [
        { ...redeploy, ...counts, state: 'done' as const, operationMs: 10_040, sentBytes: 0 },
        { ...destination, ...failed, state: 'failed' as const, operationMs: 900, sentBytes: 12_300_000 },
        back,
      ],
      all: { ...counts, requests: 520, failed: 2 },
      nodes: [
        { node: 'n1', requests: 260, failed: 0 },
        { node: 'n2', requests: 260, failed: 2 },
      ],
      failures: [
        { atMs: 10_500, phase: 'there', node: 'n2', way: 'https, HTTP/2', problem: '503 instead of 200' },
      ],
    };
    expect(
      formatDrillReport(done),
    ).toBe(`PHASE                       REQUESTS  FAILED  RETRIED  P99     LONGEST  OPERATION  SENT
before                      100       0       0        12 ms   1.9 s
redeploy                    500       0       1        12 ms   1.9 s    10.0 s     0 B
move to n2 (failed)         20        2       0        30.0 s  30.0 s   900 ms     11.7 MiB
move back to n1 (not done)  0         0       0        0 ms    0 ms     0 ms       0 B
all                         520       2       1        12 ms   1.9 s

THROUGH  REQUESTS  FAILED
n1       260       0
n2       260       2

AT      PHASE  THROUGH  BY             WHAT CAME
10.5 s  there  n2       https, HTTP/2  503 instead of 200

2 of 520 requests failed.`);
    expect(formatDrillReport({ ...done, all: counts })).toMatch(/\n\nNo request failed\.$/);
    expect(formatDrillReport(drill)).toMatch(/\n\nNo requests were sent\.$/);
  });
});
