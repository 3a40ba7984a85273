import { describe, expect, test } from 'vitest';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

describe('list commands', () => {
  test('apps prints a table or JSON', async () => {
    const apps = [
      {
        name: 'shop',
        master: 'node1',
        slave: 'node2',
        urls: ['https://a', 'https://b'],
        deployDate: '2026-01-01',
      },
      { name: 'blog', master: 'node2', error: 'not JSON' },
    ];
    const served = await startFakePeer({ Apps: async () => ({ apps }) });
    expect((await covey(['app', 'list', ...peerArgs(served)])).stdout.split('\n')).toEqual([
      'APP   MASTER  SLAVE  STATE            DEPLOYED    URLS',
      'shop  node1   node2  live             2026-01-01  https://a https://b',
      'blog  node2   -      error: not JSON',
    ]);
    const json = JSON.parse((await covey(['app', 'list', '--json', ...peerArgs(served)])).stdout);
    expect(json).toMatchObject({ apps });
  });

  test("apps notes if the slave is missing some or all of an app's data", async () => {
    const common = { master: 'node1', slave: 'node2', unreplicated: ['web:/srv/box'] };
    const apps = [
      { name: 'blog', ...common },
      { name: 'shop', ...common, volumes: ['shop_db'] },
      { name: 'wiki', ...common, slave: '' },
    ];
    const served = await startFakePeer({ Apps: async () => ({ apps }) });
    expect((await covey(['app', 'list', ...peerArgs(served)])).stdout.split('\n').slice(1)).toEqual([
      'blog  node1   node2 (no data)       live',
      'shop  node1   node2 (not all data)  live',
      'wiki  node1   -                     live',
    ]);
  });

  test('apps shows the state of each node of an app that runs on several nodes', async () => {
    const state = (node: string, nodeState: string) => ({ node, state: nodeState, services: ['web'] });
    const balanced = [state('node1', 'up'), state('node2', 'down'), state('node3', 'unknown')];
    const apps = [
      { name: 'shop', master: 'node1', balanced },
      { name: 'blog', master: 'node2', slave: 'node1' },
    ];
    const served = await startFakePeer({ Apps: async () => ({ apps }) });
    expect((await covey(['app', 'list', ...peerArgs(served)])).stdout.split('\n')).toEqual([
      'APP   MASTER  SLAVE  NODES                                     STATE  DEPLOYED  URLS',
      'shop  node1   -      node1, node2 (down), node3 (unreachable)  live',
      'blog  node2   node1  -                                         live',
    ]);
    const json = JSON.parse((await covey(['app', 'list', '--json', ...peerArgs(served)])).stdout);
    expect(json.apps[0].balanced).toMatchObject(balanced);
  });

  test('nodes prints the state, version and load of each node', async () => {
    const gib = 1024 ** 3;
    const load = {
      load: 0.5,
      cpus: 2,
      memoryBytes: 4 * gib,
      memoryAvailableBytes: 3 * gib,
      storeBytes: 50 * gib,
      storeFreeBytes: 12.34 * gib,
    };
    const nodes = [
      {
        name: 'node1',
        address: '10.0.0.1',
        state: 'alive',
        version: '1.2.3',
        masters: 2,
        slaves: 1,
        servicesOf: 3,
        load,
      },
      { name: 'node2', address: '10.0.0.2', state: 'failed', version: '1.2.3', silent: true },
    ];
    const served = await startFakePeer({ Nodes: async () => ({ nodes }) });
    expect((await covey(['node', 'list', ...peerArgs(served)])).stdout.split('\n')).toEqual([
      'NODE   ADDRESS   STATE   VERSION      MASTER OF  SLAVE OF  SERVICES OF  LOAD       MEMORY FREE     DISK FREE',
      'node1  10.0.0.1  alive   1.2.3        2          1         3            0.50 of 2  3 GiB of 4 GiB  12.3 GiB of 50 GiB',
      'node2  10.0.0.2  failed  unreachable  0          0         0            -          -               -',
    ]);
  });

  test('history sends its limit, and exits with 1 if a history is unreadable', async () => {
    const requests: object[] = [];
    const served = await startFakePeer({
      History: async (request) => {
        requests.push(request);
        const row = { app: 'shop', operation: 'deploy', by: 'alice', ended: 1, outcome: 'done' };
        return {
          operations: [row],
          problems: request.app === '' ? ['The history in x cannot be read.'] : [],
        };
      },
    });
    const all = await covey(['app', 'history', ...peerArgs(served)]);
    expect(all).toMatchObject({ exitCode: 1, stderr: '' });
    expect(all.stdout).toContain('warning: The history in x cannot be read.');
    const one = await covey(['app', 'history', 'shop', '--limit', '5', ...peerArgs(served)]);
    expect(one).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('1970-01-01T00:00:00Z  shop') });
    expect(requests).toEqual([
      { app: '', limit: 0, withAudit: true, by: '', since: '', until: '' },
      { app: 'shop', limit: 5, withAudit: true, by: '', since: '', until: '' },
    ]);
    expect(await covey(['app', 'history', '--limit', '0', ...peerArgs(served)])).toMatchObject({
      exitCode: 64,
      stderr: expect.stringContaining('Expected a positive integer.'),
    });
  });

  test('volumes lists the volumes or the retention of one app or of all apps', async () => {
    const requests: string[] = [];
    const moment = Date.UTC(2026, 0, 2, 3, 4, 5);
    const row = { app: 'shop', volume: 'shop_db', master: 'node1', slave: 'node2', lagMs: 35_000 };
    const purge = {
      app: 'shop',
      volume: 'shop_db',
      node: 'node1',
      pattern: '1h:1d',
      snapshots: 3,
      remove: ['a@b'],
    };
    const served = await startFakePeer({
      Volumes: async ({ app, retention }) => {
        requests.push(app);
        return {
          retention: retention ? [purge] : [],
          volumes: [{ ...row, lastSnapshotAt: moment, lastReplicatedAt: moment, intervalMs: 3_600_000 }],
        };
      },
    });
    const text = await covey(['volume', 'list', ...peerArgs(served)]);
    expect(text).toMatchObject({ exitCode: 0, stderr: '' });
    expect(text.stdout.split('\n')).toEqual([
      'VOLUME   APP   MASTER  SLAVE  LAST SNAPSHOT         LAST REPLICATED       LAG   EVERY',
      'shop_db  shop  node1   node2  2026-01-02T03:04:05Z  2026-01-02T03:04:05Z  35 s  1 h',
    ]);
    const { stdout } = await covey(['volume', 'list', 'shop', '--json', ...peerArgs(served)]);
    expect(JSON.parse(stdout)).toMatchObject({ volumes: [{ ...row, lastSnapshotAt: moment, diverged: [] }] });
    const dry = await covey(['volume', 'list', 'shop', '--retention', ...peerArgs(served)]);
    expect(dry.stdout.split('\n')).toEqual([
      'VOLUME   NODE   RETENTION  SNAPSHOTS  TO REMOVE',
      'shop_db  node1  1h:1d      3          1',
      'node1 would remove a@b',
    ]);
    const json = await covey(['volume', 'list', '--retention', '--json', ...peerArgs(served)]);
    expect(JSON.parse(json.stdout)).toMatchObject({ retention: [{ ...purge, held: '' }] });
    expect(requests).toEqual(['', 'shop', 'shop', '']);
  });

  test('status exits with 1 for a problem but not for a notice', async () => {
    const containers = [
      { app: 'shop', service: 'web', name: 'shop-web-1', state: 'running', health: 'healthy', restarts: 2 },
      { app: 'shop', service: 'db', name: 'shop-db-1', state: 'running' },
    ];
    const nodes = [
      { name: 'node1', reachable: true, generation: 42, containers },
      { name: 'node2', reachable: false, containers },
    ];
    const problems: string[] = [];
    const notices: string[] = [];
    const details = () => [
      ...problems.map((message) => ({ severity: 'error', message })),
      ...notices.map((message) => ({ severity: 'notice', message })),
    ];
    const served = await startFakePeer({
      Status: async () => ({ nodes, problems, notices, details: details() }),
    });
    const healthy = await covey(['status', ...peerArgs(served)]);
    expect(healthy).toMatchObject({ exitCode: 0, stderr: '' });
    expect(healthy.stdout.split('\n')).toEqual([
      'NODE   PEER         GENERATION',
      'node1  up           42',
      'node2  unreachable  -',
      '',
      'NODE   APP   SERVICE  CONTAINER   STATE',
      'node1  shop  web      shop-web-1  running (healthy, restarted 2 times)',
      'node1  shop  db       shop-db-1   running',
      '',
      'All is well.',
    ]);
    notices.push('node3 keeps data');
    const withNotice = await covey(['status', ...peerArgs(served)]);
    expect(withNotice.exitCode).toBe(0);
    expect(withNotice.stdout).toMatch(/\n\nNotices:\n {2}node3 keeps data\n\nAll is well\.$/);
    problems.push('node2 does not answer');
    const withProblem = await covey(['status', ...peerArgs(served)]);
    expect(withProblem.exitCode).toBe(1);
    expect(withProblem.stdout).toMatch(
      /Problems:\n {2}node2 does not answer\n\nNotices:\n {2}node3 keeps data$/,
    );
  });
});

