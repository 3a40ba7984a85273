import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { arm, disarm } from './fault-injection.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  eventually,
  must,
  type PublishedApp,
  publish,
  record,
  requestVia,
  shortName,
} from './support.ts';

let app: PublishedApp;
let other: PublishedApp;

beforeAll(async () => {
  app = await publish('refusals');
  other = await publish('refusals-other', { compose: composeFile('other.lab') });
  await Promise.all([app, other].map(({ http }) => destroy(http)));
  await deploy('node1', app.http, '--master', 'node1');
});
afterAll(async () => {
  await disarm('node2');
  await Promise.all([app, other].map(({ http }) => destroy(http)));
});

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
      'master = slave',
      () => [app.http, 'master', '--master', 'node1', '--slave', 'node1'],
      65,
      /node1 cannot be both the master and the slave/,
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
    const { exitCode, stderr } = await covey('node2', 'deploy', ...args());
    expect(stderr).toMatch(message);
    expect(exitCode).toBe(status);
    expect(await allRecords()).toBe(before);
  });

  it('an address that belongs to another app', async () => {
    await publish('refusals-other', { compose: composeFile('refusals.lab') });
    const { exitCode, stderr } = await covey('node2', 'deploy', other.http, 'master', '--master', 'node2');
    expect(stderr).toMatch(new RegExp(`http://refusals\\.lab belongs to ${shortName(app)}(?![\\w-])`));
    expect(exitCode).not.toBe(0);
    expect(await record(other.name)).toBeUndefined();
    expect(await must('node2', 'ls', '/deploy')).not.toContain(other.name);
  });

  it('a dead node as the master', async () => {
    await lab.kill('node3');
    try {
      await eventually(
        () => must('node1', 'covey', 'nodes', '--json'),
        (output) => /"node3"[^}]*"failed"/.test(output),
      );
      const { exitCode, stderr } = await covey('node1', 'deploy', app.http, 'master', '--master', 'node3');
      expect(stderr).toMatch(/Cannot use node3 as the master: Consul reports the node as "failed"/);
      expect(exitCode).not.toBe(0);
      // The other nodes keep serving, and a deploy among them succeeds.
      expect((await requestVia('node2', { host: 'refusals.lab', path: '/release' })).status).toBe(200);
      await deploy('node2', app.http, '--master', 'node1');
    } finally {
      await lab.start('node3');
      await eventually(
        () => must('node3', 'covey', 'health'),
        () => true,
        120_000,
      );
    }
    const page = await eventually(
      () => requestVia('node3', { host: 'refusals.lab', path: '/release' }),
      ({ status }) => status === 200,
    );
    expect(page.body).toBe('one\n');
  });
});

describe('an app’s lock', () => {
  it('rejects a second deploy with the holder’s name, and queues one that has --wait', async () => {
    const args = [app.http, '--master', 'node1'] as const;
    const point = await arm('node2', 'begin:build@node1', 'wait');
    const running = deploy('node2', ...args, '--request-id', 'the-first');
    await point.reached();
    const { exitCode, stderr } = await covey('node3', 'deploy', app.http, 'master', '--master', 'node1');
    expect(stderr).toMatch(/being deployed by node2 .*since .*the-first/);
    expect(stderr).toMatch(/--wait/);
    expect(exitCode).not.toBe(0);
    const waiting = deploy('node3', ...args, '--wait', '--request-id', 'the-second');
    await eventually(
      () => must('node1', 'consul', 'kv', 'get', '-recurse', 'queue/'),
      (line) => line.includes(app.name),
    );
    await point.release();
    expect((await waiting).stdout).toMatch(/being deployed by node2/);
    await running;
    expect(await record(app.name)).toMatchObject({
      deploy_id: 'the-second',
      previous_deploy_id: 'the-first',
    });
  });
});
