import { describe, expect, test } from 'vitest';
import { appNotFoundError } from '../../../src/cluster/records.ts';
import type { App } from '../../../src/generated/covey/v1/App.ts';
import type { AppReply } from '../../../src/generated/covey/v1/AppReply.ts';
import type { DeployRequest__Output as DeployRequest } from '../../../src/generated/covey/v1/DeployRequest.ts';
import { programCommit } from '../../../src/lib/commit.ts';
import { version } from '../../../src/lib/version.ts';
import {
  covey,
  deployProgress,
  peerArgs,
  shopRepoAndBranch,
  startFakePeer,
  useCertificates,
} from './run-cli.ts';

useCertificates();

const name = 'shop_master.ddb14';
const record: App = {
  name,
  repo: shopRepoAndBranch[0],
  branch: 'master',
  master: 'node1',
  slave: 'node2',
  deployId: 'id-1',
  deployDate: '2026-03-01T090000.000000',
  urls: ['https://shop.example.com'],
  volumes: ['shopmasterddb14_data'],
  generation: 42,
};

describe('covey app', () => {
  const web = { node: 'node1', app: name, service: 'web', name: 'shop-web-1', state: 'running' };
  const volume = { app: name, volume: 'shopmasterddb14_data', master: 'node1', slave: 'node2', lagMs: 1000 };
  const release = { deployId: 'id-1', deployedAt: Date.UTC(2026, 2, 1, 9), commit: 'd75f3884f7aa' };
  const lastOperation = {
    app: name,
    operation: 'deploy',
    by: 'alice',
    outcome: 'done',
    fromMaster: 'node2',
    toMaster: 'node1',
    ended: Date.UTC(2026, 2, 1, 9),
  };
  const reply: AppReply = {
    app: record,
    nodes: [
      { name: 'node1', role: 'master', reachable: true },
      { name: 'node2', role: 'slave', reachable: true },
    ],
    containers: [{ ...web, health: 'healthy' }],
    volumes: [volume],
    releases: [release],
    releasesKnown: true,
    lastOperation,
  };

  const startPeerWithApp = (overrides: AppReply = {}) =>
    startFakePeer({
      App: async ({ app }) => {
        if (app === name) return { ...reply, ...overrides };
        throw appNotFoundError(app);
      },
    });

  test('prints the record, containers, volumes and releases', async () => {
    const served = await startPeerWithApp();
    const { stdout, stderr, exitCode } = await covey(['app', 'show', name, ...peerArgs(served)]);
    expect({ stderr, exitCode }).toEqual({ stderr: '', exitCode: 0 });
    expect(stdout.split('\n')).toEqual([
      'shop_master.ddb14',
      '  repository  https://git.example.com/shop',
      '  branch      master',
      '  master      node1',
      '  replica     node2',
      '  state       live',
      '  deployed    2026-03-01T09:00:00Z',
      '  deploy id   id-1',
      '  generation  42',
      '  sites       https://shop.example.com',
      '  last        move by alice, done at 2026-03-01T09:00:00Z',
      '',
      'NODE   SERVICE  CONTAINER   STATE',
      'node1  web      shop-web-1  running (healthy)',
      '',
      'VOLUME                APP                MASTER  SLAVE  LAST SNAPSHOT  LAST REPLICATED  LAG  EVERY',
      'shopmasterddb14_data  shop_master.ddb14  node1   node2  -              -                1 s  off',
      '',
      'DEPLOY  DEPLOYED              COMMIT      ENDED  IMAGES       DATA',
      'id-1    2026-03-01T09:00:00Z  d75f3884f7  runs   needs build  live',
      '',
      'All is well.',
    ]);
  });

  test('lists the data that is not replicated', async () => {
    const unreplicated = ['shop_cache', 'web:/srv/box'];
    const { stdout } = await covey([
      'app',
      'show',
      name,
      ...peerArgs(await startPeerWithApp({ app: { ...record, unreplicated } })),
    ]);
    expect(stdout).toContain(
      '\n  local data  shop_cache web:/srv/box (not replicated, and not moved with the app)\n',
    );
  });

  test('lists the nodes of an app that runs on several nodes', async () => {
    const on = { app: name, services: ['web'] };
    const balanced = [
      { ...on, node: 'node1', state: 'up' },
      { ...on, node: 'node3', state: 'starting', faults: ['web is starting'] },
    ];
    const { stdout } = await covey([
      'app',
      'show',
      name,
      ...peerArgs(await startPeerWithApp({ app: { ...record, balanced } })),
    ]);
    expect(stdout.split('\n\n')[1]?.split('\n')).toEqual([
      'NODE   RUNS  STATE',
      'node1  web   up',
      'node3  web   starting: web is starting',
    ]);
  });

  test('shows the operation that holds the lock, and its caller', async () => {
    const since = Date.UTC(2026, 2, 1, 10);
    const lock = { operation: 'deploy', node: 'node2', by: 'bob', since };
    const held = await covey(['app', 'show', name, ...peerArgs(await startPeerWithApp({ lock }))]);
    expect(held.stdout).toContain(
      '\n  locked      deploy by bob, coordinated by node2 since 2026-03-01T10:00:00Z\n',
    );
    const foreign = await covey(['app', 'show', name, ...peerArgs(await startPeerWithApp({ lock: {} }))]);
    expect(foreign.stdout).toContain(
      '\n  locked      by a client that is not a peer; inspect the key under `lock/`',
    );
  });

  test('exits with 1 and prints the problems and the unknown state', async () => {
    const served = await startPeerWithApp({
      nodes: [
        { name: 'node1', role: 'master', reachable: true },
        { name: 'node2', role: 'slave', reachable: false },
      ],
      containers: [],
      quarantines: [{ node: 'node1', part: 'caddy', error: 'no such directive' }],
      releasesKnown: false,
      problems: ['It is not running. Deploy it.', 'node2 is unreachable.'],
      details: [
        { reason: 'app-not-running', severity: 'error', message: 'It is not running.', fix: 'Deploy it.' },
        { reason: 'slave-unreachable', severity: 'error', message: 'node2 is unreachable.' },
      ],
    });
    const { stdout, exitCode } = await covey(['app', 'show', name, ...peerArgs(served)]);
    expect(exitCode).toBe(1);
    expect(stdout).toContain('  replica     node2 (unreachable)');
    expect(stdout).toMatch(/\nid-1 .* runs {3}\? {7}\?\n/);
    expect(stdout).toContain('\nNODE   REFUSED  ERROR\nnode1  caddy    no such directive\n');
    expect(stdout.split('\n\n').at(-1)?.split('\n')).toEqual([
      'Problems:',
      '  It is not running.',
      '    Deploy it.',
      '  node2 is unreachable.',
    ]);
    const json = await covey(['app', 'show', name, '--json', ...peerArgs(served)]);
    expect(json.exitCode).toBe(1);
    expect(JSON.parse(json.stdout)).toMatchObject({
      app: record,
      nodes: [
        { name: 'node1', role: 'master', reachable: true },
        { name: 'node2', role: 'slave', reachable: false },
      ],
      containers: [],
      volumes: [volume],
      releases: [release],
      releasesKnown: false,
      lock: null,
      lastOperation,
      details: [
        { reason: 'app-not-running', fix: 'Deploy it.' },
        { reason: 'slave-unreachable', fix: '' },
      ],
    });
  });

  test('prints the error and the containers if the record is unreadable', async () => {
    const app = { name, error: 'not JSON', generation: 7 };
    const emptyState = { nodes: [], volumes: [], releases: [], releasesKnown: false, lastOperation: null };
    const served = await startPeerWithApp({
      app,
      ...emptyState,
      problems: ['not JSON'],
      details: [{ severity: 'error', message: 'not JSON' }],
    });
    const { stdout, exitCode } = await covey(['app', 'show', name, ...peerArgs(served)]);
    expect(exitCode).toBe(1);
    expect(stdout).toMatch(/^shop_master\.ddb14\n {2}state {7}error\n {2}generation {2}7\n/);
    expect(stdout).toMatch(/shop-web-1 {2}running \(healthy\)\n\nProblems:\n {2}not JSON$/);
  });

  test('exits with 66 for an unknown app', async () => {
    const served = await startPeerWithApp();
    expect(await covey(['app', 'show', 'nope', ...peerArgs(served)])).toMatchObject({
      exitCode: 66,
      stdout: '',
      stderr: 'covey: There is no app nope.\nRun `covey app list` to list the apps.',
    });
  });
});

