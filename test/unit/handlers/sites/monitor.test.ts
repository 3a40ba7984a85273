import { expect, it } from 'vitest';
import { filterStatusForTenant } from '../../../../src/access/response-filters.ts';
import { tenantViewOf } from '../../../../src/cluster/tenant-view.ts';
import { recordedAppsIn } from '../../../../src/cluster/view.ts';
import { createSiteMonitor } from '../../../../src/handlers/sites/monitor.ts';
import { failingSiteProblems } from '../../../../src/handlers/sites/problems.ts';
import { monitoredUrlsOf } from '../../../../src/handlers/sites/targets.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { publishedFactsOf } from '../../../../src/observed/node-facts.ts';
import { fakeMemory, type MemoryState } from '../../../support/memory.ts';
import { mutableMemory } from '../../../support/mutable-memory.ts';
import { createSharedGossip } from '../../../support/shared-gossip.ts';

const recordOf = (fields: object = {}) =>
  JSON.stringify({
    repo_url: 'r',
    branch: 'b',
    master: 'n1',
    urls: 'https://shop.test',
    ct: { web: 'web', db: 'db' },
    ...fields,
  });

function stateOf(fields: object = {}, web: object = {}): MemoryState {
  const running = { app: 'shop', state: 'running' };
  const containers = [
    { ...running, service: 'web', ...web },
    { ...running, service: 'db' },
  ];
  return { records: { shop: recordOf(fields) }, nodes: [{ name: 'n1', reachable: true, containers }] };
}

function setUp(fields: object = {}) {
  const memory = mutableMemory(stateOf(fields));
  const gossip = createSharedGossip()('n1');
  const world = {
    isUp: true,
    operation: '',
    hasConsul: true,
    probes: 0,
    lockReads: 0,
    onProbe: (): unknown => 0,
  };
  const monitor = createSiteMonitor({
    node: 'n1',
    memory,
    publish: gossip.publish,
    logger: createLogger({ level: 'silent' }),
    locks: {
      holder: async () => {
        world.lockReads += 1;
        if (!world.hasConsul) throw new Error('No leader');
        return world.operation
          ? { node: 'n1', operation: world.operation, requestId: 'r', since: '' }
          : undefined;
      },
    },
    probe: async () => {
      world.probes += 1;
      world.onProbe();
      return world.isUp ? { state: 'passed' } : { state: 'failed', cause: 'HTTP 500' };
    },
  });
  const failingSites = () =>
    [...gossip.states().values()].flatMap((each) => publishedFactsOf(each).failingSites);
  const problems = () =>
    failingSiteProblems({ ...memory, failingSites }, recordedAppsIn(memory.view()), memory.nodes());
  /** Runs a round for each character, in which the site is up (+) or down (-). Returns the problem counts. */
  async function run(rounds: string): Promise<string> {
    let counts = '';
    for (const each of rounds) {
      world.isUp = each === '+';
      await monitor.runRound(new AbortController().signal);
      counts += problems().length;
    }
    return counts;
  }
  return { memory, world, monitor, problems, run };
}

it.each([
  ['three failures raise a problem, and two passes clear it', '----+++', '0011100'],
  ['two failures raise no problem', '--+++--+', '00000000'],
  ['single passes do not interrupt a problem', '---+-+-', '0011111'],
])('%s', async (_, rounds, counts) => {
  expect(await setUp().run(rounds)).toBe(counts);
});

it('a healthy site costs one request in three rounds and no Consul query', async () => {
  const { run, world } = setUp();
  await run('++++++');
  expect(world).toMatchObject({ probes: 2, lockReads: 0 });
});

it.each(['deploy', 'restart', 'restore', 'stop'])(
  'failures during a %s are not counted',
  async (operation) => {
    const { run, world } = setUp();
    await run('--');
    world.operation = operation;
    expect(await run('-----')).toBe('00000');
    world.operation = '';
    expect(await run('---')).toBe('001');
  },
);

