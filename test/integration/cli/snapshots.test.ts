import { PassThrough } from 'node:stream';
import { execa } from 'execa';
import { describe, expect, test } from 'vitest';
import type { RestoreRequest__Output as RestoreRequest } from '../../../src/generated/covey/v1/RestoreRequest.ts';
import { cliPath } from '../../support/built-package.ts';
import {
  certificates,
  covey,
  coveyOnTerminal,
  peerArgs,
  plan,
  startFakePeer,
  useCertificates,
} from './run-cli.ts';

useCertificates();

describe('snapshot commands', () => {
  const chosen = ['shop_db@2026-03-01T10:00:03.214159'];
  const restorePlan = { ...plan, operation: 'restore', snapshots: chosen };
  async function startRestorePeer(snapshots: object[] = []) {
    const requests: RestoreRequest[] = [];
    const served = await startFakePeer({
      Snapshots: async () => ({ snapshots }),
      async *Restore(request) {
        requests.push(request);
        yield { plan: restorePlan };
        if (!request.planOnly)
          yield { outcome: { app: 'shop', generation: 7, snapshots: ['shop_db@x@+before-restore'] } };
      },
    });
    return { served, requests };
  }
  const defaults = {
    app: 'shop',
    volumes: [],
    at: '',
    snapshots: [],
    to: '',
    wait: false,
    planOnly: false,
    fromBackup: false,
    master: '',
    open: [],
  };

  test('restore sends all options, and prints the safety snapshot', async () => {
    const { served, requests } = await startRestorePeer();
    const options = [
      '--volume',
      'db',
      '--volume',
      'files',
      '--at',
      '2h',
      '--to',
      'rescue',
      '--wait',
      '--yes',
    ];
    const { stdout, exitCode } = await covey([
      'snapshot',
      'restore',
      'shop',
      ...options,
      ...peerArgs(served),
    ]);
    expect(exitCode).toBe(0);
    expect(stdout.split('\n').at(-1)).toBe('saved snapshot shop_db@x@+before-restore');
    await covey([
      'snapshot',
      'restore',
      'shop',
      '--snapshot',
      'a@1',
      '--snapshot',
      'b@2',
      '--yes',
      ...peerArgs(served),
    ]);
    expect(requests).toEqual([
      { ...defaults, volumes: ['db', 'files'], at: '2h', to: 'rescue', wait: true },
      { ...defaults, snapshots: ['a@1', 'b@2'] },
    ]);
  });

  test('restore asks for confirmation, and then requests exactly the planned snapshots', async () => {
    const { served, requests } = await startRestorePeer();
    expect(await covey(['snapshot', 'restore', 'shop', ...peerArgs(served)])).toMatchObject({
      exitCode: 65,
      stderr: expect.stringMatching(/Cannot ask for confirmation/),
    });
    await covey(['snapshot', 'restore', 'shop', '--plan', ...peerArgs(served)]);
    expect(requests.splice(0)).toEqual([{ ...defaults, planOnly: true }]);
    const command = [
      process.execPath,
      cliPath,
      'snapshot',
      'restore',
      'shop',
      '--volume',
      'db',
      ...peerArgs(served),
    ].join(' ');
    const onTerminal = (input: string) =>
      execa('script', ['-qec', command, '/dev/null'], {
        env: { PATH: '/usr/bin:/bin', COVEY_TLS_DIR: certificates.dir('alice') },
        extendEnv: false,
        reject: false,
        input,
        timeout: 20_000,
      });
    expect((await onTerminal('n\n')).stdout).toContain('Restore the data? [y/N]');
    expect(requests.splice(0)).toEqual([{ ...defaults, volumes: ['db'], planOnly: true }]);
    await onTerminal('y\n');
    expect(requests).toEqual([
      { ...defaults, volumes: ['db'], planOnly: true },
      { ...defaults, snapshots: chosen },
    ]);
  });

  test('restore without a time offers earlier snapshots on a terminal', async () => {
    const now = Math.floor(Date.now() / 1000) * 1000;
    const timeOf = (minutes: number) => new Date(now - minutes * 60_000).toISOString();
    const snapshots = [600, 61, 60, 1].map((minutes) => ({
      volume: 'shop_db',
      at: Date.parse(timeOf(minutes)),
      kind: 'plain',
      periodic: true,
    }));
    const { served, requests } = await startRestorePeer(snapshots);
    async function restore(choice: string, ...flags: string[]) {
      const input = new PassThrough();
      const terminal = coveyOnTerminal(['snapshot', 'restore', 'shop', ...flags, ...peerArgs(served)], {
        input,
      });
      terminal.stdout.on('data', (chunk: Buffer) => {
        if (chunk.includes('Type a number from 1 to 3')) input.write(choice);
        if (chunk.includes('[y/N]')) input.end('n\n');
      });
      if (choice === '') input.end();
      expect((await terminal).exitCode).toBe(0);
    }
    await restore('3\n');
    await restore('45m\n');
    await restore('1\n');
    await restore('', '--yes');
    expect(requests.map(({ at }) => at)).toEqual([timeOf(600), '45m', timeOf(1), '']);
  });

  test('list --space prints the space that only snapshots use, and the commands that free it', async () => {
    const served = await startFakePeer({
      Snapshots: async ({ withSpace }) => ({
        space: withSpace ? [{ node: 'node1', volume: 'shop_db', bytes: 3 * 1024 ** 3 }] : [],
      }),
    });
    const { stdout } = await covey(['snapshot', 'list', 'shop', '--space', ...peerArgs(served)]);
    expect(stdout).toMatch(/node1 +shop_db +3(\.0)? GiB/);
    expect(stdout).toContain('`covey snapshot remove shop --history`');
  });

  test('snapshot and clone send their options', async () => {
    const requests: unknown[] = [];
    const served = await startFakePeer({
      async *Snapshot(request) {
        requests.push(request);
        yield { outcome: { app: 'shop', generation: 7, snapshots: ['shop_db@x', 'shop_files@x'] } };
      },
      async *Clone(request) {
        requests.push(request);
        yield { outcome: { app: 'shop', generation: 7 } };
      },
    });
    const text = await covey(['snapshot', 'create', 'shop', ...peerArgs(served)]);
    expect(text.stdout.split('\n').slice(1)).toEqual([
      'saved snapshot shop_db@x',
      'saved snapshot shop_files@x',
    ]);
    const json = await covey([
      'snapshot',
      'create',
      'shop',
      '--volume',
      'db',
      '--stop',
      '--plan',
      '--json',
      ...peerArgs(served),
    ]);
    expect(JSON.parse(json.stdout)).toMatchObject({ outcome: { snapshots: ['shop_db@x', 'shop_files@x'] } });
    await covey(['volume', 'clone', 'shop', '--volume', 'db', '--to', 'trial', ...peerArgs(served)]);
    const common = { app: 'shop', wait: false, planOnly: false };
    expect(requests).toEqual([
      { ...common, volumes: [], stop: false, expires: false },
      { ...common, volumes: ['db'], stop: true, planOnly: true, expires: false },
      { ...common, volume: 'db', to: 'trial' },
    ]);
  });

  test('snapshots prints a table or JSON, and exits with 1 if a node is unreachable', async () => {
    const requests: unknown[] = [];
    const row = {
      node: 'node1',
      volume: 'shop_db',
      name: 'shop_db@x',
      at: Date.UTC(2026, 2, 1),
      newest: true,
    };
    const problems: string[] = [];
    const served = await startFakePeer({
      Snapshots: async (request) => {
        requests.push(request);
        return { snapshots: [{ ...row, kind: 'plain' }], problems };
      },
    });
    const reachable = await covey(['snapshot', 'list', 'shop', ...peerArgs(served)]);
    expect(reachable).toMatchObject({ exitCode: 0, stderr: '' });
    expect(reachable.stdout.split('\n')).toEqual([
      'NODE   VOLUME   SNAPSHOT   DATE                  KIND',
      'node1  shop_db  shop_db@x  2026-03-01T00:00:00Z  plain, newest',
    ]);
    problems.push('node2: it is not alive');
    const unreachable = await covey([
      'snapshot',
      'list',
      'shop',
      '--node',
      'node2',
      '--json',
      ...peerArgs(served),
    ]);
    expect(unreachable.exitCode).toBe(1);
    expect(JSON.parse(unreachable.stdout)).toMatchObject({ snapshots: [row], problems });
    expect(requests).toEqual([
      { app: 'shop', node: '', withSpace: false },
      { app: 'shop', node: 'node2', withSpace: false },
    ]);
  });
});

