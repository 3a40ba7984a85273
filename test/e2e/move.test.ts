// Moves of an app from `covey app deploy`. The tests run in order, on one app.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { drill, expectNoFailedRequests, waitForAllNodes } from './drill-app.ts';
import { arm, cutOffGit, disarm, reconnectGit } from './fault-injection.ts';
import { waitUntilIdle } from './moves.ts';
import { expectAt, postNote } from './placement.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  type PublishedApp,
  publish,
  record,
  requestVia,
  rootCertificate,
} from './support.ts';
import { startTraffic } from './traffic.ts';

const HOST = 'move.lab';
let app: PublishedApp;

/** Returns the default compose file with these replicated volumes. */
const withVolumes = (...names: string[]) =>
  composeFile(HOST)
    .replace('["data:/data"]', JSON.stringify(names.map((name) => `${name}:/${name}`)))
    .replace(/volumes:\n {2}data:\n.*\n/, `volumes:\n${names.map(replicatedVolume).join('')}`);
const replicatedVolume = (name: string) => `  ${name}:\n    driver: anybox/buttervolume:latest\n`;

const volumes = async (node: string) =>
  (await must(node, 'ls', '/var/lib/buttervolume/volumes'))
    .split('\n')
    .filter((name) => name.startsWith(`${app.project}_`));

beforeAll(async () => {
  app = await publish('move');
  await destroy(app.http);
  await dropSnapshots(app);
  await deploy('node1', app.http, '--master', 'node1', '--replica', 'node3');
  const ca = await rootCertificate('node1');
  await eventually(
    () => requestVia('node1', { host: HOST, path: '/release', ca }),
    ({ status }) => status === 200,
  );
  await postNote('node3', HOST, 'one');
});
afterAll(async () => {
  await disarm('node1');
  await destroy(app.http);
  await dropSnapshots(app);
});

it('a deploy changes the replica, and the former replica retains only snapshots', async () => {
  await deploy('node2', app.http, '--master', 'node1', '--replica', 'node2', '--wait');
  await expectAt(app, HOST, { master: 'node1', slave: 'node2', notes: ['one'] });
});

it('a drill fails no request while the app is redeployed, moved to a third node and moved back', async () => {
  expectNoFailedRequests(await drill(app, 'node2', ['--to', 'node3']), HOST);
  await expectAt(app, HOST, { master: 'node1', slave: 'node2', notes: ['one'] });
});

it('the plan of a move estimates the transfer size and the hold time from the last move', async () => {
  const { stdout } = await covey('node3', 'move', app.name, '--to', 'node2', '--plan');
  expect(stdout).toMatch(
    /^Expected: about [\d.]+ (B|KiB|MiB) to transfer; requests held for about \d+ s, as measured last time$/m,
  );
});

describe('a move', () => {
  it('to the replica deploys the newest commit, even if the new master cannot reach git', async () => {
    app = await publish('move', { compose: withVolumes('data', 'more') });
    onTestFinished(() => reconnectGit());
    await cutOffGit(app, 'node2');
    const output = await must('node3', 'covey', 'move', app.name, '--to', 'node2', '--wait');
    expect(output).toContain('node2 cannot reach the repository, so it gets the release from node');
    expect(await record(app.name)).toMatchObject({ master: 'node2', slave: 'node1', commit: app.commit });
    expect((await requestVia('node1', { host: HOST, path: '/notes' })).body).toBe('text=one\n');
  });

  it('creates a newly declared volume on the new master', async () => {
    expect(await volumes('node2')).toEqual([`${app.project}_data`, `${app.project}_more`]);
    expect(await volumes('node1')).toEqual([]);
  });

  it('appears in `covey app show` and in the history', async () => {
    const status = await eventually(
      async () => JSON.parse((await covey('node1', 'app', 'show', app.name, '--json')).stdout),
      ({ problems }) => problems.length === 0,
    );
    const move = { operation: 'deploy', fromMaster: 'node1', toMaster: 'node2', outcome: 'done' };
    expect(status).toMatchObject({
      app: { name: app.name, master: 'node2', slave: 'node1', error: '' },
      containers: [{ node: 'node2', service: 'web', state: 'running' }],
      lock: null,
      lastOperation: move,
      releasesKnown: true,
    });
    const { stdout } = await covey('node1', 'app', 'history', app.name, '--json');
    expect(JSON.parse(stdout).operations.at(-1)).toMatchObject(move);
  });

  it('to a drained node succeeds, and leaves a snapshot of a volume that is no longer declared', async () => {
    // A real drain would also move the replica away from node1.
    await must('node3', 'consul', 'kv', 'put', 'covey/cordons/node1', 'drained');
    onTestFinished(async () => void (await must('node3', 'covey', 'node', 'uncordon', 'node1')));
    await expect
      .poll(() => must('node3', 'covey', 'node', 'list'), { timeout: 30_000 })
      .toMatch(/^node1 .* drained$/m);
    app = await publish('move', { compose: withVolumes('data') });
    const { stdout } = await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2', '--wait');
    expect(stdout).toContain('Volume more is no longer declared');
    expect(await volumes('node1')).toEqual([`${app.project}_data`]);
    expect(await volumes('node2')).toEqual([]);
    expect(await must('node2', 'ls', '/var/lib/buttervolume/snapshots')).toContain(`${app.project}_more@`);
    await expectAt(app, HOST, { master: 'node1', slave: 'node2', notes: ['one'] });
  });

  it('fails no request through the other nodes if an uninvolved node is cut off meanwhile', async () => {
    const point = await arm('node1', 'begin:build@node2', 'wait');
    const traffic = startTraffic(HOST, '/release', ['node1', 'node2']);
    onTestFinished(async () => {
      await traffic.end();
      await lab.heal('node3');
      await waitForAllNodes();
    });
    const moving = covey('node1', 'move', app.name, '--to', 'node2', '--same-commit', '--wait');
    await point.reached(moving);
    await lab.partition('node3');
    await point.release();
    const { exitCode, stderr } = await moving;
    expect((await traffic.end()).failed).toEqual([]);
    // The move may be undone if node3 was Consul's leader.
    if (exitCode !== 0) expect(stderr).toMatch(/node3|Consul|leader|lock|session/i);
    await lab.heal('node3');
    await waitUntilIdle([app]);
    if (exitCode === 0) expect(await record(app.name)).toMatchObject({ master: 'node2', slave: 'node1' });
    await eventually(
      () => requestVia('node3', { host: HOST, path: '/notes' }),
      ({ status, body }) => status === 200 && body === 'text=one\n',
    );
  });
});
