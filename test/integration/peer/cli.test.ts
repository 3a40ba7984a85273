import { readFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { commandNames } from '../../../src/cli/commands.ts';
import type { DeployRequest__Output as DeployRequest } from '../../../src/generated/covey/v1/DeployRequest.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { version } from '../../../src/lib/version.ts';
import { initCa } from '../../../src/rpc/ca.ts';
import {
  certificates,
  covey,
  deployProgress,
  peerArgs,
  plan,
  shopRepoAndBranch,
  startFakePeer,
  useCertificates,
} from '../cli/run-cli.ts';

useCertificates();

const withoutTimes = (stdout: string) => stdout.replace(/\[ *[\d.]+s\]/g, '[time]');

describe('deploy', () => {
  async function startDeployPeer() {
    const requests: DeployRequest[] = [];
    const peer = await startFakePeer({
      async *Deploy(request) {
        requests.push(request);
        yield* request.planOnly ? deployProgress.slice(0, 1) : deployProgress;
      },
    });
    return { served: peer, requests };
  }

  test('sends all options and prints the operation, its warnings and its outcome', async () => {
    const { served: peer, requests } = await startDeployPeer();
    const options = ['--master', 'node1', '--replica', 'node2', '--update', '--wait', '--request-id', 'id-1'];
    const { stdout, stderr, exitCode } = await covey([
      'app',
      'deploy',
      ...shopRepoAndBranch,
      ...options,
      ...peerArgs(peer),
    ]);
    expect({ stderr, exitCode }).toEqual({ stderr: '', exitCode: 0 });
    expect(requests).toEqual([
      {
        repo: shopRepoAndBranch[0],
        branch: 'master',
        master: 'node1',
        slave: 'node2',
        update: true,
        wait: true,
        planOnly: false,
        requestId: 'id-1',
        fromReplica: false,
        sameCommit: false,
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
    expect(withoutTimes(stdout).split('\n')).toEqual([
      'Plan: deploy shop_master.ddb14',
      '[time] warning: shop.example.com was routed to node2',
      '[time] shop_master.ddb14: done, deploy id-1',
      'warning: node3 did not confirm the change yet and will apply it as soon as possible.',
    ]);
  });

  test("prints the app's URLs last if no step has updated the routes, except with --plan", async () => {
    const app = { name: plan.app, urls: ['https://shop.example.com', 'http://shop.example.com'] };
    const peer = await startFakePeer({
      Apps: async () => ({ apps: [{ name: 'blog', urls: ['https://blog'] }, app] }),
      async *Deploy({ planOnly }) {
        yield* planOnly ? deployProgress.slice(0, 1) : deployProgress;
      },
    });
    const { stdout } = await covey(['app', 'deploy', ...shopRepoAndBranch, ...peerArgs(peer)]);
    expect(stdout.split('\n').slice(-2)).toEqual(app.urls);
    const planned = await covey(['app', 'deploy', ...shopRepoAndBranch, '--plan', ...peerArgs(peer)]);
    expect(planned.stdout).not.toContain('https://');
  });

  test("prints the app's URLs before the steps after the commit have finished", async () => {
    const urlSeen = Promise.withResolvers<void>();
    const peer = await startFakePeer({
      Apps: async () => ({ apps: [{ name: plan.app, urls: ['https://shop.example.com'] }] }),
      async *Deploy() {
        yield { plan };
        yield { step: { id: 'acknowledge@node1', node: 'node1', title: 'wait', state: 'DONE' } };
        await urlSeen.promise;
        yield {
          warning: 'Run `covey app show APP`.',
          warningDetail: { message: 'Run `covey app show APP`.' },
        };
        yield { outcome: { app: plan.app, deployId: 'id-1' } };
      },
    });
    const running = covey(['app', 'deploy', ...shopRepoAndBranch, ...peerArgs(peer)]);
    for await (const line of running) if (line.startsWith('https://')) urlSeen.resolve();
    expect(withoutTimes((await running).stdout).split('\n')).toEqual([
      'Plan: deploy shop_master.ddb14',
      'https://shop.example.com',
      '[time] warning: Run `covey app show shop_master.ddb14`.',
      '[time] shop_master.ddb14: done, deploy id-1',
    ]);
  });

  test('prints build output only on failure or with --verbose', async () => {
    const step = { id: 'build@node1', node: 'node1', title: 'build', percent: -1 };
    const buildOutput = ['Step 1', 'Step 2', 'no such package'];
    const peer = await startFakePeer({
      async *Deploy() {
        for (const detail of buildOutput) yield { step: { ...step, state: 'RUNNING', detail } };
        const message = `docker compose build failed (exit code 1):\n${buildOutput.join('\n')}`;
        yield { step: { ...step, state: 'FAILED', detail: message } };
        throw new CoveyError('failed', `build on node1: ${message}`);
      },
    });
    const failed = '[time] node1  build  failed: docker compose build failed (exit code 1):';
    const { stdout, stderr } = await covey(['app', 'deploy', ...shopRepoAndBranch, ...peerArgs(peer)]);
    expect(withoutTimes(stdout)).toBe('[time] The step "build" failed on node1. The app was not changed.');
    expect(stderr.split('\n').slice(1)).toEqual(buildOutput);
    const verbose = await covey(['app', 'deploy', ...shopRepoAndBranch, '--verbose', ...peerArgs(peer)]);
    const running = buildOutput.map((detail) => `[time] node1  build  running: ${detail}`);
    expect(withoutTimes(verbose.stdout).split('\n')).toEqual([...running, failed]);
  });

  test('sends no master or slave if none is given, so that the app stays on its nodes', async () => {
    const { served: peer, requests } = await startDeployPeer();
    expect((await covey(['app', 'deploy', ...shopRepoAndBranch, ...peerArgs(peer)])).exitCode).toBe(0);
    expect(requests).toMatchObject([{ master: '', slave: '' }]);
  });

  test('warns at the end if the app no longer has a slave', async () => {
    const peer = await startFakePeer({
      async *Deploy() {
        yield { outcome: { app: 'shop', generation: 7, formerSlave: 'node2' } };
      },
    });
    const { stdout } = await covey([
      'app',
      'deploy',
      ...shopRepoAndBranch,
      '--master',
      'node1',
      ...peerArgs(peer),
    ]);
    expect(stdout).toMatch(/warning: node2 is no longer the replica\. The app has no replica/);
  });

  test('requests only the plan with --plan', async () => {
    const { served: peer, requests } = await startDeployPeer();
    const { stdout } = await covey([
      'app',
      'deploy',
      ...shopRepoAndBranch,
      '--master',
      'node1',
      '--plan',
      ...peerArgs(peer),
    ]);
    expect(requests).toMatchObject([{ planOnly: true, slave: '', update: false }]);
    expect(stdout.split('\n')).toEqual([
      'Plan: deploy shop_master.ddb14',
      '   1  node1  build',
      '      -- from here on, a failure no longer undoes the operation --',
      '   2  node1  write the record',
    ]);
  });

  test('prints one JSON object per line with --json', async () => {
    const { served: peer } = await startDeployPeer();
    const { stdout } = await covey([
      'app',
      'deploy',
      ...shopRepoAndBranch,
      '--master',
      'node1',
      '--json',
      ...peerArgs(peer),
    ]);
    const lines = stdout.split('\n').map((line) => JSON.parse(line));
    expect(lines.map((line) => Object.keys(line))).toEqual([
      ['plan'],
      ['step'],
      ['step'],
      ['warning', 'warningDetail'],
      ['outcome'],
    ]);
    expect(lines[1]).toMatchObject({ step: { state: 'RUNNING', percent: 40 } });
  });

  test('cancels the operation on the peer and exits with 130 on Ctrl-C', async () => {
    const abortReason = Promise.withResolvers<CoveyError>();
    const peer = await startFakePeer({
      async *Deploy(_, { signal }) {
        yield { plan };
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        abortReason.resolve(signal.reason);
      },
    });
    const running = covey(['app', 'deploy', ...shopRepoAndBranch, '--master', 'node1', ...peerArgs(peer)]);
    const [line] = await running
      .iterable()
      [Symbol.asyncIterator]()
      .next()
      .then(({ value }) => [value]);
    expect(line).toBe('Plan: deploy shop_master.ddb14');
    running.kill('SIGINT');
    expect(await abortReason.promise).toMatchObject({ code: 'cancelled' });
    expect(await running).toMatchObject({ exitCode: 130, stderr: 'covey: Interrupted.' });
  });
});

describe('errors', () => {
  test.each([
    ['locked', 75],
    ['failed', 2],
  ] as const)(
    'the error code %s exits with %i and prints the message and the hint to stderr',
    async (code, exitCode) => {
      const peer = await startFakePeer({
        Apps: () => Promise.reject(new CoveyError(code, 'it is so — here', { hint: 'do that' })),
      });
      expect(await covey(['app', 'list', ...peerArgs(peer)])).toMatchObject({
        exitCode,
        stdout: '',
        stderr: 'covey: it is so — here\ndo that',
      });
    },
  );

  test('a failure during an operation keeps the printed output and is not retried on another peer', async () => {
    let calls = 0;
    const peer = await startFakePeer({
      async *Deploy() {
        calls++;
        yield { plan };
        throw new CoveyError('unavailable', 'git does not answer');
      },
    });
    const samePeerTwice = [...peerArgs(peer), ...peerArgs(peer)];
    const result = await covey([
      'app',
      'deploy',
      ...shopRepoAndBranch,
      '--master',
      'node1',
      ...samePeerTwice,
    ]);
    expect(result).toMatchObject({ exitCode: 69, stderr: 'covey: git does not answer' });
    expect(result.stdout).toContain('Plan: deploy');
    expect(calls).toBe(1);
  });

  test.each([
    [[], /Usage: covey/],
    [['app', 'deploy', 'repo', '--master', 'x'], /missing required argument 'branch'/],
    [['move', 'shop'], /required option '--to/],
    [['app', 'maintenance', 'maybe', 'x'], /Allowed choices are on, off/],
  ])('the arguments %j exit with 64 and a usage error', async (args, message) => {
    const { exitCode, stderr } = await covey(args);
    expect(exitCode).toBe(64);
    expect(stderr).toMatch(message);
  });

  test.each([
    [['app', 'list', '--peer', 'a:b'], 65, /not a valid peer address/],
    [['app', 'list', '--tls-dir', '/nowhere'], 66, /ca\.pem is missing/],
    [['app', 'destroy', ...shopRepoAndBranch], 65, /Cannot ask for confirmation/],
    [
      ['app', 'list', '--insecure', '--peer', '127.0.0.1:1'],
      69,
      /ECONNREFUSED.*\nCheck that the peer is running, or select another one/,
    ],
  ])('the arguments %j fail with the expected exit status and message', async (args, code, message) => {
    const { exitCode, stderr } = await covey(args);
    expect({ exitCode, stderr }).toEqual({ exitCode: code, stderr: expect.stringMatching(message) });
  });
});

test('tries the peers in order until one is serving', async () => {
  const stopped = await startFakePeer({});
  await stopped.stop(0);
  const starting = await startFakePeer({});
  starting.setServing(false);
  const peer = await startFakePeer({ Apps: async () => ({}) });
  const peers = [stopped, starting, peer].map(({ port }) => `127.0.0.1:${port}`);
  expect(await covey(['app', 'list'], { COVEY_PEERS: peers.join(',') })).toMatchObject({
    exitCode: 0,
    stdout: 'No apps.',
  });
  const failed = await covey(['app', 'list'], { COVEY_PEERS: peers.slice(0, 2).join(',') });
  expect(failed).toMatchObject({ exitCode: 69 });
  expect(failed.stderr).toMatch(
    /Cannot reach any peer \(tried \S+, \S+\):[\s\S]*ECONNREFUSED[\s\S]*is not serving \(NOT_SERVING\)\.\nCheck that the peer is running/,
  );
});

test('destroy --yes runs without asking for confirmation', async () => {
  const requests: unknown[] = [];
  const peer = await startFakePeer({
    async *Destroy(request) {
      requests.push(request);
      yield { outcome: { app: 'shop', generation: 7 } };
    },
  });
  const { stdout, exitCode } = await covey([
    'app',
    'destroy',
    ...shopRepoAndBranch,
    '--yes',
    ...peerArgs(peer),
  ]);
  expect(exitCode).toBe(0);
  expect(stdout).toContain('shop: done');
  expect(requests).toMatchObject([{ repo: shopRepoAndBranch[0], branch: 'master', planOnly: false }]);
});

test('maintenance on and off send the request to the peer', async () => {
  const requests: unknown[] = [];
  const peer = await startFakePeer({
    Maintenance: async (request) => {
      requests.push(request);
      return {};
    },
  });
  expect(await covey(['app', 'maintenance', 'on', 'shop', ...peerArgs(peer)])).toMatchObject({
    stdout: 'shop: maintenance on',
  });
  await covey(['app', 'maintenance', 'off', 'shop', ...peerArgs(peer)]);
  expect(requests).toEqual([
    { app: 'shop', on: true },
    { app: 'shop', on: false },
  ]);
});

test('ca init and ca issue create certificates, and ca issue overwrites them only with --force', async () => {
  const dir = certificates.dir('fresh');
  expect(await covey(['cluster', 'ca', 'init', '--dir', dir])).toMatchObject({ exitCode: 0 });
  const issue = [
    'cluster',
    'ca',
    'issue',
    'node9',
    '--dir',
    dir,
    '--out',
    `${dir}/n9`,
    '--san',
    '10.0.0.9',
    '--san',
    'n9.lan',
  ];
  expect(await covey(issue)).toMatchObject({ exitCode: 0 });
  expect(await readFile(`${dir}/n9/ca.pem`, 'utf8')).toBe(await readFile(`${dir}/ca.pem`, 'utf8'));
  expect(await covey(issue)).toMatchObject({
    exitCode: 73,
    stderr: expect.stringMatching(/already exists\.\n.*--force/),
  });
  expect(await covey([...issue, '--force'])).toMatchObject({ exitCode: 0 });
  await expect(initCa({ dir })).rejects.toMatchObject({ code: 'conflict' });
});

test('the help lists every command, global option and exit status, and --version prints the version', async () => {
  const help = await covey(['--help']);
  expect(help).toMatchObject({ exitCode: 0 });
  expect((await covey(['help', 'exit-status'])).stdout).toContain('Exit status:');
  expect((await covey(['help', 'options'])).stdout).toMatch(/--cluster <name>.*COVEY_TOKEN/s);
  for (const name of commandNames) expect(help.stdout).toMatch(new RegExp(`^ {2}${name} `, 'm'));
  for (const command of ['app deploy', 'cluster ca issue']) {
    const { stdout } = await covey([...command.split(' '), '--help']);
    expect(stdout).toMatch(/Examples?:\n {2}covey /);
  }
  expect((await covey(['--version'])).stdout).toBe(version);
});

test('names the file in the error if the TLS directory is not a directory', async () => {
  const failed = await covey(['app', 'list'], { COVEY_TLS_DIR: '/dev/null/tls' });
  expect(failed).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('Cannot read /dev/null/tls/operator.pem: Error: ENOTDIR'),
  });
});
