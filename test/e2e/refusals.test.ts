// Deploys that are rejected or undone leave the running app as it was. The tests run in order, on one app.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { arm, cutOffGit, disarm, reconnectGit } from './fault-injection.ts';
import { expectAt, postNote } from './placement.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
  requestVia,
  shortName,
} from './support.ts';
import { startTraffic } from './traffic.ts';

const HOST = 'refusals.lab';
const SAME_MASTER = ['--master', 'node1', '--replica', 'node2'];
const OTHER_MASTER = ['--master', 'node2', '--replica', 'node1'];
let app: PublishedApp;

beforeAll(async () => {
  app = await publish('refusals');
  await destroy(app.http);
  await deploy('node3', app.http, ...SAME_MASTER);
  await postNote('node3', HOST, 'one');
});
afterAll(async () => {
  await disarm('node2');
  await destroy(app.http);
  await dropSnapshots(app);
});

/** Checks that the first release serves its data through every node, and that no node has leftovers. */
async function expectUnchanged(): Promise<void> {
  expect((await requestVia('node3', { host: HOST, path: '/release' })).body).toBe('one\n');
  await expectAt(app, HOST, { master: 'node1', slave: 'node2', notes: ['one'] });
}

/** Returns all app records, which a rejected request must not change. */
const allRecords = () => must('node1', 'consul', 'kv', 'get', '-recurse', 'app/');

describe('an impossible deploy is rejected and changes nothing', () => {
  const refusals: [string, () => string[], number, RegExp][] = [
    [
      'unknown node',
      () => [app.http, 'master', '--master', 'node9'],
      65,
      /Cannot use node9 as the master: there is no such node/,
    ],
    [
      'master = replica',
      () => [app.http, 'master', '--master', 'node1', '--replica', 'node1'],
      65,
      /node1 cannot be both the master and the replica/,
    ],
    ['no branch', () => [app.http, '', '--master', 'node1'], 65, /[Bb]ranch/],
    ['unknown branch', () => [app.http, 'nowhere', '--master', 'node1'], 66, /nowhere/],
    [
      'unreachable repo',
      () => ['http://git/no-such-repo.git', 'master', '--master', 'node1'],
      69,
      /no-such-repo/,
    ],
    ['an option instead of a URL', () => ['--upload-pack=x', 'master', '--master', 'node1'], 64, /./],
    [
      'the same path on another host',
      () => ['http://elsewhere/refusals.git', 'master', '--master', 'node1'],
      73,
      /elsewhere.*git/s,
    ],
  ];
  it.each(refusals)('%s', async (_label, args, status, message) => {
    const before = await allRecords();
    const { exitCode, stderr } = await covey('node2', 'app', 'deploy', ...args());
    expect(stderr).toMatch(message);
    expect(exitCode).toBe(status);
    expect(await allRecords()).toBe(before);
  });

  it('an address that belongs to another app', async () => {
    const other = await publish('refusals-other', { compose: composeFile(HOST) });
    onTestFinished(() => destroy(other.http));
    const { exitCode, stderr } = await covey(
      'node2',
      'app',
      'deploy',
      other.http,
      'master',
      '--master',
      'node2',
    );
    expect(stderr).toMatch(new RegExp(`http://refusals\\.lab belongs to ${shortName(app)}(?![\\w-])`));
    expect(exitCode).not.toBe(0);
    expect(await record(other.name)).toBeUndefined();
    expect(await must('node2', 'ls', '/deploy')).not.toContain(other.name);
  });

  it('a repository that no node can reach', async () => {
    const containers = () => must('node1', 'docker', 'ps', '--no-trunc', '--format', '{{.ID}}');
    const before = [await allRecords(), await containers()];
    onTestFinished(() => reconnectGit());
    await cutOffGit(app, ...NODES);
    for (const placement of [SAME_MASTER, OTHER_MASTER]) {
      const { exitCode, stderr } = await covey(
        'node3',
        'app',
        'deploy',
        app.http,
        'master',
        ...placement,
        '--wait',
      );
      expect(exitCode).toBe(69);
      expect(stderr).toContain('No live node can reach the repository');
      for (const node of NODES) expect(stderr).toContain(node);
    }
    expect([await allRecords(), await containers()]).toEqual(before);
    await expectUnchanged();
  });
});

it('the plan for a master that cannot reach git leaves no directory on any node', async () => {
  const before = await allRecords();
  onTestFinished(() => reconnectGit());
  await cutOffGit(app, 'node3');
  const { stdout } = await deploy('node3', app.http, '--master', 'node3', '--replica', 'node2', '--plan');
  expect(stdout).toMatch(/node2 +fetch commit [0-9a-f]{10} from node3/);
  expect(await allRecords()).toBe(before);
  await expectUnchanged();
});

it('a locked app rejects a second deploy with the holder’s name, and queues one that has --wait', async () => {
  const point = await arm('node2', 'begin:build@node1', 'wait');
  onTestFinished(point.release);
  const running = deploy('node2', app.http, ...SAME_MASTER, '--wait', '--request-id', 'the-first');
  await point.reached(running);
  const { exitCode, stderr } = await covey('node3', 'app', 'deploy', app.http, 'master', ...SAME_MASTER);
  expect(stderr).toMatch(/being deployed by node2 .*since .*the-first/);
  expect(stderr).toMatch(/--wait/);
  expect(exitCode).not.toBe(0);
  const waiting = deploy('node3', app.http, ...SAME_MASTER, '--wait', '--request-id', 'the-second');
  await eventually(
    () => must('node1', 'consul', 'kv', 'get', '-recurse', 'queue/'),
    (line) => line.includes(app.name),
  );
  await point.release();
  expect((await waiting).stdout).toMatch(/being deployed by node2/);
  await running;
  expect(await record(app.name)).toMatchObject({ deploy_id: 'the-second', previous_deploy_id: 'the-first' });
});

describe('a release with data is undone without a failed request', () => {
  const wrongPort = composeFile(HOST).replace('$CONTAINER:8000', '$CONTAINER:8001');
  const exitsAtOnce = composeFile(HOST).replace(
    'restart: unless-stopped',
    'restart: "no"\n    command: "true"',
  );
  const crashes = composeFile(HOST, '    command: [perl, -e, "die uc q(no luck)"]');
  const IDLE = /did not respond on port 8001 within \d+ s, and is idle/;

  it.each([
    ['runs but does not respond', wrongPort, SAME_MASTER, IDLE],
    ['exits immediately with status 0', exitsAtOnce, SAME_MASTER, /exited with status 0/],
    ['does not respond on the new master of a move', wrongPort, OTHER_MASTER, IDLE],
    ['crashes on the new master of a move, and the error has its log', crashes, OTHER_MASTER, /NO LUCK/],
  ])('if it %s', async (_, compose, placement, error) => {
    const before = await record(app.name);
    await publish('refusals', { compose, release: 'two' });
    const traffic = startTraffic(HOST, '/release');
    const { exitCode, stderr } = await covey(
      'node3',
      'app',
      'deploy',
      app.http,
      'master',
      ...placement,
      '--wait',
    );
    const { failed, served } = await traffic.end();
    expect(exitCode).not.toBe(0);
    expect(stderr).toMatch(error);
    expect(stderr).toContain('The operation was undone.');
    expect(failed).toEqual([]);
    for (const node of NODES) expect(served[node]).toBeGreaterThan(0);
    expect(await record(app.name)).toEqual(before);
    await expectUnchanged();
  });
});