it.each([{ operation: 'snapshot' }, { operation: 'follow' }, { operation: 'replica' }, { hasConsul: false }])(
  '%j does not mask a failure',
  async (change) => {
    const { run, world } = setUp();
    Object.assign(world, change);
    expect(await run('---')).toBe('001');
  },
);

it.each([
  ['+', '0'],
  ['-', '1'],
])('a problem lasts through a build, and is checked again after the restart (%s)', async (next, count) => {
  const { run, world, monitor, problems } = setUp();
  await run('---');
  world.operation = 'deploy';
  expect(await run('--')).toBe('11');
  monitor.reset('shop');
  world.operation = '';
  expect(problems()).toEqual([]);
  expect(await run(next)).toBe(count);
});

it('the result of a request that overlaps a restart is discarded', async () => {
  const { run, world, monitor } = setUp();
  await run('--');
  world.onProbe = () => monitor.reset('shop');
  expect(await run('-')).toBe('0');
});

it.each<[string, MemoryState]>([
  ['is in maintenance', { ...stateOf(), maintenance: ['shop'] }],
  ['is stopped', stateOf({ stopped: { by: 'a', at: 1 } })],
  ['has moved', stateOf({ master: 'n2' })],
  ['has a failed service', stateOf({}, { state: 'exited', down: true })],
  ['is starting', stateOf({}, { health: 'starting' })],
  ['has an unreachable master', { ...stateOf(), nodes: [{ name: 'n1', reachable: false }] }],
])('an app that %s has no site problem, and no stale one afterwards', async (_, state) => {
  const { run, memory, problems, monitor } = setUp();
  await run('---');
  memory.becomes(state);
  expect([problems(), await run('---'), monitor.sites()]).toEqual([[], '000', []]);
  memory.becomes(stateOf());
  expect([problems(), await run('+')]).toEqual([[], '0']);
});

it('with a stopped service, only a site that has worked without it can fail', async () => {
  const { run } = setUp({ stopped: { services: ['db'], by: 'a', at: 1 } });
  expect([await run('---------'), await run('+++---')]).toEqual(['000000000', '000001']);
});

it('failing URLs share one problem, which has no secrets and is hidden from other tenants', async () => {
  const { run, problems, memory } = setUp({
    owner: 'anna',
    check_urls: ['https://u:pw@shop.test/ping?key=k'],
  });
  await run('---');
  const seenBy = (tenant: string) =>
    filterStatusForTenant(
      { details: problems() },
      tenantViewOf({ tenant, members: [], requested: '' }, memory.view().apps),
    ).details;
  expect(seenBy('anna')).toMatchObject([
    {
      message:
        'Sites of shop are failing on n1: https://shop.test/ping (HTTP 500), https://shop.test/ (HTTP 500).',
    },
  ]);
  expect(seenBy('bob')).toEqual([]);
});

it.each([
  [{ urls: 'https://*.shop.test' }, []],
  [{ urls: 'https://*.shop.test', check_urls: ['https://a.shop.test/'] }, ['https://a.shop.test/']],
  [{ urls: 'https://shop.test/api/v2,https://shop.test/a*b' }, ['https://shop.test/api/v2']],
  [
    { check_urls: ['https://else.test/', 'https://shop.test/api/x', 'http://shop.test:81/'] },
    ['https://shop.test/'],
  ],
  [{ service_json: '{"name":"s","check":{"http":"https://shop.test/up"}}' }, ['https://shop.test/up']],
  [{ service_json: '{"name":"s"}' }, ['https://shop.test/']],
  [{ caddyfile: 'shop.test {\ntls {\non_demand\n}\n}' }, []],
])('an app with %j is monitored at %j', (fields, urls) => {
  const view = fakeMemory({
    records: { shop: recordOf(fields), api: recordOf({ urls: 'https://shop.test/api' }) },
  }).view();
  expect(recordedAppsIn(view).map((app) => monitoredUrlsOf(view, app).map(String))[0]).toEqual(urls);
});