describe('snapshot remove', () => {
  const name = 'shop_db@2026-03-01T10:00:03.214159@+undone';
  async function run(args: readonly string[], { problems = [] as string[] } = {}) {
    const requests: object[] = [];
    const served = await startFakePeer({
      Apps: async () => ({ apps: [{ name: 'shop' }] }),
      DeleteSnapshots: async (request) => {
        requests.push(request);
        return { snapshots: ['n1', 'n2'].map((node) => ({ node, name, kind: 'aside' })), problems };
      },
    });
    return { ...(await covey(['snapshot', 'remove', ...args, ...peerArgs(served)])), requests };
  }

  test('deletes a snapshot by its name, and fails if a node may still have it', async () => {
    expect(await run([name, '--yes'], { problems: ['n3 is down.'] })).toMatchObject({
      exitCode: 1,
      stdout: 'Deleted 1 snapshot on n1, n2.\nwarning: n3 is down.',
      requests: [{ app: '', snapshots: [name], planOnly: false }],
    });
  });

  test('requests only a plan with --plan, even with --yes', async () => {
    const { stdout, requests } = await run(['shop', '--all', '--volume', 'db', '--plan', '--yes', '--json']);
    expect(requests).toMatchObject([{ app: 'shop', all: true, volumes: ['db'], planOnly: true }]);
    expect(JSON.parse(stdout).snapshots).toHaveLength(2);
  });

  test.each([[[name]], [[]]])('sends no request for %j without a terminal', async (args) => {
    expect(await run(args)).toMatchObject({ exitCode: 65, requests: [] });
  });
});