test('status prints a row for each node of an app that runs on several nodes', async () => {
  const on = { app: 'shop', services: ['web', 'api'] };
  const balanced = [
    { ...on, node: 'node1', state: 'up' },
    { ...on, node: 'node2', state: 'down', faults: ['web is exited', 'api does not run'] },
    { ...on, node: 'node3', state: 'unknown' },
  ];
  const served = await startFakePeer({ Status: async () => ({ balanced, problems: ['shop is down'] }) });
  const { stdout, exitCode } = await covey(['status', ...peerArgs(served)]);
  expect(exitCode).toBe(1);
  expect(stdout.split('\n\n')[2]?.split('\n')).toEqual([
    'APP   NODE   RUNS     STATE',
    'shop  node1  web api  up',
    'shop  node2  web api  down: web is exited, api does not run',
    'shop  node3  web api  unreachable',
  ]);
});

describe('covey render', () => {
  const files = [
    { name: 'haproxy.cfg', text: 'global\n    log stdout\n' },
    { name: 'Caddyfile', text: '# app \u001b[1mshop\u001b[0m\n' },
  ];
  const refused = [{ app: 'shop', part: 'caddy', error: 'Caddyfile:3: no such\ndirective' }];

  test('prints the rejected parts, then each file', async () => {
    const requests: unknown[] = [];
    const served = await startFakePeer({
      Render: async (request) => {
        requests.push(request);
        return { node: 'node1', files, refused };
      },
    });
    const options = ['--app', 'shop', '--node', 'node1'];
    const { stdout, exitCode } = await covey(['debug', 'render', ...options, ...peerArgs(served)]);
    expect(exitCode).toBe(0);
    expect(stdout).toBe(`rejected on node1: shop (caddy): Caddyfile:3: no such directive

== haproxy.cfg
global
    log stdout

== Caddyfile
# app shop`);
    const json = JSON.parse((await covey(['debug', 'render', '--json', ...peerArgs(served)])).stdout);
    expect(json).toMatchObject({ node: 'node1', files, refused, differs: false });
    expect(requests).toEqual([
      { app: 'shop', node: 'node1', diff: false },
      { app: '', node: '', diff: false },
    ]);
  });

  test('--diff prints nothing if there are no differences, and otherwise exits with 1', async () => {
    const reply = { node: 'node1', differs: false, files: [] as typeof files };
    const served = await startFakePeer({ Render: async () => reply });
    expect(await covey(['debug', 'render', '--diff', ...peerArgs(served)])).toMatchObject({
      exitCode: 0,
      stdout: '',
    });
    reply.differs = true;
    reply.files = [{ name: 'Caddyfile', text: '--- live/Caddyfile\n' }];
    expect(await covey(['debug', 'render', '--diff', ...peerArgs(served)])).toMatchObject({
      exitCode: 1,
      stdout: '--- live/Caddyfile',
    });
  });
});
