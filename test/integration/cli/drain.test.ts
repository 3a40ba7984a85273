import { execa } from 'execa';
import { describe, expect, test } from 'vitest';
import type { App } from '../../../src/generated/covey/v1/App.ts';
import type { DeployRequest__Output as DeployRequest } from '../../../src/generated/covey/v1/DeployRequest.ts';
import type { Node } from '../../../src/generated/covey/v1/Node.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { cliPath } from '../../support/built-package.ts';
import { nodeLoad } from '../../support/node-load.ts';
import { certificates, covey, deployProgress, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const app = (name: string, master: string, slave = ''): App => ({
  name,
  repo: `https://git.example.com/${name}`,
  branch: 'master',
  master,
  slave,
});
const node = (name: string, masters: number): Node => ({
  name,
  masters,
  state: 'alive',
  version: '1',
  load: nodeLoad(),
});
const nodes = [node('node1', 3), node('node2', 1), { ...node('node3', 2), slaves: 1 }];
const all = [
  app('blog', 'node1'),
  app('shop', 'node1', 'node3'),
  app('wiki', 'node1'),
  app('other', 'node2', 'node1'),
];

/** Starts a peer whose deploys move the apps, except for those listed in `fails`. */
async function startDrainPeer(fails: string[] = [], initialApps: App[] = all) {
  const apps = initialApps.map((each) => ({ ...each }));
  const requests: DeployRequest[] = [];
  const served = await startFakePeer({
    Apps: async () => ({ apps }),
    Nodes: async () => ({ nodes }),
    Cordon: async () => ({}),
    WithdrawTraffic: async () => ({}),
    async *Deploy(request) {
      if (request.planOnly) return yield { plan: { commit: 'a', runningCommit: 'a' } };
      requests.push(request);
      const moved = apps.find(({ repo }) => repo === request.repo);
      if (fails.includes(moved?.name ?? '')) throw new CoveyError('unavailable', 'no way to git');
      Object.assign(moved ?? {}, { master: request.master, slave: request.slave });
      // Another user moves wiki in the meantime.
      if (moved?.name === 'blog')
        Object.assign(apps.find(({ name }) => name === 'wiki') ?? {}, { master: 'node2' });
      yield* deployProgress;
    },
  });
  const args = ['node', 'drain', 'node1', ...peerArgs(served)];
  return { requests, args, drain: (...extraArgs: string[]) => covey([...args, ...extraArgs]) };
}

const describeDeploy = ({ repo, master, slave }: DeployRequest) =>
  `${repo.split('/').at(-1)}: ${master}/${slave}`;

describe('covey drain', () => {
  test('--plan prints the moves and changes nothing', async () => {
    const { requests, drain } = await startDrainPeer();
    expect(await drain('--plan')).toMatchObject({
      exitCode: 0,
      stdout: [
        'APP   MASTER          SLAVE',
        'blog  node1 -> node2  -',
        'shop  node1 -> node3  node3 -> node1',
        'wiki  node1 -> node2  -',
        'node1 remains the replica of: other',
      ].join('\n'),
    });
    expect(requests).toEqual([]);
  });

  test('moves the apps one at a time, and skips an app that was moved in the meantime', async () => {
    const { requests, drain } = await startDrainPeer();
    const { stdout, stderr, exitCode } = await drain('--yes', '--wait', '--same-commit');
    expect({ stderr, exitCode }).toEqual({ stderr: '', exitCode: 0 });
    expect(requests.map(describeDeploy)).toEqual(['blog: node2/', 'shop: node3/node1']);
    expect(requests[0]).toMatchObject({ wait: true, planOnly: false, fromReplica: false, sameCommit: true });
    expect(stdout).toMatch(/\n\nshop: node1 -> node3\n(.*\n)*.*done, deploy id-1/);
    expect(stdout.split('\n').at(-1)).toBe('Moved 3 of 3 apps off node1.');
  });

  test('continues after a failure, reports it at the end, and moves the remaining app when run again', async () => {
    const fails = ['blog'];
    const { requests, drain } = await startDrainPeer(fails);
    const { stdout, exitCode } = await drain('--yes', '--to', 'node3');
    expect(exitCode).toBe(1);
    expect(requests.map(describeDeploy)).toEqual(['blog: node3/', 'shop: node3/node1', 'wiki: node3/']);
    expect(stdout.split('\n').slice(-2)).toEqual(['Moved 2 of 3 apps off node1.', '  blog: no way to git']);
    fails.pop();
    expect(await drain('--yes')).toMatchObject({ exitCode: 0 });
    expect(requests.slice(3).map(describeDeploy)).toEqual(['blog: node2/']);
    expect(await drain()).toMatchObject({ exitCode: 65 });
    const again = await drain('--yes');
    expect(again.stdout.split('\n')).toEqual([
      'No apps to move off node1.',
      'node1 remains the replica of: other, shop',
      'node1 is cordoned until you run `covey node uncordon node1`.',
    ]);
  });

  test('--json prints the result as its last line', async () => {
    const { drain } = await startDrainPeer(['shop'], [...all, { name: 'bad', error: 'not JSON' }]);
    const { stdout, exitCode } = await drain('--yes', '--json', '--replicas');
    expect(exitCode).toBe(1);
    const lines = stdout.split('\n').map((line) => JSON.parse(line));
    expect(lines.at(-1)).toEqual({
      node: 'node1',
      moves: [
        { app: 'blog', from: { master: 'node1', slave: '' }, to: { master: 'node2', slave: '' } },
        {
          app: 'other',
          from: { master: 'node2', slave: 'node1' },
          to: { master: 'node2', slave: 'node3' },
        },
        { app: 'shop', from: { master: 'node1', slave: 'node3' }, to: { master: 'node3', slave: 'node2' } },
        { app: 'wiki', from: { master: 'node1', slave: '' }, to: { master: 'node2', slave: '' } },
      ],
      replicas: [],
      services: [],
      moved: ['blog', 'other', 'wiki'],
      failed: [
        { app: 'bad', code: 'invalid', message: 'not JSON' },
        { app: 'shop', code: 'unavailable', message: 'no way to git' },
      ],
    });
    expect(lines.slice(0, -1)).toHaveLength(2 * deployProgress.length);
  });

  test('lists the services that stay on the node, in the plan and in the summary', async () => {
    const on = (...names: string[]) => names.map((node) => ({ node, state: 'up' }));
    const initialApps = [
      { ...app('blog', 'node1'), balanced: on('node1', 'node2') },
      { ...app('other', 'node2'), balanced: on('node2', 'node1') },
      { ...app('wiki', 'node2'), balanced: on('node2', 'node3') },
    ];
    const { drain } = await startDrainPeer([], initialApps);
    const planned = await drain('--plan');
    expect(planned).toMatchObject({ exitCode: 0 });
    expect(planned.stdout.split('\n')).toEqual([
      'APP   MASTER          SLAVE',
      'blog  node1 -> node2  -',
      'node1 runs services with the `covey.nodes` label for: blog, other',
      'These services stay on node1 as long as the label includes it.',
    ]);
    const done = await drain('--yes');
    expect(done).toMatchObject({ exitCode: 0 });
    expect(done.stdout.split('\n').slice(-3)).toEqual([
      'Moved 1 of 1 apps off node1.',
      'node1 is not empty. It runs services with the `covey.nodes` label for: blog, other',
      'These services stay until the node is removed, or until you deploy with a label that excludes it.',
    ]);
    const json = JSON.parse((await drain('--json', '--yes')).stdout);
    expect(json).toMatchObject({ moves: [], services: ['blog', 'other'] });
  });

  test('--check reports whether the node can be restarted, and changes nothing', async () => {
    const members = ['node1', 'node2'].map((node) => ({ node, members: [{ service: 'db' }] }));
    const db = (healthy: number) => ({
      ...app('db', 'node1'),
      balanced: members,
      quorum: [{ service: 'db', members: 3, well: healthy, needed: 2 }],
    });
    const { requests, drain } = await startDrainPeer([], [db(3)]);
    expect(await drain('--check')).toMatchObject({
      exitCode: 0,
      stdout: 'node1 can be restarted: each service has enough members without it.',
    });
    expect(await drain('--check', '--json')).toMatchObject({ stdout: '{"node":"node1"}' });
    const short = await startDrainPeer([], [db(2)]);
    expect(await short.drain('--check')).toMatchObject({
      exitCode: 72,
      stderr: expect.stringContaining('one of the last 2 healthy members of service db'),
    });
    expect([...requests, ...short.requests]).toEqual([]);
  });

  test('prints the plan and asks for confirmation on a terminal', async () => {
    const { requests, args } = await startDrainPeer();
    const command = [process.execPath, cliPath, ...args].join(' ');
    const onTerminal = (input: string) =>
      execa('script', ['-qec', command, '/dev/null'], {
        input,
        env: { COVEY_TLS_DIR: certificates.dir('alice'), TERM: 'dumb' },
      });
    const { stdout } = await onTerminal('n\n');
    expect(stdout).toMatch(/node1 remains the replica of: other\s+Move these apps\? \[y\/N\]/);
    expect(requests).toEqual([]);
    await onTerminal('y\n');
    expect(requests).toHaveLength(2);
  });

  test('Ctrl-C cancels the running move and starts no other', async () => {
    const requests: DeployRequest[] = [];
    const started = Promise.withResolvers<void>();
    const cancelled = Promise.withResolvers<unknown>();
    const served = await startFakePeer({
      Apps: async () => ({ apps: all }),
      Nodes: async () => ({ nodes }),
      Cordon: async () => ({}),
      WithdrawTraffic: async () => ({}),
      async *Deploy(request, { signal }) {
        requests.push(request);
        signal.addEventListener('abort', () => cancelled.resolve(signal.reason));
        started.resolve();
        await cancelled.promise;
      },
    });
    const running = covey(['node', 'drain', 'node1', '--yes', ...peerArgs(served)]);
    await started.promise;
    running.kill('SIGINT');
    expect(await cancelled.promise).toMatchObject({ code: 'cancelled' });
    const { exitCode, stdout, stderr } = await running;
    expect({ exitCode, stderr }).toEqual({ exitCode: 130, stderr: 'covey: Interrupted.' });
    expect(stdout.split('\n').at(-1)).toBe('Moved 0 of 3 apps off node1.');
    expect(requests.map(describeDeploy)).toEqual(['blog: node2/']);
  });

  test('exits with 1 if a record is unreadable, even with --plan', async () => {
    const { drain } = await startDrainPeer([], [{ name: 'bad', error: 'not JSON' }]);
    expect(await drain('--plan')).toMatchObject({
      exitCode: 1,
      stdout: 'No apps to move off node1.\nCannot plan a move for bad: not JSON',
    });
  });
});