describe('covey move', () => {
  async function startMovePeer(app: App = record) {
    const requests: DeployRequest[] = [];
    const served = await startFakePeer({
      Apps: async () => ({ apps: [app] }),
      async *Deploy(request) {
        requests.push(request);
        yield* request.planOnly ? deployProgress.slice(0, 1) : deployProgress;
      },
    });
    return { requests, move: (...args: string[]) => covey(['move', name, ...args, ...peerArgs(served)]) };
  }

  test('deploys the recorded repository and branch to the new master, with all options', async () => {
    const { requests, move } = await startMovePeer();
    const { stdout, exitCode } = await move(
      '--to',
      'node3',
      '--update',
      '--wait',
      '--same-commit',
      '--request-id',
      'r1',
    );
    expect(exitCode).toBe(0);
    expect(stdout).toContain('shop_master.ddb14: done, deploy id-1');
    expect(requests).toEqual([
      {
        repo: shopRepoAndBranch[0],
        branch: 'master',
        master: 'node3',
        slave: 'node2',
        update: true,
        wait: true,
        planOnly: false,
        requestId: 'r1',
        fromReplica: false,
        sameCommit: true,
        newestImages: false,
        imageDigests: [],
        noSlave: false,
        discardWrites: false,
        convertDatabases: false,
        open: [],
        settings: '',
        trial: null,
        rehearsal: null,
        rehearsalId: '',
      },
    ]);
  });

  test.each([
    ['keeps its replica by default', [], 'node3', 'node2'],
    ['swaps master and replica if it moves to its replica', [], 'node2', 'node1'],
    ['gets the replica from --replica', ['--replica', 'node1'], 'node3', 'node1'],
    ['has no replica with --no-replica', ['--no-replica'], 'node2', ''],
  ])('the app %s', async (_, options, to, slave) => {
    const { requests, move } = await startMovePeer();
    const { stdout } = await move('--to', to, '--plan', ...options);
    expect(requests).toMatchObject([{ master: to, slave, planOnly: true }]);
    expect(stdout.split('\n')[0]).toBe('Plan: deploy shop_master.ddb14');
  });

  test.each([
    ['fails over by name', ['--to', 'node2', '--from-replica', '--yes'], { fromReplica: true, slave: '' }],
    [
      'changes only the replica',
      ['--to', 'node1', '--replica', 'node3'],
      { master: 'node1', slave: 'node3' },
    ],
  ])('%s, with the running commit', async (_, options, expected) => {
    const { requests, move } = await startMovePeer();
    await move(...options);
    expect(requests).toMatchObject([{ ...expected, sameCommit: true, planOnly: false }]);
  });

  test('an app without a slave still has none after the move', async () => {
    const { requests, move } = await startMovePeer({ ...record, slave: '' });
    await move('--to', 'node2');
    expect(requests).toMatchObject([{ master: 'node2', slave: '' }]);
  });

  test('rejects a move to the current master, unless it retries the request that moved the app', async () => {
    const { requests, move } = await startMovePeer();
    expect(await move('--to', 'node1')).toMatchObject({
      exitCode: 65,
      stderr: expect.stringContaining('shop is already on node1.'),
    });
    expect(requests).toEqual([]);
    expect(await move('--to', 'node1', '--request-id', 'id-1')).toMatchObject({ exitCode: 0 });
    expect(requests).toMatchObject([{ requestId: 'id-1' }]);
  });

  test('fails if the record is unreadable', async () => {
    const { requests, move } = await startMovePeer({ name, error: 'not JSON' });
    expect(await move('--to', 'node2')).toMatchObject({
      exitCode: 65,
      stderr: `covey: not JSON\nCorrect the key \`app/${name}\` in Consul.`,
    });
    expect(requests).toEqual([]);
  });
});

test('covey version prints the version of each peer, and succeeds without a cluster', async () => {
  const nodes = [
    { name: 'node1', version: '1.2.3', commit: '0123abcd' },
    { name: 'n2' },
    { name: 'old', version: '0.1.0' },
  ];
  const served = await startFakePeer({ Nodes: async () => ({ nodes }) });
  expect(await covey(['version', ...peerArgs(served)])).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(/^covey .+\nnode1 {2}1.2.3 \(0123abcd\)\nn2 {5}unreachable\nold {4}0.1.0$/),
  });
  const withoutCluster = await covey(['version', '--tls-dir', '/nowhere']);
  expect(withoutCluster).toMatchObject({ exitCode: 0, stderr: '' });
  const commit = programCommit();
  expect(withoutCluster.stdout.split('\n')).toEqual([
    commit === '' ? `covey ${version}` : `covey ${version} (${commit})`,
    expect.stringMatching(/^Cannot get the versions of the peers: .*ca\.pem is missing\.$/),
  ]);
});
